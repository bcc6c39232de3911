// A page is the beginning of a scan, and its cursor is a place between two stored keys: of entries, or of the rows of an index. The cursor
// leaves out the prefix of its collection or index. A place does not move when entries come and go, and serves both directions.
//
// Invariant: a cursor lies behind an entry of its page. It can be decoded, so it must not tell of an entry that `filter` has left out.
import { compareKeys, successorOf } from '@flotilla/region';
import type { BytePair } from '@flotilla/txn-client';
import { checkedCount, invalid, shown } from '../call-options.ts';
import type { StoredRange } from './collection-shape.ts';
import { type CursorScopes, cursorOf, placeIn } from './cursor.ts';
import type { Entry } from './entry.ts';

/** Which page of a range is read. */
export interface PageOptions<Value, Key = string> {
  /** The most entries; 100 unless given. */
  readonly limit?: number | undefined;
  /** Reads the same range in descending order. */
  readonly reverse?: boolean | undefined;
  /** The cursor of the page before. Without one, and with `null` or an empty string, the page is the first. */
  readonly cursor?: string | null | undefined;
  /** Leaves out the entries for which it gives a falsy result. The call reads on until the page is full, or ends by `maxExamined`. */
  readonly filter?: ((entry: Entry<Value, Key>) => unknown) | undefined;
  /** Once `filter` was asked about so many entries, the page ends as soon as it has one, and so may be short; 10,000 unless given. */
  readonly maxExamined?: number | undefined;
}

/** Some entries of one snapshot. */
export interface Page<Value, Key = string> {
  readonly entries: Entry<Value, Key>[];
  /** Leads to the next page, and is safe in a URL. Absent after the last page. */
  readonly cursor?: string;
  /** With the option `total`: the number of all entries that the range and `where` select. */
  readonly total?: number;
}

/** The pair of an entry, with the key of the row that has led to it in an index. In a sorted page it makes the cursor behind itself. */
export type PlacedPair = BytePair & { readonly rowKey?: Uint8Array; readonly cursor?: () => string };

/** The names of the options that a page has beyond those of a scan. */
export const pageOptions = { cursor: true, filter: true, maxExamined: true } as const;

/** The place behind a transactional key of the greatest length. */
const maxPlaceBytes = 8 * 1024 + 1;

/** Reads one page. */
export class Pager<Value, Key> {
  /** The limit of the scan. One entry beyond the page tells whether there is another page. */
  readonly scanLimit: number;
  /** The most pairs that `read` takes, unless `filter` leaves out all of them. */
  readonly mostTaken: number;
  readonly limit: number;
  readonly #isReverse: boolean;
  readonly #cursor: string;
  readonly #filter: PageOptions<Value, Key>['filter'];
  readonly #maxExamined: number;
  /** Known once the scan has asked for its `rest`, and so before its first pair. */
  #prefix: Uint8Array = new Uint8Array(0);
  #scope = this.#prefix;

  /** @throws {TransactionError} with code `invalidArgument`. */
  constructor({ cursor, filter, limit = 100, maxExamined = 10_000, reverse }: PageOptions<Value, Key>) {
    if (typeof (cursor ?? '') !== 'string') throw invalid(`cursor: must be a string, got ${shown(cursor)}`);
    if (filter !== undefined && typeof filter !== 'function')
      throw invalid(`filter: must be a function, got ${shown(filter)}`);
    if (reverse !== undefined && typeof reverse !== 'boolean')
      throw invalid(`reverse: must be true or false, got ${shown(reverse)}`);
    this.limit = checkedCount('limit', limit);
    this.#maxExamined = checkedCount('maxExamined', maxExamined);
    this.#isReverse = reverse === true;
    this.#cursor = cursor ?? '';
    this.#filter = filter;
    this.scanLimit = filter === undefined ? this.limit + 1 : Number.POSITIVE_INFINITY;
    this.mostTaken = (filter === undefined ? this.limit : this.#maxExamined) + 1;
  }

  /**
   * The part of a range that lies beyond the cursor. All keys of the range begin with `prefix`.
   *
   * @throws {TransactionError} with code `invalidArgument` for a cursor that no page of these scopes has given.
   */
  rest(prefix: Uint8Array, range: StoredRange, scopes: CursorScopes = { own: prefix }): StoredRange {
    this.#prefix = prefix;
    this.#scope = scopes.own;
    if (this.#cursor === '') return range;
    const place = Buffer.concat([prefix, placeIn(scopes, this.#cursor, maxPlaceBytes - prefix.length)]);
    if (this.#isReverse) return compareKeys(place, range.end) < 0 ? { ...range, end: place } : range;
    return compareKeys(place, range.start) > 0 ? { ...range, start: place } : range;
  }

  /** Takes the page from a scan of the rest. */
  async read(
    pairs: AsyncIterable<PlacedPair>,
    entryOf: (pair: BytePair) => Entry<Value, Key>,
  ): Promise<Page<Value, Key>> {
    const filter = this.#filter;
    const entries: Entry<Value, Key>[] = [];
    let examined = 0;
    /** The last entry of the page. */
    let last: PlacedPair | undefined;
    const unfinished = () => ({ entries, cursor: this.#cursorBehind(last as PlacedPair) });
    for await (const pair of pairs) {
      const isFull = entries.length === this.limit;
      if (filter === undefined ? isFull : examined >= this.#maxExamined && entries.length > 0) return unfinished();
      examined += 1;
      const entry = entryOf(pair);
      const isWanted = filter === undefined || Boolean(await filter(entry));
      if (!isWanted) continue;
      if (isFull) return unfinished();
      last = pair;
      entries.push(entry);
    }
    return { entries };
  }

  #cursorBehind({ cursor, key, rowKey = key }: PlacedPair): string {
    if (cursor !== undefined) return cursor();
    return cursorOf(this.#scope, (this.#isReverse ? rowKey : successorOf(rowKey)).subarray(this.#prefix.length));
  }
}
