import type { KeyValue } from '@flotilla/engine';
import type { PairRun } from './region-pairs.ts';

/** The sizes that a split check looks for. */
export interface SplitSizes {
  readonly maxBytes: number;
  readonly splitBytes: number;
  readonly maxSplitKeys: number;
}

/**
 * Finds the keys at which a region is to be parted, from its pairs in key order: each part gets as much as fits into
 * `splitBytes`. The last part takes what remains as long as that does not make it too large. A region that is below `maxBytes` is
 * left whole, since the scheduler would merge its parts again.
 */
export class SplitKeyFinder {
  readonly #sizes: SplitSizes;
  #splitKeys: Uint8Array[] = [];
  #bytes = 0;
  #keys = 0;
  /** Bytes behind the last split key. */
  #partBytes = 0;
  #lastBound: Uint8Array | undefined;

  constructor(sizes: SplitSizes) {
    this.#sizes = sizes;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get keys(): number {
    return this.#keys;
  }

  /** Whether enough keys are found, and the part behind the last one is large enough to stand alone. */
  get isDone(): boolean {
    return this.#splitKeys.length >= this.#sizes.maxSplitKeys && !this.#isLastPartSmall && this.#isTooLarge;
  }

  /** `bound` is where a region that begins with the pair would begin; pairs that have to stay together have the same. */
  add(pair: KeyValue, bound: Uint8Array = pair.key): void {
    const pairBytes = pair.key.length + pair.value.length;
    const { maxSplitKeys, splitBytes } = this.#sizes;
    const hasRoom = this.#splitKeys.length < maxSplitKeys;
    const mayPart = this.#lastBound !== undefined && Buffer.compare(this.#lastBound, bound) !== 0;
    if (hasRoom && mayPart && this.#partBytes > 0 && this.#partBytes + pairBytes > splitBytes) {
      this.#splitKeys.push(bound);
      this.#partBytes = 0;
    }
    this.#lastBound = bound;
    this.#partBytes += pairBytes;
    this.#bytes += pairBytes;
    this.#keys += 1;
  }

  /** Adds a run that has no split key in it. Returns false, and adds nothing, if the run may have one. */
  addWhole({ bytes, keys, lastBound }: PairRun): boolean {
    const { maxSplitKeys, splitBytes } = this.#sizes;
    if (this.#splitKeys.length < maxSplitKeys && this.#partBytes + bytes > splitBytes) return false;
    this.#lastBound = lastBound;
    this.#partBytes += bytes;
    this.#bytes += bytes;
    this.#keys += keys;
    return true;
  }

  /** The split keys, once all pairs were added. */
  finish(): Uint8Array[] {
    if (!this.#isTooLarge) return [];
    return this.#isLastPartSmall ? this.#splitKeys.slice(0, -1) : this.#splitKeys;
  }

  get #isTooLarge(): boolean {
    return this.#bytes >= this.#sizes.maxBytes;
  }

  get #isLastPartSmall(): boolean {
    return this.#partBytes + this.#sizes.splitBytes < this.#sizes.maxBytes;
  }
}
