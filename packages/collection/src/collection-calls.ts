import type { Milliseconds } from '@flotilla/runtime';
import type { Many } from '@flotilla/txn-client';
import type { CollectionCallOptions, ReadOptions } from './call-options.ts';
import type { BatchWrite, Condition } from './entries/batch-write.ts';
import type { Entry } from './entries/entry.ts';
import type { deleteEntry, Updated } from './entries/entry-change.ts';
import type { IncrementOptions } from './entries/increment-bounds.ts';
import type { AllEntries, Bound, EntryRange, FirstPartRange, KeyRange } from './entries/key-range.ts';
import type { AddOptions } from './entries/new-key.ts';
import type { Page, PageOptions } from './entries/pager.ts';
import type { IfHolds, UnlessTuple } from './entries/possible-calls.ts';
import type { ExpiryOptions } from './entries/write-expiry.ts';
import type { DeclaredBy, EnsureCall, IfNamed, IndexDeclarations } from './indexes/declared-indexes.ts';
import type { IndexCalls } from './indexes/index-calls.ts';
import type { PatchCall } from './patches/patch-calls.ts';
import type { RewriteOptions, RewriteResult } from './rewrite.ts';
import type { FilterOrCount, ListedPage, ListingOptions } from './rows/listing-calls.ts';
import type { AggregateCall, WhereOption } from './rows/where-calls.ts';
import type { TupleKey } from './values/tuple-key.ts';
import type { ValueCodec } from './values/value-codec.ts';
import type { TypedSchema, ValueSchema } from './values/value-schema.ts';
import type { Change, ChangeWithPrevious, WatchOptions } from './watch/watch-calls.ts';

type Options<More = object> = More & CollectionCallOptions;
type Reading<More = object> = More & ReadOptions;

/** The calls of a collection on its entries, from which `tx.in` infers the types of keys and values. */
export interface CollectionBase<Value = unknown, Key = string, Input = Value> {
  readonly name: string;
  get(key: Key, options?: Reading): Promise<Value | undefined>;
  has(key: Key, options?: Reading): Promise<boolean>;
  /** Reads one snapshot. */
  getMany(keys: Many<Key>, options?: Reading): Promise<(Value | undefined)[]>;
  getEntry(key: Key, options?: Reading): Promise<Entry<Value, Key> | undefined>;
  /** Resolves with the version. Without an option for it, this clears an expiry. @throws {ConditionError} */
  put(key: Key, value: Input, options?: Options<ExpiryOptions & Condition>): Promise<string>;
  /** An absent key is no failure. @throws {ConditionError} */
  delete(key: Key, options?: Options<Condition>): Promise<void>;
  /**
   * Replaces a value by what `change` returns, and deletes the key for `deleteEntry`. Resolves with the value as it is stored.
   * `undefined` leaves an absent key absent, and is refused for an entry that exists. The expiry stays, unless an option says otherwise. `change` runs again after a conflict, and may write to the database only in `outside`.
   */
  update<Next extends Value | typeof deleteEntry | undefined>(
    key: Key,
    change: (value: Value | undefined) => Next | Promise<Next>,
    options?: Options<ExpiryOptions>,
  ): Promise<Updated<Next>>;
  /**
   * Adds to a bigint, from 0 for an absent key, exactly once. `ttlMs` and `expiresAt` apply when the key is created.
   *
   * @throws {BoundsError} if the sum would lie beyond `min` or `max`.
   */
  increment(
    this: IfHolds<Value, bigint>,
    key: Key,
    by: bigint,
    options?: Options<IncrementOptions<number | bigint>>,
  ): Promise<bigint>;
  /**
   * Adds to a number, from 0 for an absent key, exactly once. `ttlMs` and `expiresAt` apply when the key is created.
   *
   * @throws {BoundsError} if the sum would lie beyond `min` or `max`.
   */
  increment(
    this: IfHolds<Value, number>,
    key: Key,
    ...step: [] | [by: number, options?: Options<IncrementOptions> | undefined]
  ): Promise<number>;
  /** Sets a new expiry; resolves with whether the key exists. */
  touch(key: Key, ttlMs: Milliseconds, options?: Options): Promise<boolean>;
  /** Applies all writes or none, and resolves with their version. @throws {ConditionError} */
  batch(writes: Many<BatchWrite<Input, Key>>, options?: Options): Promise<string>;
  /** The entries of one snapshot, in the order of their keys. */
  scan(range?: Reading<EntryRange<Key>>, options?: Reading): AsyncGenerator<Entry<Value, Key>>;
  /** As `scan`, without the values. */
  keys(range?: Reading<EntryRange<Key>>, options?: Reading): AsyncGenerator<Key>;
  count(range?: Reading<KeyRange<Key>>, options?: Reading): Promise<number>;
  /** Deletes a range piece by piece, and resolves with the number of keys. After a failure another call removes the rest. */
  clear(...args: [] | [range: Options<KeyRange<Key> & AllEntries>, options?: Options | undefined]): Promise<number>;
  /** The changes of a range or a key, in the order of their versions, each exactly once. */
  watch(
    range?: (KeyRange<Key> | { readonly key: Key }) & WatchOptions,
    options?: WatchOptions,
  ): AsyncIterableIterator<Change<Value, Key>>;
}

