import type { CollectionCallOptions, ReadOptions } from '../call-options.ts';
import type { Entry } from '../entries/entry.ts';
import type { AllEntries, Comparisons } from '../entries/key-range.ts';
import type { Page, PageOptions } from '../entries/pager.ts';
import type { FilterOrCount, ListedPage, ListingOptions } from '../rows/listing-calls.ts';
import type { AggregateCall, WhereOption } from '../rows/where-calls.ts';
import type { ElementPath, IndexPart, IndexPath, IndexWhere } from './index-paths.ts';

export type { IndexPart, IndexPath } from './index-paths.ts';

/** The fields of an index in their order, or a single one by itself. Only a field with `nulls`, or a later field of an index that is not unique, can be null. */
export type IndexValue = IndexPart | null | readonly (IndexPart | null)[];

/** How an index holds a field, apart from `each`. */
interface FieldOptions {
  /** Takes strings for equal that differ only in case, or in whether their accents are composed. */
  readonly ignoreCase?: boolean | undefined;
  /** Indexes `null` and a missing field as one value, which is lower than all others. */
  readonly nulls?: boolean | undefined;
  /** Sorts this field from its highest value to its lowest. */
  readonly descending?: boolean | undefined;
}

/** A field of an index: a path, a path with options, or a part of a tuple key. With `each`, an entry has a row for every distinct element of an array or a Set. */
export type IndexField<Value = unknown> =
  | IndexPath<Value>
  | (FieldOptions & { readonly keyPart: number })
  | (FieldOptions & { readonly path: IndexPath<Value>; readonly each?: boolean | undefined })
  | (FieldOptions & { readonly path: ElementPath<Value>; readonly each: true });

/** A field of an index with the options that it has. */
export interface IndexFieldInfo extends FieldOptions {
  /** For a part of the key, a name such as `key:0`. */
  readonly path: string;
  readonly keyPart?: number | undefined;
  readonly each?: boolean | undefined;
}

/** How far a build or a check has come. */
export interface IndexProgress {
  /** The entries that are done. In a build, one that is read and whose rows are not written yet counts as a half. */
  readonly done: number;
  /** The entries that the collection had at the call. Writers may change their number meanwhile. */
  readonly total: number;
}

/** The options of a call that reads a whole collection. `timeoutMs` is the time of each step. */
export interface IndexWorkOptions extends CollectionCallOptions {
  readonly onProgress?: ((progress: IndexProgress) => void) | undefined;
}

/** What an index holds. */
export interface IndexOptions<Value = unknown> extends IndexWorkOptions {
  /** A field, or several. Entries sort by the first field, then by the next, and at last by their keys. */
  readonly on: IndexField<Value> | readonly IndexField<Value>[];
  /** Refuses a write that would give two entries the same fields. */
  readonly unique?: boolean | undefined;
  /** Indexes only the entries whose fields equal these values, such as `{ deletedAt: null }`. */
  readonly where?: IndexWhere<Value> | undefined;
}

/** An index of a collection. */
export interface IndexInfo {
  readonly name: string;
  /** The paths of the fields. */
  readonly on: readonly string[];
  readonly unique: boolean;
  /** The fields with their options, if one of them has an option or the index has `where`. */
  readonly fields?: readonly IndexFieldInfo[];
  readonly where?: Readonly<Record<string, IndexPart | null>>;
  /** Only an index that is ready answers lookups. */
  readonly state: 'building' | 'ready';
  /** While the index is being built: the entries that the build has read. */
  readonly done?: number;
  /** True for an index that still has the rows of an earlier release. It is rebuilt in the background once all nodes are upgraded. */
  readonly needsRebuild?: true;
  /** Names each field in which a build by release 0.8 or earlier has found arrays or objects that give no row, and what stops a rebuild. */
  readonly warnings?: readonly string[];
}

/** How an index differs from its collection in one snapshot. */
export interface IndexCheck<Key = string> {
  readonly entries: number;
  /** The entries that belong in the index. */
  readonly indexed: number;
  /** The entries that a lookup would miss. */
  readonly missing: number;
  /** The rows of the index that no entry accounts for. */
  readonly stray: number;
  /** The keys of the first 100 of these. */
  readonly faults: readonly { readonly type: 'missing' | 'stray'; readonly key: Key }[];
  /** Names each field in which entries have arrays or objects that give no row. */
  readonly warnings?: readonly string[];
}

/** A bound may have fewer parts than the index has fields. After all fields it may have an entry's key, to page among equal fields. */
export type IndexBound<Key> = IndexValue | readonly [...(IndexPart | null)[], Key];

/** The entries of an index that lie within all given bounds. `start`, `after` and `end` go by the order of the index, and repeat the fields of `equals`. */
export interface IndexRange<Key = string> extends Comparisons<IndexPart | null> {
  /** The whole first fields. This is safe for what comes from a request: `undefined`, `{}` and `[]` are refused. */
  readonly equals?: IndexValue;
  /** The first fields. An array matches whole fields, and a string by itself the beginning of the first field. */
  readonly prefix?: IndexValue;
  /** The lowest fields, included. */
  readonly start?: IndexBound<Key> | undefined;
  /** The lowest fields, excluded. */
  readonly after?: IndexBound<Key> | undefined;
  /** The highest fields, excluded. */
  readonly end?: IndexBound<Key> | undefined;
}

