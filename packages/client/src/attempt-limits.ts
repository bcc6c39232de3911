import { Deadline, type Runtime } from '@flotilla/runtime';
import type { AttemptFailure } from './store-channels.ts';

/** When an attempt is given up. */
export interface AttemptLimits {
  readonly signal: AbortSignal;
  readonly timeoutMs: number | undefined;
}

const errors = { timeout: (): unknown => new Error('the store did not answer in time') };

/**
 * Waits for the outcome of an attempt, and gives the attempt up at its limits. `begin` arranges for `hear` to be called later. It returns
 * the function that gives up, which answers `false` if the request was never sent.
 */
export function withinLimits<Outcome>(
  runtime: Pick<Runtime, 'clock' | 'timers'>,
  limits: AttemptLimits,
  begin: (hear: (outcome: Outcome) => void) => () => boolean | undefined,
): Promise<Outcome | AttemptFailure> {
  return new Promise((resolve) => {
    const deadline = new Deadline(runtime, limits, errors);
    const abandon = begin((outcome) => {
      deadline.dispose();
      resolve(outcome);
    });
    deadline.onEnd((cause) => resolve({ type: abandon() === false ? 'notSent' : 'broken', cause }));
  });
}

/** A caller's time as `Context.maxExecutionDurationMs` takes it: whole milliseconds, and `undefined` for a time without limit. */
export function toWaitField(limitMs: number): number | undefined {
  return limitMs < 2 ** 31 ? Math.ceil(limitMs) : undefined;
}

/** `maxWaitMs` as the context of a request takes it. */
export function toMaxWaitField(maxWaitMs: number | undefined): number | undefined {
  return maxWaitMs === undefined ? undefined : toWaitField(maxWaitMs);
}