/** The `update` of a collection, for a function that returns the input of a schema. */
export interface InputUpdate<Value, Key, Input> {
  // Without `NoInfer`, the values of `tx.in(db.collection(name))` would get the type `undefined`.
  update<Next extends NoInfer<Input> | typeof deleteEntry | undefined>(
    key: Key,
    change: (value: NoInfer<Value> | undefined) => Next | Promise<Next>,
    options?: Options<ExpiryOptions>,
  ): Promise<NoInfer<Value> | (Updated<Next> & undefined)>;
}

/** The calls on ranges, for bounds that are only the first parts of a typed tuple. */
export interface PartialTupleCalls<Value, Key> {
  scan(range?: Reading<EntryRange<Bound<Key>>>, options?: Reading): AsyncGenerator<Entry<Value, Key>>;
  keys(range?: Reading<EntryRange<Bound<Key>>>, options?: Reading): AsyncGenerator<Key>;
  count(range?: Reading<KeyRange<Bound<Key>>>, options?: Reading): Promise<number>;
  clear(
    ...args: [] | [range: Options<KeyRange<Bound<Key>> & AllEntries>, options?: Options | undefined]
  ): Promise<number>;
  watch(
    range?: (KeyRange<Bound<Key>> | { readonly key: Key }) & WatchOptions,
    options?: WatchOptions,
  ): AsyncIterableIterator<Change<Value, Key>>;
}

/** The compiler calls a union of collections only by an overload that all of them share, so these name no more of the keys than the first part. */
export interface FirstPartCalls<Key> {
  count(range?: Reading<FirstPartRange<Key>>, options?: Reading): Promise<number>;
  clear(...args: [] | [range: Options<FirstPartRange<Key>>, options?: Options | undefined]): Promise<number>;
}

type WatchedRange<Key> = (KeyRange<Bound<Key>> | { readonly key: Key }) & WatchOptions;

/** The `watch` whose changes have the values that they replaced. */
export interface PreviousWatch<Value, Key> {
  watch(
    range: WatchedRange<Key> | undefined,
    options: WatchOptions & { readonly previous: true },
  ): AsyncIterableIterator<ChangeWithPrevious<Value, Key>>;
  watch(
    range: WatchedRange<Key> & { readonly previous: true },
    options?: WatchOptions,
  ): AsyncIterableIterator<ChangeWithPrevious<Value, Key>>;
}

/** The `page` of a collection. */
export interface PageCall<Value, Key> {
  /** Some entries of a range in one snapshot, with the cursor that leads to the next ones. */
  page(range?: Reading<KeyRange<Bound<Key>> & PageOptions<Value, Key>>, options?: Reading): Promise<Page<Value, Key>>;
}

