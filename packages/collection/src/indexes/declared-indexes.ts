// The types by which `by` knows the indexes that a collection declares: their names, and the types of their fields in order.
import type { OrderedTemporal } from '@flotilla/txn-format';
import type { CollectionCallOptions, ReadOptions } from '../call-options.ts';
import type { Entry } from '../entries/entry.ts';
import type { AllEntries, Comparisons } from '../entries/key-range.ts';
import type { Page, PageOptions } from '../entries/pager.ts';
import type { FilterOrCount, ListedPage, ListingOptions } from '../rows/listing-calls.ts';
import type { Widened } from '../rows/operators.ts';
import type { AggregateCall, IndexedPart, TimeObject, WhereOption } from '../rows/where-calls.ts';
import type { IndexInfo, IndexOptions, IndexPart, IndexProgress, NoClear } from './index-calls.ts';

/** The indexes of a collection by their names, as its option `indexes` takes them. */
export interface IndexDeclarations<Value = unknown> {
  readonly [name: string]: Pick<IndexOptions<Value>, 'on' | 'unique' | 'where'>;
}

/** The options of `ensureIndexes`. `timeoutMs` is the time of each step. */
export interface EnsureIndexesOptions extends CollectionCallOptions {
  readonly onProgress?: ((progress: IndexProgress & { readonly index: string }) => void) | undefined;
}

/** The call that makes the declared indexes. */
export interface EnsureCall {
  /**
   * Creates those of the declared indexes that are missing, and resolves with all declared ones when they are ready. It drops none.
   *
   * @throws {TransactionError} with code `invalidArgument`, before any is built, if a stored index differs from the declared one of its name.
   * @throws {DuplicateError} if the entries do not fit a unique index.
   */
  ensureIndexes(options?: EnsureIndexesOptions): Promise<IndexInfo[]>;
}

/** A collection whose type has its declarations. */
export interface Declaring<Indexes> {
  /** The option `indexes`. */
  readonly declaredIndexes: Indexes;
}

/** `Named` where the compiler knows the names of the indexes, and otherwise `Plain`. */
export type IfNamed<Indexes, Named, Plain> = unknown extends Indexes
  ? Plain
  : string extends keyof Indexes
    ? Plain
    : Named;

type MayBe<Field, Option extends string> = Option extends keyof Field
  ? true extends Field[Option]
    ? true
    : false
  : false;

type PartOfField<Value, Key, Field> =
  | (Field extends { readonly keyPart: infer At }
      ? PartOfKey<Key, At>
      : Field extends { readonly path: infer Path }
        ? IndexedPart<Value, Path, MayBe<Field, 'each'>>
        : IndexedPart<Value, Field, false>)
  | (MayBe<Field, 'nulls'> extends true ? null : never);

type PartOfKey<Key, At> = Key extends readonly unknown[]
  ? NonNullable<At extends keyof Key ? Key[At] : Key[number]>
  : IndexPart;

/** A later field can be null. */
type NullAt<At> = At extends '0' ? never : null;

/** The types of the fields of a declared index, in their order. */
export type FieldsOf<Value, Key, Declaration> = Declaration extends { readonly on: infer On }
  ? On extends readonly unknown[]
    ? { readonly [At in keyof On]: PartOfField<Value, Key, On[At]> | NullAt<At> }
    : readonly [PartOfField<Value, Key, On>]
  : never;

type Parts = readonly unknown[];

/** A single field may stand by itself. */
type Given<Fields extends Parts> = Readonly<Fields> | (Fields extends readonly [infer Only] ? Only : never);

/** One or more first fields. */
type First<Fields extends Parts> = Fields extends readonly [...infer Head, unknown]
  ? Given<Fields> | First<Head>
  : Fields extends readonly []
    ? never
    : Fields | Fields[number];

/** A limit need not be a value that the field can have. A number and a bigint are of one kind. */
type Limit<Part> = Widened<Part> | (Part & null) | (Part extends number | bigint ? number | bigint : never);

/** A time is compared with every field that can be one. */
type Compared<Part> =
  | Limit<Part>
  | (Part extends boolean | Uint8Array | null ? never : Date | OrderedTemporal)
  | (Part extends TimeObject ? string | number : never);

type Limits<Fields extends Parts> = { readonly [At in keyof Fields]: Limit<Fields[At]> };

/** Each choice of `equals`, with the limits of the field that follows it. */
type Selection<Rest extends Parts, Before extends Parts = []> = Rest extends readonly [infer Next, ...infer Later]
  ? (Equals<Before> & Comparisons<Compared<Next>>) | Selection<Later, [...Before, Next]>
  : Rest extends readonly []
    ? Equals<Before> & Comparisons<never>
    : { readonly equals?: First<Rest> } & Comparisons<Compared<Rest[number]>>;

