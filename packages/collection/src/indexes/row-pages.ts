// Reads the rows of a lookup, a page at a time.
import { compareKeys, successorOf } from '@flotilla/region';
import type { BytePair, PairReader } from '@flotilla/txn-client';
import { type Condition, type IndexRows, indexedEntry } from '@flotilla/txn-format';
import type { StoredRange } from '../entries/collection-shape.ts';
import { isEmptySpan, isWithin, overlapOf, type Span } from '../entries/part-bounds.ts';
import { lowNumberError, type RowRange } from './index-range.ts';
import { type OwnRows, ownRowsOf } from './own-rows.ts';

/** A row, which may have outlived its entry. */
export type FoundRow = Pick<BytePair, 'key' | 'value'>;

/** Which rows of a range are read, in pages of `first` rows and then of more, up to `most`. */
interface Reading {
  readonly rest: StoredRange;
  readonly first: number;
  readonly most: number;
  /** The stores may leave out the rows that fail this `RowCondition`. */
  readonly where?: Condition | undefined;
}

/** The size of a page while no row is wanted. */
const skippedPerPage = 1_024;

/** The stored pairs of a range, in pages of `first` pairs and then of more, up to `most`. The first page may have come with the snapshot, so `where` applies only to the others. */
export async function* pagesOf(reader: PairReader, range: StoredRange, first: number, most: number, where?: Condition) {
  let rest: StoredRange | undefined = range;
  for (let size = first; rest !== undefined; size = Math.min(4 * size, most)) {
    const page: readonly BytePair[] = await reader.readPage(rest, size);
    yield page;
    rest = behind({ ...rest, where }, page[size - 1]);
  }
}

/**
 * The part of `rest` with which a lookup begins its snapshot. Where the other pieces lie on one side of that, the same request finds out
 * that they are empty.
 */
export function likelyPartOf(range: RowRange, rest: StoredRange): StoredRange {
  const { lowNumbers, pieces = [] } = range;
  const likely = pieces.find(({ isLikely }) => isLikely);
  if (likely === undefined) return rest;
  const part = { ...rest, ...overlapOf(rest, likely) };
  const others = [...pieces.filter((one) => one !== likely), ...(lowNumbers ? [lowNumbers] : [])]
    .map((one) => overlapOf(range, one))
    .filter((one) => !isEmptySpan(one))
    .sort((left, right) => compareKeys(left.start, right.start));
  const probe = others[0] && { start: others[0].start, end: (others.at(-1) as Span).end };
  return probe !== undefined && isEmptySpan(overlapOf(probe, likely)) ? { ...part, probe } : part;
}

/** The rows of a range, with those of a transaction's own writes in their places. */
export function rowPages(
  reader: PairReader,
  rows: IndexRows,
  range: RowRange,
  reading: Reading,
): AsyncGenerator<readonly FoundRow[]> {
  if (range.derived !== undefined) return derivedPages(range.derived, reading);
  const own = ownRowsOf(reader.ownWrites, rows);
  const pages =
    own === undefined ? storedPages(reader, range, reading) : withOwnRows(reader, rows, own, range, reading);
  const low = range.lowNumbers && overlapOf(range, range.lowNumbers);
  return low === undefined || isEmptySpan(low) ? pages : unlessAnyIn({ ...low, isReverse: false }, reader, rows, pages);
}

/** The pages, once no entry has been found among the low numbers. The look at those shares a request with the first page. */
async function* unlessAnyIn(
  low: StoredRange,
  reader: PairReader,
  rows: IndexRows,
  pages: AsyncGenerator<readonly FoundRow[]>,
) {
  const refuse = async () => {
    for await (const page of rowPages(reader, rows, low, { rest: low, first: 1, most: 256 })) {
      // A row may have outlived its entry.
      const pairs = page.length === 0 ? [] : await reader.readPairs(page.map(({ value }) => rows.entryKeyOf(value)));
      const found = pairs.flatMap((pair) => rows.rowsOf(pair && indexedEntry(pair)));
      if (found.some(({ key }) => isWithin(low, key))) throw lowNumberError(rows);
    }
  };
  const [first] = await Promise.all([pages.next(), refuse()]);
  if (first.done === true) return;
  yield first.value;
  yield* pages;
}

