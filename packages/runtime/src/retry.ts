// The one loop that pauses and tries again. `poll` is that loop, and `retry` is the same for work that fails by throwing. Periodic work has
// `repeat`. A house rule refuses a `sleep` in any other loop.
import { type BackoffBounds, backoffMs } from './backoff.ts';
import type { Random } from './random.ts';
import type { Runtime } from './runtime.ts';

/** The first and the longest pause between attempts, by what is waited for. Bounds that are configured or computed take a policy's place. */
export const retryPolicies: Readonly<
  Record<'inProcess' | 'conflict' | 'change' | 'call' | 'overload' | 'outage', BackoffBounds>
> = {
  /** Work of this process that is about to end. A look costs nothing. */
  inProcess: { backoffInitialMs: 1, backoffMaxMs: 5 },
  /** A rival that has won a race for a key. */
  conflict: { backoffInitialMs: 2, backoffMaxMs: 50 },
  /** A change that is under way elsewhere, such as an election. Somebody is waiting for it. */
  change: { backoffInitialMs: 20, backoffMaxMs: 200 },
  /** A server that has not answered a call. */
  call: { backoffInitialMs: 50, backoffMaxMs: 1_000 },
  /** A server that all its clients come back to at once, or that asks them to slow down. */
  overload: { backoffInitialMs: 100, backoffMaxMs: 2_000 },
  /** Other nodes, or an operator. The wait may take minutes. */
  outage: { backoffInitialMs: 500, backoffMaxMs: 500 },
};

/** How long to pause between attempts, and what ends them. */
export interface RetryPlan {
  readonly policy: BackoffBounds;
  /** Ends a pause, and the loop then rejects with the signal's reason. An attempt has to heed the signal by itself. */
  readonly signal?: AbortSignal | undefined;
  /** No pause goes beyond this time from now. */
  readonly timeoutMs?: number | undefined;
}

/** Gives `undefined` or `false` for "not yet". `attempt` counts from 1. */
export type Look<Result> = (attempt: number) => Result | undefined | false | Promise<Result | undefined | false>;

/** Looks until there is a result. The last look is at the end of `timeoutMs`, and without a result then `poll` resolves with `undefined`. */
export function poll<Result>(
  runtime: Pick<Runtime, 'timers'>,
  plan: RetryPlan & { readonly timeoutMs?: undefined },
  look: Look<Result>,
): Promise<Result>;
/** As above, with a time limit. */
export function poll<Result>(
  runtime: Pick<Runtime, 'clock' | 'timers'>,
  plan: RetryPlan,
  look: Look<Result>,
): Promise<Result | undefined>;
/** The two forms differ only in their types. */
export function poll<Result>(runtime: LoopRuntime, plan: RetryPlan, look: Look<Result>): Promise<Result | undefined> {
  return loop(runtime, plan, undefined, look);
}

/**
 * Runs `work` until it succeeds, or fails with an error that `mayRetry` refuses. When `timeoutMs` leaves no time for another attempt, the latest
 * failure is thrown. The pauses are shortened by chance, so that callers who have failed together do not come back together.
 */
export async function retry<Result>(
  runtime: Pick<Runtime, 'clock' | 'random' | 'timers'>,
  plan: RetryPlan & { readonly mayRetry: (error: unknown, failures: number) => boolean },
  work: (attempt: number) => Promise<Result>,
): Promise<Result> {
  plan.signal?.throwIfAborted();
  let failure: unknown;
  const success = await loop(runtime, plan, runtime.random, async (attempt) => {
    try {
      return { result: await work(attempt) };
    } catch (error) {
      if (!plan.mayRetry(error, attempt)) throw error;
      failure = error;
      return undefined;
    }
  });
  if (success === undefined) throw failure;
  return success.result;
}

/** The pause of `retry` after the `failures`-th failure in a row, for a state machine that pauses after some of its failures only. */
export function pauseAfter(
  { random, timers }: Pick<Runtime, 'random' | 'timers'>,
  policy: BackoffBounds,
  failures: number,
  signal?: AbortSignal,
): Promise<void> {
  return timers.sleep(backoffMs(failures, policy, random), signal);
}

/** When periodic work runs. */
export interface RepeatPlan {
  /** From the end of a round to the next round. A function is asked before each pause. */
  readonly pauseMs: number | (() => number);
  /** The pause before the first round, which begins at once without this. */
  readonly firstPauseMs?: number | undefined;
  readonly signal: AbortSignal;
}

/** Runs `round` again and again, and resolves once the signal has aborted or a round has returned `'done'`. Rejects only if a round does. */
export async function repeat(
  { timers }: Pick<Runtime, 'timers'>,
  { firstPauseMs, pauseMs, signal }: RepeatPlan,
  round: () => unknown,
): Promise<void> {
  if (firstPauseMs !== undefined) await timers.sleep(firstPauseMs, signal).catch(() => {});
  while (!signal.aborted && (await round()) !== 'done') {
    await timers.sleep(typeof pauseMs === 'number' ? pauseMs : pauseMs(), signal).catch(() => {});
  }
}

type LoopRuntime = Pick<Runtime, 'timers'> & Partial<Pick<Runtime, 'clock'>>;

/** With `random` the attempts are calls, which need time of their own: none begins at the end of the time. */
async function loop<Result>(
  { clock, timers }: LoopRuntime,
  { policy, signal, timeoutMs = Number.POSITIVE_INFINITY }: RetryPlan,
  random: Random | undefined,
  look: Look<Result>,
): Promise<Result | undefined> {
  const endMs = (clock?.monotonicMs() ?? 0) + timeoutMs;
  for (let attempt = 1; ; attempt += 1) {
    const result = await look(attempt);
    if (result !== undefined && result !== false) return result;
    const leftMs = endMs - (clock?.monotonicMs() ?? 0);
    const pauseMs = backoffMs(attempt, policy, random);
    if (leftMs <= (random === undefined ? 0 : pauseMs)) return undefined;
    await timers.sleep(Math.min(pauseMs, Math.ceil(leftMs)), signal);
  }
}
