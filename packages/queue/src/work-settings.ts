import { checkOptions, invalid, maxSpanMs, shown } from '@flotilla/collection';
import { backoffMs, type Random } from '@flotilla/runtime';
import { checkedMs } from './checked-job.ts';
import type { Rate, WorkOptions } from './queue-calls.ts';
import { limits } from './queue-limits.ts';

/** The options of a worker, with their defaults. */
export interface WorkSettings<Value> extends Pick<WorkOptions<Value>, 'onError'> {
  readonly concurrency: number;
  readonly attempts: number;
  readonly leaseMs: number;
  readonly timeoutMs: number | undefined;
  readonly rate: Rate | undefined;
  /** The pause after an attempt that has failed. @throws what a user's function throws, or an error about its result. */
  readonly pauseMs: (attempt: number, error: unknown) => number;
}

const known = {
  concurrency: true,
  attempts: true,
  backoffMs: true,
  leaseMs: true,
  onError: true,
  rate: true,
  timeoutMs: true,
};

/** @throws {TransactionError} with code `invalidArgument`. */
export function workSettingsOf<Value>(given: WorkOptions<Value> | undefined, random: Random): WorkSettings<Value> {
  const options = checkOptions('work', given, known);
  const {
    attempts = limits.defaultAttempts,
    backoffMs: backoff = limits.defaultBackoffMs,
    concurrency = 1,
    leaseMs = limits.defaultLeaseMs,
    onError,
    rate,
    timeoutMs = Number.POSITIVE_INFINITY,
  } = options ?? {};
  if (onError !== undefined && typeof onError !== 'function') {
    throw invalid(`onError: must be a function, got ${shown(onError)}`);
  }
  const backoffInitialMs = typeof backoff === 'function' ? 0 : checkedMs('backoffMs', backoff);
  const bounds = { backoffInitialMs, backoffMaxMs: Math.max(limits.maxBackoffMs, backoffInitialMs) };
  return {
    concurrency: wholeNumber('concurrency', concurrency, 1, limits.maxConcurrency),
    attempts:
      attempts === Number.POSITIVE_INFINITY ? attempts : wholeNumber('attempts', attempts, 1, limits.maxAttempts),
    leaseMs: wholeNumber('leaseMs', leaseMs, limits.minLeaseMs, limits.maxLeaseMs),
    timeoutMs:
      timeoutMs === Number.POSITIVE_INFINITY
        ? undefined
        : wholeNumber('timeoutMs', Math.ceil(timeoutMs), 1, limits.maxTimerMs),
    rate: rate === undefined ? undefined : checkedRate(rate),
    onError,
    pauseMs: (attempt, error) =>
      typeof backoff === 'function'
        ? checkedMs('the result of backoffMs', backoff(attempt, error))
        : Math.ceil(backoffMs(attempt, bounds) * (1 + random.fraction() / 4)),
  };
}

function checkedRate(given: Rate): Rate {
  const rate = checkOptions('rate', given, { jobs: true, perMs: true });
  return {
    jobs: wholeNumber('rate.jobs', rate.jobs, 1, limits.maxRateJobs),
    perMs: wholeNumber('rate.perMs', rate.perMs, 1, maxSpanMs),
  };
}

function wholeNumber(field: string, number: number, least: number, most: number): number {
  if (Number.isInteger(number) && number >= least && number <= most) return number;
  throw invalid(`${field}: must be a whole number from ${least} to ${most}, got ${shown(number)}`);
}