function storedPages(reader: PairReader, range: RowRange, reading: Reading): AsyncGenerator<readonly FoundRow[]> {
  const { first, most, rest, where } = reading;
  if (range.pieces !== undefined) return pagesOfPieces(reader, range, reading);
  return pagesOf(reader, rest, first, most, range.inspect === undefined ? where : undefined);
}

/** Most pieces are empty. Their first pages are asked for together, and so share a request. */
async function* pagesOfPieces(
  reader: PairReader,
  { holds, inspect, pieces = [] }: RowRange,
  { first, most, rest, where }: Reading,
) {
  const parts = (rest.isReverse ? pieces.toReversed() : pieces)
    .map(({ isExact, isLikely, ...piece }) => {
      const { end, start } = overlapOf(rest, piece);
      return {
        isExact,
        part: { start, end, isReverse: rest.isReverse, withEntries: isLikely ? rest.withEntries : undefined },
      };
    })
    .filter(({ part }) => !isEmptySpan(part));
  const firstPages = await Promise.all(parts.map(({ part }) => reader.readPage(part, first)));
  for (const [at, { isExact, part }] of parts.entries()) {
    let page = firstPages[at] as readonly BytePair[];
    let left: StoredRange | undefined = part;
    for (let size = first; ;) {
      const wanted = isExact ? page : page.filter(({ key }) => holds?.(key));
      for (let from = 0; from < wanted.length; from += most) yield wanted.slice(from, from + most);
      left = behind(left, page[size - 1]);
      if (left === undefined) break;
      size = wanted.length === 0 ? skippedPerPage : Math.min(4 * size, most);
      const withEntries = wanted.length === 0 ? undefined : rest.withEntries;
      page = await reader.readPage({ ...left, withEntries, where: inspect === undefined ? where : undefined }, size);
    }
  }
}

async function* derivedPages(derived: readonly FoundRow[], { most, rest }: Reading) {
  const found = derived.filter(({ key }) => isWithin(rest, key));
  if (rest.isReverse) found.reverse();
  while (found.length > 0) yield found.splice(0, most);
}

async function* withOwnRows(reader: PairReader, rows: IndexRows, own: OwnRows, range: RowRange, reading: Reading) {
  const { first, rest } = reading;
  // Until the commit refuses that, an own entry may share a row of a unique index with a stored one.
  const order = (left: FoundRow, right: FoundRow) =>
    (compareKeys(left.key, right.key) || compareKeys(rows.entryKeyOf(left.value), rows.entryKeyOf(right.value))) *
    (rest.isReverse ? -1 : 1);
  const ownRows = own.within(rest);
  let next = ownRows.next().value;
  const merged: FoundRow[] = [];
  /** Yields the full pages that the own rows before `bound` make. */
  function* upTo(bound: FoundRow | undefined): Generator<FoundRow[]> {
    for (; next !== undefined && (bound === undefined || order(next, bound) < 0); next = ownRows.next().value) {
      if (range.holds?.(next.key) !== false && merged.push(next) >= first) yield merged.splice(0);
    }
  }
  // Rows wait here while the caller works, and entries that had come with them could expire meanwhile.
  for await (const page of storedPages(reader, range, { ...reading, rest: { ...rest, withEntries: undefined } })) {
    for (const row of page) {
      yield* upTo(row);
      if (!own.hasWritten(rows.entryKeyOf(row.value))) merged.push(row);
    }
    yield merged.splice(0);
  }
  yield* upTo(undefined);
  yield merged;
}

/** What is left of a range behind the last pair of a full page; `undefined` after a page that was not full. */
function behind(range: StoredRange, last: FoundRow | undefined): StoredRange | undefined {
  return last && (range.isReverse ? { ...range, end: last.key } : { ...range, start: successorOf(last.key) });
}
