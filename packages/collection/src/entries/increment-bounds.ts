import { TransactionError } from '@flotilla/txn-client';
import { absentReason, type PatchRefusal } from '@flotilla/txn-format';
import { invalid, shown } from '../call-options.ts';
import type { CollectionShape } from './collection-shape.ts';
import { type ExpiryOptions, expiryOptions } from './write-expiry.ts';

type Amount = number | bigint;
type Shape = CollectionShape<unknown, unknown>;

/** The options of `increment`. */
export interface IncrementOptions<Limit = number> extends ExpiryOptions {
  /** The increment is refused if the sum would be less than this. */
  readonly min?: Limit | undefined;
  /** The increment is refused if the sum would be greater than this. */
  readonly max?: Limit | undefined;
}

/** The names of `IncrementOptions`. */
export const incrementOptions: object = { ...expiryOptions, min: true, max: true };

/** The arguments of `increment` behind the key. */
export type Step<Options, By = number> = [] | [by: By, options?: Options | undefined];

interface Bounds<Limit = Amount> {
  readonly min: Limit;
  readonly max: Limit;
}

/** What an increment adds, and within which bounds. */
export interface Increment<By = Amount> {
  readonly by: By;
  readonly bounds: Bounds<By> | undefined;
}

/** An entry as an error names it. */
interface Place {
  readonly collection: string;
  readonly key: unknown;
  readonly text: string;
}

/** An increment or a patch whose sum would lie beyond `min` or `max`. Its code is `outOfBounds`, and nothing was written. */
export class BoundsError<Found extends number | bigint = number> extends TransactionError {
  readonly #value: Found;
  readonly collection: string;
  /** The key of the refused entry, as its collection takes it: a string, bytes or a tuple. */
  // biome-ignore lint/suspicious/noExplicitAny: the key of other errors is bytes, and no narrower type can override that
  declare readonly key: any;
  /** The field of a patch. A plain number has none. */
  declare readonly path?: string;

  /** For Flotilla's own use. */
  constructor(place: Place, value: Found, by: Found, bounds: Bounds, origin = { call: 'increment', path: '' }) {
    const { call, path } = origin;
    const isBelow = (value as number) + (by as number) < bounds.min;
    const beyond = isBelow ? `below the min of ${bounds.min}` : `above the max of ${bounds.max}`;
    const field = path === '' ? '' : `the field ${shown(path)} in `;
    super('outOfBounds', `${call}: adding ${by} would leave ${field}${place.text} ${beyond}`);
    this.name = 'BoundsError';
    this.#value = value;
    this.collection = place.collection;
    this.key = place.key;
    if (path !== '') this.path = path;
  }

  /** The number or bigint that the call has found; zero for an absent key or field. A logged error does not show it. */
  get value(): Found {
    return this.#value;
  }
}

/** Names the entry of a stored key. */
export function placeOf(shape: Pick<Shape, 'name' | 'keyOf' | 'describe'>, storedKey: Uint8Array): Place {
  return { collection: shape.name, key: shape.keyOf(storedKey), text: shape.describe(storedKey) };
}

/** The error of a refused patch or increment. */
export function refusalError(call: 'patch' | 'increment', place: Place, refusal: PatchRefusal): TransactionError {
  const { beyond, path, reason } = refusal;
  if (beyond !== undefined) {
    const exact = (digits: string | undefined, nearest: number) => (digits === undefined ? nearest : BigInt(digits));
    const bounds = { min: exact(beyond.bigintMin, beyond.min), max: exact(beyond.bigintMax, beyond.max) };
    const value = exact(beyond.bigintValue, beyond.value);
    return new BoundsError(place, value, exact(beyond.bigintBy, beyond.by), bounds, { call, path });
  }
  if (reason === absentReason) {
    const advice = 'to create the entry, give the patch an initial value, such as initial: {}, or 0 for a number';
    return new TransactionError('notFound', `patch: ${place.text} is absent or has expired; ${advice}`);
  }
  return invalid(call === 'patch' ? `patch: ${place.text}: ${reason}` : `increment: ${reason}`);
}

/**
 * Checks the arguments of `increment`. An amount that is `undefined` by mistake must not count as 1. A collection with plain numbers gets no bigints.
 *
 * @throws {TransactionError} with code `invalidArgument`.
 */
export function stepIn(shape: Pick<Shape, 'hasPlainNumbers'>, args: Step<IncrementOptions<Amount>, Amount>): Increment {
  const by = args.length === 0 ? 1 : args[0];
  if (typeof by !== 'bigint' && !Number.isFinite(by))
    throw invalid(`by: must be a finite number, got ${shown(by)}${by === undefined ? '; write 1 to add 1' : ''}`);
  const bounds = boundsOf(args[1]);
  const name = typeof by === 'bigint' ? 'by' : typeof bounds?.min === 'bigint' ? 'min' : 'max';
  if (shape.hasPlainNumbers && (name !== 'max' || typeof bounds?.max === 'bigint'))
    throw invalid(`${name}: a bigint needs a collection with values: 'structured'`);
  return { by, bounds };
}

function boundsOf(options: IncrementOptions<Amount> | undefined): Bounds | undefined {
  if (options?.min === undefined && options?.max === undefined) return undefined;
  const { max = Number.POSITIVE_INFINITY, min = Number.NEGATIVE_INFINITY } = options;
  checkBound('min', min);
  checkBound('max', max);
  if (min > max) throw invalid(`min: must not be greater than max, got ${min} and ${max}`);
  return { min, max };
}

function checkBound(name: string, bound: unknown): void {
  if (typeof bound === 'bigint') return;
  if (typeof bound !== 'number' || Number.isNaN(bound)) throw invalid(`${name}: must be a number, got ${shown(bound)}`);
}
