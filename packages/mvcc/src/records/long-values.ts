import { compareKeys, successorOf } from '@flotilla/region';
import { assert } from '@flotilla/runtime';
import { versionKeyOf } from '@flotilla/txn-format';
import type { TransactionLimits } from '../limits.ts';
import type { RecordSnapshot } from '../region-storage.ts';
import type { WalkedKey } from './key-walk.ts';
import type { Version } from './write-record.ts';

type Limits = Pick<TransactionLimits, 'bytesPerScan' | 'valuesReadTogether'>;

const noBytes = new Uint8Array(0);
/** A record in a page costs about this share of one that is read by its key. */
const leastWantedShare = 1 / 4;

/**
 * The values of neighbouring keys that have records of their own. They lie in the order of their keys, so they are read a page at a
 * time. Where old versions fill such a page, the remaining values are read by their keys.
 */
export class LongValues {
  readonly #snapshot: RecordSnapshot;
  readonly #isReverse: boolean;
  readonly #limits: Limits;
  /** The keys of the records, in the order of the walk. */
  readonly #keys: readonly Uint8Array[];
  /** Invariant: the values of the keys from `#taken` on, in their order. */
  #loaded: Uint8Array[] = [];
  #position = 0;
  #taken = 0;
  #isDense = true;
  #largest = 1;

  constructor(snapshot: RecordSnapshot, keys: readonly WalkedKey[], isReverse: boolean, limits: Limits) {
    this.#snapshot = snapshot;
    this.#isReverse = isReverse;
    this.#limits = limits;
    this.#keys = keys.map(({ clusterKey, picked }) => versionKeyOf(clusterKey, (picked as Version).write.start));
  }

  get needsLoad(): boolean {
    return this.#position >= this.#loaded.length;
  }

  /** The value of the next key. */
  take(): Uint8Array {
    const value = this.#loaded[this.#position++];
    assert(value !== undefined, 'a value is loaded before it is taken');
    this.#taken += 1;
    return value;
  }

  /** Reads at least the next value. */
  async load(): Promise<void> {
    const keys = this.#keys.slice(this.#taken);
    const inOrder = this.#isDense && keys.length > 1 ? await this.#readPage(keys) : [];
    this.#loaded = inOrder.length > 0 ? inOrder : await this.#readEach(keys);
    this.#position = 0;
    for (const { length } of this.#loaded) this.#largest = Math.max(this.#largest, length);
  }

  async #readPage(keys: readonly Uint8Array[]): Promise<Uint8Array[]> {
    const isReverse = this.#isReverse;
    const [first, last] = [keys[0], keys.at(-1)] as [Uint8Array, Uint8Array];
    const range = { start: isReverse ? last : first, end: successorOf(isReverse ? first : last), isReverse };
    const size = { limit: 2 * keys.length, maxBytes: Math.ceil(this.#limits.bytesPerScan / 4) };
    const page = await this.#snapshot.scan('default', { ...range, ...size });
    const values: Uint8Array[] = [];
    for (const { key, value } of page) {
      if (compareKeys(key, keys[values.length] as Uint8Array) === 0) values.push(value);
    }
    this.#isDense = values.length > leastWantedShare * page.length;
    return values;
  }

  #readEach(keys: readonly Uint8Array[]): Promise<Uint8Array[]> {
    const { bytesPerScan, valuesReadTogether } = this.#limits;
    const count = Math.max(1, Math.min(valuesReadTogether, Math.floor(bytesPerScan / this.#largest)));
    return Promise.all(keys.slice(0, count).map(async (key) => (await this.#snapshot.get('default', key)) ?? noBytes));
  }
}
