// What the page "Data" shows and sends, as JSON. Keys and values are base64, so that any bytes can be. With `in`, the name of a
// collection, a request is about that collection; without it, about raw keys.

/** The types that a field of any document can have. `other` is any value: as JSON, or as Node prints it in a structured document. */
export const jsonTypes = ['string', 'number', 'boolean', 'null', 'other'] as const;

/** The types that only a structured document has: `bigint`, `Date`, and the classes of Temporal. */
export const structuredTypes = [
  'bigint',
  'date',
  'Instant',
  'ZonedDateTime',
  'PlainDate',
  'PlainDateTime',
  'PlainTime',
  'Duration',
] as const;

/** The type of a field. */
export type FieldType = (typeof jsonTypes | typeof structuredTypes)[number];

/** A field as it is shown and typed. A string needs no quotes, and a time is in ISO 8601. The text that a list shows is taken too. */
export interface FieldText {
  readonly type: FieldType;
  readonly text: string;
}

/** A field of a document, which is a value that is an object. */
export interface FieldView extends FieldText {
  readonly name: string;
  /** Marks, in a list, an object or a collection other than an array. All of these sort alike. */
  readonly isUnordered?: true;
}

/** What a key of a collection has beside its value. Raw keys have none of these. */
export interface EntryFacts {
  readonly version?: string;
  /** Unix time in milliseconds; absent when the key does not expire. */
  readonly expiresAtMs?: number;
  /** The key as a tuple, such as `["user", 7]`, when its bytes are those of one. */
  readonly tuple?: string;
  /** A structured value as Node prints it; in a list only its beginning. */
  readonly structured?: string;
  /** The fields of a document. A list has the first hundred, cuts their texts, and quotes a string that looks like something else. */
  readonly fields?: readonly FieldView[];
}

/** The answer of `/api/data/kinds?in=…`: what the collection's entries are. It is empty for a sender who may read only a part of them. */
export interface DataKinds {
  readonly keys?: 'text' | 'tuple' | 'bytes' | undefined;
  readonly values?: 'json' | 'structured' | 'indexed' | 'scalar' | 'other' | undefined;
  /** The names of the fields that the first and last entries have, up to a hundred. */
  readonly fields?: readonly string[];
}

/** The answer of `/api/data/count?in=…`, which takes `prefix`, `index`, `fields` and `where` as `/api/data` does. */
export interface DataCount {
  readonly count: number;
}

/** The answer of `/api/data/spaces`: where the sender may read. */
export interface DataSpaces {
  /** Whether the sender has a permission for any raw key. */
  readonly hasRaw: boolean;
  /** The collections that hold keys and that the sender may read whole. */
  readonly collections: readonly string[];
}

/** The answer of `/api/data/sizes`: estimates for one replica of what the sender may read whole, the largest first. */
export interface DataSizes {
  /** `index` is absent for an index that was dropped. */
  readonly sizes: readonly {
    readonly collection: string;
    readonly kind: 'collection' | 'queue' | 'index';
    readonly index?: string | undefined;
    /** The name of the queue, for that kind. */
    readonly queue?: string | undefined;
    readonly approximateBytes: number;
  }[];
}

/** The answer of `/api/data/elsewhere?key=…`: the key spaces beside the raw one that have the key, as far as the sender may read it. */
export interface DataElsewhere {
  readonly collections: readonly string[];
  readonly isTransactional: boolean;
  readonly isInCoordination: boolean;
}

/** The answer of `/api/data/tuple?text=…`: the bytes of a tuple. */
export interface DataTuple {
  readonly key: string;
}

/** A key with the beginning of its value. */
export interface PairView extends EntryFacts {
  readonly key: string;
  readonly value: string;
  /** The size of the whole value. */
  readonly valueBytes: number;
}

/** The answer of `/api/data/indexes?in=…`. It is empty for a sender who may read only a part of the collection. */
export interface DataIndexes {
  readonly indexes: readonly {
    readonly name: string;
    readonly on: readonly string[];
    /** The fields with their options, and the conditions, in one line. */
    readonly text: string;
    readonly unique: boolean;
    /** Names the fields in which the build has found arrays or objects that give no row. */
    readonly warnings?: readonly string[];
    /** The entries that the build has read; absent once the index is ready. */
    readonly done?: number;
  }[];
}

