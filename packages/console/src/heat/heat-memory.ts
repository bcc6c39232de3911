import { flotillapb } from '@flotilla/protocol';
import { compareKeys, type KeyRange } from '@flotilla/region';
import type { ClusterAccess } from '../cluster/cluster-access.ts';
import { askCopies, askHistory } from '../cluster/history-reader.ts';
import { heatKeptMs } from '../history/store-history.ts';

/** One store's busy ranges in one minute. The stats are in the order of the ranges, which many minutes share. */
export interface StoreMinute {
  readonly ranges: readonly KeyRange[];
  readonly keysWritten: readonly number[];
  readonly keysRead: readonly number[];
}

/** The samples by the start of their minute, then by store id. */
export type HeatMinutes = ReadonlyMap<number, ReadonlyMap<number, StoreMinute>>;

/** The number of regions per minute that is fetched from all stores together. */
const regionsOfMinute = 1_000;
const mostOfStore = 200;
const leastOfStore = 10;
const answerTimeoutMs = 3_000;

/** Asks all stores for their busiest regions of each minute, and keeps what they have told. */
export class HeatMemory {
  readonly #access: ClusterAccess;
  readonly #minutes = new Map<number, Map<number, StoreMinute>>();
  /** The newest minute that each store has told of. */
  readonly #latest = new Map<number, number>();
  /** The last key range of each region: most ranges stay the same for hours. */
  readonly #ranges = new Map<number, KeyRange>();
  #changed = new Set<number>();

  constructor(access: ClusterAccess) {
    this.#access = access;
  }

  /** The fetched samples. Those of a store that does not answer stay until they are too old. */
  get minutes(): HeatMinutes {
    return this.#minutes;
  }

  /** The minutes whose samples have changed since the last call. */
  takeChanged(): ReadonlySet<number> {
    const changed = this.#changed;
    this.#changed = new Set();
    return changed;
  }

  /** Fetches new samples from the stores, and from the copies of those that do not answer. */
  async refresh(storeIds: readonly number[], nowMs: number, signal: AbortSignal): Promise<void> {
    const share = Math.floor(regionsOfMinute / Math.max(1, storeIds.length));
    const maxHeatRegions = Math.min(mostOfStore, Math.max(leastOfStore, share));
    const call = { signal, timeoutMs: answerTimeoutMs };
    const requestOf = (storeId: number): flotillapb.StoreHistoryRequest => {
      // The newest minute had not ended when it was told.
      const sinceMs = Math.max(0, (this.#latest.get(storeId) ?? 0) - 1);
      return flotillapb.StoreHistoryRequest.create({ sinceMs, maxHeatRegions });
    };
    const living: number[] = [];
    const ask = async (storeId: number): Promise<void> => {
      const outcome = await askHistory(this.#access, storeId, requestOf(storeId), call);
      if (outcome.type !== 'answered') return;
      living.push(storeId);
      for (const sample of outcome.response.heat) this.#keep(storeId, sample);
    };
    const askForCopies = async (copyOf: number): Promise<void> => {
      const { heat } = await askCopies(this.#access, { ...requestOf(copyOf), copyOf }, living, call);
      for (const sample of heat) this.#keep(copyOf, sample);
    };
    await Promise.all(storeIds.map(ask));
    await Promise.all(storeIds.filter((storeId) => !living.includes(storeId)).map(askForCopies));
    for (const atMs of this.#minutes.keys()) if (atMs <= nowMs - heatKeptMs) this.#minutes.delete(atMs);
  }

  #keep(storeId: number, { atMs, regions }: flotillapb.HeatSample): void {
    this.#minutes
      .getOrInsertComputed(atMs, () => new Map<number, StoreMinute>())
      .set(storeId, {
        ranges: regions.map((region) => this.#rangeOf(region)),
        keysWritten: regions.map(({ keysWritten }) => keysWritten),
        keysRead: regions.map(({ keysRead }) => keysRead),
      });
    this.#latest.set(storeId, Math.max(atMs, this.#latest.get(storeId) ?? 0));
    this.#changed.add(atMs);
  }

  #rangeOf({ regionId, startKey, endKey }: flotillapb.RegionHeat): KeyRange {
    const known = this.#ranges.get(regionId);
    if (known !== undefined && compareKeys(known.startKey, startKey) === 0 && compareKeys(known.endKey, endKey) === 0) {
      return known;
    }
    // Copies: the keys of a message hold on to all of it.
    const range = { startKey: Uint8Array.from(startKey), endKey: Uint8Array.from(endKey) };
    this.#ranges.set(regionId, range);
    return range;
  }
}
