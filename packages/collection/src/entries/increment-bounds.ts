import type { kvrpcpb } from '@flotilla/protocol';
import { TransactionError } from '@flotilla/txn-client';
import { absentReason, type PatchRefusal } from '@flotilla/txn-format';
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

/** An increment or a patch whose sum would lie beyond `min` or `max`. Its code is `outOfBounds`, and nothing was written. */
export class BoundsError extends TransactionError {
  readonly #value: number;
  /** The field of a patch. A plain number has none. */
  declare readonly path?: string;

  /** `place` names the key and its collection. */
  constructor(
    place: string,
    value: number,
    by: number,
    { max, min }: kvrpcpb.SumBounds,
    { call, path } = { call: 'increment', path: '' },
  ) {
    const beyond = value + by < min ? `below the min of ${min}` : `above the max of ${max}`;
    const field = path === '' ? '' : `the field ${shown(path)} in `;
    super('outOfBounds', `${call}: adding ${by} would leave ${field}${place} ${beyond}`);
    this.name = 'BoundsError';
    this.#value = value;
    if (path !== '') this.path = path;
  }

  /** The number that the call has found; 0 for an absent key or field. A logged error does not show it. */
  get value(): number {
    return this.#value;
  }
}

/** The error of a refused patch or increment. `place` names the key and its collection. */
export function refusalError(call: 'patch' | 'increment', place: string, refusal: PatchRefusal): TransactionError {
  const { beyond, path, reason } = refusal;
  if (beyond !== undefined) return new BoundsError(place, beyond.value, beyond.by, beyond, { call, path });
  if (reason === absentReason) {
    const advice = 'to create the entry, give the patch an initial value, such as initial: {}';
    return new TransactionError('notFound', `patch: ${place} is absent or has expired; ${advice}`);
  }
  return invalid(call === 'patch' ? `patch: ${place}: ${reason}` : `increment: ${reason}`);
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
