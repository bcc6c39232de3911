import { compareKeys, isReservedKey, isReservedRange } from '@flotilla/region';
import { matcherOf } from '@flotilla/txn-format';
import type { BytePair } from '../table/byte-pair.ts';
import type { ByteRange } from '../table/byte-range.ts';
import type { BufferedWrite, KeyTable, ReadNotes, ScanProgress } from '../table/key-table.ts';
import { withinRowLimits } from './pushdown-scans.ts';

/** Puts a reader's own writes in their places among the pages of a scan, and notes how far the caller has read. */
export class MergedScan {
  readonly #progress: ScanProgress;
  /** Whether a read set looks at the progress. */
  readonly #isFollowed: boolean;
  readonly #own: Iterator<BufferedWrite, undefined> | undefined;
  /** The next own write of the range. */
  #write: BufferedWrite | undefined;
  #left: number;

  constructor(range: ByteRange, limit: number, writes: KeyTable | undefined, reads: ReadNotes | undefined) {
    this.#progress = { range, last: undefined, isWhole: false };
    this.#isFollowed = reads !== undefined;
    reads?.addScan(this.#progress);
    this.#left = limit;
    this.#own = writes?.size ? visibleWrites(writes, range) : undefined;
    this.#write = this.#own?.next().value;
  }

  get isAtLimit(): boolean {
    return this.#left <= 0;
  }

  /** The pairs of the snapshot's next page, with the own writes up to the last of them. The last page is followed by all further own writes. */
  merge(page: readonly BytePair[], isLast: boolean): Iterable<BytePair> {
    if (this.#write !== undefined || this.#isFollowed) return this.#oneByOne(page, isLast);
    const taken = page.length > this.#left ? page.slice(0, this.#left) : page;
    this.#left -= taken.length;
    return taken;
  }

  *#oneByOne(page: readonly BytePair[], isLast: boolean): Generator<BytePair> {
    const direction = this.#progress.range.isReverse ? -1 : 1;
    for (const pair of page) {
      for (; this.#write !== undefined && compareKeys(this.#write.key, pair.key) * direction < 0; this.#nextWrite()) {
        if (this.#write.value !== undefined) yield this.#take(this.#write as BytePair);
        if (this.isAtLimit) return;
      }
      if (this.#write === undefined || compareKeys(this.#write.key, pair.key) !== 0) yield this.#take(pair);
      if (this.isAtLimit) return;
    }
    if (!isLast) return;
    for (; this.#write !== undefined; this.#nextWrite()) {
      if (this.#write.value !== undefined) yield this.#take(this.#write as BytePair);
      if (this.isAtLimit) return;
    }
    this.#progress.isWhole = true;
  }

  #take(pair: BytePair): BytePair {
    this.#left -= 1;
    this.#progress.last = pair.key;
    return pair;
  }

  #nextWrite(): void {
    this.#write = this.#own?.next().value;
  }
}

/** The reader's own writes in a range. Only a scan of a collection sees those to collections. A value that fails `where` hides its key, as a deletion does. */
function* visibleWrites(writes: KeyTable, range: ByteRange): Generator<BufferedWrite, undefined> {
  const isOfCollections = range.end !== undefined && isReservedRange(range.start, range.end);
  const matches = range.where && matcherOf(range.where);
  for (const write of writes.within(range)) {
    if (!isOfCollections && isReservedKey(write.key)) continue;
    const { value } = write;
    yield value !== undefined && matches && !withinRowLimits(() => matches(value))
      ? { key: write.key, value: undefined }
      : write;
  }
}
