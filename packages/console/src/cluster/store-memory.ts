import { flotillapb } from '@flotilla/protocol';
import type { ClusterAccess } from './cluster-access.ts';
import { askCopies, askHistory, type HistoryCall } from './history-reader.ts';

/** The last known history of a store. */
export interface RememberedStore {
  /** Whether the last request to the store has got no answer. */
  readonly isSilent: boolean;
  /** Its newest sample. */
  readonly latest: flotillapb.TrafficSample | undefined;
  readonly inconsistencies: number;
  /** `undefined` until the store has answered. */
  readonly damage?: flotillapb.DamageReport | undefined;
  readonly downLinks?: readonly flotillapb.DownLink[] | undefined;
  readonly cpuShortage?: flotillapb.CpuShortage | undefined;
  readonly diskTrouble?: flotillapb.DiskTrouble | undefined;
  readonly lockWait?: flotillapb.LockWait | undefined;
  readonly overload?: flotillapb.Overload | undefined;
}

/** Gets each sample of each store once, together with the store's sample `before` the new ones. */
export type TrafficListener = (samples: readonly flotillapb.TrafficSample[], before?: flotillapb.TrafficSample) => void;

const nothing: RememberedStore = { isSilent: false, latest: undefined, inconsistencies: 0 };
/** A store that is well answers within this time. */
const answerTimeoutMs = 1_500;

/** Fetches new samples from the histories of all stores, and from the copies of those that are lost. */
export class StoreMemory {
  readonly #access: ClusterAccess;
  readonly #onTraffic: TrafficListener;
  readonly #stores = new Map<number, RememberedStore>();
  /** Removed stores whose copies were read: those have no new samples. */
  readonly #removed = new Set<number>();

  constructor(access: ClusterAccess, onTraffic: TrafficListener) {
    this.#access = access;
    this.#onTraffic = onTraffic;
  }

  /** The last known history of a store. */
  of(storeId: number): RememberedStore {
    return this.#stores.get(storeId) ?? nothing;
  }

  /** Asks `storeIds` at once, and forgets all others. The past of `removedIds` comes from copies. */
  async refresh(storeIds: readonly number[], removedIds: readonly number[]): Promise<void> {
    await Promise.all(storeIds.map((storeId) => this.#ask(storeId)));
    const living = storeIds.filter((storeId) => !this.of(storeId).isSilent);
    const lost = [
      ...storeIds.filter((id) => !living.includes(id)),
      ...removedIds.filter((id) => !this.#removed.has(id)),
    ];
    await Promise.all(lost.map((storeId) => this.#askCopies(storeId, living)));
    for (const storeId of removedIds) this.#removed.add(storeId);
    const present = new Set(storeIds);
    for (const storeId of this.#stores.keys()) if (!present.has(storeId)) this.#stores.delete(storeId);
  }

  get #call(): HistoryCall {
    return { signal: this.#access.closing, timeoutMs: answerTimeoutMs };
  }

  #requestOf(storeId: number): flotillapb.StoreHistoryRequest {
    return flotillapb.StoreHistoryRequest.create({ sinceMs: this.#stores.get(storeId)?.latest?.atMs ?? 0 });
  }

  async #askCopies(copyOf: number, living: readonly number[]): Promise<void> {
    const { traffic } = await askCopies(this.#access, { ...this.#requestOf(copyOf), copyOf }, living, this.#call);
    const known = this.of(copyOf);
    this.#onTraffic(traffic, known.latest);
    this.#stores.set(copyOf, { ...known, latest: traffic.at(-1) ?? known.latest });
  }

  async #ask(storeId: number): Promise<void> {
    const outcome = await askHistory(this.#access, storeId, this.#requestOf(storeId), this.#call);
    const known = this.of(storeId);
    if (outcome.type === 'answered') {
      const { cpuShortage, damage, diskTrouble, links, lockWait, overload, traffic, inconsistencies } =
        outcome.response;
      this.#onTraffic(traffic, known.latest);
      this.#stores.set(storeId, {
        isSilent: false,
        latest: traffic.at(-1) ?? known.latest,
        inconsistencies,
        damage,
        downLinks: links?.down,
        cpuShortage,
        diskTrouble,
        lockWait,
        overload,
      });
      return;
    }
    // A store that refuses the request is alive.
    this.#stores.set(storeId, { ...known, isSilent: outcome.type !== 'refused' });
  }
}
