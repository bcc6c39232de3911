// A page with `orderBy`, `offset` or `total`. All its reads see one snapshot.
//
// With `orderBy` the stores send the keys and sort fields of their best rows with their counts, and the client then reads the entries of
// the page by key. Without it the total is a count, and the offset a scan of keys, behind which an ordinary page begins.
import { keyOfText, successorOf } from '@flotilla/region';
import type { BytePair, PairReader } from '@flotilla/txn-client';
import {
  type BestRows,
  type Condition,
  countOnly,
  rowWorkLimits,
  type SortedRow,
  type SortField,
} from '@flotilla/txn-format';
import { invalid, shown } from '../call-options.ts';
import type { CollectionShape, StoredRange } from '../entries/collection-shape.ts';
import type { CursorScopes } from '../entries/cursor.ts';
import type { Entry } from '../entries/entry.ts';
import type { Page, PageOptions, Pager, PlacedPair } from '../entries/pager.ts';
import { Accumulation } from './accumulation.ts';
import type { ListingOptions } from './listing-calls.ts';
import { sortFieldsIn } from './order-by.ts';
import { aggregateRange, inSlices, selectedRuns } from './selected-reads.ts';
import { SortCursor } from './sort-cursor.ts';
import { conditionIn, type Selector, type ValueShape } from './where.ts';

/** The entries that a call selects in one snapshot, by their keys or by an index. */
export interface ListSource {
  readonly reader: PairReader;
  /** All keys of the range begin with this. */
  readonly prefix: Uint8Array;
  /** Unless given, the only scope is the prefix. */
  readonly cursorScopes?: CursorScopes;
  readonly range: StoredRange;
  /** Adds all entries of the range. */
  addTo(accumulation: Accumulation): Promise<void>;
  /** The first entries of a part of the range. */
  pairs(rest: StoredRange, limit: number): AsyncIterable<PlacedPair>;
  /** The keys in `rest` that lead to the first entries there, at least `count` if there are so many. */
  places(rest: StoredRange, count: number): AsyncIterable<Iterable<Pick<BytePair, 'key'>>>;
}

type Shape = ValueShape & Pick<CollectionShape<unknown, unknown>, 'prefix'>;
type Asked<Value, Key> = PageOptions<Value, Key> & { readonly [Name in keyof ListingOptions<unknown>]?: unknown };

/** The names of these options. */
export const listingOptions = { orderBy: true, offset: true, total: true } as const;

/** The entries that are read by key at a time. */
const entriesPerRead = 256;

/** Whether a page has one of these options. */
export function isListing(asked: object): boolean {
  const { offset, orderBy, total } = asked as Asked<unknown, unknown>;
  return orderBy !== undefined || offset !== undefined || (total !== undefined && total !== false);
}

/** One such call of `page`. */
export class Listing<Value, Key> {
  readonly #shape: Shape;
  readonly #pager: Pager<Value, Key>;
  readonly #where: Condition | undefined;
  readonly #orderBy: readonly SortField[];
  readonly #offset: number;
  readonly #wantsTotal: boolean;
  readonly #cursor: string;
  #total: number | undefined;

  /** @throws {TransactionError} with code `invalidArgument`. */
  constructor(shape: Shape, asked: Asked<Value, Key>, pager: Pager<Value, Key>) {
    const { cursor, filter, offset = 0, orderBy, total = false } = asked;
    if (typeof offset !== 'number' || !Number.isSafeInteger(offset) || offset < 0)
      throw invalid(`offset: must be a whole number of at least 0, got ${shown(offset)}`);
    if (typeof total !== 'boolean') throw invalid(`total: must be true or false, got ${shown(total)}`);
    if (filter !== undefined && (total || offset > 0))
      throw invalid(
        `${total ? 'total' : 'offset'}: cannot be combined with filter, which the nodes do not see; use where`,
      );
    this.#shape = shape;
    this.#pager = pager;
    this.#where = conditionIn(shape, asked);
    this.#orderBy = sortFieldsIn(orderBy);
    this.#offset = offset;
    this.#wantsTotal = total;
    this.#cursor = cursor ?? '';
    const end = offset + (Number.isFinite(pager.limit) ? pager.limit : 1);
    if (this.#orderBy.length > 0 && end > rowWorkLimits.sortedRows) {
      const limit = `the limit is ${rowWorkLimits.sortedRows}; go on by the cursor, or use reverse`;
      throw invalid(`orderBy: offset and limit add up to ${end}, ${limit}`);
    }
  }

