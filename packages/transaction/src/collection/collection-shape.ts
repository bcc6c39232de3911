import { collectionPrefix, compareKeys, prefixEnd, successorOf } from '@flotilla/region';
import { copyToBuffer } from '@flotilla/runtime';
import type { BytePair, ByteRange } from '../client/snapshot-reader.ts';
import { contentOf, entryValue, expiryOf } from '../entry-value.ts';
import { checkedTtl, checkOptions, invalid, shown } from './call-options.ts';
import type { Collection, Entry, KeyRange } from './collection-calls.ts';
import { decodeTuple, encodeTuple } from './tuple-key.ts';
import { bytesOfText, checkedBytes, textOf, type ValueCodec, type ValueKind, valueCodecOf } from './value-codec.ts';
import { formatVersion } from './version.ts';

/** How a collection's keys and values are given and returned. The choice is the program's, and is not stored. */
export interface CollectionOptions {
  /** `'json'` unless given. A schema checks each value that is written. */
  readonly values?: ValueKind | undefined;
  /** `'text'` unless given. */
  readonly keys?: 'text' | 'bytes' | 'tuple' | undefined;
}

/** A range of stored keys that has an end. */
export interface StoredRange extends ByteRange {
  readonly end: Uint8Array;
}

/** The names of the bounds of a range. */
export const boundOptions = { prefix: true, start: true, after: true, end: true } as const;

const keyCodecs = {
  text: { encode: bytesOfText, decode: (key: Uint8Array) => textOf(key, 'key') },
  bytes: { encode: checkedBytes, decode: (key: Uint8Array) => Buffer.from(key) },
  tuple: { encode: encodeTuple, decode: decodeTuple },
} as const;

const maxNameLength = 128;
/** With the longest name this stays below the limit of a transactional key. */
const maxKeyBytes = 7 * 1024;
/** Leaves room for the expiry below the limit of a transactional value. */
const maxValueBytes = 6 * 1024 * 1024 - 16;

/** Turns the keys and values of one collection into those of transactions, and back. */
export class CollectionShape<Value, Key> {
  readonly name: string;
  readonly hasTextKeys: boolean;
  readonly #prefix: Uint8Array;
  readonly #keys: (typeof keyCodecs)[keyof typeof keyCodecs];
  readonly #values: ValueCodec;

  /** @throws {TransactionError} with code `invalidArgument`. */
  constructor(name: string, options: CollectionOptions = {}) {
    if (
      typeof name !== 'string' ||
      name === '' ||
      name.length > 2 * maxNameLength ||
      [...name].length > maxNameLength
    ) {
      throw invalid(`name: a collection's name has 1 to ${maxNameLength} characters, got ${shown(name)}`);
    }
    bytesOfText('name', name);
    checkOptions('collection', options, { values: true, keys: true });
    const { keys = 'text', values = 'json' } = options;
    if (!Object.hasOwn(keyCodecs, keys)) throw invalid(`keys: must be 'text', 'bytes' or 'tuple', got ${shown(keys)}`);
    this.name = name;
    this.hasTextKeys = keys === 'text';
    this.#prefix = collectionPrefix(name);
    this.#keys = keyCodecs[keys];
    this.#values = valueCodecOf(values);
  }

