// The console's one judgement of which stores are alive: a store is silent if it does not answer this node. The scheduler's own word
// would not do. It comes twenty seconds late, and a new leader of the scheduler knows nothing of a store that died with the former one.
import { type flotillapb, metapb } from '@flotilla/protocol';
import type { ClusterAccess } from './cluster-access.ts';
import { type RememberedStore, StoreMemory, type TrafficListener } from './store-memory.ts';

/** A store that has not been removed. */
export interface WatchedStore {
  readonly id: number;
  /** What the scheduler has said last. */
  readonly info: flotillapb.StoreInfo;
  /** What the store has said last. */
  readonly told: RememberedStore;
  readonly isSilent: boolean;
  /** When a silent store was last heard of, as Unix time in milliseconds; `undefined` if neither this node nor the scheduler knows. */
  readonly heardAtMs: number | undefined;
}

/** The stores at a moment. */
export interface StoreSnapshot {
  readonly atMs: number;
  /** Without an answer of the scheduler, these are the stores of its last one. */
  readonly stores: readonly WatchedStore[];
  readonly hasSchedulerAnswered: boolean;
}

const leastIntervalMs = 2_000;
const intervalPerStoreMs = 200;

/** Asks the scheduler and the stores once for all viewers of all pages. */
export class StoreWatch {
  readonly #access: ClusterAccess;
  readonly #nowMs: () => number;
  readonly #memory: StoreMemory;
  #listed: readonly flotillapb.StoreInfo[] = [];
  #snapshot: StoreSnapshot | undefined;
  #asking: Promise<StoreSnapshot> | undefined;

  constructor(access: ClusterAccess, nowMs: () => number, onTraffic: TrafficListener) {
    this.#access = access;
    this.#nowMs = nowMs;
    this.#memory = new StoreMemory(access, onTraffic);
  }

  /** The interval between reads. Each read asks every store, so the interval grows with their number. */
  get intervalMs(): number {
    return Math.max(leastIntervalMs, this.#listed.length * intervalPerStoreMs);
  }

  /** Returns the stores, asked again unless the last snapshot is younger than `maxAgeMs`. Never rejects. */
  async read(maxAgeMs = 0): Promise<StoreSnapshot> {
    if (this.#snapshot !== undefined && this.#nowMs() - this.#snapshot.atMs < maxAgeMs) return this.#snapshot;
    this.#asking ??= this.#ask().finally(() => {
      this.#asking = undefined;
    });
    return this.#asking;
  }

  /** The ids of the silent stores, at most one interval ago. */
  async silentIds(): Promise<readonly number[]> {
    const { stores } = await this.read(this.intervalMs);
    return stores.filter(({ isSilent }) => isSilent).map(({ id }) => id);
  }

  async #ask(): Promise<StoreSnapshot> {
    const listed = await this.#access.listStores().catch(() => undefined);
    this.#listed = listed ?? this.#listed;
    const atMs = this.#nowMs();
    const { present = [], removed = [] } = Object.groupBy(this.#listed, ({ store }) => {
      return store?.state === metapb.StoreState.Tombstone ? 'removed' : 'present';
    });
    await this.#memory.refresh(present.map(idOf), removed.map(idOf));
    const before = new Map(this.#snapshot?.stores.map((store) => [store.id, store]));
    const stores = present.map((info): WatchedStore => {
      const id = idOf(info);
      const told = this.#memory.of(id);
      if (!told.isSilent) return { id, info, told, isSilent: false, heardAtMs: undefined };
      const former = before.get(id);
      const isMissed = listed !== undefined && info.liveness !== 'up' && info.silentMs > 0;
      const ownMs = former?.isSilent === false ? atMs : former?.heardAtMs;
      return {
        id,
        info,
        told,
        isSilent: true,
        heardAtMs: isMissed ? Math.min(atMs - info.silentMs, ownMs ?? atMs) : ownMs,
      };
    });
    this.#snapshot = { atMs, stores, hasSchedulerAnswered: listed !== undefined };
    return this.#snapshot;
  }
}

function idOf({ store }: flotillapb.StoreInfo): number {
  return store?.id ?? 0;
}
