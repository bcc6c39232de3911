import type { TemporalName } from '../values/kind.ts';

/** How an index holds one of its fields. */
export interface FieldKind {
  /** A row for each distinct element of an array or Set. At most one field of an index has this. */
  readonly each: boolean;
  readonly ignoreCase: boolean;
  /** Null and a missing field count as one value, which is the lowest. */
  readonly nulls: boolean;
  readonly descending: boolean;
  /** The position of a part of the entry's key, which is then the field. Its path only names it for people. */
  readonly keyPart?: number | undefined;
}

/** A value that an entry must have at a path to be in an index. */
export interface FieldCondition {
  readonly path: string;
  /** `'null'` also matches a missing field. */
  readonly type: 'null' | 'string' | 'number' | 'bigint' | 'boolean' | 'bytes' | 'date' | TemporalName;
  /** The value as `String` gives it; bytes in base64, and a Date as its milliseconds. */
  readonly text: string;
}

/** What an index has beyond plain paths. */
export interface IndexKind {
  /** One for each of the index's paths. */
  readonly fields: readonly FieldKind[];
  readonly where: readonly FieldCondition[];
}

/** A field that is given by its path alone. */
export const plainField: FieldKind = { each: false, ignoreCase: false, nulls: false, descending: false };
