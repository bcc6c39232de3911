import { portOf } from '@flotilla/program';
import {
  lacksDescriptors,
  type Runtime,
  retryPolicies,
  startWithFreeDescriptors,
  untilAborted,
} from '@flotilla/runtime';
import type { SchedulerCore, SchedulerMember } from '@flotilla/scheduler';
import { SchedulerError } from '@flotilla/scheduler-client';
import type { SchedulerAppConfig } from './config.ts';
import { MemberDamage } from './member-damage.ts';
import { type RunOptions, type SchedulerRun, startRun } from './scheduler-run.ts';
import { type StartError, toStartError } from './start-error.ts';

/** A scheduler that serves. After damage to its database it starts again by itself, as a new member on the same addresses. After a lack of file descriptors it starts again as the same member. */
export interface SchedulerServer {
  /** The scheduler itself. @throws {SchedulerError} with code `unavailable` while another member leads. */
  readonly core: SchedulerCore;
  readonly member: SchedulerMember;
  /** The listening addresses, with the ports that were actually bound. */
  readonly listen: string;
  readonly http: string;
  readonly dataDir: string;
  /** Resolves when the scheduler has found damage that it cannot heal, or has lost its files; it must be closed then. */
  readonly failed: Promise<StartError>;
  /** Ends calls, writes what is unwritten and closes the database. May be called twice. */
  close(): Promise<void>;
}

/** A disk that needs more renewals than this within an hour is left to a person. */
const maxRenewals = 4;
const hourMs = 3_600_000;

/**
 * Starts a scheduler over its data directory. `signal` gives up starting.
 *
 * @throws {StartError}; whatever had been opened by then is closed again. Rejects with the signal's reason when it aborts.
 */
export async function startSchedulerServer(
  config: SchedulerAppConfig,
  runtime: Runtime,
  signal: AbortSignal = new AbortController().signal,
): Promise<SchedulerServer> {
  const startHealed = healingStarter(runtime);
  let run = await startHealed({ config, runtime, signal });
  const { dataDir, http, listen } = run;
  const bound = (wanted: string, actual: string): string => (portOf(wanted) === 0 ? actual : wanted);
  const boundConfig = { ...config, listen: bound(config.listen, listen), http: bound(config.http, http) };
  const closing = new AbortController();
  const supervise = async (): Promise<never> => {
    for (;;) {
      const end = await untilAborted(run.ended, closing.signal);
      const damage = end instanceof MemberDamage ? end : undefined;
      await run.close();
      if (damage === undefined && !lacksDescriptors(end)) throw end;
      const plan = { policy: retryPolicies.outage, signal: closing.signal };
      run = await startWithFreeDescriptors(runtime, plan, () =>
        startHealed({ config: boundConfig, runtime, signal: closing.signal, damage }),
      );
      runtime.logger.info('the scheduler serves again', { memberId: run.member.memberId });
    }
  };
  const ended = supervise().catch((error: unknown) => toStartError('the scheduler cannot start again', error));
  return {
    get core() {
      if (run.member.core !== undefined) return run.member.core;
      throw new SchedulerError('unavailable', 'another member of the scheduler leads');
    },
    get member() {
      return run.member;
    },
    listen,
    http,
    dataDir,
    failed: ended.then((error) => (closing.signal.aborted ? new Promise<never>(() => {}) : error)),
    async close() {
      closing.abort(new Error('the scheduler is closing'));
      await ended;
      await run.close();
    },
  };
}

/** Returns a function that starts a run. A start that finds damage is followed by one that heals the damage or refuses it. */
function healingStarter({ clock }: Runtime): (options: RunOptions) => Promise<SchedulerRun> {
  let renewalsAtMs: number[] = [];
  const start = async (options: RunOptions): Promise<SchedulerRun> => {
    const { damage, signal } = options;
    if (damage !== undefined) {
      const nowMs = clock.monotonicMs();
      renewalsAtMs = [...renewalsAtMs.filter((atMs) => nowMs - atMs < hourMs), nowMs];
      if (renewalsAtMs.length > maxRenewals) {
        throw damage.refusal('it was renewed several times within an hour, and its disk may be failing');
      }
    }
    try {
      return await startRun(options);
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof MemberDamage)) throw error;
      return start({ ...options, damage: error });
    }
  };
  return start;
}
