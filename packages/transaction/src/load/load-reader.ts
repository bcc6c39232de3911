import { askStores, resolveRawClientConfig } from '@flotilla/client';
import { type ClusterReach, createStoreChannels } from '@flotilla/client/routing';
import { indexNamesIn } from '@flotilla/collection';
import { flotillapb } from '@flotilla/protocol';
import type { TransactionClient } from '../transaction-client.ts';
import type { LoadOrder, LoadView, MissingStore } from './load-view.ts';
import { mergeLoad, type StoreLoad } from './merge-load.ts';
import { type AllowsReading, readableLoad } from './readable-load.ts';

/** What is asked of a `LoadReader`. */
export interface LoadQuestion {
  readonly seconds: number;
  readonly order: LoadOrder;
  /** The most rows of each table. */
  readonly limit: number;
  /** The permissions of the person for whom a node asks. */
  readonly allows?: AllowsReading | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** A store that is silent must not hold up the stats of the others. */
const storeTimeoutMs = 3_000;
/** The names of indexes are read from the cluster, which may be the one that is in trouble. */
const namingMs = 1_000;
const mostNamedCollections = 16;
const mostKnownNames = 4_096;

/** Asks all stores for their load, and puts it together. */
export class LoadReader {
  readonly #parts: Parameters<typeof askStores>[0];
  readonly #transactions: () => Promise<TransactionClient<Uint8Array>>;
  /** By an index's id and collection. An id never gets another name. */
  readonly #indexNames = new Map<string, string>();

  constructor(reach: ClusterReach, timeoutMs: number, transactions: () => Promise<TransactionClient<Uint8Array>>) {
    const attemptTimeoutMs = Math.min(storeTimeoutMs, Math.ceil(timeoutMs / 2));
    const config = resolveRawClientConfig({ requestTimeoutMs: timeoutMs, attemptTimeoutMs });
    this.#parts = { ...reach, config, channels: reach.channels ?? createStoreChannels({ ...reach, config }) };
    this.#transactions = transactions;
  }

  /** @throws {ClientError} when the scheduler does not tell the stores, or the caller may not monitor. */
  async read({ allows, limit, order, seconds, signal }: LoadQuestion): Promise<LoadView> {
    const stores: StoreLoad[] = [];
    const missingStores: MissingStore[] = [];
    for (const answer of await askStores(this.#parts, flotillapb.Admin.storeLoad, { seconds }, { signal })) {
      const { address, id: storeId } = answer.store;
      if (answer.type === 'answered') {
        stores.push({ storeId, load: allows === undefined ? answer.response : readableLoad(answer.response, allows) });
        continue;
      }
      missingStores.push({
        storeId,
        address,
        cause: 'silent',
        what: `Store ${storeId} at ${address} did not answer, so its calls are missing`,
      });
    }
    await this.#learnIndexNames(stores, signal);
    const { clients, collections, keys, slowCalls, total } = mergeLoad(stores, order, (space) =>
      this.#indexNames.get(idOf(space)),
    );
    return {
      ...{ atMs: Math.round(this.#parts.runtime.clock.wallMs()), seconds, stores: stores.length, missingStores, total },
      ...{ collections: collections.slice(0, limit), clients: clients.slice(0, limit) },
      ...{ keys: keys.slice(0, limit), slowCalls: slowCalls.slice(0, limit) },
    };
  }

  close(): void {
    this.#parts.channels.close();
  }

  async #learnIndexNames(stores: readonly StoreLoad[], signal: AbortSignal | undefined): Promise<void> {
    if (this.#indexNames.size > mostKnownNames) this.#indexNames.clear();
    const unnamed = stores
      .flatMap(({ load }) => [...load.spaces.map(({ space }) => space), ...load.slowCalls.map(({ key }) => key?.space)])
      .flatMap((space) => (space?.kind === 'index' && !this.#indexNames.has(idOf(space)) ? [space] : []));
    if (unnamed.length === 0) return;
    const collections = [...new Set(unnamed.map(({ collection }) => collection))].slice(0, mostNamedCollections);
    const client = await this.#transactions();
    // An index whose name cannot be read now is shown by its id.
    await Promise.allSettled(
      collections.map(async (collection) => {
        await using snapshot = await client.snapshot({ signal, timeoutMs: namingMs });
        const names = await indexNamesIn(snapshot, collection);
        for (const space of unnamed) {
          if (space.collection === collection)
            this.#indexNames.set(idOf(space), names.get(space.indexId) ?? space.indexId);
        }
      }),
    );
  }
}

function idOf({ collection, indexId }: flotillapb.LoadSpace): string {
  return `${indexId} ${collection}`;
}
