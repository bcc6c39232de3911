import { types } from 'node:util';
import { compareKeys, prefixEnd, successorOf } from '@flotilla/region';
import { invalid, shown } from '../call-options.ts';
import type { CollectionShape, StoredRange } from '../entries/collection-shape.ts';
import type { IndexRange } from './index-calls.ts';
import type { IndexRows } from './index-row.ts';

/** No part of a row's key begins with this byte, so it ends the rows that go on with further parts. */
const behindParts = Uint8Array.of(0xff);

/** Whether an argument is an object of bounds, and not the fields to look for. */
export function isRange(argument: unknown): argument is object {
  const isFields = Array.isArray(argument) || types.isDate(argument) || types.isUint8Array(argument);
  return typeof argument === 'object' && argument !== null && !isFields;
}

/** The fields in an argument, which may be a single one by itself. */
export function fieldsIn(argument: unknown): readonly unknown[] {
  return Array.isArray(argument) ? argument : [argument];
}

/**
 * The rows that lie within all bounds. `prefixField` names the prefix in errors.
 *
 * @throws {TransactionError} with code `invalidArgument`.
 */
export function rowRange<Key>(
  rows: IndexRows,
  shape: CollectionShape<unknown, Key>,
  { after, end, prefix, start }: IndexRange<Key>,
  isReverse: boolean,
  prefixField: string,
): StoredRange {
  const { name, on } = rows.index;
  const keyOf = (field: string, bound: unknown, mayHaveKey: boolean): Uint8Array => {
    const parts = fieldsIn(bound);
    if (parts.length <= on.length) return rows.keyOf(field, parts);
    if (mayHaveKey && parts.length === on.length + 1) {
      return rows.keyOf(field, parts.slice(0, -1), shape.storedKey(parts.at(-1) as Key, `${field}: the last part`));
    }
    throw invalid(`${field}: index ${shown(name)} has only the fields ${shown(on)}, got ${shown(bound)}`);
  };
  const lows = [rows.prefix];
  const highs = [prefixEnd(rows.prefix)];
  if (prefix !== undefined) {
    const first = keyOf(prefixField, prefix, false);
    lows.push(first);
    // Without the byte that ends a string, the key is the beginning of all longer strings.
    highs.push(typeof prefix === 'string' ? prefixEnd(first.subarray(0, -1)) : Buffer.concat([first, behindParts]));
  }
  if (start !== undefined) lows.push(keyOf('start', start, true));
  if (after !== undefined) {
    const key = keyOf('after', after, true);
    lows.push(fieldsIn(after).length === on.length ? Buffer.concat([key, behindParts]) : successorOf(key));
  }
  if (end !== undefined) highs.push(keyOf('end', end, true));
  return {
    start: lows.sort(compareKeys).at(-1) as Uint8Array,
    end: highs.sort(compareKeys)[0] as Uint8Array,
    isReverse,
  };
}