/** The writes whose caller names no key. */
export interface KeylessWrites<Value, Key, Input> {
  /** Stores a value, exactly once, under a new key that sorts by time: a UUIDv7. Resolves with the key. */
  add(this: UnlessTuple<Key>, value: Input, options?: Options<AddOptions>): Promise<Key>;
  /**
   * Replaces every value by what `change` returns, as `update` does, in small transactions beside other writers. `undefined` leaves an entry as it is, and `deleteEntry` deletes it.
   * The database keeps under `name` how far the rewrite has come, so each entry is changed once, however often the call is made or interrupted.
   * `Old` is the type of the values as they are stored now.
   */
  rewrite<Old = Value>(
    name: string,
    change: (
      value: Old,
      key: Key,
    ) => Value | Input | typeof deleteEntry | undefined | Promise<Value | Input | typeof deleteEntry | undefined>,
    options?: RewriteOptions,
  ): Promise<RewriteResult>;
}

/**
 * The calls with `where`. They are overloads of their own, so that the others stay independent of the type of the values: programs call
 * `count` on a union of collections, and pass a collection as one of a wider type.
 */
export interface WhereCalls<Value, Key> {
  scan<Same = Value>(
    range?: Reading<EntryRange<Bound<Key>> & WhereOption<Same>>,
    options?: Reading,
  ): AsyncGenerator<Entry<Value, Key>>;
  keys<Same = Value>(
    range?: Reading<EntryRange<Bound<Key>> & WhereOption<Same>>,
    options?: Reading,
  ): AsyncGenerator<Key>;
  page<Same = Value, Total extends boolean = boolean>(
    range?: Reading<
      KeyRange<Bound<Key>> & PageOptions<Value, Key> & WhereOption<Same> & ListingOptions<Same, Total> & FilterOrCount
    >,
    options?: Reading,
  ): Promise<ListedPage<Value, Key, Total>>;
  count<Same = Value>(range?: Reading<KeyRange<Bound<Key>> & WhereOption<Same>>, options?: Reading): Promise<number>;
  clear<Same = Value>(
    ...args: [] | [range: Options<KeyRange<Bound<Key>> & WhereOption<Same>>, options?: Options | undefined]
  ): Promise<number>;
}

/**
 * A named set of keys. Calls reject with a `TransactionError`; only after the code `outcomeUnknown` may a failed write have been applied.
 * `Input` is what a write takes, which differs from `Value` where a schema has defaults or transforms.
 */
export type Collection<Value = unknown, Key = string, Input = Value> =
  // The order of the parts matters: `tx.in` infers the type of the keys from the last `scan`.
  FirstPartCalls<Key> &
    WhereCalls<Value, Key> &
    PatchCall<Value, Key> &
    EnsureCall &
    AggregateCall<Value, Key, KeyRange<Bound<Key>>, ReadOptions> &
    PreviousWatch<Value, Key> &
    PartialTupleCalls<Value, Key> &
    CollectionBase<Value, Key, Input> &
    InputUpdate<Value, Key, Input> &
    PageCall<Value, Key> &
    KeylessWrites<Value, Key, Input> &
    IndexCalls<Value, Key>;

/** A collection whose `by` takes only the declared indexes, if the compiler knows their names. */
export type DeclaredCollection<Value, Key, Input, Indexes> = IfNamed<
  Indexes,
  Omit<Collection<Value, Key, Input>, 'by'> & DeclaredBy<Value, Key, Indexes>,
  Collection<Value, Key, Input>
>;

interface KeyTypes {
  readonly text: string;
  readonly bytes: Uint8Array;
  readonly tuple: TupleKey;
}

/** The kinds of values whose type the program chooses. The schemas of zod have the methods of a codec, and are none. */
export type Values<Value> = 'json' | 'structured' | (ValueCodec<Value> & { readonly '~standard'?: never });

/** A schema tells the type of the keys, which `'tuple'` leaves to a type argument. */
type TupleKeys<Key> = 'tuple' | ValueSchema<Key>;

interface PatchOption {
  /** Lets leaders apply patches although the collection has a schema, which then checks no patch. */
  readonly uncheckedPatches?: boolean | undefined;
}

interface PlainOptions<Value> extends PatchOption {
  readonly values?: Values<Value>;
}

