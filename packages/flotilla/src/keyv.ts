import { EventEmitter } from 'node:events';
import type { Collection } from '@flotilla/transaction';
import { type AdaptedDatabase, checkDatabase } from './adapted-database.ts';

/** A collection takes no expiry beyond a hundred years. */
const longestTtlMs = 100 * 365 * 86_400_000;

/**
 * A store for Keyv 5 or 6 over a collection. Flotilla itself removes what has expired. `keyv.disconnect()` leaves the database open.
 *
 * Keyv 6 tells the kind of a store by which of its methods are declared `async`, and keeps the entries in memory if it finds no kind.
 */
export class FlotillaKeyv extends EventEmitter {
  /** Keyv 5 offers `iterator` only for the dialects that it knows, so the store names one of them. */
  readonly opts: Record<string, unknown> = { dialect: 'etcd' };
  /** Set by Keyv 5, which begins each key with it and a colon. */
  namespace: string | undefined;
  readonly #collection: Collection<string>;

  /** @throws {TransactionError} with code `invalidArgument` for what is no database, and for a name that has not 1 to 128 characters. */
  constructor(database: AdaptedDatabase, name = 'keyv') {
    super();
    checkDatabase('FlotillaKeyv', database);
    this.#collection = database.collection(name, { values: 'text' });
  }

  /** The text that Keyv has stored. */
  async get<Value = string>(key: string): Promise<Value | undefined> {
    return this.#collection.get(key) as Promise<Value | undefined>;
  }

  /** Reads one snapshot. */
  async getMany<Value = string>(keys: readonly string[]): Promise<(Value | undefined)[]> {
    return this.#collection.getMany(keys) as Promise<(Value | undefined)[]>;
  }

  async has(key: string): Promise<boolean> {
    return this.#collection.has(key);
  }

  /** As in Keyv, a lifetime of 0 means no expiry, and a negative one has already ended. Keyv passes a numeric string on as it got it. */
  async set(key: string, value: string, ttlMs?: number | string): Promise<void> {
    const lifeMs = Number(ttlMs ?? 0);
    if (lifeMs < 0) await this.#collection.delete(key);
    else await this.#collection.put(key, value, lifeMs > 0 && lifeMs <= longestTtlMs ? { ttlMs: lifeMs } : {});
  }

  /** Resolves with whether the key existed. */
  async delete(key: string): Promise<boolean> {
    // Unlike `delete`, clearing the range of one key counts what it removes.
    return (await this.#collection.clear({ ...(key !== '' && { start: key }), end: `${key}\0` })) > 0;
  }

  /** Deletes the keys of the namespace, or all keys without one. */
  async clear(): Promise<void> {
    await (this.namespace ? this.#collection.clear(rangeOf(this.namespace)) : this.#collection.clear());
  }

  /** The keys and values of a namespace in one snapshot, in the order of the keys. */
  async *iterator<Value = string>(namespace?: string): AsyncGenerator<[string, Awaited<Value>], void> {
    for await (const { key, value } of this.#collection.scan(rangeOf(namespace))) yield [key, value as Awaited<Value>];
  }
}

function rangeOf(namespace: string | undefined): { readonly prefix?: string } {
  return namespace ? { prefix: `${namespace}:` } : {};
}

/** Stores for Keyv are default exports by custom. */
export default FlotillaKeyv;
