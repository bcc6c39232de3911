import { onceAborted, type Timers } from '@flotilla/runtime';
import type { AttemptFailure } from './store-channels.ts';

/** When an attempt is given up. */
export interface AttemptLimits {
  readonly signal: AbortSignal;
  readonly timeoutMs: number | undefined;
}

/**
 * Waits for the outcome of an attempt, and gives the attempt up at its limits. `begin` arranges for `hear` to be called later. It returns
 * the function that gives up, which answers `false` if the request was never sent.
 */
export function withinLimits<Outcome>(
  timers: Timers,
  { signal, timeoutMs }: AttemptLimits,
  begin: (hear: (outcome: Outcome) => void) => () => boolean | undefined,
): Promise<Outcome | AttemptFailure> {
  return new Promise((resolve) => {
    const end = (outcome: Outcome | AttemptFailure): void => {
      timer?.cancel();
      signal.removeEventListener('abort', giveUp);
      resolve(outcome);
    };
    const abandon = begin(end);
    const giveUp = (): void => {
      const cause = signal.reason ?? new Error('the store did not answer in time');
      end({ type: abandon() === false ? 'notSent' : 'broken', cause });
    };
    const timer = timeoutMs === undefined ? undefined : timers.after(timeoutMs, giveUp);
    if (signal.aborted) giveUp();
    else onceAborted(signal, giveUp);
  });
}

/** A caller's time as `Context.maxExecutionDurationMs` takes it: whole milliseconds, and `undefined` for a time without limit. */
export function toWaitField(limitMs: number): number | undefined {
  return limitMs < 2 ** 31 ? Math.ceil(limitMs) : undefined;
}