/** Which entries a scan of an index gives. */
export interface IndexScan<Key = string> extends IndexRange<Key> {
  readonly limit?: number | undefined;
  /** Reads the same range in descending order. */
  readonly reverse?: boolean | undefined;
}

/** The lookups without `where`. They are overloads of their own, so that they stay independent of the type of the values. */
export interface IndexBase<Value, Key, Options> {
  /** The value of the entry with these fields. Among several, that of the lowest key. */
  get(fields: IndexValue, options?: Options): Promise<Value | undefined>;
  getEntry(fields: IndexValue, options?: Options): Promise<Entry<Value, Key> | undefined>;
  /** The number of entries that have these first fields, or lie in a range. */
  count(range?: IndexValue | (IndexRange<Key> & Options), options?: Options): Promise<number>;
  /** The entries that have these first fields, or lie in a range, in the order of the index. */
  scan(range?: IndexValue | (IndexScan<Key> & Options), options?: Options): AsyncGenerator<Entry<Value, Key>>;
  /** Some entries of a range in the order of the index, with the cursor that leads to the next ones. */
  page(range?: IndexRange<Key> & PageOptions<Value, Key> & Options, options?: Options): Promise<Page<Value, Key>>;
}

/** The lookups with `where`, and `aggregate`. */
export interface IndexQueries<Value, Key, Options> extends AggregateCall<Value, Key, IndexRange<Key>, Options> {
  count<Same = Value>(
    range?: IndexValue | (IndexRange<Key> & WhereOption<Same> & Options),
    options?: Options,
  ): Promise<number>;
  scan<Same = Value>(
    range?: IndexValue | (IndexScan<Key> & WhereOption<Same> & Options),
    options?: Options,
  ): AsyncGenerator<Entry<Value, Key>>;
  /** As `scan`, for the keys of the entries. */
  keys<Same = Value>(
    range?: IndexValue | (IndexScan<Key> & WhereOption<Same> & Options),
    options?: Options,
  ): AsyncGenerator<Key>;
  page<Same = Value, Total extends boolean = boolean>(
    range?: IndexRange<Key> &
      PageOptions<Value, Key> &
      WhereOption<Same> &
      ListingOptions<Same, Total> &
      FilterOrCount &
      Options,
    options?: Options,
  ): Promise<ListedPage<Value, Key, Total>>;
}

/** Looks entries up by an index, also in a transaction or a snapshot. Each call reads one snapshot. */
export type IndexLookups<Value = unknown, Key = string, Options = Record<never, never>> = IndexQueries<
  Value,
  Key,
  Options
> &
  IndexBase<Value, Key, Options>;

/** The `clear` of an index. */
export interface IndexClear<Key> {
  /**
   * Deletes the entries that have these first fields, or lie in a range, piece by piece, and resolves with their number. An entry that
   * leaves the range before its turn stays. After a failure another call deletes the rest. An empty or `undefined` bound is refused.
   */
  clear(
    ...args:
      | []
      | [
          range: IndexValue | (IndexRange<Key> & AllEntries & CollectionCallOptions),
          options?: CollectionCallOptions | undefined,
        ]
  ): Promise<number>;
}

/** Lets a function that takes an `Index` also take the index of a transaction or a snapshot. */
export interface NoClear {
  /** Only an index outside transactions and snapshots can be cleared, so a call of this does not compile. */
  clear(this: never): Promise<number>;
}

/** What a collection does with indexes. */
export interface IndexCalls<Value = unknown, Key = string> {
  /**
   * Adds an index unless it exists, and resolves when it is ready. Once begun, the build goes on without its caller.
   *
   * @throws {DuplicateError} if the entries do not fit a unique index, which is then removed.
   */
  createIndex(name: string, options: IndexOptions<Value>): Promise<IndexInfo>;
  /** Removes an index; resolves with whether it existed. */
  dropIndex(name: string, options?: CollectionCallOptions): Promise<boolean>;
  /** The collection's indexes, the oldest first. */
  indexes(options?: CollectionCallOptions): Promise<IndexInfo[]>;
  /** Compares an index with the collection. */
  checkIndex(name: string, options?: IndexWorkOptions): Promise<IndexCheck<Key>>;
  /** The lookups of an index, its `aggregate` and its `clear`. This makes no call. */
  by(name: string): Index<Value, Key>;
}

/** The `clear` of an index with `where`. */
export interface IndexClearWhere<Value, Key> {
  clear<Same = Value>(
    ...args:
      | []
      | [
          range: IndexRange<Key> & WhereOption<Same> & CollectionCallOptions,
          options?: CollectionCallOptions | undefined,
        ]
  ): Promise<number>;
}

/** An index as `by` gives it outside transactions and snapshots. */
export type Index<Value = unknown, Key = string> = IndexLookups<Value, Key, ReadOptions> &
  IndexClearWhere<Value, Key> &
  IndexClear<Key>;
