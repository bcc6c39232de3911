import { inspect, types } from 'node:util';
import {
  asMilliseconds,
  inMilliseconds,
  isAbortSignal,
  isSetToUndefined,
  type KnownOptions,
  type Milliseconds,
  optionsFlawOf,
  rangeFlawOf,
} from '@flotilla/runtime';
import { checkMs, TransactionError } from '@flotilla/txn-client';
import { readableTextOf, tuplePartsOf, tupleTextOf } from '@flotilla/txn-format';
import { withTemporalTexts } from './temporal-parts.ts';

/** Options accepted by every call of a collection. */
export interface CollectionCallOptions {
  /** Gives the call up. */
  readonly signal?: AbortSignal | undefined;
  /** The whole time of the call. A scan, a count and a clear have it for each of their requests. */
  readonly timeoutMs?: Milliseconds | undefined;
}

/** The names of `CollectionCallOptions`. */
export const callOptions: KnownOptions<CollectionCallOptions> = { signal: true, timeoutMs: true };

/** The options of a read that is not within a transaction or a snapshot. */
export interface ReadOptions extends CollectionCallOptions {
  /**
   * Accepts a snapshot that is up to this many milliseconds old, which the nearest replica then answers from. The snapshot is never older than
   * what this client has written there, or has read before.
   */
  readonly maxStaleMs?: Milliseconds | undefined;
}

/** The names of `ReadOptions`. */
export const readOptions: KnownOptions<ReadOptions> = { ...callOptions, maxStaleMs: true };

/** The longest time to live or delay: a hundred years. */
export const maxSpanMs = 3_155_760_000_000;

/** The error for a wrong argument. */
export function invalid(message: string): TransactionError {
  return new TransactionError('invalidArgument', message);
}

/** For a scan, between the items of a page. @throws {TransactionError} with code `cancelled`. */
export function throwIfCancelled(signal: AbortSignal | undefined): void {
  if (signal?.aborted === true) throw new TransactionError('cancelled', 'the caller gave up', { cause: signal.reason });
}

/** A value as an error message shows it: short, and with control characters escaped. */
export function shown(value: unknown): string {
  return inspect(withTemporalTexts(value, 2), {
    depth: 1,
    maxArrayLength: 8,
    maxStringLength: 64,
    breakLength: Number.POSITIVE_INFINITY,
  });
}

/** What an error message says of a value that was meant to be stored: only its kind. */
export function shownKind(value: unknown): string {
  if (value === null || value === undefined) return String(value);
  if (typeof value !== 'object') return `a ${typeof value}`;
  return Array.isArray(value) ? 'an array' : ArrayBuffer.isView(value) ? 'bytes' : 'an object';
}

/** A key as an error message shows it. The command opens every collection with keys of bytes, so those are shown as the text or tuple that they are. */
export function shownOwnKey(key: unknown): string {
  if (!types.isUint8Array(key)) return shown(key);
  return shown(readableTextOf(key) ?? (tupleTextOf(key) === undefined ? key : tuplePartsOf(key)));
}

/**
 * Gives the options with milliseconds for each Duration.
 *
 * @throws {TransactionError} with code `invalidArgument` for what is no object of options, and for an unknown option, by its name.
 */
export function checkOptions<Options>(call: string, options: Options, known: object): Options {
  if (options === undefined) return options;
  const flaw = optionsFlawOf(options, known);
  if (flaw !== undefined) throw invalid(`${call}: ${flaw}`);
  if (isSetToUndefined(options as object, 'ifVersion')) {
    const advice = 'write entry?.version ?? null for a key that may be absent, or leave ifVersion out';
    throw invalid(`${call}: ifVersion is undefined, and would let the write succeed whatever the key holds; ${advice}`);
  }
  return checkedLimits(options);
}

function checkedLimits<Options>(given: Options): Options {
  const options = inMilliseconds(given, invalid);
  const { maxStaleMs, signal, timeoutMs } = options as ReadOptions;
  checkMs('maxStaleMs', maxStaleMs);
  if (signal !== undefined && !isAbortSignal(signal)) throw invalid('signal: must be an AbortSignal');
  if (timeoutMs !== undefined && !(typeof timeoutMs === 'number' && timeoutMs > 0)) {
    throw invalid(`timeoutMs: must be a number above 0, got ${shown(timeoutMs)}`);
  }
  return options;
}

const viewAdvice = {
  forNames: {
    maxStaleMs: 'maxStaleMs does not apply within a transaction or a snapshot; db.snapshot takes it',
    signal: 'Give it to the transaction or the snapshot.',
    timeoutMs: 'Give it to the transaction or the snapshot.',
  },
};

/** The reads of a transaction or a snapshot take no options. */
export function refuseOptions(call: string, options: unknown): void {
  const flaw = optionsFlawOf(options, {}, viewAdvice);
  if (flaw !== undefined) throw invalid(`${call}: ${flaw}`);
}

/** As `checkOptions`, for the bounds of a range. What would select everything by mistake is refused too. */
export function checkRange<Range>(call: string, range: Range, known: object): Range {
  const flaw = rangeFlawOf(range, known);
  if (flaw !== undefined) throw invalid(`${call}: ${flaw}`);
  return range === undefined ? range : checkedLimits(range);
}

/** A time to live in whole milliseconds. @throws {TransactionError} with code `invalidArgument`. */
export function checkedTtl(given: unknown): number {
  const ttlMs = asMilliseconds('ttlMs', given, invalid);
  if (typeof ttlMs === 'number' && ttlMs > 0 && ttlMs <= maxSpanMs) return Math.ceil(ttlMs);
  throw invalid(`ttlMs: must be a number of milliseconds above 0 and up to a hundred years, got ${shown(ttlMs)}`);
}

/** A whole number of at least 1, or `Infinity`. @throws {TransactionError} with code `invalidArgument`. */
export function checkedCount(option: string, given: unknown): number {
  if (given === Number.POSITIVE_INFINITY || (Number.isSafeInteger(given) && (given as number) > 0))
    return given as number;
  throw invalid(`${option}: must be a whole number of at least 1, got ${shown(given)}`);
}
