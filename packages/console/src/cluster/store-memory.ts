import { flotillapb } from '@flotilla/protocol';
import type { ClusterAccess } from './cluster-access.ts';

/** The last known history of a store. */
export interface RememberedStore {
  /** Why the last request to the store failed; `undefined` when it succeeded. */
  readonly refusal: string | undefined;
  /** Its newest sample. */
  readonly latest: flotillapb.TrafficSample | undefined;
  readonly inconsistencies: number;
  /** `undefined` for a store of an earlier version. */
  readonly damage?: flotillapb.DamageReport | undefined;
}

const nothing: RememberedStore = { refusal: undefined, latest: undefined, inconsistencies: 0 };
/** A store that is well answers within this time. */
const answerTimeoutMs = 1_500;

/** Fetches new samples from the histories of all stores. */
export class StoreMemory {
  readonly #access: ClusterAccess;
  readonly #onTraffic: (samples: readonly flotillapb.TrafficSample[]) => void;
  readonly #stores = new Map<number, RememberedStore>();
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

  /** Asks `storeIds` at once, and forgets all others. */
  async refresh(storeIds: readonly number[], nowMs: number): Promise<void> {
    await Promise.all(storeIds.map((storeId) => this.#ask(storeId)));
    const present = new Set(storeIds);
    for (const storeId of this.#stores.keys()) if (!present.has(storeId)) this.#stores.delete(storeId);
    this.#askedAtMs = nowMs;
  }

  async #ask(storeId: number): Promise<void> {
    const request = flotillapb.StoreHistoryRequest.create({ sinceMs: this.#stores.get(storeId)?.latest?.atMs ?? 0 });
    const { channels, closing, cluster } = this.#access;
    const method = flotillapb.Admin.storeHistory;
    const outcome =
      storeId === cluster.storeId
        ? ({ type: 'answered', response: cluster.history.read(request) } as const)
        : await channels.attempt(storeId, method, request, closing, answerTimeoutMs);
    const known = this.#stores.get(storeId) ?? nothing;
    if (outcome.type === 'answered') {
      const { damage, traffic, inconsistencies } = outcome.response;
      this.#onTraffic(traffic);
      this.#stores.set(storeId, {
        refusal: undefined,
        latest: traffic.at(-1) ?? known.latest,
        inconsistencies,
        damage,
      });
      return;
    }
    const { cause } = outcome;
    const reason = cause instanceof Error ? cause.message : String(cause);
    // A store of an earlier version lives, and has no history to tell.
    this.#stores.set(storeId, { ...known, refusal: outcome.type === 'refused' ? undefined : reason });
  }
}
