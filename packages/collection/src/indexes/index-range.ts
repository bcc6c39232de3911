import { types } from 'node:util';
import { compareKeys, prefixEnd, successorOf } from '@flotilla/region';
import type { PairReader } from '@flotilla/txn-client';
import type { IndexRows } from '@flotilla/txn-format';
import { invalid, shown } from '../call-options.ts';
import type { CollectionShape, StoredRange } from '../entries/collection-shape.ts';
import {
  compared,
  equalParts,
  isBeyondJson,
  kindOf,
  partsIn,
  refuseDisjoint,
  refuseOutside,
  type Span,
  spanOfParts,
} from '../entries/part-bounds.ts';
import type { IndexRange, IndexValue } from './index-calls.ts';
import { checkedFields } from './index-row.ts';

/** A range of rows. */
export interface RowRange extends StoredRange {
  /** Takes each page of rows, where only they can tell whether a bound does what it seems to. */
  readonly inspect?: ((rows: readonly { readonly key: Uint8Array }[]) => void) | undefined;
}

/** Whether an argument is an object of bounds, and not the fields to look for. */
export function isRange(argument: unknown): argument is object {
  const isFields = Array.isArray(argument) || types.isDate(argument) || types.isUint8Array(argument);
  return typeof argument === 'object' && argument !== null && !isFields;
}

/**
 * The bounds of a lookup, in which `equals` has become a prefix of whole fields.
 *
 * @throws {TransactionError} with code `invalidArgument` for an `equals` that would select every entry.
 */
export function withoutEquals<Key>(range: IndexRange<Key>): IndexRange<Key> {
  const fields = equalParts(range, 'field');
  if (fields === undefined) return range;
  const { after, end, gt, gte, lt, lte, start } = range;
  return { after, end, gt, gte, lt, lte, prefix: fields as IndexValue, start };
}

/** The whole first fields in the result of `withoutEquals`. A string by itself is only the beginning of a field. */
export function wholeFieldsOf({ prefix }: Pick<IndexRange, 'prefix'>): readonly unknown[] {
  return prefix === undefined || typeof prefix === 'string' ? [] : partsIn(prefix);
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
  range: IndexRange<Key>,
  isReverse: boolean,
  prefixField: string,
): Promise<RowRange> {
  const { after, end, prefix, start } = range;
  const { name, on, unique } = rows.index;
  const place = () => `index ${shown(name)} of collection ${shown(shape.name)}`;
  const fieldsOf = (field: string, parts: readonly unknown[]) => {
    const fields = checkedFields(rows, field, parts);
    const misfit = shape.hasJsonValues ? fields.find(isBeyondJson) : undefined;
    if (misfit === undefined) return fields;
    const cause = `the values are JSON, so no field is ${kindOf(misfit)}; give a number or a string, as the field is stored`;
    throw invalid(`${field}: in ${place()} ${cause}`);
  };
  const keyOf = (field: string, bound: unknown, mayHaveKey: boolean): Uint8Array => {
    const parts = partsIn(bound);
    if (parts.length <= on.length) return rows.keyOf(fieldsOf(field, parts));
    if (mayHaveKey && parts.length === on.length + 1) {
      const fields = fieldsOf(field, parts.slice(0, -1));
      return rows.keyOf(fields, shape.storedKey(parts.at(-1) as Key, `${field}: the last part`));
    }
    throw invalid(`${field}: index ${shown(name)} has only the fields ${shown(on)}, got ${shown(bound)}`);
  };
  /** A bound with all fields of a unique index stands where their row is stored. */
  const placeOf = async (field: string, bound: unknown): Promise<Uint8Array> => {
    const key = keyOf(field, bound, true);
    const parts = partsIn(bound).slice(0, on.length);
    const [, spare] = parts.length < on.length ? [] : rows.placesOf({ key, variant: rows.variantOf(parts) });
    return spare !== undefined && (await reader.readPairs([spare]))[0] !== undefined ? spare : key;
  };
  const equal =
    prefix === undefined || typeof prefix === 'string' ? undefined : spanOfParts(keyOf(prefixField, prefix, false));
  const beginning = typeof prefix === 'string' ? rows.keyOfBeginning(prefix) : rows.prefix;
  const first = wholeFieldsOf(range);
  const spanOf = (field: string, part: unknown): Span => {
    if (first.length === on.length) throw invalid(`${field}: equals has all fields of ${place()}, so none follows`);
    return spanOfParts(keyOf(field, [...first, part], false));
  };
  const whole = equal ?? { start: beginning, end: prefixEnd(beginning) };
  const within = compared(whole, range, spanOf, rows.kinds[first.length]?.descending);
  const boundOf = async (field: string, bound: unknown): Promise<Uint8Array> => {
    const key = await placeOf(field, bound);
    const isText = equal === undefined && typeof partsIn(bound)[0] === 'string';
    if (prefix !== undefined) (isText ? refuseDisjoint : refuseOutside)(whole, field, key, place);
    return key;
  };
  const lows = [within.start];
  const highs = [within.end];
  /** The end of the rows that `after: [value, Infinity]` is meant to skip. */
  let skippedEnd: Uint8Array | undefined;
  if (start !== undefined) lows.push(await boundOf('start', start));
  if (after !== undefined) {
    const key = await boundOf('after', after);
    const parts = partsIn(after);
    lows.push(!unique && parts.length === on.length ? spanOfParts(key).end : successorOf(key));
    if (parts.length > 1 && parts.at(-1) === Number.POSITIVE_INFINITY)
      skippedEnd = spanOfParts(keyOf('after', parts.slice(0, -1), false)).end;
  }
  if (end !== undefined) highs.push(await boundOf('end', end));
  const stored = {
    start: lows.reduce((highest, low) => (compareKeys(low, highest) > 0 ? low : highest)),
    end: highs.reduce((lowest, high) => (compareKeys(high, lowest) < 0 ? high : lowest)),
    isReverse,
  };
  // A range that stays within the value does not mean to skip it: `Infinity` is the top of a descending field.
  if (skippedEnd === undefined || compareKeys(stored.end, skippedEnd) <= 0) return stored;
  return { ...stored, inspect: (found) => refuseUnskipped(found, skippedEnd, place) };
}

/** `Infinity` does skip numbers and strings in an ascending field, and programs may rely on that. */
function refuseUnskipped(rows: readonly { readonly key: Uint8Array }[], end: Uint8Array, place: () => string): void {
  if (!rows.some(({ key }) => compareKeys(key, end) < 0)) return;
  throw invalid(
    `in a range of ${place()}, after ends with Infinity, which skips no dates or booleans, and nothing in a descending field; ` +
      'to skip a value of the field before, write { gt: value }',
  );
}
