// Lookups in an index that still has the rows of release 0.8 or earlier. Those rows may lack entries that a lookup asks for. Such a lookup
// works rows 4 out from the entries: always in a `clear`, and otherwise if the collection is small. In a large one it warns, and reads the rows.
import { compareKeys } from '@flotilla/region';
import type { BytePair, PairReader } from '@flotilla/txn-client';
import { type IndexRows, indexedEntry, type Row, timeOfLimit } from '@flotilla/txn-format';
import { shown } from '../call-options.ts';
import type { CollectionShape } from '../entries/collection-shape.ts';
import { comparisons, partsIn } from '../entries/part-bounds.ts';
import type { IndexRange } from './index-calls.ts';
import { holdsRow, type RowRange, wholeFieldsOf } from './index-range.ts';
import { pagesOf } from './row-pages.ts';

type Shape = Pick<CollectionShape<unknown, unknown>, 'hasJsonValues' | 'storedRange'>;

/** A lookup reads a collection up to this size. */
const smallCollection = { entries: 1_000, bytes: 2 * 1024 * 1024 };
const maxWarnings = 1_000;

/** The indexes whose collections were found to be larger, by their collections and ids. Each has had its warning. */
const large = new Set<string>();

/** Whether the stored rows give what rows 4 would, for the result of `withoutEquals`. */
export function isAnsweredByRows(rows: IndexRows, shape: Shape, range: IndexRange<unknown>): boolean {
  if (rows.isCurrent) return true;
  const { kind, on, unique } = rows.index;
  const isPlain = (field: unknown): boolean => {
    if (typeof field === 'number') return shape.hasJsonValues && Math.abs(field) <= Number.MAX_SAFE_INTEGER;
    return typeof field === 'string' || typeof field === 'boolean' || ArrayBuffer.isView(field);
  };
  const fields = wholeFieldsOf(range);
  const limits = comparisons.flatMap((name) => (range[name] === undefined ? [] : [range[name]]));
  const places = [range.start, range.after, range.end].flatMap((bound) =>
    bound === undefined ? [] : partsIn(bound).slice(0, on.length),
  );
  if (![...fields, ...limits, ...places].every(isPlain) || limits.some((limit) => timeOfLimit(limit))) return false;
  if (
    kind?.where.some(
      ({ text, type }) => type !== 'null' && type !== 'boolean' && (type !== 'string' || timeOfLimit(text)),
    ) === true
  )
    return false;
  const open = on.length - fields.length - Math.min(1, limits.length);
  // Among other values, bigints lie behind the numbers.
  return open === 0 || (shape.hasJsonValues && (unique || on.length === 1));
}

/** Whether a lookup that the stored rows may not answer has to do with them all the same. */
export function isTooLargeToRead({ collection, index }: IndexRows): boolean {
  return large.has(`${index.id} ${collection}`);
}

/** The rows 4 of a range, in ascending order. Resolves with `undefined`, and warns once, if the collection is too large for that. */
export async function derivedRows(
  reader: PairReader,
  shape: Shape,
  rows: IndexRows,
  range: RowRange,
): Promise<Row[] | undefined> {
  if (isTooLargeToRead(rows)) return undefined;
  const found: Row[] = [];
  const read = { entries: 0, bytes: 0 };
  for await (const page of entryPages(reader, shape)) {
    read.entries += page.length;
    for (const { value } of page) read.bytes += value.length;
    if (read.entries > smallCollection.entries || read.bytes > smallCollection.bytes) return void warnOfRows(rows);
    for (const row of rowsIn(page, rows, range)) found.push(row);
  }
  // Two entries may share a row of a unique index. The sort is stable, so they stay in the order of their keys.
  return found.sort((left, right) => compareKeys(left.key, right.key));
}

/** The rows 4 of a range, for a page of entries at a time. */
export async function* rowsOfEntries(reader: PairReader, shape: Shape, rows: IndexRows, range: RowRange) {
  for await (const page of entryPages(reader, shape)) yield rowsIn(page, rows, range);
}

function entryPages(reader: PairReader, shape: Shape): AsyncGenerator<readonly BytePair[]> {
  return pagesOf(reader, shape.storedRange({}), 16, 256);
}

function rowsIn(entries: readonly BytePair[], rows: IndexRows, range: RowRange): Row[] {
  return entries.flatMap((pair) => rows.rowsOf(indexedEntry(pair)).filter(({ key }) => holdsRow(range, key)));
}

function warnOfRows({ collection, index }: IndexRows): void {
  if (large.size >= maxWarnings) large.clear();
  large.add(`${index.id} ${collection}`);
  const text =
    `Index ${shown(index.name)} of collection ${shown(collection)} is not rebuilt yet, which happens once all nodes have release 0.9. ` +
    'Until then a lookup may miss entries whose later fields are null or missing, and bigints, long integers or times in another form than its bounds have.';
  process.emitWarning(text, { type: 'FlotillaWarning', code: 'FLOTILLA_INDEX_NOT_REBUILT' });
}