  /** The entries from the beginning of the page on, for `read`. */
  async *pairs(source: ListSource): AsyncGenerator<PlacedPair> {
    yield* this.#orderBy.length > 0 ? this.#sorted(source) : this.#inRangeOrder(source);
  }

  async read(
    pairs: AsyncIterable<PlacedPair>,
    entryOf: (pair: BytePair) => Entry<Value, Key>,
  ): Promise<Page<Value, Key>> {
    const page = await this.#pager.read(pairs, entryOf);
    return this.#wantsTotal ? { ...page, total: this.#total as number } : page;
  }

  async *#inRangeOrder(source: ListSource): AsyncGenerator<PlacedPair> {
    const rest = this.#pager.rest(source.prefix, source.range, source.cursorScopes);
    const counted = new Accumulation(this.#shape, countOnly, this.#where);
    const [beyond] = await Promise.all([
      this.#offset === 0 ? rest : behindOffset(source, rest, this.#offset),
      this.#wantsTotal && source.addTo(counted),
    ]);
    this.#total = counted.totals.count;
    if (beyond !== undefined) yield* source.pairs(beyond, this.#pager.scanLimit);
  }

  /** One round serves, unless an entry has expired before it was read, or the page has no limit. */
  async *#sorted(source: ListSource): AsyncGenerator<PlacedPair> {
    const orderBy = this.#orderBy;
    const { isReverse } = source.range;
    const cursor = new SortCursor(source.prefix, this.#shape.prefix, orderBy, isReverse);
    let from = cursor.placeOf(this.#cursor);
    for (let skipped = this.#offset; ; skipped = 0) {
      const keep = Math.min(skipped + this.#pager.mostTaken, rowWorkLimits.sortedRows + 1);
      const best = { orderBy, isReverse, keep, from };
      const sorted = new Accumulation(this.#shape, { ...countOnly, best }, this.#where);
      await source.addTo(sorted);
      this.#total ??= sorted.totals.count;
      const found = sorted.totals.best as BestRows;
      const rows = await inSlices(source.reader, found.rows(skipped));
      for (let at = 0; at < rows.length; at += entriesPerRead) {
        const part = rows.slice(at, at + entriesPerRead);
        const pairs = await source.reader.readPairs(part.map(({ key }) => keyOfText(key)));
        for (const [place, pair] of pairs.entries())
          if (pair !== undefined) yield { ...pair, cursor: () => cursor.behind(part[place] as SortedRow) };
      }
      if (found.held.length < keep) return;
      from = cursor.placeBehind(rows.at(-1) as SortedRow);
    }
  }
}

/** What is left of a range behind its first entries; `undefined` if it has fewer. */
async function behindOffset(source: ListSource, rest: StoredRange, offset: number): Promise<StoredRange | undefined> {
  let left = offset;
  for await (const run of source.places(rest, offset)) {
    for (const { key } of run) {
      left -= 1;
      if (left === 0) return rest.isReverse ? { ...rest, end: key } : { ...rest, start: successorOf(key) };
    }
  }
  return undefined;
}

/** The selected entries of a range of keys. */
export function keySource(
  reader: PairReader,
  prefix: Uint8Array,
  range: StoredRange,
  selector: Selector | undefined,
): ListSource {
  return {
    reader,
    prefix,
    range,
    addTo: (accumulation) => aggregateRange(reader, { ...range, isReverse: false }, accumulation),
    async *pairs(rest, limit) {
      for await (const run of selectedRuns(reader, rest, selector, limit)) for (const pair of run) yield pair;
    },
    places: (rest, count) => selectedRuns(reader, { ...rest, keysOnly: true }, selector, count),
  };
}
