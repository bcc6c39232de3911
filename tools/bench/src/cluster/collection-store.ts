import type { Collection, Database } from 'flotilla';
import type { LoadedStore } from './load.ts';

/** Puts, gets and batches of one collection, through several databases in turn; each has connections of its own. */
export class CollectionStore implements LoadedStore {
  readonly #databases: readonly Database[];
  readonly #collections: readonly Collection<Uint8Array>[];
  #next = 0;

  constructor(databases: readonly Database[]) {
    this.#databases = databases;
    this.#collections = databases.map((db) => db.collection('bench', { values: 'bytes' }));
  }

  async put(key: Uint8Array, value: Uint8Array): Promise<void> {
    await this.#collection().put(textOf(key), value);
  }

  async get(key: Uint8Array): Promise<void> {
    if ((await this.#collection().get(textOf(key))) === undefined) throw new Error('the key is not there');
  }

  async transact(keys: readonly Uint8Array[], value: Uint8Array | undefined): Promise<void> {
    if (value === undefined) throw new Error('a batch has no counters');
    await this.#collection().batch(keys.map((key) => ({ type: 'put', key: textOf(key), value })));
  }

  async close(): Promise<void> {
    await Promise.all(this.#databases.map((db) => db.close()));
  }

  #collection(): Collection<Uint8Array> {
    this.#next = (this.#next + 1) % this.#collections.length;
    return this.#collections[this.#next] as Collection<Uint8Array>;
  }
}

function textOf(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.length).toString();
}