/**
 * The answer of `/api/data?prefix=…&after=…`: keys in order, at most a hundred. With `index=NAME&fields=…&last=…` they come in the order
 * of an index; `fields` is a JSON array of its first fields as they were typed, `last` is that of the previous page, and `after` is that page's last key.
 * In a collection, `where` is a JSON array of conditions as `flotilla scan --where` takes them, and `reverse=true` turns the order round.
 * `orderBy` is a JSON array of fields as `flotilla scan --order-by` takes them, and `column` the name of one field, which may hold dots. `offset`
 * leaves out so many entries, and `total=true` counts all. With one of these four, the next page needs only `last`.
 * In the place of `after` and `last`, `cursor` takes the `next` or `previous` of a page with the same selection and order.
 */
export interface DataPage {
  readonly pairs: readonly PairView[];
  /** Whether more keys follow. */
  readonly hasMore: boolean;
  /** With `total=true`: the number of all selected entries, in the snapshot of this page. */
  readonly total?: number;
  /** If more keys follow in a collection: the cursor of the next page. */
  readonly last?: readonly string[];
  /** The `cursor` of the following page. A page that was found by `offset` may lack it although more keys follow. */
  readonly next?: string;
  /** The `cursor` of the page before, if this page was found by a `cursor` and is not the first. */
  readonly previous?: string;
  /** Whether `offset`, `total` and sorting work. They do not for raw keys. */
  readonly isNumbered: boolean;
  /** Says why `where` or `fields` may not select what was meant, as far as the first and last entries tell. */
  readonly warning?: string;
  /** Whether this console may change these keys. */
  readonly isEditable: boolean;
  /** The name of the queue whose records the collection holds. */
  readonly queue?: string | undefined;
}

/** The answer of `/api/data/value?key=…`; `null` when there is no such key. */
export interface DataValue extends EntryFacts {
  readonly value: string | null;
}

/** The body of `POST /api/data/delete` in a collection. If the key has another version by now, nothing is changed. */
export interface EntryDelete {
  readonly in: string;
  readonly key: string;
  /** The version that was shown, `null` for an absent key. */
  readonly ifVersion: string | null;
}

/** The body of `POST /api/data/put` in a collection. */
export interface EntryPut extends EntryDelete {
  readonly value?: string;
  /** In the place of `value`: a structured value as Node prints it. */
  readonly structured?: string;
  /** Writes an entry that the collection's programs could not read, which is otherwise refused with 422. */
  readonly force?: boolean;
  /** The time to live from now on; `null` for no expiry. Without it, the key's expiry stays. */
  readonly ttlMs?: number | null;
}

/** The answer of `POST /api/data/check`, which takes the body of a put in a collection and writes nothing. */
export interface EntryCheck {
  /** The key as a tuple, when its bytes are those of one. */
  readonly tuple?: string | undefined;
  /** `text`, `bytes`, or the kinds of a tuple's parts, such as `[text, number]`. */
  readonly shape: string;
  /** Why the put would be refused without `force`. */
  readonly misfit?: string | undefined;
}

/** The body of `POST /api/data/field`. The other fields and the expiry stay as they are at the time of the write. */
export interface FieldChange {
  readonly in: string;
  readonly key: string;
  readonly name: string;
  /** The field as `/api/data/value` gave it, `null` for a missing one. If it is another by now, nothing is changed. */
  readonly before: FieldText | null;
  /** `null` removes the field. */
  readonly field: FieldText | null;
}

/** The answer of `POST /api/data/field`: the entry as a list shows it; `null` if it is gone by now, and absent if it could not be read. */
export interface FieldChanged {
  readonly pair?: PairView | null | undefined;
}

/** The answer of `/api/data/region?key=…`; `null` while the scheduler knows no region for the key. */
export interface DataRegion {
  readonly regionId: number | null;
}