type Equals<Fields extends Parts> = Fields extends readonly []
  ? { readonly equals?: never }
  : { readonly equals: Given<Fields> };

type Place<Fields extends Parts, Key> = First<Limits<Fields>> | readonly [...Limits<Fields>, Key] | undefined;

/** The bounds of `IndexRange`, for an index with these fields. */
type DeclaredRange<Fields extends Parts, Key> = Selection<Fields> & {
  readonly prefix?: First<Fields> | Extract<Limit<Fields[0]>, string>;
  readonly start?: Place<Fields, Key>;
  readonly after?: Place<Fields, Key>;
  readonly end?: Place<Fields, Key>;
};

type DeclaredScan<Fields extends Parts, Key> = DeclaredRange<Fields, Key> &
  Pick<PageOptions<unknown>, 'limit' | 'reverse'>;

/**
 * The calls of `IndexLookups`, for an index with these fields. Each call with `where` has two overloads: only then does the
 * compiler leave `Same` out when it compares, so that a declared index fits the type of any index.
 */
export interface DeclaredLookups<Value, Key, Fields extends Parts, Options>
  extends AggregateCall<Value, Key, DeclaredRange<Fields, Key>, Options> {
  /** The value of the entry with these fields. Among several, that of the lowest key. */
  get(fields: Given<Fields>, options?: Options): Promise<Value | undefined>;
  getEntry(fields: Given<Fields>, options?: Options): Promise<Entry<Value, Key> | undefined>;
  /** The number of entries that have these first fields, or lie in a range. */
  count(fields: First<Fields>, options?: Options): Promise<number>;
  count<Same = Value>(
    range?: DeclaredRange<Fields, Key> & WhereOption<Same> & Options,
    options?: Options,
  ): Promise<number>;
  /** The entries that have these first fields, or lie in a range, in the order of the index. */
  scan(fields: First<Fields>, options?: Options): AsyncGenerator<Entry<Value, Key>>;
  scan<Same = Value>(
    range?: DeclaredScan<Fields, Key> & WhereOption<Same> & Options,
    options?: Options,
  ): AsyncGenerator<Entry<Value, Key>>;
  /** As `scan`, for the keys of the entries. */
  keys(fields: First<Fields>, options?: Options): AsyncGenerator<Key>;
  keys<Same = Value>(
    range?: DeclaredScan<Fields, Key> & WhereOption<Same> & Options,
    options?: Options,
  ): AsyncGenerator<Key>;
  /** Some entries of a range in the order of the index, with the cursor that leads to the next ones. */
  page(): Promise<Page<Value, Key>>;
  page<Same = Value, Total extends boolean = boolean>(
    range: DeclaredRange<Fields, Key> &
      PageOptions<Value, Key> &
      WhereOption<Same> &
      ListingOptions<Same, Total> &
      FilterOrCount &
      Options,
    options?: Options,
  ): Promise<ListedPage<Value, Key, Total>>;
}

/** A declared index outside transactions and snapshots. */
export interface DeclaredIndex<Value, Key, Fields extends Parts>
  extends DeclaredLookups<Value, Key, Fields, ReadOptions> {
  /** Deletes the entries that have these first fields, or lie in a range, piece by piece, and resolves with their number. */
  clear(fields: First<Fields>, options?: CollectionCallOptions): Promise<number>;
  clear<Same = Value>(
    ...args:
      | []
      | [
          range: DeclaredRange<Fields, Key> & WhereOption<Same> & AllEntries & CollectionCallOptions,
          options?: CollectionCallOptions | undefined,
        ]
  ): Promise<number>;
}

/** The `by` of a collection that declares its indexes. */
export interface DeclaredBy<Value, Key, Indexes> extends Declaring<Indexes> {
  /** The lookups of a declared index, its `aggregate` and its `clear`. This makes no call. */
  by<Name extends keyof Indexes & string>(name: Name): DeclaredIndex<Value, Key, FieldsOf<Value, Key, Indexes[Name]>>;
}

/** The `by` of such a collection in a transaction or a snapshot. */
export interface DeclaredViewBy<Value, Key, Indexes> {
  /** The lookups of a declared index, which see a transaction's own writes. */
  by<Name extends keyof Indexes & string>(
    name: Name,
  ): DeclaredLookups<Value, Key, FieldsOf<Value, Key, Indexes[Name]>, Record<never, never>> & NoClear;
}

/** A collection in a transaction or a snapshot, whose `by` knows the declared indexes. */
export type DeclaredView<View, Value, Key, Indexes> = IfNamed<
  Indexes,
  Omit<View, 'by'> & DeclaredViewBy<Value, Key, Indexes>,
  View
>;
