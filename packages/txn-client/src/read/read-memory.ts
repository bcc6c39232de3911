import { keyText } from '@flotilla/region';
import type { BytePair } from '../table/byte-pair.ts';
import type { ScanMarks } from './scan-marks.ts';

/** A pair that was fetched before anybody asked for it, or is on its way. */
export type PairAhead = BytePair | Promise<BytePair | undefined>;

/**
 * What the reader of a snapshot knows without asking a store. The pairs _ahead_ are those to which the rows of an index lead. Each serves one
 * read, since an entry may have expired by the next.
 */
export class ReadMemory {
  /** Whether a scan or a selection has found entries. A transaction's commit then assumes no entry to be absent. */
  hasFoundOthers = false;
  /** Only for a reader whose ranges will be checked. */
  marks: ScanMarks | undefined;
  /** By the `keyText` of their keys. */
  #ahead: Map<string, PairAhead> | undefined;

  get aheadCount(): number {
    return this.#ahead?.size ?? 0;
  }

  addAhead(key: Uint8Array, pair: PairAhead): void {
    this.#ahead ??= new Map();
    this.#ahead.set(keyText(key), pair);
  }

  isAhead(key: Uint8Array): boolean {
    return this.#ahead?.has(keyText(key)) === true;
  }

  /** Takes the pair of the key with this `keyText`. */
  takeAhead(name: string): PairAhead | undefined {
    const pair = this.#ahead?.get(name);
    if (pair !== undefined) this.#ahead?.delete(name);
    return pair;
  }
}
