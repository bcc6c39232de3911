// Collections keep their entries as transactional keys that begin with eight reserved bytes, which no text has:
//
//   an entry              RESERVED 'c' name 0xff key       the name is UTF-8, which has no byte 0xff
//   its indexes' catalog  RESERVED 'c' name 0xfe           just before the entries, so mostly in the same region
//   a row of an index     RESERVED 'd' name 0xff …
//   a rewrite's progress  RESERVED 'd' name 0xff 0 rewrite  among the rows, under the id 0 (8 bytes) that no index has
//   a schema change       RESERVED 'd' 0xff name
//   a lock's fence        RESERVED 'f' name
//
// So locks, splits, backups and the collection of old versions treat them as any transactional key. Other scans skip them.
import { compareKeys, hasPrefix, prefixEnd, successorOf } from './key-range.ts';

/** The first transactional key that is reserved for collections. */
export const reservedStart: Uint8Array = Uint8Array.of(0xff, 0xfe, 0x46, 0x4c, 0x54, 0xc0, 0x11, 0xec);

/** The first transactional key after the reserved ones. */
export const reservedEnd: Uint8Array = prefixEnd(reservedStart);

const entryLetter = 'c'.charCodeAt(0);
const indexLetter = 'd'.charCodeAt(0);
const fenceLetter = 'f'.charCodeAt(0);
const nameEnd = 0xff;
const catalogEnd = 0xfe;
const nameStart = reservedStart.length + 1;
/** A longer name is not put together letter by letter, which takes an object for each. */
const maxShortNameBytes = 64;
/** The longest name has 128 characters. */
const maxNameBytes = 512;
const beyondAscii = /[\u0080-\uffff]/;

/** The prefix of the entries of all collections. */
export const entriesPrefix: Uint8Array = Uint8Array.of(...reservedStart, entryLetter);

/** The first key behind all those for which `isEntryKey` holds. */
export const entriesEnd: Uint8Array = Uint8Array.of(...reservedStart, indexLetter + 1);

/** The prefix of the records of unfinished work on indexes. The collection's name follows. */
export const indexJobsPrefix: Uint8Array = Uint8Array.of(...reservedStart, indexLetter, nameEnd);

/** Whether a transactional key is reserved for collections. */
export function isReservedKey(key: Uint8Array): boolean {
  for (let at = 0; at < reservedStart.length; at += 1) if (key[at] !== reservedStart[at]) return false;
  return true;
}

/** Whether a range of transactional keys holds reserved keys alone. */
export function isReservedRange(start: Uint8Array, end: Uint8Array): boolean {
  return isReservedKey(start) && end.length > 0 && compareKeys(end, reservedEnd) <= 0;
}

/** Whether a transactional key is an entry of a collection, or a record of its indexes. Both have versions and may expire. */
export function isEntryKey(key: Uint8Array): boolean {
  const letter = key[reservedStart.length];
  return (letter === entryLetter || letter === indexLetter) && isReservedKey(key);
}

/** Whether a transactional key is a record of a collection's indexes, such as a row. */
export function isIndexKey(key: Uint8Array): boolean {
  return key[reservedStart.length] === indexLetter && isReservedKey(key);
}

/** The prefix of a collection's entries. */
export function collectionPrefix(name: string): Uint8Array {
  return keyOfName(entryLetter, name, nameEnd);
}

/** The collection of an entry, and the entry's key within it; `undefined` for any other key. */
export function splitEntryKey(key: Uint8Array): { readonly name: string; readonly key: Uint8Array } | undefined {
  const name = collectionOfEntry(key);
  return name === undefined ? undefined : { name, key: key.subarray(key.indexOf(nameEnd, nameStart) + 1) };
}

/** The collection of an entry; `undefined` for any other key. */
export function collectionOfEntry(key: Uint8Array): string | undefined {
  if (key[reservedStart.length] !== entryLetter || !isReservedKey(key)) return undefined;
  let end = nameStart;
  while (end < key.length && key[end] !== nameEnd) end += 1;
  return end === key.length
    ? undefined
    : (key instanceof Buffer ? key : Buffer.from(key)).toString('utf8', nameStart, end);
}

/** The bytes of the collection's name in the key of an entry, a catalog or a row, or in the prefix of entries. */
export function collectionNameIn(key: Uint8Array): Uint8Array {
  let end = nameStart;
  while (end < key.length && key[end] !== nameEnd && key[end] !== catalogEnd) end += 1;
  return key.subarray(nameStart, end);
}

/**
 * The length of the prefix that tells whose a key is: up to the end of the collection's name, and for a row up to the end of its index's id.
 * It is 0 for a key of no collection. No such prefix begins another.
 */
export function ownerPrefixLength(key: Uint8Array): number {
  if (!isEntryKey(key)) return 0;
  const last = Math.min(key.length - 1, nameStart + maxNameBytes);
  let end = nameStart;
  while (end <= last && key[end] !== nameEnd && key[end] !== catalogEnd) end += 1;
  if (end === nameStart || end > last) return 0;
  const length = key[reservedStart.length] === indexLetter ? end + 9 : end + 1;
  return length <= key.length ? length : 0;
}

