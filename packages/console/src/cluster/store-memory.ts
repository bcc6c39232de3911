import { flotillapb } from '@flotilla/protocol';
import type { ClusterAccess } from './cluster-access.ts';
import { askCopies, askHistory, type HistoryCall } from './history-reader.ts';

/** The last known history of a store. */
export interface RememberedStore {
  /** Why the last request to the store failed; `undefined` when it succeeded. */
  readonly refusal: string | undefined;
  /** Since when requests to the store have failed, as Unix time in milliseconds. */
  readonly silentSinceMs?: number | undefined;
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

const nothing: RememberedStore = { refusal: undefined, latest: undefined, inconsistencies: 0 };
/** A store that is well answers within this time. */
const answerTimeoutMs = 1_500;

/** Fetches new samples from the histories of all stores, and from the copies of those that are lost. */
export class StoreMemory {
  readonly #access: ClusterAccess;
  readonly #onTraffic: (samples: readonly flotillapb.TrafficSample[]) => void;
  readonly #stores = new Map<number, RememberedStore>();
  /** Removed stores whose copies were read: those have no new samples. */
  readonly #removed = new Set<number>();
  #askedAtMs = 0;

  /** @param onTraffic Called once with each sample of each store. */
  constructor(access: ClusterAccess, onTraffic: (samples: readonly flotillapb.TrafficSample[]) => void) {
    this.#access = access;
    this.#onTraffic = onTraffic;
  }

  /** The last known history of each store, by store id. */
  get stores(): ReadonlyMap<number, RememberedStore> {
    return this.#stores;
  }

  /** When the stores were asked last, as Unix time in milliseconds; 0 for never. */
  get askedAtMs(): number {
    return this.#askedAtMs;
  }

  /** Asks `storeIds` at once, and forgets all others. The past of `removedIds` comes from copies. */
  async refresh(storeIds: readonly number[], removedIds: readonly number[], nowMs: number): Promise<void> {
    await Promise.all(storeIds.map((storeId) => this.#ask(storeId, nowMs)));
    const living = storeIds.filter((storeId) => this.#stores.get(storeId)?.refusal === undefined);
    const lost = [
      ...storeIds.filter((id) => !living.includes(id)),
      ...removedIds.filter((id) => !this.#removed.has(id)),
    ];
    await Promise.all(lost.map((storeId) => this.#askCopies(storeId, living)));
    for (const storeId of removedIds) this.#removed.add(storeId);
    const present = new Set(storeIds);
    for (const storeId of this.#stores.keys()) if (!present.has(storeId)) this.#stores.delete(storeId);
    this.#askedAtMs = nowMs;
  }

  get #call(): HistoryCall {
    return { signal: this.#access.closing, timeoutMs: answerTimeoutMs };
  }

  #requestOf(storeId: number): flotillapb.StoreHistoryRequest {
    return flotillapb.StoreHistoryRequest.create({ sinceMs: this.#stores.get(storeId)?.latest?.atMs ?? 0 });
  }

  async #askCopies(copyOf: number, living: readonly number[]): Promise<void> {
    const { traffic } = await askCopies(this.#access, { ...this.#requestOf(copyOf), copyOf }, living, this.#call);
    const known = this.#stores.get(copyOf) ?? nothing;
    this.#onTraffic(traffic);
    this.#stores.set(copyOf, { ...known, latest: traffic.at(-1) ?? known.latest });
  }

  async #ask(storeId: number, nowMs: number): Promise<void> {
    const outcome = await askHistory(this.#access, storeId, this.#requestOf(storeId), this.#call);
    const known = this.#stores.get(storeId) ?? nothing;
    if (outcome.type === 'answered') {
      const { cpuShortage, damage, diskTrouble, links, lockWait, overload, traffic, inconsistencies } =
        outcome.response;
      this.#onTraffic(traffic);
      this.#stores.set(storeId, {
        refusal: undefined,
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
    const { cause } = outcome;
    const reason = Error.isError(cause) ? cause.message : String(cause);
    // A store that refuses the request is alive.
    const silence =
      outcome.type === 'refused'
        ? { refusal: undefined, silentSinceMs: undefined }
        : { refusal: reason, silentSinceMs: known.silentSinceMs ?? nowMs };
    this.#stores.set(storeId, { ...known, ...silence });
  }
}
