import { checkOptions, invalid, shown } from '@flotilla/collection';
import { backoffMs, type Random } from '@flotilla/runtime';
import { checkedMs } from './checked-job.ts';
import type { WorkOptions } from './queue-calls.ts';

/** The options of a worker, with their defaults. */
export interface WorkSettings<Value> extends Pick<WorkOptions<Value>, 'onError'> {
  readonly concurrency: number;
  readonly attempts: number;
  readonly leaseMs: number;
  /** The pause after an attempt that has failed. @throws what a user's function throws, or an error about its result. */
  readonly pauseMs: (attempt: number, error: unknown) => number;
}

/** The pause before the second attempt, unless the options say another. */
export const defaultBackoffMs = 1_000;

const known = { concurrency: true, attempts: true, backoffMs: true, leaseMs: true, onError: true };
const hourMs = 3_600_000;

/** @throws {TransactionError} with code `invalidArgument`. */
export function workSettingsOf<Value>(options: WorkOptions<Value> | undefined, random: Random): WorkSettings<Value> {
  checkOptions('work', options, known);
  const {
    attempts = 3,
    backoffMs: backoff = defaultBackoffMs,
    concurrency = 1,
    leaseMs = 10_000,
    onError,
  } = options ?? {};
  if (onError !== undefined && typeof onError !== 'function') {
    throw invalid(`onError: must be a function, got ${shown(onError)}`);
  }
  const backoffInitialMs = typeof backoff === 'function' ? 0 : checkedMs('backoffMs', backoff);
  const bounds = { backoffInitialMs, backoffMaxMs: Math.max(hourMs, backoffInitialMs) };
  return {
    // The lease with all its jobs is one value.
    concurrency: wholeNumber('concurrency', concurrency, 1, 10_000),
    attempts: attempts === Number.POSITIVE_INFINITY ? attempts : wholeNumber('attempts', attempts, 1, 1_000_000),
    leaseMs: wholeNumber('leaseMs', leaseMs, 100, 24 * hourMs),
    onError,
    pauseMs: (attempt, error) =>
      typeof backoff === 'function'
        ? checkedMs('the result of backoffMs', backoff(attempt, error))
        : Math.ceil(backoffMs(attempt, bounds) * (1 + random.fraction() / 4)),
  };
}

function wholeNumber(field: string, number: number, least: number, most: number): number {
  if (Number.isInteger(number) && number >= least && number <= most) return number;
  throw invalid(`${field}: must be a whole number from ${least} to ${most}, got ${shown(number)}`);
}
