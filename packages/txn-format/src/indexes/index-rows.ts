// An index has a row for each entry that has its first field, and with `each` one for each element. A row is stored like an entry:
//
//   key     the collection's prefix for rows, the index's id (8 bytes), the fields, and unless those are unique, 00 and the entry's key
//   value   the entry's key
//
// The row of an entry that expires outlives it by `rowGraceMs`, since another leader with another clock may hold the row. So only a
// row without an expiry proves that its entry exists.
//
// Those are index rows 5. An index of an earlier release has other rows until it is rebuilt, which are the same for most entries. Rows 4
// hold the string of a time as it is, need all fields in a unique index, and take an empty array in a later field for one without an order.
//
// The rows of release 0.8 or earlier also need all fields in any index, tell a bigint from a number, round the long integers of JSON, and
// have no Temporal values.
// Such an index has index rows 3 if it has a `kind`. Any other has index rows 2, which differ in one more thing. JSON can hold half of a surrogate
// pair, and rows 2 write it as U+FFFD. So different fields can have the same key, and only their `variant` tells them apart. Where
// another variant has the key in a unique index, a row lies at its spare key: the key, 00, and the variant in UTF-16LE. Spare keys are
// all that rows 2 add to the rows 1 of release 0.4, which therefore need no migration.
import { types } from 'node:util';
import { collectionPrefix, compareKeys, indexRowsPrefix, keyOfText, keyText } from '@flotilla/region';
import { contentStartOf, expiryOf, prefixedContent, storedKeyRest } from '../entry-value.ts';
import { isStructured } from '../structured-content.ts';
import { keptTemporalNameOf } from '../temporal-classes.ts';
import { tuplePartsFrom } from '../tuple-part.ts';
import { comparedContent } from '../values/content.ts';
import { isComparable } from '../values/kind.ts';
import { fieldAt, namesOf } from '../values/path.ts';
import { sortedTextOf } from '../values/time-text.ts';
import { beginningText, decodeField, fieldText, type RowField, type TimePlace, unordered } from './field-bytes.ts';
import { type ConditionTest, testOf } from './field-condition.ts';
import type { StoredIndex } from './index-catalog.ts';
import { elementsAt, type FieldPath, formerFieldOf, isFormerPart, meetsElements, valueAt } from './index-field.ts';
import { type FieldCondition, type FieldKind, plainField } from './index-kind.ts';
import { currentRowsFormat, type RowsFormat, rowsFormatOf } from './rows-format.ts';

/** A stored key with its stored value: an entry, or a row. */
export interface StoredPair {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** A row of an entry. */
export interface Row extends StoredPair {
  /** The `keyText` of the key. */
  readonly name: string;
  /** The fields as the entry has them. */
  readonly parts: readonly RowField[];
  /** What `variantOf` gives for the parts. */
  readonly variant: string;
  /** Whether an empty array alone has given the row a null in a later field without `nulls`. */
  readonly isOfEmptyArray?: boolean;
}

/** An entry as the indexes see it. Its value is decoded once for all of them. */
export interface IndexedEntry {
  /** As it is stored. */
  readonly key: Uint8Array;
  /** As `comparedContent` gives it. */
  readonly value: unknown;
  readonly isJson: boolean;
  readonly expiresAtMs: number | undefined;
}

/** The most rows of one entry in one index. */
export const maxRowsPerEntry = 1_000;

const rowGraceMs = 30_000;
/** The limit of a transactional key. */
const maxRowKeyBytes = 8 * 1024;
const separator = Uint8Array.of(0);
const writtenAlike = /[\p{Surrogate}\ufffd]/gu;
/** Also matches whole pairs of surrogates, but takes a fraction of the time. */
const mayBeWrittenAlike = /[\ud800-\udfff\ufffd]/;

/** Decodes a stored entry. */
export function indexedEntry({ key, value }: StoredPair): IndexedEntry {
  const from = contentStartOf(value);
  return { key, value: comparedContent(value, from), isJson: !isStructured(value, from), expiresAtMs: expiryOf(value) };
}

/** The prefix of the rows of an index. */
export function rowsPrefixOf(collection: string, id: string): Uint8Array {
  const idBytes = Buffer.allocUnsafe(8);
  idBytes.writeBigUInt64BE(BigInt(id));
  return Buffer.concat([indexRowsPrefix(collection), idBytes]);
}

/** Turns the entries of a collection into the rows of one index, and back. Clients and stores compute the same rows with it. */
export class IndexRows {
  readonly collection: string;
  readonly index: StoredIndex;
  readonly prefix: Uint8Array;
  /** One for each path of the index. */
  readonly kinds: readonly FieldKind[];
  /** The position of the field with `each`, or -1. */
  readonly eachAt: number;
  readonly format: RowsFormat;
  /** Whether the rows are rows 5. */
  readonly isCurrent: boolean;
  /** Whether a row may have a string in another form than its entry has. */
  readonly mayDisplaceTimes: boolean;
  readonly #hasVariants: boolean;
  readonly #prefixText: string;
  readonly #entriesPrefix: Uint8Array;
  readonly #paths: readonly FieldPath[];
  readonly #conditions: readonly ConditionTest[];

