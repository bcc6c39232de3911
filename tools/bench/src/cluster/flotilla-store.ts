import type { RawClient } from 'flotilla/client';
import type { TransactionClient } from 'flotilla/transaction';
import type { LoadedStore } from './load.ts';

/** Puts and linearizable gets by clients of the cluster, used in turn; each has connections of its own. */
export class FlotillaStore implements LoadedStore {
  readonly #clients: readonly RawClient[];
  readonly #transactionClients: readonly TransactionClient<Uint8Array>[];
  #next = 0;

  constructor(clients: readonly RawClient[], transactionClients: readonly TransactionClient<Uint8Array>[]) {
    this.#clients = clients;
    this.#transactionClients = transactionClients;
  }

  put(key: Uint8Array, value: Uint8Array): Promise<void> {
    return this.#client().put(key, value);
  }

  async get(key: Uint8Array): Promise<void> {
    if ((await this.#client().get(key)) === undefined) throw new Error('the key is not there');
  }

  async transact(keys: readonly Uint8Array[], value: Uint8Array | undefined): Promise<void> {
    const client = this.#transactionClients[this.#next % this.#transactionClients.length];
    this.#next = (this.#next + 1) % this.#clients.length;
    await client?.transaction(async (tx) => {
      if (value !== undefined) {
        for (const key of keys) tx.put(key, value);
        return;
      }
      const counts = await tx.getMany(keys);
      for (const [index, key] of keys.entries())
        tx.put(key, String(Number(Buffer.from(counts[index] ?? []).toString()) + 1));
    });
  }

  async close(): Promise<void> {
    await Promise.all([...this.#clients, ...this.#transactionClients].map((client) => client.close()));
  }

  #client(): RawClient {
    const client = this.#clients[this.#next] as RawClient;
    this.#next = (this.#next + 1) % this.#clients.length;
    return client;
  }
}
