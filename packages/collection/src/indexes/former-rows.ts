// Lookups in an index that still has the rows of release 0.8 or earlier. Those rows lack the entries with Temporal values or with later fields
// that are null, and have the bigints behind the numbers. A lookup that they may get wrong works rows 4 out from the entries.
import { compareKeys } from '@flotilla/region';
import { type PairReader, TransactionError } from '@flotilla/txn-client';
import {
  hasCurrentRows,
  type IndexRows,
  indexedEntry,
  isComparable,
  type RowField,
  rowsPrefixOf,
  timeOfLimit,
  unnotedTraitsOf,
} from '@flotilla/txn-format';
import { shown } from '../call-options.ts';
import type { CollectionShape } from '../entries/collection-shape.ts';
import type { CursorScopes } from '../entries/cursor.ts';
import { comparisons, partsIn, type Span, spanOfKind } from '../entries/part-bounds.ts';
import type { IndexRange } from './index-calls.ts';
import { holdsRow, type RowRange, wholeFieldsOf } from './index-range.ts';
import { type FoundRow, pagesOf, rowPages } from './row-pages.ts';

type Shape = Pick<CollectionShape<unknown, unknown>, 'hasJsonValues' | 'storedRange'>;

/** The rows of a lookup are sorted in memory. */
const maxDerivedRows = 1_000_000;

/** Whether the stored rows are known to give what rows 4 would, for the result of `withoutEquals`. */
export function isAnsweredByRows(rows: IndexRows, shape: Shape, range: IndexRange<unknown>): boolean {
  return rows.isCurrent || doubtfulSpans(rows, shape, range)?.length === 0;
}

/** Whether they do so in a snapshot. That may take a look for bigints. */
export async function isAnsweredIn(
  reader: PairReader,
  rows: IndexRows,
  shape: Shape,
  range: IndexRange<unknown>,
): Promise<boolean> {
  const spans = rows.isCurrent ? [] : doubtfulSpans(rows, shape, range);
  const hasRow = async (span: Span) => {
    const rest = { ...span, isReverse: false };
    for await (const page of rowPages(reader, rows, rest, { rest, first: 1, most: 1 }))
      if (page.length > 0) return true;
    return false;
  };
  return spans !== undefined && !(await Promise.all(spans.map(hasRow))).includes(true);
}

/** The spans that have to be empty for earlier rows to answer a lookup; `undefined` if the rows cannot tell. */
function doubtfulSpans(rows: IndexRows, { hasJsonValues }: Shape, range: IndexRange<unknown>): Span[] | undefined {
  const { kind, on, unique } = rows.index;
  const isPlain = (field: unknown): field is RowField =>
    typeof field === 'number'
      ? Math.abs(field) <= Number.MAX_SAFE_INTEGER
      : typeof field === 'string' || typeof field === 'boolean' || (ArrayBuffer.isView(field) && isComparable(field));
  const isPlainLimit = (limit: unknown) => (isComparable(limit) && timeOfLimit(limit) ? hasJsonValues : isPlain(limit));
  const fields = wholeFieldsOf(range);
  const limits = comparisons.flatMap((name) => (range[name] === undefined ? [] : [range[name]]));
  const [start, after, end] = [range.start, range.after, range.end].map((bound) =>
    bound === undefined ? undefined : partsIn(bound).slice(0, on.length),
  );
  if (![fields, start ?? [], after ?? [], end ?? []].flat().every(isPlain) || !limits.every(isPlainLimit))
    return undefined;
  const hasChangedCondition = kind?.where.some(
    ({ text, type }) => type !== 'null' && type !== 'boolean' && (type !== 'string' || timeOfLimit(text)),
  );
  if (hasChangedCondition === true) return undefined;
  const beginning = typeof range.prefix === 'string' ? [range.prefix] : [];
  // One field of each kind that the lookup selects. It is confined if there is one for every field of the index.
  const named = [[...fields, ...limits.slice(0, 1), ...beginning], enclosedBy(start ?? after, end)];
  const confining = named.find(({ length }) => length === on.length) as readonly RowField[] | undefined;
  if (hasJsonValues) return confining !== undefined || unique || on.length === 1 ? [] : undefined;
  return confining?.flatMap((field, at) =>
    typeof field === 'number'
      ? spanOfKind(rows.keyOf(confining.slice(0, at)), 'bigint', rows.kinds[at]?.descending)
      : [],
  );
}

/** The fields of `low`, if `high` differs only in the last of them, and not in its type. */
function enclosedBy(low: readonly unknown[] = [], high: readonly unknown[] = []): readonly unknown[] {
  const isAlike = (field: unknown, at: number) =>
    at === low.length - 1 ? typeof field === typeof high[at] : field === high[at];
  return low.every(isAlike) ? low : [];
}

/**
 * The range with its rows 4.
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
    hasMovedRows ||= unnotedTraitsOf(rows, page)?.hasMovedRows === true;
    for (const { key, value } of page) found.push({ key, value });
    if (found.length <= maxDerivedRows) continue;
    const index = `index ${shown(rows.index.name)} of collection ${shown(rows.collection)}`;
    const text = `${index} is rebuilt once all nodes have release 0.9, and until then this lookup may select up to ${maxDerivedRows} rows`;
    throw new TransactionError('unavailable', text);
  }
  // Two entries may share a row of a unique index. The sort is stable, so they stay in the order of their keys.
  return { ...range, derived: found.sort((left, right) => compareKeys(left.key, right.key)), hasMovedRows };
}

/**
 * A cursor is a place among rows, so it serves both kinds of rows only if none has moved. Derived rows that have moved give cursors of a
 * scope of their own, which release 0.8 refuses and the rebuilt index takes.
 */
export function cursorScopesOf(
  { collection, index, prefix }: IndexRows,
  range: Pick<RowRange, 'hasMovedRows'> = {},
): CursorScopes {
  if (hasCurrentRows(index) && index.replaces === undefined) return { own: prefix };
  const former = rowsPrefixOf(collection, index.replaces ?? index.id);
  const derived = Buffer.concat([former, Uint8Array.of(4)]);
  if (index.hasMovedRows === true) return { own: prefix, alike: [derived], outdated: former };
  return range.hasMovedRows === true ? { own: derived, outdated: former } : { own: prefix, alike: [former, derived] };
}

/** The rows 4 of a range, for a page of entries at a time. */
export async function* rowsOfEntries(reader: PairReader, shape: Shape, rows: IndexRows, range: RowRange) {
  for await (const page of pagesOf(reader, shape.storedRange({}), 16, 256))
    yield page.flatMap((pair) => rows.rowsOf(indexedEntry(pair)).filter(({ key }) => holdsRow(range, key)));
}
