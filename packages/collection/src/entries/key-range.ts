/** The shorter tuples with which a tuple begins. */
type Beginning<Key> = Key extends readonly [...infer Head, unknown]
  ? Readonly<Head> | Beginning<Head>
  : Key extends readonly [infer First, ...infer Rest]
    ? readonly [] | readonly [First, ...Partial<Rest>]
    : never;

/** A bound of a range: a key, or the first parts of a tuple. */
export type Bound<Key> = Key | Beginning<Key>;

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
