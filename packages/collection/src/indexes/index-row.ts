// An index has a row for each entry whose value has all of the index's fields. A row is stored like an entry:
//
//   key     the collection's prefix for rows, the index's id (8 bytes), the fields as a tuple, and unless unique, 00 and the entry's key
//   value   the entry's key
//
// A Date is written as the number of its milliseconds under the type 8, so dates sort after all other parts.
// JSON can hold half of a surrogate pair, which UTF-8 cannot. It is written as U+FFFD, so different fields can have the same key, and
// only their `variant` tells them apart. Where another variant has the key in a unique index, a row lies at its spare key: the key, 00, and
// the variant in UTF-16LE. Spare keys are all that these index rows 2 add to the rows 1 of release 0.4, which therefore need no migration.
// The row of an entry that expires outlives it by `rowGraceMs`, since another leader with another clock may hold the row. So only a
// row without an expiry proves that its entry exists.
import { types } from 'node:util';
import { collectionPrefix, compareKeys, indexRowsPrefix } from '@flotilla/region';
import type { BytePair } from '@flotilla/txn-client';
import type { StoredIndex } from '@flotilla/txn-format';
import { contentOf, expiryOf, storedValue } from '@flotilla/txn-format';
import { invalid, shown } from '../call-options.ts';
import { CollectionShape } from '../entries/collection-shape.ts';
import { decodeStructured, isStructured } from '../values/structured-value.ts';
import { encodeTuple } from '../values/tuple-key.ts';
import type { IndexPart } from './index-calls.ts';

/** The row of an entry. */
export interface Row {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly parts: readonly IndexPart[];
  /** What `variantOf` gives for the parts. */
  readonly variant: string;
}

/** An entry as the indexes see it. Its value is decoded once for all of them. */
export interface IndexedEntry {
  /** As it is stored. */
  readonly key: Uint8Array;
  readonly value: unknown;
  readonly expiresAtMs: number | undefined;
}

const rowGraceMs = 30_000;
const dateType = 8;
/** The limit of a transactional key. */
const maxRowKeyBytes = 8 * 1024;
/** The limit of a bigint in a tuple. */
const bigintLimit = 256n ** 255n;
const separator = Uint8Array.of(0);
const writtenAlike = /[\p{Surrogate}\ufffd]/gu;

/** The characters of these fields that a row's key has as U+FFFD. Nearly always there are none. */
export function variantOf(parts: readonly unknown[]): string {
  let variant = '';
  for (const part of parts) if (typeof part === 'string') variant += part.match(writtenAlike)?.join('') ?? '';
  return variant;
}

/** Decodes a stored value, whichever way the program has opened the collection. What is neither JSON nor structured has no fields. */
export function indexedEntry({ key, value }: Pick<BytePair, 'key' | 'value'>): IndexedEntry {
  return { key, value: decoded(contentOf(value)), expiresAtMs: expiryOf(value) };
}

/** The fields at these paths of a value that was read as bytes; `undefined` if it lacks one. */
export function indexFieldsOf(on: readonly string[], content: Uint8Array): IndexPart[] | undefined {
  const paths = on.map((path) => path.split('.'));
  return partsOf(paths, decoded(content));
}

/** The prefix of the rows of an index. */
export function rowsPrefixOf(collection: string, id: string): Uint8Array {
  const idBytes = Buffer.allocUnsafe(8);
  idBytes.writeBigUInt64BE(BigInt(id));
  return Buffer.concat([indexRowsPrefix(collection), idBytes]);
}

/** Turns the entries of a collection into the rows of one index, and back. */
export class IndexRows {
  readonly collection: string;
  readonly index: StoredIndex;
  readonly prefix: Uint8Array;
  readonly #entriesPrefix: Uint8Array;
  readonly #paths: readonly (readonly string[])[];

  constructor(collection: string, index: StoredIndex) {
    this.collection = collection;
    this.index = index;
    this.prefix = rowsPrefixOf(collection, index.id);
    this.#entriesPrefix = collectionPrefix(collection);
    this.#paths = index.on.map((path) => path.split('.'));
  }