  storedKey(key: Key, field = 'key'): Uint8Array {
    const bytes = this.#keys.encode(field, key);
    if (bytes.length > maxKeyBytes) throw invalid(`${field}: ${bytes.length} bytes, the limit is ${maxKeyBytes}`);
    const stored = Buffer.allocUnsafe(this.#prefix.length + bytes.length);
    stored.set(this.#prefix);
    stored.set(bytes, this.#prefix.length);
    return stored;
  }

  /** Copies the value at once, unless its schema is asynchronous. */
  storedValue(value: Value, ttl: number | undefined): Uint8Array | Promise<Uint8Array> {
    const ttlMs = ttl === undefined ? undefined : checkedTtl(ttl);
    const content = this.#values.encode(value);
    return content instanceof Promise
      ? content.then((text) => checkedValue(text, ttlMs))
      : checkedValue(content, ttlMs);
  }

  /** The stored keys that lie within all bounds. The start may lie behind the end. */
  storedRange({ after, end, prefix, start }: KeyRange<Key>, isReverse = false): StoredRange {
    const lows = [this.#prefix];
    const highs = [prefixEnd(this.#prefix)];
    if (prefix !== undefined) {
      const first = this.storedKey(prefix, 'prefix');
      lows.push(first);
      // No part of a tuple begins with 0xff, but a longer last part goes on with it.
      highs.push(this.#keys === keyCodecs.tuple ? Buffer.concat([first, Uint8Array.of(0xff)]) : prefixEnd(first));
    }
    if (start !== undefined) lows.push(this.storedKey(start, 'start'));
    if (after !== undefined) lows.push(successorOf(this.storedKey(after, 'after')));
    if (end !== undefined) highs.push(this.storedKey(end, 'end'));
    return {
      start: lows.sort(compareKeys).at(-1) as Uint8Array,
      end: highs.sort(compareKeys)[0] as Uint8Array,
      isReverse,
    };
  }

  keyOf(stored: Uint8Array): Key {
    try {
      // A view of a short array that is no Buffer makes V8 move the array out of its heap, which costs more than this copy.
      const whole = Buffer.isBuffer(stored) ? stored : copyToBuffer(stored);
      return this.#keys.decode(whole.subarray(this.#prefix.length)) as Key;
    } catch (error) {
      throw this.#unreadable(stored, error);
    }
  }

  decode(storedKey: Uint8Array, stored: Uint8Array): Value {
    return this.decodeContent(storedKey, contentOf(stored));
  }

  decodeContent(storedKey: Uint8Array, content: Uint8Array): Value {
    try {
      return this.#values.decode(content) as Value;
    } catch (error) {
      throw this.#unreadable(storedKey, error);
    }
  }

  /** Names a stored key and its collection in a message. A key of another kind than the collection's is shown as bytes. */
  describe(storedKey: Uint8Array): string {
    const bytes = Buffer.from(storedKey.subarray(this.#prefix.length));
    const named = (key: unknown): string => `key ${shown(key)} of collection ${shown(this.name)}`;
    try {
      return named(this.#keys.decode(bytes));
    } catch {
      return named(bytes);
    }
  }

  /** A transaction's own write has an empty version. */
  entryOf({ commitTs, key, startTs = 0n, value }: BytePair): Entry<Value, Key> {
    const version = commitTs === undefined ? '' : formatVersion(commitTs, startTs);
    const entry = { key: this.keyOf(key), value: this.decode(key, value), version };
    const expiresAtMs = expiryOf(value);
    return expiresAtMs === undefined ? entry : { ...entry, expiresAt: new Date(expiresAtMs) };
  }

  #unreadable(storedKey: Uint8Array, error: unknown): Error {
    return invalid(`${this.describe(storedKey)}: ${(error as Error).message}`);
  }
}

/** The shape of each collection that a client has made. */
export const shapes: WeakMap<object, CollectionShape<unknown, unknown>> = new WeakMap();

/** @throws {TransactionError} with code `invalidArgument` for what is no collection. */
export function shapeOf<Value, Key>(collection: Collection<Value, Key>): CollectionShape<Value, Key> {
  const shape = shapes.get(collection);
  if (shape === undefined) throw invalid(`in: expected what db.collection(name) returns, got ${shown(collection)}`);
  return shape as CollectionShape<Value, Key>;
}

/** @throws {TransactionError} with code `invalidArgument`. */
export function checkedLimit({ limit, reverse }: { readonly limit?: unknown; readonly reverse?: unknown }): number {
  if (reverse !== undefined && typeof reverse !== 'boolean')
    throw invalid(`reverse: must be true or false, got ${shown(reverse)}`);
  if (limit === undefined || limit === Number.POSITIVE_INFINITY) return Number.POSITIVE_INFINITY;
  if (Number.isSafeInteger(limit) && (limit as number) >= 0) return limit as number;
  throw invalid(`limit: must be a whole number of at least 0, got ${shown(limit)}`);
}

function checkedValue(content: string | Uint8Array, ttlMs: number | undefined): Uint8Array {
  const bytes = Buffer.byteLength(content);
  if (bytes > maxValueBytes) throw invalid(`value: ${bytes} bytes, the limit is ${maxValueBytes}`);
  return entryValue(content, ttlMs);
}
