// Lookups in an index that still has the rows of an earlier release; `index-rows.ts` of `txn-format` says how those differ. A lookup that they
// may get wrong works rows 5 out from the entries.
import { compareKeys } from '@flotilla/region';
import { type PairReader, TransactionError } from '@flotilla/txn-client';
import {
  fieldOfCondition,
  hasCurrentRows,
  type IndexRows,
  indexedEntry,
  isComparable,
  isDisplacedTime,
  mayBeginTime,
  type RowField,
  rowsPrefixOf,
  timeOfField,
  unnotedTraitsOf,
} from '@flotilla/txn-format';
import { shown } from '../call-options.ts';
import type { CollectionShape } from '../entries/collection-shape.ts';
import type { CursorScopes } from '../entries/cursor.ts';
import { comparisons, isWithin, partsIn, type Span, spanOfKind, spanOfParts } from '../entries/part-bounds.ts';
import type { IndexRange } from './index-calls.ts';
import { holdsRow, lowNumberError, type RowRange, wholeFieldsOf } from './index-range.ts';
import { type FoundRow, pagesOf, rowPages } from './row-pages.ts';
import { spanOfBeginnings } from './time-bounds.ts';

type Shape = Pick<CollectionShape<unknown, unknown>, 'hasJsonValues' | 'storedRange'>;

/** Rows that have to be looked at. None may be there, or with `isOfTimes` none with a time that rows 5 have elsewhere. */
interface Doubt extends Span {
  readonly isOfTimes?: boolean;
}

/** The rows of a lookup are sorted in memory. */
const maxDerivedRows = 1_000_000;

/** Whether the stored rows are known to give what rows 5 would, for the result of `withoutEquals`. */
export function isAnsweredByRows(rows: IndexRows, shape: Shape, range: IndexRange<unknown>): boolean {
  return rows.isCurrent || doubtfulSpans(rows, shape, range)?.length === 0;
}

/** Whether they do so in a snapshot. That may take a look for bigints and times. */
export async function isAnsweredIn(
  reader: PairReader,
  rows: IndexRows,
  shape: Shape,
  range: IndexRange<unknown>,
): Promise<boolean> {
  const spans = rows.isCurrent ? [] : doubtfulSpans(rows, shape, range);
  const hasWrongRow = async ({ end, isOfTimes = false, start }: Doubt) => {
    const rest = { start, end, isReverse: false };
    for await (const page of rowPages(reader, rows, rest, { rest, first: isOfTimes ? 64 : 1, most: 1_024 }))
      if (page.some(({ key }) => !isOfTimes || hasDisplacedTime(rows, key))) return true;
    return false;
  };
  return spans !== undefined && !(await Promise.all(spans.map(hasWrongRow))).includes(true);
}

/** A row has a time in lower case under `ignoreCase`. */
function hasDisplacedTime(rows: IndexRows, rowKey: Uint8Array): boolean {
  const asGiven = (field: RowField, at: number) =>
    typeof field === 'string' && rows.kinds[at]?.ignoreCase === true ? field.toUpperCase() : field;
  return rows.fieldsIn(rowKey).map(asGiven).some(isDisplacedTime);
}

/** The spans that decide whether earlier rows answer a lookup; `undefined` if the rows cannot tell. */
function doubtfulSpans(rows: IndexRows, { hasJsonValues }: Shape, range: IndexRange<unknown>): Doubt[] | undefined {
  const { format, index, kinds } = rows;
  const { kind, on, unique } = index;
  const fields = wholeFieldsOf(range);
  const limits = comparisons.flatMap((name) => (range[name] === undefined ? [] : [range[name]]));
  const [start, after, end] = [range.start, range.after, range.end].map((bound) =>
    bound === undefined ? undefined : partsIn(bound).slice(0, on.length),
  );
  const hasChangedCondition = kind?.where.some(
    (one) =>
      timeOfField(fieldOfCondition(one)) !== undefined ||
      (format === 3 && !['null', 'boolean', 'string'].includes(one.type)),
  );
  if (hasChangedCondition === true) return undefined;
  const beginning = typeof range.prefix === 'string' ? [range.prefix] : [];
  // One field of each kind that the lookup selects. It is confined if there is one for every field of the index.
  const named = [[...fields, ...limits.slice(0, 1), ...beginning], enclosedBy(start ?? after, end)];
  const confining = named.find((some) => some.length === on.length) as readonly RowField[] | undefined;
  const lacksRows = ({ each, nulls }: (typeof kinds)[number], at: number) =>
    at > 0 &&
    (format === 3 || (!nulls && (unique || each))) &&
    (confining === undefined ? (fields[at] ?? null) : confining[at]) === null;
  if (kinds.some(lacksRows)) return undefined;
  // The lookup refuses such fields.
  if (fields.length > on.length || !rows.canHold(fields)) return [];
  const times = spansOfTimes(rows, fields, limits, beginning[0]);
  if (format === 4) return times;
  const isPlain = (field: unknown) =>
    typeof field === 'number'
      ? Math.abs(field) <= Number.MAX_SAFE_INTEGER
      : typeof field === 'string' || typeof field === 'boolean' || (ArrayBuffer.isView(field) && isComparable(field));
  const isPlainLimit = (limit: unknown) => (timeOfField(limit) ? hasJsonValues : isPlain(limit));
  if (![fields, start ?? [], after ?? [], end ?? []].flat().every(isPlain) || !limits.every(isPlainLimit))
    return undefined;
  if (hasJsonValues) return times;
  const bigints = confining?.flatMap((field, at) =>
    typeof field === 'number' ? spanOfKind(rows.keyOf(confining.slice(0, at)), 'bigint', kinds[at]?.descending) : [],
  );
  return bigints && [...bigints, ...times];
}

