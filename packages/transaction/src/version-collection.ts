import { timeOfPhysical } from '@flotilla/protocol';
import { type Runtime, repeat } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import type { TransactionClient } from './transaction-client.ts';

/** Versions are kept at least this long. By then a client has told the cluster of a transaction that still runs: see `holdAfterMs`. */
export const leastLifetimeMs = 10_000;
/** The longest pause between two looks at the lifetime, and at whether to collect. */
const maxLookMs = 60_000;
/** A periodic run is spread over this share of the lifetime, and so ends shortly before the next. */
const spreadShare = 0.45;

/** Who collects old versions, and which. */
export interface VersionCollectionOptions {
  readonly client: Pick<TransactionClient<unknown>, 'collect'>;
  readonly schedulerClient: Pick<SchedulerClient, 'getGcSafePoint' | 'getLeadHistory' | 'getVersionLifetime'>;
  /** The lifetime of old versions while the scheduler's setting is 0. */
  readonly defaultLifetimeMs: number;
  /** Whether the work is this process's now. */
  readonly isResponsible: () => boolean;
  /** Collects at once if a run is overdue, for a program that may not live until its first look. */
  readonly catchesUp?: boolean | undefined;
  /** Whether an earlier process has ended during a run, which makes one overdue. */
  readonly isUnfinished?: boolean | undefined;
  /** Hears that the overdue run has ended, or that none was overdue. */
  readonly onCaughtUp?: (() => void) | undefined;
  readonly runtime: Pick<Runtime, 'clock' | 'logger' | 'timers'>;
}

/**
 * Collects old versions twice per lifetime. The first run waits for no whole period, since a process may never run or be responsible for
 * that long. Each run reads the lifetime first, so a longer one holds at once. Returns a function that stops the runs.
 */
export function repeatVersionCollection(options: VersionCollectionOptions): () => Promise<void> {
  const { client, defaultLifetimeMs, isResponsible, schedulerClient } = options;
  const { clock, logger } = options.runtime;
  const stopping = new AbortController();
  const { signal } = stopping;
  let lifetimeMs = defaultLifetimeMs;
  let lastRunMs = Number.NEGATIVE_INFINITY;

  const isOverdue = async (): Promise<boolean> => {
    if (options.isUnfinished === true) return true;
    const safePoint = (await schedulerClient.getGcSafePoint?.(signal)) ?? 0;
    const safePointMs = timeOfPhysical((await schedulerClient.getLeadHistory?.(signal)) ?? [], safePoint);
    // A safe point in the future was set by a clock that was ahead.
    return Math.abs(clock.wallMs() - safePointMs) > 1.5 * lifetimeMs;
  };
  const look = async (isDue: () => boolean | Promise<boolean>, share: number): Promise<void> => {
    try {
      lifetimeMs = (await schedulerClient.getVersionLifetime?.(signal)) || defaultLifetimeMs;
      if (!(await isDue())) return;
      lastRunMs = clock.monotonicMs();
      const { skippedRegions } = await client.collect(
        Math.max(lifetimeMs, leastLifetimeMs),
        signal,
        share * lifetimeMs,
      );
      if (skippedRegions > 0) logger.info('old transactions keep versions from being collected', { skippedRegions });
    } catch (error) {
      if (!signal.aborted) logger.warn('old versions could not be collected; trying again later', { error });
    }
  };
  const pauseMs = (): number => Math.min(lifetimeMs / 2, maxLookMs);
  const run = async (): Promise<void> => {
    if (options.catchesUp === true) await look(isOverdue, 0);
    options.onCaughtUp?.();
    await repeat(options.runtime, { firstPauseMs: pauseMs(), pauseMs, signal }, async () => {
      const pausedMs = pauseMs();
      // A timer may be a little early.
      if (isResponsible()) await look(() => clock.monotonicMs() - lastRunMs > (lifetimeMs - pausedMs) / 2, spreadShare);
    });
  };
  const repeating = run();
  return () => {
    stopping.abort(new Error('the database is closing'));
    return repeating;
  };
}
