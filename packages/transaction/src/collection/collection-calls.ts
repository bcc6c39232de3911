import type { CollectionCallOptions } from './call-options.ts';
import type { TupleKey } from './tuple-key.ts';
import type { ValueSchema } from './value-codec.ts';

/** A key with its value. */
export interface Entry<Value, Key = string> {
  readonly key: Key;
  readonly value: Value;
  /** Names the write that made the value. Versions have one length, and the later write has the greater one. */
  readonly version: string;
  readonly expiresAt?: Date;
}

/** The keys that lie within all given bounds. */
export interface KeyRange<Key = string> {
  /** The keys that begin with this. A tuple matches whole parts. */
  readonly prefix?: Key | undefined;
  /** The lowest key, included. */
  readonly start?: Key | undefined;
  /** The lowest key, excluded. */
  readonly after?: Key | undefined;
  /** The highest key, excluded. */
  readonly end?: Key | undefined;
}

/** Which entries a scan gives. */
export interface EntryRange<Key = string> extends KeyRange<Key> {
  readonly limit?: number | undefined;
  /** Reads the same range in descending order. */
  readonly reverse?: boolean | undefined;
}

/** An expiry for a write. */
export interface ExpiryOptions {
  /** The key expires this long after the write. */
  readonly ttlMs?: number | undefined;
}

/** A condition for a write. */
export interface Condition {
  /** The version that the key must have; `null` if the key must be absent. */
  readonly ifVersion?: string | null | undefined;
}

/** One write of a batch. */
export type BatchWrite<Value, Key = string> =
  | ({ readonly type: 'put'; readonly key: Key; readonly value: Value } & ExpiryOptions & Condition)
  | ({ readonly type: 'delete'; readonly key: Key } & Condition);

/**
 * What a watch gives. `current` says that the watch has caught up. `reset` says that the history is gone: the watcher forgets what it
 * knows, and gets the present entries as puts, and then `current`.
 */
export type Change<Value, Key = string> =
  | { readonly type: 'put'; readonly key: Key; readonly value: Value; readonly version: string }
  | { readonly type: 'delete' | 'expire'; readonly key: Key; readonly version: string }
  | { readonly type: 'current' | 'reset'; readonly version: string };

/** Where a watch begins; unless given, at the call. */
export interface WatchOptions {
  /** Resumes behind this version. */
  readonly after?: string | undefined;
  /** First gives the present entries as puts, in the order of their keys. */
  readonly initial?: boolean | undefined;
  /** Ends the iteration, without an error. */
  readonly signal?: AbortSignal | undefined;
  /** How long the cluster may be unavailable before the watch fails. Unless given, the watch keeps trying. */
  readonly timeoutMs?: number | undefined;
}

type Options<More = object> = More & CollectionCallOptions;

/** A named set of keys. Calls reject with a `TransactionError`; only after the code `outcomeUnknown` may a failed write have been applied. */
export interface Collection<Value = unknown, Key = string> {
  readonly name: string;
  get(key: Key, options?: Options): Promise<Value | undefined>;
  has(key: Key, options?: Options): Promise<boolean>;
  /** Reads one snapshot. */
  getMany(keys: readonly Key[], options?: Options): Promise<(Value | undefined)[]>;
  getEntry(key: Key, options?: Options): Promise<Entry<Value, Key> | undefined>;
  /** Resolves with the version. Without `ttlMs` it clears an expiry. @throws {ConditionError} */
  put(key: Key, value: Value, options?: Options<ExpiryOptions & Condition>): Promise<string>;
  /** An absent key is no failure. @throws {ConditionError} */
  delete(key: Key, options?: Options<Condition>): Promise<void>;
  /** Replaces a value by what `change` returns, and deletes the key for `undefined`. The expiry stays. `change` runs again after a conflict. */
  update<Next extends Value | undefined>(
    key: Key,
    change: (value: Value | undefined) => Next | Promise<Next>,
    options?: Options,
  ): Promise<Next>;
  /** Adds to a number, from 0 for an absent key, exactly once. `ttlMs` applies when the key is created. */
  increment(key: Key, by?: number, options?: Options<ExpiryOptions>): Promise<number>;
  /** Sets a new expiry; resolves with whether the key exists. */
  touch(key: Key, ttlMs: number, options?: Options): Promise<boolean>;
  /** Applies all writes or none, and resolves with their version. @throws {ConditionError} */
  batch(writes: readonly BatchWrite<Value, Key>[], options?: Options): Promise<string>;
  /** The entries of one snapshot, in the order of their keys. */
  scan(range?: Options<EntryRange<Key>>, options?: Options): AsyncGenerator<Entry<Value, Key>>;
  /** As `scan`, without the values. */
  keys(range?: Options<EntryRange<Key>>, options?: Options): AsyncGenerator<Key>;
  count(range?: Options<KeyRange<Key>>, options?: Options): Promise<number>;
  /** Deletes a range piece by piece, and resolves with the number of keys. After a failure another call removes the rest. */
  clear(range?: Options<KeyRange<Key>>, options?: Options): Promise<number>;
  /** The changes of a range or a key, in the order of their versions, each exactly once. */
  watch(
    range?: (KeyRange<Key> | { readonly key: Key }) & WatchOptions,
    options?: WatchOptions,
  ): AsyncIterableIterator<Change<Value, Key>>;
}

interface KeyTypes {
  readonly text: string;
  readonly bytes: Uint8Array;
  readonly tuple: TupleKey;
}

/** Makes a collection, with the types that its options say. */
export interface CollectionFactory {
  <Value = unknown>(name: string, options?: { readonly values?: 'json'; readonly keys?: 'text' }): Collection<Value>;
  <Value = unknown, Key extends TupleKey = TupleKey>(
    name: string,
    options: { readonly values?: 'json'; readonly keys: 'tuple' },
  ): Collection<Value, Key>;
  <Value = unknown>(
    name: string,
    options: { readonly values?: 'json'; readonly keys: 'bytes' },
  ): Collection<Value, Uint8Array>;
  <Values extends 'text' | 'bytes', Keys extends keyof KeyTypes = 'text'>(
    name: string,
    options: { readonly values: Values; readonly keys?: Keys },
  ): Collection<KeyTypes[Values], KeyTypes[Keys]>;
  <Value, Keys extends keyof KeyTypes = 'text'>(
    name: string,
    options: { readonly values: ValueSchema<Value>; readonly keys?: Keys },
  ): Collection<Value, KeyTypes[Keys]>;
}
