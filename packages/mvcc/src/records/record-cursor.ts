import type { KeyValue, StoredFamily } from '@flotilla/engine';
import { compareKeys, successorOf } from '@flotilla/region';
import { firstWhere } from '@flotilla/runtime';
import { defaultTransactionLimits } from '../limits.ts';
import type { RecordSnapshot } from '../region-storage.ts';

/** Where a cursor goes, in keys of the cluster. */
export interface CursorRange {
  readonly start: Uint8Array;
  /** Excluded. */
  readonly end: Uint8Array;
  readonly isReverse: boolean;
  /** Pairs of the first page; later ones are larger. */
  readonly pagePairs: number;
  readonly pageBytes?: number | undefined;
}

/** The most pairs of a page. */
const maxPagePairs = 1_025;

/** Reads one family of a snapshot record by record, page by page behind it. */
export class RecordCursor {
  readonly #snapshot: RecordSnapshot;
  readonly #family: StoredFamily;
  readonly #isReverse: boolean;
  readonly #pageBytes: number;
  #start: Uint8Array;
  #end: Uint8Array;
  #pagePairs: number;
  #page: readonly KeyValue[] = [];
  #position = 0;
  #isLast = false;

  constructor(snapshot: RecordSnapshot, family: StoredFamily, range: CursorRange) {
    this.#snapshot = snapshot;
    this.#family = family;
    this.#isReverse = range.isReverse;
    this.#pageBytes = range.pageBytes ?? defaultTransactionLimits.pageBytes;
    this.#start = range.start;
    this.#end = range.end;
    this.#pagePairs = range.pagePairs;
  }

  /** The record at the cursor if it has been read already; else `load` has to be waited for first. */
  get current(): KeyValue | undefined {
    return this.#page[this.#position];
  }

  get needsLoad(): boolean {
    return this.#position >= this.#page.length && !this.#isLast;
  }

  advance(): void {
    this.#position += 1;
  }

  /** Leaves out the records up to `end`, or in reverse back to `start`, and goes on with a first page of `pagePairs`. */
  skip({ end, pagePairs, start }: Omit<CursorRange, 'isReverse'>): void {
    if (this.#isReverse) this.#end = start;
    else this.#start = end;
    this.#page = [];
    this.#isLast = false;
    this.#pagePairs = pagePairs;
  }

  /** Goes on at a key of the cluster, or in reverse just before it. Keeps the page if that reaches so far. */
  jumpTo(target: Uint8Array, pagePairs: number): void {
    const direction = this.#isReverse ? -1 : 1;
    const isReached = (at: number): boolean =>
      compareKeys((this.#page[at] as KeyValue).key, target) * direction >= (this.#isReverse ? 1 : 0);
    this.#position = firstWhere(this.#position, this.#page.length, isReached);
    if (this.needsLoad) this.skip({ start: target, end: target, pagePairs });
  }

  /** Reads the next page: of `wantedPairs`, but of no more than twice the one before. */
  async load(wantedPairs: number = maxPagePairs): Promise<void> {
    const last = this.#page.at(-1)?.key;
    if (last !== undefined && this.#isReverse) this.#end = last;
    else if (last !== undefined) this.#start = successorOf(last);
    const limit = Math.min(wantedPairs, this.#pagePairs, maxPagePairs);
    const pageBytes = this.#pageBytes;
    this.#pagePairs = limit * 2;
    const range = { start: this.#start, end: this.#end, limit, maxBytes: pageBytes, isReverse: this.#isReverse };
    const isEmpty = compareKeys(this.#start, this.#end) >= 0;
    this.#page = isEmpty ? [] : await this.#snapshot.scan(this.#family, range);
    this.#position = 0;
    const bytes = this.#page.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
    // The engine also counts the family's prefix of each key, so a page that it has cut is below `pageBytes` here, but never by half.
    this.#isLast = this.#page.length < limit && bytes < pageBytes / 2;
  }
}