  /** `format` may ask for other rows than those that the index has stored. */
  constructor(collection: string, index: StoredIndex, format: RowsFormat = rowsFormatOf(index.id)) {
    this.format = format;
    this.isCurrent = format === currentRowsFormat;
    this.mayDisplaceTimes = this.isCurrent && (index.hasOnlyUtcTexts !== true || rowsFormatOf(index.id) !== format);
    this.#hasVariants = format === 3 && index.kind === undefined;
    this.collection = collection;
    this.index = index;
    this.prefix = rowsPrefixOf(collection, index.id);
    this.kinds = index.kind?.fields ?? index.on.map(() => plainField);
    this.eachAt = this.kinds.findIndex(({ each }) => each);
    this.#prefixText = keyText(this.prefix);
    this.#entriesPrefix = collectionPrefix(collection);
    this.#paths = index.on.map(namesOf);
    this.#conditions = index.kind?.where.map((condition) => testOf(condition, format)) ?? [];
  }

  /**
   * An entry's rows, which have different keys and the same value. The list ends early with the first row that breaks a limit, and
   * `flawOf` then tells why. No row of such an entry is ever stored: writers refuse the entry, and a build fails on it.
   */
  rowsOf(entry: IndexedEntry | undefined): Row[] {
    const parts = entry && this.fieldsOf(entry);
    if (entry === undefined || parts === undefined) return [];
    const expiresAtMs = entry.expiresAtMs === undefined ? undefined : entry.expiresAtMs + rowGraceMs;
    const value = storedKeyRest(entry.key, this.#entriesPrefix.length, expiresAtMs);
    if (this.eachAt >= 0) return this.#elementRows(entry, parts, value);
    const name = this.#nameOf(parts, entry.key);
    return [{ key: keyOfText(name), name, value, parts, variant: this.variantOf(parts) }];
  }

  /** The fields of an entry, with null for the one with `each`; `undefined` if the entry has no row. */
  fieldsOf(entry: IndexedEntry): RowField[] | undefined {
    // A value that cannot be decoded does not even have missing fields.
    if (entry.value === undefined) return undefined;
    for (const holds of this.#conditions) if (!holds(entry)) return undefined;
    const parts = new Array<RowField>(this.#paths.length);
    for (let at = 0; at < parts.length; at += 1) {
      const part = at === this.eachAt ? null : this.#fieldOf(this.#foundAt(entry, at), at, entry.isJson);
      if (part === undefined) return undefined;
      parts[at] = part;
    }
    return parts;
  }

  /** The fields in the key of a row, as `decodeField` gives them. A key that a user has made up may have fewer. */
  fieldsIn(rowKey: Uint8Array): RowField[] {
    const fields: RowField[] = [];
    for (let from = this.prefix.length; fields.length < this.kinds.length;) {
      const found = decodeField(rowKey, from);
      if (found === undefined) break;
      fields.push(found.field);
      from = found.end;
    }
    return fields;
  }

  /** Whether `JSON.parse` may have rounded a field of this value that decides its rows. */
  mayHaveRounded(value: unknown): boolean {
    const isLong = (found: unknown) => typeof found === 'number' && Math.abs(found) > Number.MAX_SAFE_INTEGER;
    if (this.index.kind?.where.some(({ text }) => isLong(Number(text))) === true) return true;
    return this.#paths.some((path, at) =>
      at === this.eachAt ? elementsAt(value, path).some(isLong) : isLong(valueAt(value, path)),
    );
  }

  /** Why the rows of one entry cannot be stored, as the rest of a sentence that names the entry. */
  flawOf(rows: readonly Row[]): string | undefined {
    const last = rows.at(-1);
    if (last === undefined || (rows.length <= maxRowsPerEntry && this.fits(last))) return undefined;
    const place = `in index '${JSON.stringify(this.index.name).slice(1, -1)}'`;
    if (this.fits(last))
      return `its field has more than ${maxRowsPerEntry} distinct elements, which is the limit ${place}`;
    return `its fields and key take ${last.key.length} bytes ${place}, the limit is ${maxRowKeyBytes}`;
  }

  /** The positions, as in `StoredIndex.arrayFields`, at which an entry has elements that the index cannot hold or compare. */
  arrayFieldsOf(entry: IndexedEntry): number[] {
    const { value } = entry;
    const positions: number[] = [];
    const where = this.index.kind?.where ?? [];
    for (let at = 0; at < where.length; at += 1) {
      const { path, type } = where[at] as FieldCondition;
      if (this.#conditions[at]?.(entry) === true) continue;
      // Such an entry is meant to be left out.
      if (this.format > 3 || type === 'null' || !meetsElements(value, namesOf(path))) return [];
      positions.push(this.#paths.length + at);
    }
    for (let at = 0; at < this.#paths.length; at += 1) {
      const path = this.#paths[at] as FieldPath;
      if (this.kinds[at]?.keyPart !== undefined) continue;
      if (at === this.eachAt ? elementsAt(value, path).some(isComposite) : meetsElements(value, path))
        positions.push(at);
    }
    return positions;
  }

  /**
   * What else would keep an entry from the lookups or from the check of uniqueness: a `'value'` that has no fields, or the position of a
   * field without an order. An index that is not unique takes such a field, except a Duration, which a program would expect to sort.
   */
  unorderedPartOf(entry: IndexedEntry): 'value' | number | undefined {
    if (entry.value === undefined) return 'value';
    const { unique } = this.index;
    if (!unique && entry.isJson) return undefined;
    for (let at = 0; at < this.#paths.length; at += 1) {
      const isRefused =
        at === this.eachAt
          ? this.#elementsOf(entry).some((element) => lacksOrder(element, unique))
          : lacksOrder(this.#foundAt(entry, at), unique);
      if (isRefused) return this.#conditions.every((holds) => holds(entry)) ? at : undefined;
    }
    return undefined;
  }

  /** Whether writers and builds refuse an entry for what it holds. One that an earlier release has stored keeps its `rowsOf`. */
  refuses(entry: IndexedEntry): boolean {
    return this.arrayFieldsOf(entry).length > 0 || this.unorderedPartOf(entry) !== undefined;
  }

  /** Whether a bound can have these first fields. That goes by rows 5, whichever rows the index has. */
  canHold(parts: readonly unknown[]): parts is readonly RowField[] {
    return this.misfitIn(parts) < 0;
  }

  /** The position of the first of these fields that no bound can have, or -1. */
  misfitIn(parts: readonly unknown[]): number {
    const holdsNull = (at: number) => this.kinds[at]?.nulls === true || at > 0;
    return parts.findIndex((part, at) => (part === null ? !holdsNull(at) : !isComparable(part)));
  }

  /** Whether only one entry may have these fields, which are all of the index. As in SQL, entries that lack a field do not collide. */
  isUnique(parts: readonly unknown[]): boolean {
    return this.index.unique && parts.every((part, at) => (part === null ? this.kinds[at]?.nulls : part !== unordered));
  }

  /** The characters of these fields that a row's key has as U+FFFD. Nearly always there are none. */
  variantOf(parts: readonly unknown[]): string {
    if (!this.#hasVariants) return '';
    let variant = '';
    for (const part of parts) {
      if (typeof part === 'string' && mayBeWrittenAlike.test(part)) variant += part.match(writtenAlike)?.join('') ?? '';
    }
    return variant;
  }

  /** The keys at which a row may be stored: its own, and then its spare key if it has one. It is stored at one of them. */
  placesOf({ key, variant }: Pick<Row, 'key' | 'variant'>): Uint8Array[] {
    if (variant === '' || !this.index.unique) return [key];
    const spare = Buffer.concat([key, separator, Buffer.from(variant, 'utf16le')]);
    return this.fits({ key: spare }) ? [key, spare] : [key];
  }

  /** The row among those of an entry that may be stored at this key. */
  rowAt(place: Uint8Array, rows: readonly Row[]): Row | undefined {
    return rows.find((row) => this.placesOf(row).some((key) => compareKeys(key, place) === 0));
  }

  /** The beginning of the keys of the rows with these first fields. With all fields and the stored key of an entry, the whole key. */
  keyOf(parts: readonly (RowField | TimePlace)[], entryKey?: Uint8Array): Uint8Array {
    return keyOfText(this.#nameOf(parts, entryKey));
  }

  /** Whether `keyOf` would give this key. */
  isKeyOf(key: Uint8Array, parts: readonly RowField[], entryKey: Uint8Array): boolean {
    return keyText(key) === this.#nameOf(parts, entryKey);
  }

  /** The beginning of the keys of the rows that have these first fields, and then a string that begins with `beginning`. */
  keyOfBeginning(beginning: string, first: readonly RowField[] = []): Uint8Array {
    const text = beginningText(this.#withoutVariant(beginning), this.kinds[first.length] as FieldKind);
    return keyOfText(this.#nameOf(first, undefined) + text);
  }

  /** The stored key of the entry that a row's value names. */
  entryKeyOf(rowValue: Uint8Array): Uint8Array {
    return prefixedContent(this.#entriesPrefix, rowValue);
  }

  fits({ key }: Pick<Row, 'key'>): boolean {
    return key.length <= maxRowKeyBytes;
  }

  /** `parts` has the other fields. */
  #elementRows(entry: IndexedEntry, parts: readonly RowField[], value: Uint8Array): Row[] {
    const { eachAt } = this;
    const before = this.#prefixText + this.#textOf(parts.slice(0, eachAt), 0);
    const behind = this.#textOf(parts.slice(eachAt + 1), eachAt + 1);
    const rows = new Map<string, Row>();
    for (const element of this.#elementsOf(entry)) {
      const part = this.#fieldOf(element, eachAt, entry.isJson);
      if (part === undefined) continue;
      const text = this.#textOf([part], eachAt);
      if (rows.has(text)) continue;
      const own = parts.with(eachAt, part);
      const name = before + text + behind + this.#endingOf(own, entry.key);
      const key = keyOfText(name);
      const isOfEmptyArray = part === null && !this.#elementsOf(entry, 4).some((one) => (one ?? null) === null);
      rows.set(text, { key, name, value, parts: own, variant: '', isOfEmptyArray });
      if (rows.size > maxRowsPerEntry || !this.fits({ key })) break;
    }
    return [...rows.values()];
  }

  #elementsOf({ value }: IndexedEntry, format: RowsFormat = this.format): readonly unknown[] {
    const path = this.#paths[this.eachAt] as FieldPath;
    if (format !== 4 || this.kinds[this.eachAt]?.nulls === true) return elementsAt(value, path);
    const found = fieldAt(value, path);
    if (!Array.isArray(found)) return [found];
    return found.length === 0 ? [unordered] : found;
  }

  #foundAt({ key, value }: IndexedEntry, at: number): unknown {
    const { keyPart } = this.kinds[at] as FieldKind;
    if (keyPart === undefined) return valueAt(value, this.#paths[at] as FieldPath);
    return tuplePartsFrom(key, this.#entriesPrefix.length)?.[keyPart];
  }

  /** `undefined` for what gives no row. */
  #fieldOf(found: unknown, at: number, isJson: boolean): RowField | undefined {
    const isOptional = this.#isOptional(at);
    if (found === undefined || found === null) return isOptional || this.kinds[at]?.nulls === true ? null : undefined;
    if (this.format > 3 && isComparable(found)) return found;
    if (this.format > 3) return isOptional ? unordered : undefined;
    const field = formerFieldOf(found, isJson);
    return isFormerPart(field) ? field : undefined;
  }

  /** Whether an entry has its rows whatever it holds in this field, so that a lookup by the fields before finds the entry. */
  #isOptional(at: number): boolean {
    return at > 0 && (this.isCurrent || (this.format === 4 && !this.index.unique));
  }

  #nameOf(parts: readonly (RowField | TimePlace)[], entryKey: Uint8Array | undefined): string {
    return this.#prefixText + this.#textOf(parts, 0) + (entryKey === undefined ? '' : this.#endingOf(parts, entryKey));
  }

  /** `first` is the position of the first of these fields. */
  #textOf(parts: readonly (RowField | TimePlace)[], first: number): string {
    let text = '';
    for (let at = 0; at < parts.length; at += 1) {
      const part = parts[at] as RowField | TimePlace;
      const kind = this.kinds[first + at] as FieldKind;
      text += fieldText(typeof part === 'string' ? this.#written(part) : part, kind, this.format === 3);
    }
    return text;
  }

  #written(text: string): string {
    return this.isCurrent ? sortedTextOf(text) : this.#withoutVariant(text);
  }

  #withoutVariant(text: string): string {
    return this.#hasVariants && mayBeWrittenAlike.test(text) ? text.replace(writtenAlike, '\u{fffd}') : text;
  }

  #endingOf(parts: readonly unknown[], entryKey: Uint8Array): string {
    return this.isUnique(parts) ? '' : `\0${keyText(entryKey).slice(this.#entriesPrefix.length)}`;
  }
}

function lacksOrder(found: unknown, isUnique: boolean): boolean {
  if (isComparable(found) || found === unordered || found === null || found === undefined) return false;
  return isUnique || (typeof found === 'object' && keptTemporalNameOf(found) === 'Duration');
}

function isComposite(element: unknown): boolean {
  return typeof element === 'object' && element !== null && !types.isDate(element) && !isComparable(element);
}
