import type { kvrpcpb } from '@flotilla/protocol';
import { TransactionError } from '@flotilla/txn-client';
import { invalid, shown } from '../call-options.ts';
import { type ExpiryOptions, expiryOptions } from './write-expiry.ts';

/** The options of `increment`. */
export interface IncrementOptions extends ExpiryOptions {
  /** The increment is refused if the sum would be less than this. */
  readonly min?: number | undefined;
  /** The increment is refused if the sum would be greater than this. */
  readonly max?: number | undefined;
}

/** The names of `IncrementOptions`. */
export const incrementOptions: object = { ...expiryOptions, min: true, max: true };

/** An increment whose sum would lie beyond `min` or `max`. Its code is `outOfBounds`, and nothing was written. */
export class BoundsError extends TransactionError {
  /** The number that the increment has found; 0 for an absent key. */
  readonly value: number;

  /** `place` names the key and its collection. */
  constructor(place: string, value: number, by: number, { max, min }: kvrpcpb.SumBounds) {
    const beyond = value + by < min ? `below the min of ${min}` : `above the max of ${max}`;
    super('outOfBounds', `increment: ${place} is ${value}, and adding ${by} would leave it ${beyond}`);
    this.name = 'BoundsError';
    this.value = value;
  }
}

/** Gives `undefined` for an increment without bounds. @throws {TransactionError} with code `invalidArgument`. */
export function boundsOf(options: IncrementOptions | undefined): kvrpcpb.SumBounds | undefined {
  if (options?.min === undefined && options?.max === undefined) return undefined;
  const { max = Number.POSITIVE_INFINITY, min = Number.NEGATIVE_INFINITY } = options;
  checkBound('min', min);
  checkBound('max', max);
  if (min > max) throw invalid(`min: must not be greater than max, got ${min} and ${max}`);
  return { min, max };
}

function checkBound(name: string, bound: unknown): void {
  if (typeof bound !== 'number' || Number.isNaN(bound)) throw invalid(`${name}: must be a number, got ${shown(bound)}`);
}
