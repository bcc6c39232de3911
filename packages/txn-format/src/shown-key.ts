// Keys as their users wrote them, for tables, messages and pages. No text from here has a character that a terminal would interpret.
import { types } from 'node:util';
import {
  collectionOfIndexRange,
  hasPrefix,
  indexRowsPrefix,
  keyText,
  lockNameOfFence,
  splitEntryKey,
} from '@flotilla/region';
import { utf8TextOf } from '@flotilla/runtime';
import { leadingFieldsOf } from './indexes/field-bytes.ts';
import { userKeyOf } from './key-encoding.ts';
import { tuplePartsOf, tuplePartText } from './tuple-part.ts';
import type { Comparable } from './values/kind.ts';

/** Control and format characters, and those for private use or without a meaning. */
const unreadable = /[\p{Cc}\p{Cf}\p{Co}\p{Cn}]/gu;
const maxDescribedLength = 200;
const indexIdBytes = 8;
/** The letter before a raw key in the cluster. */
const rawLetter = 'r'.charCodeAt(0);
/** A key of the cluster in a sentence of the scheduler: plain text, of which this matches only a raw key's letter, or hexadecimal digits. */
const schedulersKey = /(?<=\b(?:split|lies) at (?:\S+, )*)(?:r(?=\S)|0x((?:[0-9a-f]{2})+))/g;

/** The text of a key; `undefined` if its bytes are no readable text. */
export function readableTextOf(key: Uint8Array): string | undefined {
  // Most keys are plain, and there are many.
  if (key.every((byte) => byte >= 0x20 && byte < 0x7f)) return keyText(key);
  const text = utf8TextOf(key);
  return text?.search(unreadable) === -1 ? text : undefined;
}

/**
 * A key whose bytes are exactly those of a tuple, as `["user", 7, 12n, true, 0x00ff]`. A collection does not store which kind of keys it has,
 * but a tuple begins with a control character, so that no printable key is taken for one.
 */
export function tupleTextOf(key: Uint8Array): string | undefined {
  const parts = tuplePartsOf(key);
  if (parts === undefined || parts.length === 0 || parts.some(Number.isNaN)) return undefined;
  return parts.map(tuplePartText).join('') === keyText(key) ? `[${parts.map(textOfPart).join(', ')}]` : undefined;
}

/** A key as text, or else as `0x` and hexadecimal digits. */
export function shownKey(key: Uint8Array): string {
  return readableTextOf(key) ?? hexOf(key);
}

/** As `shownKey`, for a key within a collection, which may be a tuple. */
export function shownEntryKey(key: Uint8Array): string {
  return tupleTextOf(key) ?? shownKey(key);
}

/** A transactional key; `NAME/key` for an entry of a collection. Flotilla's own records are named by what they belong to. */
export function shownTransactionalKey(key: Uint8Array): string {
  const entry = splitEntryKey(key);
  if (entry !== undefined) return `${shownKey(Buffer.from(entry.name))}/${shownEntryKey(entry.key)}`;
  const indexed = collectionOfIndexRange(key, key);
  if (indexed !== undefined) return `${shownKey(Buffer.from(indexed))} (indexes)`;
  const lockName = lockNameOfFence(key);
  return lockName === undefined ? shownKey(key) : `${shownKey(lockName)} (fence)`;
}

/** The collection whose entry or index a transactional key belongs to. */
export function collectionOfKey(key: Uint8Array): string | undefined {
  return splitEntryKey(key)?.name ?? collectionOfIndexRange(key, key);
}

/** The fields in the key of a row of one of a collection's indexes, as `["acme", 7]`; empty for the start of the index. */
export function shownRowKey(key: Uint8Array, collection: string): string {
  const fields = fieldsOfRow(key, collection).map(textOfPart);
  return fields.length === 0 ? '' : `[${fields.join(', ')}]`;
}

/** A transactional key in a sentence, such as `the key ["room", 7] of the collection "bookings"`. A long key is cut off, and an index's fields are not shown. */
export function describedKey(key: Uint8Array): string {
  const cut = (text: string): string =>
    text.length > maxDescribedLength ? `${text.slice(0, maxDescribedLength)}…` : text;
  const quoted = (bytes: Uint8Array): string => {
    const text = readableTextOf(bytes);
    return cut(text === undefined ? hexOf(bytes) : JSON.stringify(text));
  };
  const entry = splitEntryKey(key);
  if (entry !== undefined) {
    const tuple = tupleTextOf(entry.key);
    const shown = tuple === undefined ? quoted(entry.key) : cut(tuple);
    return `the key ${shown} of the collection ${quoted(Buffer.from(entry.name))}`;
  }
  const indexed = collectionOfIndexRange(key, key);
  if (indexed !== undefined) return `an index of the collection ${quoted(Buffer.from(indexed))}`;
  const lockName = lockNameOfFence(key);
  return lockName === undefined ? `the key ${quoted(key)}` : `the fence of the lock ${quoted(lockName)}`;
}

/**
 * A description or an explanation of the scheduler, which knows only the cluster's keys, with the keys as their users wrote them.
 * `labelOf` gets each transactional key. A key that the scheduler has cut off in the middle stays as it is.
 */
export function withShownKeys(sentence: string, labelOf: (key: Uint8Array) => string): string {
  return sentence.replace(schedulersKey, (found, hex: string | undefined) => {
    if (hex === undefined) return '';
    const key = Buffer.from(hex, 'hex');
    if (key[0] === rawLetter) return shownKey(key.subarray(1));
    const transactional = userKeyOf(key);
    return transactional === undefined ? found : labelOf(transactional);
  });
}

/** None for a catalog and for a rewrite's progress, which lies under the id 0. */
function fieldsOfRow(key: Uint8Array, collection: string): Comparable[] {
  const prefix = indexRowsPrefix(collection);
  const start = prefix.length + indexIdBytes;
  const isRow = hasPrefix(key, prefix) && key.subarray(prefix.length, start).some((byte) => byte !== 0);
  return isRow ? leadingFieldsOf(key.subarray(start, start + 4 * maxDescribedLength)) : [];
}

function textOfPart(part: Comparable): string {
  if (types.isDate(part)) return String(part.toJSON());
  if (typeof part === 'string') return JSON.stringify(part).replace(unreadable, escapedInJson);
  if (typeof part === 'bigint') return `${part}n`;
  return types.isUint8Array(part) ? hexOf(part) : String(part);
}

function escapedInJson(character: string): string {
  return character.replace(/./gs, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

function hexOf(bytes: Uint8Array): string {
  return `0x${Buffer.from(bytes).toString('hex')}`;
}