/** Where the string of a time could change what a lookup finds, or the order of that. */
function spansOfTimes(
  rows: IndexRows,
  fields: readonly RowField[],
  limits: readonly unknown[],
  beginning?: string,
): Doubt[] {
  const timeAt = fields.findIndex((field) => typeof field === 'string' && timeOfField(field) !== undefined);
  const fixed = timeAt < 0 ? fields : fields.slice(0, timeAt);
  const open = rows.kinds.length - fixed.length;
  if (open === 0) return [];
  if (open > 1) return [{ ...spanOfParts(rows.keyOf(fixed)), isOfTimes: true }];
  const excludesTimes =
    (beginning !== undefined && beginning !== '' && !mayBeginTime(beginning)) ||
    limits.some((limit) => limit !== null && typeof limit !== 'string' && timeOfField(limit) === undefined);
  return excludesTimes ? [] : [{ ...spanOfBeginnings(rows, fixed, '+', '9'), isOfTimes: true }];
}

/** The fields of `low`, if `high` differs only in the last of them, and not in its type. */
function enclosedBy(low: readonly unknown[] = [], high: readonly unknown[] = []): readonly unknown[] {
  const isAlike = (field: unknown, at: number) =>
    at === low.length - 1 ? typeof field === typeof high[at] : field === high[at];
  return low.every(isAlike) ? low : [];
}

/**
 * The range with its rows 5.
 *
 * @throws {TransactionError} with code `unavailable` if they are too many.
 */
export async function withDerivedRows(
  reader: PairReader,
  shape: Shape,
  rows: IndexRows,
  range: RowRange,
): Promise<RowRange> {
  const found: FoundRow[] = [];
  let hasMovedRows = false;
  for await (const page of rowsOfEntries(reader, shape, rows, range)) {
    hasMovedRows ||= unnotedTraitsOf(rows, page)?.differsFromFormer === true;
    for (const { key, value } of page) found.push({ key, value });
    if (found.length <= maxDerivedRows) continue;
    const index = `index ${shown(rows.index.name)} of collection ${shown(rows.collection)}`;
    const text = `${index} is rebuilt once all nodes have release 0.10, and until then this lookup may select up to ${maxDerivedRows} rows`;
    throw new TransactionError('unavailable', text);
  }
  // Two entries may share a row of a unique index. The sort is stable, so they stay in the order of their keys.
  return { ...range, derived: found.sort((left, right) => compareKeys(left.key, right.key)), hasMovedRows };
}

/**
 * A cursor is a place among rows, so it serves both kinds of rows only if none has moved. Derived rows that have moved give cursors of a
 * scope of their own, which earlier releases refuse and the rebuilt index takes.
 */
export function cursorScopesOf(
  { collection, index, prefix }: IndexRows,
  range: Pick<RowRange, 'hasMovedRows'> = {},
): CursorScopes {
  if (hasCurrentRows(index) && index.replaces === undefined) return { own: prefix };
  const former = rowsPrefixOf(collection, (hasCurrentRows(index) && index.replaces) || index.id);
  const derived = Buffer.concat([former, Uint8Array.of(5)]);
  if (index.differsFromFormer === true) return { own: prefix, alike: [derived], outdated: former };
  return range.hasMovedRows === true ? { own: derived, outdated: former } : { own: prefix, alike: [former, derived] };
}

/** The rows 5 of a range, for a page of entries at a time. @throws {TransactionError} with code `invalidArgument` at one of its `lowNumbers`. */
export async function* rowsOfEntries(reader: PairReader, shape: Shape, rows: IndexRows, range: RowRange) {
  const { admits, lowNumbers } = range;
  for await (const page of pagesOf(reader, shape.storedRange({}), 16, 256)) {
    const all = page.flatMap((pair) => rows.rowsOf(indexedEntry(pair)));
    if (lowNumbers && all.some(({ key }) => isWithin(range, key) && isWithin(lowNumbers, key)))
      throw lowNumberError(rows);
    yield all.filter(({ key, parts }) => holdsRow(range, key) && admits?.(parts) !== false);
  }
}
