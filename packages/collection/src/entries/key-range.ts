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

/** The bounds of a range, with parts of any type. */
export interface RangeBounds<Key> extends Comparisons<TuplePart> {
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

/** A limit need not be a value that a part can have, but is of its kind. */
type KindOf<Part> = Part extends string
  ? string
  : Part extends number
    ? number
    : Part extends bigint
      ? bigint
      : Part extends boolean
        ? boolean
        : Part extends Uint8Array
          ? Uint8Array
          : TuplePart;

/** `equals` with these parts. A single part needs no array. */
type Equal<Parts extends readonly unknown[]> = Parts extends readonly []
  ? { readonly equals?: never }
  : { readonly equals: Readonly<Parts> | (Parts extends readonly [infer Only] ? KindOf<Only> : never) };

/** Each length of `equals`, with the limits of the part that follows. */
type Limits<Rest, Before extends readonly unknown[] = []> = Rest extends readonly []
  ? never
  : Rest extends readonly [infer Next, ...infer Others]
    ? (Equal<Before> & Comparisons<KindOf<Next>>) | Limits<Others, [...Before, Next]>
    : Rest extends readonly unknown[]
      ? (Equal<Before> | Equal<[...Before, ...Rest]>) & Comparisons<KindOf<NonNullable<Rest[number]>>>
      : never;

/** Takes a member of a conditional type, so that a generic function is judged by the constraint of its keys. */
type PartBounds<Key> = (Key extends readonly []
  ? { readonly bounds: Comparisons<never> & { readonly equals?: never } }
  : Key extends readonly [infer First, ...unknown[]]
    ? {
        readonly bounds:
          | Limits<Key>
          | (Comparisons<never> & { readonly equals?: Bound<Readonly<Key>> | KindOf<First> });
      }
    : Key extends string
      ? { readonly bounds: Comparisons<never> & { readonly equals?: string } }
      : { readonly bounds: unknown })['bounds'];

/** The keys that lie within all given bounds. A key of text or bytes is one part for `equals`, and takes no comparisons. */
export type KeyRange<Key = string> = RangeBounds<Key> & PartBounds<Key>;

/** What `clear` takes in the place of bounds, to delete all entries with a `signal` or a `timeoutMs`. */
export interface AllEntries {
  readonly all?: true;
}

/** The ranges of all keys whose first part has one type. A list of such collections can be given one of them, whatever their other parts are. */
export type FirstPartRange<Key> = (Key extends readonly [infer First, ...unknown[]]
  ? { readonly range: { readonly equals: KindOf<First> } }
  : Key extends string
    ? { readonly range: { readonly equals: string } }
    : { readonly range: never })['range'];

/** How a scan walks its range. */
interface ScanOrder {
  readonly limit?: number | undefined;
  /** Reads the same range in descending order. */
  readonly reverse?: boolean | undefined;
}

/** Which entries a scan gives. */
export type EntryRange<Key = string> = KeyRange<Key> & ScanOrder;