/** The two ways to give a collection a schema. */
type SchemaOptions<Value, Keys, Input> = PatchOption &
  (
    | { readonly values: ValueSchema<Value> | TypedSchema<Value, Input>; readonly keys?: Keys }
    | {
        readonly values?: Values<NoInfer<Value>>;
        readonly schema: ValueSchema<Value> | TypedSchema<Value, Input>;
        readonly keys?: Keys;
      }
  );

interface DeclaringOptions<Value, Input, Indexes> extends PatchOption {
  readonly values?: Values<Value> | ValueSchema<Value> | TypedSchema<Value, Input>;
  readonly schema?: ValueSchema<Value> | TypedSchema<Value, Input>;
  /**
   * The indexes by their names, which `ensureIndexes` creates. A call with type arguments infers no others, so `by` then knows the indexes
   * only if their type is the third: `collection<Value, Key, typeof indexes>`.
   */
  readonly indexes: Indexes;
}

/** The overloads with `indexes`. They come first, because options in a variable would also fit the others. */
interface DeclaringOverloads {
  <
    Value = unknown,
    Key extends string = string,
    const Indexes extends IndexDeclarations<Value> = IndexDeclarations<Value>,
    Input = Value,
  >(
    name: string,
    options: DeclaringOptions<Value, Input, Indexes> & { readonly keys?: 'text' },
  ): DeclaredCollection<Value, Key, Input, Indexes>;
  <
    Value = unknown,
    Key extends TupleKey = TupleKey,
    const Indexes extends IndexDeclarations<Value> = IndexDeclarations<Value>,
    Input = Value,
  >(
    name: string,
    options: DeclaringOptions<Value, Input, Indexes> & { readonly keys: TupleKeys<Key> },
  ): DeclaredCollection<Value, Key, Input, Indexes>;
  <
    Value = unknown,
    Key extends Uint8Array = Uint8Array,
    const Indexes extends IndexDeclarations<Value> = IndexDeclarations<Value>,
    Input = Value,
  >(
    name: string,
    options: DeclaringOptions<Value, Input, Indexes> & { readonly keys: 'bytes' },
  ): DeclaredCollection<Value, Key, Input, Indexes>;
}

/** The overloads without `indexes` that the compiler tries first. */
interface FirstOverloads {
  <Value = unknown>(name: string, options?: PlainOptions<Value> & { readonly keys?: 'text' }): Collection<Value>;
  <Value = unknown, Key extends TupleKey = TupleKey>(
    name: string,
    options: PlainOptions<Value> & { readonly keys: TupleKeys<Key> },
  ): Collection<Value, Key>;
  <Value = unknown>(
    name: string,
    options: PlainOptions<Value> & { readonly keys: 'bytes' },
  ): Collection<Value, Uint8Array>;
  <Values extends 'text' | 'bytes', Keys extends keyof KeyTypes = 'text'>(
    name: string,
    options: { readonly values: Values; readonly keys?: Keys },
  ): Collection<KeyTypes[Values], KeyTypes[Keys]>;
  <Values extends 'text' | 'bytes', Key extends TupleKey>(
    name: string,
    options: { readonly values: Values; readonly keys: ValueSchema<Key> },
  ): Collection<KeyTypes[Values], Key>;
}

interface TupleSchemaOverload {
  // biome-ignore lint/style/useShorthandFunctionType: it is one overload among others
  <Value, Key extends TupleKey, Input = Value>(
    name: string,
    options: SchemaOptions<Value, TupleKeys<Key>, Input> & { readonly keys: TupleKeys<Key> },
  ): Collection<Value, Key, Input>;
}

/** The compiler reports a mistake against the last overload. */
interface LastOverload {
  // biome-ignore lint/style/useShorthandFunctionType: it is one overload among others
  <Value, Keys extends keyof KeyTypes = 'text', Input = Value>(
    name: string,
    options: SchemaOptions<Value, Keys, Input>,
  ): Collection<Value, KeyTypes[Keys], Input>;
}

/** Makes a collection, with the types that its options say. */
export interface CollectionFactory extends DeclaringOverloads, FirstOverloads, TupleSchemaOverload, LastOverload {}
