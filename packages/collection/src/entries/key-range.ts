import type { TuplePart } from '@flotilla/txn-format';

/** The shorter tuples with which a tuple begins. */
type Beginning<Key> = Key extends readonly [...infer Head, unknown]
  ? Readonly<Head> | Beginning<Head>
  : Key extends readonly [infer First, ...infer Rest]
    ? readonly [] | readonly [First, ...Partial<Rest>]
    : never;

/** A bound of a range: a key, or the first parts of a tuple. */
export type Bound<Key> = Key | Beginning<Key>;

/** Limits for the part that follows those of `equals`, or for the first part. They go by value, also in a `descending` field. */
export interface Comparisons<Part> {
  /** Greater than this. */
  readonly gt?: Part | undefined;
  /** At least this. */
  readonly gte?: Part | undefined;
  /** Less than this. */
  readonly lt?: Part | undefined;
  /** At most this. */
  readonly lte?: Part | undefined;
}

/** The keys that lie within all given bounds. A key of text or bytes is one part for `equals`, and takes no comparisons. */
export interface KeyRange<Key = string> extends Comparisons<TuplePart> {
  /** The whole first parts. This is safe for what comes from a request: `undefined`, `{}` and `[]` are refused. */
  readonly equals?: Key | TuplePart;
  /** The keys that begin with this. A tuple matches whole parts. `undefined` and `[]` are refused. */
  readonly prefix?: Key;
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