/** The key of the record that lists a collection's indexes. */
export function indexCatalogKey(name: string): Uint8Array {
  return keyOfName(entryLetter, name, catalogEnd);
}

/** The inverse of `indexCatalogKey`; `undefined` for any other key. */
export function collectionOfCatalog(key: Uint8Array): string | undefined {
  if (key.at(-1) !== catalogEnd || key[reservedStart.length] !== entryLetter || !isReservedKey(key)) return undefined;
  return key.includes(nameEnd, nameStart) ? undefined : Buffer.from(key.subarray(nameStart, -1)).toString();
}

/** The prefix of the rows of all indexes of a collection. */
export function indexRowsPrefix(name: string): Uint8Array {
  return keyOfName(indexLetter, name, nameEnd);
}

/** The collection and the id of the index to which a row, or the prefix of an index's rows, belongs; `undefined` for any other key. */
export function indexOfRow(key: Uint8Array): { readonly collection: string; readonly id: string } | undefined {
  if (key[reservedStart.length] !== indexLetter || !isReservedKey(key)) return undefined;
  const end = key.indexOf(nameEnd, nameStart);
  if (end <= nameStart || key.length < end + 9) return undefined;
  const bytes = Buffer.from(key.buffer, key.byteOffset, key.length);
  const [collection, id] = [bytes.toString('utf8', nameStart, end), bytes.readBigUInt64BE(end + 1)];
  return id > 0n && hasPrefix(key, indexRowsPrefix(collection)) ? { collection, id: String(id) } : undefined;
}

/** The key of the record that exists while an index of the collection is being built or removed. */
export function indexJobKey(name: string): Uint8Array {
  return Buffer.concat([indexJobsPrefix, Buffer.from(name)]);
}

/** The key of the record that tells how far a rewrite of a collection has come. Like the rows, it belongs to those who have the whole collection. */
export function rewriteKey(name: string, rewrite: string): Uint8Array {
  return Buffer.concat([indexRowsPrefix(name), new Uint8Array(8), Buffer.from(rewrite)]);
}

/** The collection to whose indexes all keys of a range belong; `undefined` for any other range. An empty end is open. */
export function collectionOfIndexRange(start: Uint8Array, end: Uint8Array): string | undefined {
  if (!isEntryKey(start) || end.length === 0) return undefined;
  const shared = asciiNameOfRows(start, end);
  if (shared !== undefined) return shared;
  const nameUpTo = (to: number, from = nameStart) =>
    (start instanceof Buffer ? start : Buffer.from(start)).toString('utf8', from, to);
  const isOnly = (key: Uint8Array) => compareKeys(key, start) === 0 && compareKeys(end, successorOf(key)) <= 0;
  const separator = start.indexOf(nameEnd, nameStart);
  if (start[reservedStart.length] === entryLetter) {
    const name = separator < 0 ? nameUpTo(start.length - 1) : undefined;
    return name !== undefined && isOnly(indexCatalogKey(name)) ? name : undefined;
  }
  if (separator < 0) return undefined;
  const isJob = separator === nameStart;
  const name = isJob ? nameUpTo(start.length, nameStart + 1) : nameUpTo(separator);
  if (isJob) return isOnly(indexJobKey(name)) ? name : undefined;
  const rows = indexRowsPrefix(name);
  if (compareKeys(rows, start) > 0) return undefined;
  return hasPrefix(end, rows) || compareKeys(end, prefixEnd(rows)) <= 0 ? name : undefined;
}

/** The name in a prefix of rows that both keys have, if that name is short and ASCII. Nearly every lookup has such a range, and this makes no key. */
function asciiNameOfRows(start: Uint8Array, end: Uint8Array): string | undefined {
  if (start[reservedStart.length] !== indexLetter) return undefined;
  let name = '';
  const last = Math.min(start.length - 1, nameStart + maxShortNameBytes);
  for (let at = 0; at <= last && start[at] === end[at]; at += 1) {
    const byte = start[at] as number;
    if (at < nameStart) continue;
    if (byte >= 0x80) return byte === nameEnd && name !== '' ? name : undefined;
    name += String.fromCharCode(byte);
  }
  return undefined;
}

/** The key that holds the highest fencing token with which a transaction was committed under a lock. */
export function fenceKey(lockName: string): Uint8Array {
  return Buffer.concat([reservedStart, Uint8Array.of(fenceLetter), Buffer.from(lockName)]);
}

/** The name of the lock, if the key is a fence. */
export function lockNameOfFence(key: Uint8Array): Uint8Array | undefined {
  return key[reservedStart.length] === fenceLetter && isReservedKey(key) ? key.subarray(nameStart) : undefined;
}

/** Each lookup by an index makes several such keys, so they are made in one piece, and for most names without a call into Node. */
function keyOfName(letter: number, name: string, end: number): Uint8Array {
  const encoded = beyondAscii.test(name) ? Buffer.from(name).toString('latin1') : name;
  const key = Buffer.allocUnsafe(nameStart + encoded.length + 1);
  key.set(reservedStart);
  key[reservedStart.length] = letter;
  for (let at = 0; at < encoded.length; at += 1) key[nameStart + at] = encoded.charCodeAt(at);
  key[key.length - 1] = end;
  return key;
}
