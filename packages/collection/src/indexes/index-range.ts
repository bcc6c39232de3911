import { types } from 'node:util';
import { compareKeys, prefixEnd, successorOf } from '@flotilla/region';
import type { PairReader } from '@flotilla/txn-client';
import {
  type Comparable,
  type IndexRows,
  isComparable,
  type Kind,
  kindOf,
  lowNumberReason,
  type Row,
  timeOfField,
} from '@flotilla/txn-format';
import { invalid, shown } from '../call-options.ts';
import type { CollectionShape, StoredRange } from '../entries/collection-shape.ts';
import type { Comparisons } from '../entries/key-range.ts';
import {
  compared,
  comparisons,
  equalParts,
  isWithin,
  overlapOf,
  partsIn,
  refuseDisjoint,
  refuseMixedKinds,
  refuseOutside,
  type Span,
  spanOfKind,
  spanOfParts,
  withinKind,
} from '../entries/part-bounds.ts';
import type { IndexRange, IndexValue } from './index-calls.ts';
import { checkedFields } from './index-row.ts';
import { beginningOf, type TimeSelection, timeSelectionOf } from './time-bounds.ts';

/** A range of rows. With a limit that is a time, it has only the rows that `holds` tells. */
export interface RowRange extends StoredRange, Partial<TimeSelection> {
  /** Tells the rows by the fields of their entries, where their keys cannot. */
  readonly admits?: ((parts: Row['parts']) => boolean) | undefined;
  /** The rows in ascending order, where they were worked out from the entries and are not stored. */
  readonly derived?: readonly Pick<Row, 'key' | 'value'>[] | undefined;
  /** Whether one of the derived rows is stored at another key, or not at all. */
  readonly hasMovedRows?: boolean;
  /** Takes each page of rows, where only they can tell whether a bound does what it seems to. */
  readonly inspect?: ((rows: readonly { readonly key: Uint8Array }[]) => void) | undefined;
}

const places = ['start', 'after', 'end'] as const;

/** Whether a range has the row with this key. */
export function holdsRow(range: RowRange, key: Uint8Array): boolean {
  return isWithin(range, key) && range.holds?.(key) !== false;
}

/** Whether an argument is an object of bounds, and not the fields to look for. */
export function isRange(argument: unknown): argument is object {
  const isFields = Array.isArray(argument) || types.isDate(argument) || isComparable(argument) || isTemporal(argument);
  return typeof argument === 'object' && argument !== null && !isFields;
}