  /** The entry's row; `undefined` for an entry that lacks a field. */
  rowOf(entry: IndexedEntry | undefined): Row | undefined {
    if (entry === undefined) return undefined;
    const parts = partsOf(this.#paths, entry.value);
    if (parts === undefined) return undefined;
    const ownKey = entry.key.subarray(this.#entriesPrefix.length);
    const { expiresAtMs } = entry;
    const value = storedValue(ownKey, expiresAtMs === undefined ? undefined : expiresAtMs + rowGraceMs);
    return { key: this.keyOf('value', parts, entry.key), value, parts, variant: variantOf(parts) };
  }

  /** The keys at which a row may be stored: its own, and then its spare key if it has one. It is stored at one of them. */
  placesOf({ key, variant }: Pick<Row, 'key' | 'variant'>): Uint8Array[] {
    if (variant === '' || !this.index.unique) return [key];
    const spare = Buffer.concat([key, separator, Buffer.from(variant, 'utf16le')]);
    return this.fits({ key: spare }) ? [key, spare] : [key];
  }

  /** The row of an entry, if that row may be stored at this key. */
  rowAt(place: Uint8Array, entry: BytePair | undefined): Row | undefined {
    const row = this.rowOf(entry && indexedEntry(entry));
    return row !== undefined && this.placesOf(row).some((key) => compareKeys(key, place) === 0) ? row : undefined;
  }

  /**
   * The beginning of the keys of the rows with these first fields. With all fields and the stored key of an entry, the whole key.
   *
   * @throws {TransactionError} with code `invalidArgument` for what is no part.
   */
  keyOf(field: string, parts: readonly unknown[], entryKey?: Uint8Array): Uint8Array {
    const pieces = [this.prefix, ...parts.map((part) => encodePart(field, part))];
    if (entryKey !== undefined && !this.index.unique)
      pieces.push(separator, entryKey.subarray(this.#entriesPrefix.length));
    return Buffer.concat(pieces);
  }

  /** The stored key of the entry that a row's value names. */
  entryKeyOf(rowValue: Uint8Array): Uint8Array {
    return Buffer.concat([this.#entriesPrefix, contentOf(rowValue)]);
  }

  fits({ key }: Pick<Row, 'key'>): boolean {
    return key.length <= maxRowKeyBytes;
  }

  /** @throws {TransactionError} with code `invalidArgument` for a row that cannot be stored. */
  checkSize(row: Omit<Row, 'variant'>): void {
    if (this.fits(row)) return;
    const { key, value } = row;
    const text = `its fields and key take ${key.length} bytes in index ${shown(this.index.name)}, the limit is ${maxRowKeyBytes}`;
    throw invalid(`${this.shape.describe(this.entryKeyOf(value))}: ${text}`);
  }

  /** Shows keys as the creator of the index has them. */
  get shape(): CollectionShape<unknown, unknown> {
    return new CollectionShape(this.collection, { keys: this.index.keys });
  }
}

function decoded(content: Uint8Array): unknown {
  try {
    if (isStructured(content)) return decodeStructured(content);
    return JSON.parse(Buffer.from(content.buffer, content.byteOffset, content.length).toString());
  } catch {
    return undefined;
  }
}

function partsOf(paths: readonly (readonly string[])[], value: unknown): IndexPart[] | undefined {
  const parts = paths.map((path) => path.reduce(fieldOf, value));
  return parts.every(isPart) ? parts : undefined;
}

function fieldOf(value: unknown, name: string): unknown {
  const isThere = typeof value === 'object' && value !== null && Object.hasOwn(value, name);
  return isThere ? (value as Readonly<Record<string, unknown>>)[name] : undefined;
}

function isPart(part: unknown): part is IndexPart {
  if (typeof part === 'number' || types.isDate(part)) return !Number.isNaN(Number(part));
  if (typeof part === 'bigint') return -bigintLimit < part && part < bigintLimit;
  return typeof part === 'string' || typeof part === 'boolean' || types.isUint8Array(part);
}

function encodePart(field: string, part: unknown): Uint8Array {
  if (!isPart(part)) {
    throw invalid(`${field}: expected a string, a number, a bigint, a boolean, bytes or a Date, got ${shown(part)}`);
  }
  if (typeof part === 'string') return encodeTuple(field, [part.replace(writtenAlike, '\u{fffd}')]);
  if (types.isUint8Array(part)) return encodeTuple(field, [Buffer.from(part)]);
  if (!types.isDate(part)) return encodeTuple(field, [part]);
  const bytes = encodeTuple(field, [part.getTime()]);
  bytes[0] = dateType;
  return bytes;
}
