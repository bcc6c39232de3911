import { DamageError } from '@flotilla/engine';
import { compareKeys, keyText, successorOf } from '@flotilla/region';
import { assert, firstWhere } from '@flotilla/runtime';
import { clusterKeyOf, compareAsClusterKey } from '@flotilla/txn-format';
import type { TransactionLimits } from '../limits.ts';
import { noHead } from '../records/head-record.ts';
import type { RecordSnapshot, RegionView } from '../region-storage.ts';

/** Where the heads of a page come from. */
export interface HeadSource {
  readonly limits: TransactionLimits;
  /** The region as it is now, for as long as the leader has the memory with which the page began. */
  view(): RegionView | undefined;
  onClosed(): void;
}

/** Passing so many records costs about as much as looking one up. */
const recordsPerLookup = 2;

/**
 * The heads of a page of keys, which are read together for the steps that then write those keys. The reads need no latches.
 *
 * Invariant: for the holder of a key's latch, a head that is here equals the applied one. Every write that ends while the page is open takes
 * its keys out for good, and does so before it releases their latches.
 */
export class PageHeads implements Disposable {
  readonly #source: HeadSource;
  /** By `keyText`. A key that was written has `undefined`. */
  readonly #heads = new Map<string, Uint8Array | undefined>();
  /** The first and the last `keyText` of a range that had no head. So a page of new keys needs no entry for each. */
  #empty: readonly [string, string] | undefined;

  constructor(source: HeadSource) {
    this.#source = source;
  }

  /** Whether the heads hold for the region as it is now. */
  get isCurrent(): boolean {
    return this.#source.view() !== undefined;
  }

  /** A key's head or `noHead`; `undefined` if that has to be read. */
  get(name: string): Uint8Array | undefined {
    const empty = this.#empty;
    const isEmpty = empty !== undefined && empty[0] <= name && name <= empty[1] && !this.#heads.has(name);
    return isEmpty ? noHead : this.#heads.get(name);
  }

  /** Takes a head from a read that began after the page was opened. */
  add(name: string, head: Uint8Array): void {
    this.#heads.getOrInsert(name, head);
  }

  noteWritten(names: readonly string[]): void {
    for (const name of names) this.#heads.set(name, undefined);
  }

  /** Reads the heads of ascending keys in one pass of their range, and looks the rest up once many more stored keys lie between them. */
  async read(keys: readonly Uint8Array[]): Promise<void> {
    if (keys.length < this.#source.limits.keysPerHeadRead) return;
    const range = { startKey: keys[0] as Uint8Array, endKey: successorOf(keys.at(-1) as Uint8Array) };
    const snapshot = this.#source.view()?.snapshot?.(range);
    const passed = snapshot && (await this.#pass(snapshot, keys).catch(ignoreDamage).finally(snapshot.close));
    await this.lookUp(keys.slice(passed ?? 0).map((key) => ({ key, name: keyText(key) })));
  }

  /** Reads the heads of scattered keys, beside the store's thread. */
  async lookUp(keys: readonly { readonly key: Uint8Array; readonly name: string }[]): Promise<void> {
    if (keys.length < this.#source.limits.keysPerHeadRead) return;
    const clusterKeys = keys.map(({ key }) => clusterKeyOf(key));
    const heads = await this.#source.view()?.getMany?.('write', clusterKeys).catch(ignoreDamage);
    if (heads !== undefined) for (const [at, { name }] of keys.entries()) this.add(name, heads[at] ?? noHead);
  }

  [Symbol.dispose](): void {
    // No write is heard of from now on.
    this.#heads.clear();
    this.#empty = undefined;
    this.#source.onClosed();
  }

  /** Returns the number of keys that it has passed. */
  async #pass(snapshot: RecordSnapshot, keys: readonly Uint8Array[]): Promise<number> {
    const { firstPageRecords, pageBytes: maxBytes, probedRows } = this.#source.limits;
    const nameAt = (at: number) => keyText(keys[at] as Uint8Array);
    const isAscending = keys.every((key, at) => at === 0 || compareKeys(keys[at - 1] as Uint8Array, key) < 0);
    assert(isAscending, 'the keys of a page ascend');
    const end = successorOf(clusterKeyOf(keys.at(-1) as Uint8Array));
    let next = 0;
    const noneBefore = (at: number): void => {
      for (; next < at; next += 1) this.add(nameAt(next), noHead);
    };
    for (let passed = 0, limit = probedRows; next < keys.length && passed <= recordsPerLookup * next;) {
      const page = await snapshot.scan('write', {
        start: clusterKeyOf(keys[next] as Uint8Array),
        end,
        limit,
        maxBytes,
      });
      if (page.length === 0) {
        this.#empty = [nameAt(next), nameAt(keys.length - 1)];
        return keys.length;
      }
      for (const { key: stored, value } of page) {
        const order = (at: number) => compareAsClusterKey(keys[at] as Uint8Array, stored);
        if (next < keys.length && order(next) < 0) noneBefore(firstWhere(next, keys.length, (at) => order(at) >= 0));
        if (next < keys.length && order(next) === 0) this.add(nameAt(next++), value);
      }
      passed += page.length;
      // The last keys may lie far behind the others, as the record of a rewrite does.
      limit = Math.min(firstPageRecords, Math.max(probedRows, keys.length - next));
    }
    return next;
  }
}

/** The step reads those keys one by one, and so fails only for damage to its own keys. */
function ignoreDamage(error: unknown): undefined {
  if (!(error instanceof DamageError)) throw error;
}