/** A Duration is refused as a field. As a range it would have no bounds. */
function isTemporal(argument: unknown): boolean {
  return Object.prototype.toString.call(argument).startsWith('[object Temporal.');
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
  call?: 'clear',
): Promise<RowRange> {
  const { after, end, prefix, start } = range;
  const { name, on } = rows.index;
  const place = () => `index ${shown(name)} of collection ${shown(shape.name)}`;
  const fieldsOf = (field: string, parts: readonly unknown[]) => checkedFields(rows, shape, field, parts);
  const keyOf = (field: string, bound: unknown, mayHaveKey: boolean): Uint8Array => {
    const parts = partsIn(bound);
    if (parts.length <= on.length) return rows.keyOf(fieldsOf(field, parts));
    if (mayHaveKey && parts.length === on.length + 1) {
      const fields = fieldsOf(field, parts.slice(0, -1));
      return rows.keyOf(fields, shape.storedBound(parts.at(-1) as Key, `${field}: the last part`));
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
  const beginning = typeof prefix === 'string' ? beginningOf(rows, prefix) : undefined;
  const first = fieldsOf(prefixField, wholeFieldsOf(range));
  const kindSpanAt = (parts: readonly unknown[], field: string): Span => {
    const fields = fieldsOf(field, parts);
    const last = fields.at(-1);
    const kind = typeof last === 'bigint' && rows.format === 3 ? 'bigint' : (kindOf(last) as Kind);
    return spanOfKind(rows.keyOf(fields.slice(0, -1)), kind, rows.kinds[parts.length - 1]?.descending);
  };
  const limited = comparisons.find((field) => range[field] !== undefined);
  if (limited !== undefined && first.length === on.length)
    throw invalid(`${limited}: equals has all fields of ${place()}, so none follows`);
  const { others, times } = limitsIn(range);
  const whole = equal ?? beginning ?? { start: rows.prefix, end: prefixEnd(rows.prefix) };
  const within = compared(whole, others, {
    spanOf: (field, part) => spanOfParts(keyOf(field, [...first, part], false)),
    kindSpanOf: (part) => kindSpanAt([...first, part], prefixField),
    isDescending: rows.kinds[first.length]?.descending,
  });
  const hasTimes = Object.keys(times).length > 0;
  if (hasTimes) refuseMixedKinds(range, true);
  const boundOf = async (field: string, bound: unknown): Promise<Uint8Array> => {
    const key = await placeOf(field, bound);
    const isText = equal === undefined && typeof partsIn(bound)[0] === 'string';
    if (prefix !== undefined) (isText ? refuseDisjoint : refuseOutside)(whole, field, key, place);
    return key;
  };
  let span = within;
  /** The end of the rows that `after: [value, Infinity]` is meant to skip. */
  let skippedEnd: Uint8Array | undefined;
  if (start !== undefined) span = overlapOf(span, { ...span, start: await boundOf('start', start) });
  if (after !== undefined) {
    const key = await boundOf('after', after);
    const parts = partsIn(after);
    span = overlapOf(span, {
      ...span,
      start: parts.length === on.length && !rows.isUnique(parts) ? spanOfParts(key).end : successorOf(key),
    });
    if (parts.length > 1 && parts.at(-1) === Number.POSITIVE_INFINITY)
      skippedEnd = spanOfParts(keyOf('after', parts.slice(0, -1), false)).end;
  }
  if (end !== undefined) span = overlapOf(span, { ...span, end: await boundOf('end', end) });
  // A range that begins with null on purpose is not open there.
  for (const field of range.gte === null || partsIn(start).at(-1) === null ? [] : places) {
    const parts = range[field] === undefined ? [] : partsIn(range[field]);
    // A bound that names one row goes on behind an earlier read, and so with rows of every kind.
    const goesOn =
      call !== 'clear' && field === (isReverse ? 'end' : 'after') && parts.length === on.length && rows.isUnique(parts);
    const last = parts.at(-1) ?? null;
    if (last === null || goesOn || parts.length > on.length) continue;
    const before = keyOf(field, parts.slice(0, -1), false);
    span = withinKind(span, { isEnd: field === 'end', before, last, kind: kindSpanAt(parts, field) });
  }
  const stored = {
    ...span,
    isReverse,
    admits: beginning?.admits,
    ...(hasTimes && timeSelectionOf(rows, first, times, shape.hasJsonValues)),
  };
  // A range that stays within the value does not mean to skip it: `Infinity` is the top of a descending field.
  if (skippedEnd === undefined || compareKeys(stored.end, skippedEnd) <= 0) return stored;
  return { ...stored, inspect: (found) => refuseUnskipped(found, skippedEnd, place) };
}

/** The comparisons of a range, divided into those with a time and the others. */
function limitsIn(range: Comparisons<unknown>) {
  const times: { -readonly [Name in (typeof comparisons)[number]]?: Comparable } = {};
  const others: { -readonly [Name in (typeof comparisons)[number]]?: unknown } = {};
  for (const name of comparisons) {
    const limit = range[name];
    if (timeOfField(limit) !== undefined) times[name] = limit as Comparable;
    else others[name] = limit;
  }
  return { others, times };
}

/** The error for a lookup between times that has met an entry among its `lowNumbers`. */
export function lowNumberError({ collection, index }: IndexRows): Error {
  return invalid(
    `in index ${shown(index.name)} of collection ${shown(collection)}, a time is compared with a field that is ${lowNumberReason}`,
  );
}

/** `Infinity` does skip numbers and strings in an ascending field, and programs may rely on that. */
function refuseUnskipped(rows: readonly { readonly key: Uint8Array }[], end: Uint8Array, place: () => string): void {
  if (!rows.some(({ key }) => compareKeys(key, end) < 0)) return;
  throw invalid(
    `in a range of ${place()}, after ends with Infinity, which skips no dates or booleans, and nothing in a descending field; ` +
      'to skip a value of the field before, write { gt: value }',
  );
}
