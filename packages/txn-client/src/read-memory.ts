import { types } from 'node:util';
import { compareKeys, isEntryKey, keyText } from '@flotilla/region';
import { assert, firstWhere } from '@flotilla/runtime';
import type { BytePair } from './byte-pair.ts';
import type { ScanMarks } from './scan-marks.ts';

/** A pair that was fetched before anybody asked for it, or is on its way. */
export type PairAhead = BytePair | Promise<BytePair | undefined>;

const maxFoundEntries = 256;
const maxFoundBytes = 1024 * 1024;

/**
 * What the reader of a snapshot knows without asking a store.
 *
 * - The pairs _ahead_ are those to which the rows of an index lead. Each serves one read, since an entry may have expired by the next.
 * - The _found_ entries are the first ones that a transaction has read by their keys. Its commit needs them to remove their rows from indexes.
 * - The _replaced_ entries serve the same end. A scan has found them, and its caller bounds their number.
 */
export class ReadMemory {
  /** Only a reader that will commit keeps what it has found. */
  keepsFound = false;
  /** Whether a scan, or reads beyond the limits, have found entries that are not kept. The commit then assumes no entry to be absent. */
  hasFoundOthers = false;
  /** Only for a reader whose ranges will be checked. */
  marks: ScanMarks | undefined;
  /** By the `keyText` of their keys. */
  #ahead: Map<string, PairAhead> | undefined;
  readonly #found: BytePair[] = [];
  #foundBytes = 0;
  #replaced: BytePair[] | undefined;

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

  takeAhead(key: Uint8Array): PairAhead | undefined {
    if (!this.#ahead?.size) return undefined;
    const name = keyText(key);
    const pair = this.#ahead.get(name);
    this.#ahead.delete(name);
    if (pair !== undefined && !types.isPromise(pair)) this.addFound(pair);
    return pair;
  }

  addFound(pair: BytePair): void {
    if (!this.keepsFound || !isEntryKey(pair.key)) return;
    const bytes = this.#foundBytes + pair.value.length;
    if (this.#found.length === maxFoundEntries || bytes > maxFoundBytes) this.hasFoundOthers = true;
    else {
      this.#found.push(pair);
      this.#foundBytes = bytes;
    }
  }

  addReplaced(pair: BytePair): void {
    this.#replaced ??= [];
    const last = this.#replaced.at(-1);
    assert(last === undefined || compareKeys(last.key, pair.key) < 0, 'the replaced entries ascend');
    this.#replaced.push(pair);
  }

  /** The list of found entries is short, and most commits ask for few of its entries. So a search is cheaper than a table. */
  found(key: Uint8Array): BytePair | undefined {
    return (this.#replaced && pairIn(this.#replaced, key)) ?? this.#found.find((pair) => isSameKey(pair.key, key));
  }

  /** Takes over what was found in an earlier snapshot, and has not changed since. */
  inherit(earlier: ReadMemory): void {
    this.keepsFound = earlier.keepsFound;
    this.marks = earlier.marks;
    this.hasFoundOthers = earlier.hasFoundOthers;
    for (const pair of earlier.#found) this.addFound(pair);
  }
}

function pairIn(ascending: readonly BytePair[], key: Uint8Array): BytePair | undefined {
  const pair =
    ascending[firstWhere(0, ascending.length, (at) => compareKeys((ascending[at] as BytePair).key, key) >= 0)];
  return pair && isSameKey(pair.key, key) ? pair : undefined;
}

/** Compares from the end, where the keys of one collection differ. */
function isSameKey(left: Uint8Array, right: Uint8Array): boolean {
  if (left.length !== right.length) return false;
  let at = left.length - 1;
  while (at >= 0 && left[at] === right[at]) at -= 1;
  return at < 0;
}
