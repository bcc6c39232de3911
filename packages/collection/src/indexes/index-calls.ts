import type { CollectionCallOptions } from '../call-options.ts';
import type { Entry } from '../entries/entry.ts';
import type { Page, PageOptions } from '../entries/pager.ts';

/** What a field has to be for its entry to be in an index. */
export type IndexPart = string | number | bigint | boolean | Uint8Array | Date;

/** The fields of an index in their order, or a single one by itself. */
export type IndexValue = IndexPart | readonly IndexPart[];

type PathsOf<Value, Depth extends readonly unknown[]> = unknown extends Value
  ? string
  : Depth['length'] extends 5
    ? string
    : Value extends IndexPart | ReadonlyMap<unknown, unknown> | ReadonlySet<unknown> | RegExp
      ? never
      : Value extends readonly (infer Item)[]
        ? PathsThrough<number, Item, Depth>
        : Value extends object
          ? { [Name in keyof Value & (string | number)]: PathsThrough<Name, Value[Name], Depth> }[keyof Value &
              (string | number)]
          : never;

type PathsThrough<Name extends string | number, Field, Depth extends readonly unknown[]> =
  | (unknown extends Field ? `${Name}` : Field extends IndexPart ? `${Name}` : never)
  | `${Name}.${PathsOf<Field, [...Depth, unknown]>}`;

/** The paths, such as `'profile.joined'`, of the fields of a value that an index can have. Any string for a value of unknown type. */
export type IndexPath<Value> = [Value] extends [string | Uint8Array] ? string : PathsOf<Value, []>;

/** How far a build or a check has come. */
export interface IndexProgress {
  /** The entries that were read so far. */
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
  /** The path of a field, or several. Entries sort by the first field, then by the next, and at last by their keys. */
  readonly on: IndexPath<Value> | readonly IndexPath<Value>[];
  /** Refuses a write that would give two entries the same fields. */
  readonly unique?: boolean | undefined;
}

/** An index of a collection. */
export interface IndexInfo {
  readonly name: string;
  readonly on: readonly string[];
  readonly unique: boolean;
  /** Only an index that is ready answers lookups. */
  readonly state: 'building' | 'ready';
  /** While the index is being built: the entries that the build has read. */
  readonly done?: number;
}

/** How an index differs from its collection in one snapshot. */
export interface IndexCheck<Key = string> {
  readonly entries: number;
  /** The entries that have all fields of the index. */
  readonly indexed: number;
  /** The entries that a lookup would miss. */
  readonly missing: number;
  /** The rows of the index that no entry accounts for. */
  readonly stray: number;
  /** The keys of the first 100 of these. */
  readonly faults: readonly { readonly type: 'missing' | 'stray'; readonly key: Key }[];
}

/** A bound may have fewer parts than the index has fields. After all fields it may have an entry's key, to page among equal fields. */
export type IndexBound<Key> = IndexValue | readonly [...IndexPart[], Key];

/** The entries of an index that lie within all given bounds. */
export interface IndexRange<Key = string> {
  /** The whole first fields. Unlike `prefix`, this is safe for what comes from a request: `undefined`, `{}` and `[]` are refused. */
  readonly equals?: IndexValue;
  /** The first fields. An array matches whole fields, and a string by itself the beginning of the first field. */
  readonly prefix?: IndexValue | undefined;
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

/** Looks entries up by an index. Each call reads one snapshot. `Options` are those of a collection's calls, and none in a transaction. */
export interface Index<Value = unknown, Key = string, Options = CollectionCallOptions> {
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
  /** The lookups of an index. This makes no call. */
  by(name: string): Index<Value, Key>;
}
