// Copying a large region, and compacting it afterwards, can take a store more CPU time than all its requests, and for minutes. If that time
// counted as load, the store would give replicas away, whose copying would make the next store look busy, and so on without end.

/** How a store's CPU time depends on its counted work. */
export interface Effort {
  /** The CPU time for a unit of counted cost. */
  readonly rate: number;
  /** The cores that no listed replica accounts for. */
  readonly base: number;
}

interface StoreRecord {
  hadSnapshot: boolean;
  copiedAtMs: number;
  /** The last effort under a load and without copying. */
  usual: Effort | undefined;
}

/** Knows which stores copy regions for long, and what their requests cost them before. */
export class CopyingStores {
  readonly #stores = new Map<number, StoreRecord>();

  /** Takes note of a heartbeat. Snapshots count from the second heartbeat in a row, since a brief copy does not change a median. */
  observe(storeId: number, hasSnapshot: boolean, nowMs: number): void {
    const store = this.#stores.get(storeId) ?? { hadSnapshot: false, copiedAtMs: -Infinity, usual: undefined };
    if (hasSnapshot && store.hadSnapshot) store.copiedAtMs = nowMs;
    store.hadSnapshot = hasSnapshot;
    this.#stores.set(storeId, store);
  }

  hasCopiedSince(storeId: number, sinceMs: number): boolean {
    return (this.#stores.get(storeId)?.copiedAtMs ?? -Infinity) >= sinceMs;
  }

  noteUsual(storeId: number, effort: Effort): void {
    const store = this.#stores.get(storeId);
    if (store !== undefined) store.usual = effort;
  }

  /** The most cores that so much counted work explains. A store that has never been busy without copying is taken for an average one. */
  mostCoresOf(storeId: number, countedCores: number): number {
    const own = this.#stores.get(storeId)?.usual;
    const efforts = own === undefined ? [...this.#stores.values()].flatMap(({ usual }) => usual ?? []) : [own];
    if (efforts.length === 0) return Infinity;
    return efforts.reduce((sum, { base, rate }) => sum + base + rate * countedCores, 0) / efforts.length;
  }
}
