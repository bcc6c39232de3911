import { types } from 'node:util';
import { compareKeys, prefixEnd, successorOf } from '@flotilla/region';
import type { PairReader } from '@flotilla/txn-client';
import type { IndexRows } from '@flotilla/txn-format';
import { invalid, shown } from '../call-options.ts';
import type { CollectionShape, StoredRange } from '../entries/collection-shape.ts';
import type { WholeIndexRange } from './index-calls.ts';
import { checkedFields } from './index-row.ts';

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
 * The bounds of a lookup, in which `equals` has become a prefix of whole fields.
 *
 * @throws {TransactionError} with code `invalidArgument` for an `equals` that would select every entry.
 */
export function withoutEquals<Key>(range: WholeIndexRange<Key>): WholeIndexRange<Key> {
  if (!Object.hasOwn(range, 'equals')) return range;
  const { after, end, equals, prefix, start } = range;
  if (prefix !== undefined) throw invalid('equals: cannot be combined with prefix');
  const fields = fieldsIn(equals);
  if (equals === undefined || fields.length === 0)
    throw invalid(`equals: expected a field or an array of fields, got ${shown(equals)}`);
  return { after, end, prefix: fields as WholeIndexRange['prefix'], start };
}

/**
 * The rows that lie within all bounds. `prefixField` names the prefix in errors.
 *
 * @throws {TransactionError} with code `invalidArgument`.
 */
export async function rowRange<Key>(
  reader: Pick<PairReader, 'readPairs'>,
  rows: IndexRows,
  shape: CollectionShape<unknown, Key>,
  { after, end, prefix, start }: WholeIndexRange<Key>,
  isReverse: boolean,
  prefixField: string,
): Promise<StoredRange> {
  const { name, on, unique } = rows.index;
  const keyOf = (field: string, bound: unknown, mayHaveKey: boolean): Uint8Array => {
    const parts = fieldsIn(bound);
    if (parts.length <= on.length) return rows.keyOf(checkedFields(rows, field, parts));
    if (mayHaveKey && parts.length === on.length + 1) {
      const fields = checkedFields(rows, field, parts.slice(0, -1));
      return rows.keyOf(fields, shape.storedKey(parts.at(-1) as Key, `${field}: the last part`));
    }
    throw invalid(`${field}: index ${shown(name)} has only the fields ${shown(on)}, got ${shown(bound)}`);
  };
  /** A bound with all fields of a unique index stands where their row is stored. */
  const placeOf = async (field: string, bound: unknown): Promise<Uint8Array> => {
    const key = keyOf(field, bound, true);
    const parts = fieldsIn(bound).slice(0, on.length);
    const [, spare] = parts.length < on.length ? [] : rows.placesOf({ key, variant: rows.variantOf(parts) });
    return spare !== undefined && (await reader.readPairs([spare]))[0] !== undefined ? spare : key;
  };
  const lows = [rows.prefix];
  const highs = [prefixEnd(rows.prefix)];
  if (typeof prefix === 'string') {
    const first = rows.keyOfBeginning(prefix);
    lows.push(first);
    highs.push(prefixEnd(first));
  } else if (prefix !== undefined) {
    const first = keyOf(prefixField, prefix, false);
    lows.push(first);
    highs.push(Buffer.concat([first, behindParts]));
  }
  if (start !== undefined) lows.push(await placeOf('start', start));
  if (after !== undefined) {
    const key = await placeOf('after', after);
    lows.push(!unique && fieldsIn(after).length === on.length ? Buffer.concat([key, behindParts]) : successorOf(key));
  }
  if (end !== undefined) highs.push(await placeOf('end', end));
  return {
    start: lows.reduce((highest, low) => (compareKeys(low, highest) > 0 ? low : highest)),
    end: highs.reduce((lowest, high) => (compareKeys(high, lowest) < 0 ? high : lowest)),
    isReverse,
  };
}
