import { EventEmitter } from 'node:events';
import { type Collection, outside, TransactionError } from '@flotilla/transaction';
import { type AdaptedDatabase, checkDatabase } from './adapted-database.ts';

/** A collection takes no expiry beyond a hundred years. */
const longestTtlMs = 100 * 365 * 86_400_000;
/** Keyv 6 puts this between a namespace and a key, and does not tell the store its namespace. */
const separator = '::';
/** How many keys `clear` deletes at a time when it has to list them. */
const keysPerPiece = 1000;

/**
 * A store for Keyv 5 or 6 over a collection. Flotilla itself removes what has expired. `keyv.disconnect()` leaves the database open.
 * Its calls are no part of a transaction whose callback makes them.
 *
 * Keyv 6 tells the kind of a store by which of its methods are declared `async`, and keeps the entries in memory if it finds no kind.
 */
export class FlotillaKeyv extends EventEmitter {
  /** Keyv 5 offers `iterator` only for the dialects that it knows, so the store names one of them. */
  readonly opts: Record<string, unknown> = { dialect: 'etcd' };
  readonly #collection: Collection<string>;
  #namespace: string | undefined;
  /** How many listeners for errors there were when the namespace was set. Each Keyv adds one just before it sets its namespace. */
  #listeners = 0;

  /** @throws {TransactionError} with code `invalidArgument` for what is no database, and for a name that has not 1 to 128 characters. */
  constructor(database: AdaptedDatabase, name = 'keyv') {
    super();
    checkDatabase('FlotillaKeyv', database);
    this.#collection = database.collection(name, { values: 'text' });
  }

  /** Set by Keyv 5, which begins each key with it and a colon. */
  get namespace(): string | undefined {
    return this.#namespace;
  }

  /** @throws {TransactionError} with code `invalidArgument` for the namespace of a second Keyv, which the first one's `clear` would delete. */
  set namespace(namespace: string | undefined) {
    const listeners = this.listenerCount('error');
    if (this.#listeners > 0 && listeners > this.#listeners && namespace !== this.#namespace) {
      const text = `this store serves a Keyv with the namespace ${JSON.stringify(this.#namespace)}; under Keyv 5, give each Keyv a store of its own`;
      throw new TransactionError('invalidArgument', `FlotillaKeyv: ${text}`);
    }
    this.#namespace = namespace;
    this.#listeners = listeners;
  }

  /** The text that Keyv has stored. */
  async get<Value = string>(key: string): Promise<Value | undefined> {
    return outside(() => this.#collection.get(key)) as Promise<Value | undefined>;
  }

  /** Reads one snapshot. */
  async getMany<Value = string>(keys: readonly string[]): Promise<(Value | undefined)[]> {
    return outside(() => this.#collection.getMany(keys)) as Promise<(Value | undefined)[]>;
  }

  async has(key: string): Promise<boolean> {
    return outside(() => this.#collection.has(key));
  }

  /** As in Keyv, a lifetime of 0 means no expiry, and a negative one has already ended. Keyv passes a numeric string on as it got it. */
  async set(key: string, value: string, ttlMs?: number | string): Promise<void> {
    const lifeMs = Number(ttlMs ?? 0);
    const expiry = lifeMs > 0 && lifeMs <= longestTtlMs ? { ttlMs: lifeMs } : {};
    if (lifeMs < 0) await outside(() => this.#collection.delete(key));
    else await outside(() => this.#collection.put(key, value, expiry));
  }

  /** Resolves with whether the key existed. */
  async delete(key: string): Promise<boolean> {
    // Unlike `delete`, clearing the range of one key counts what it removes.
    return (await outside(() => this.#collection.clear({ ...(key !== '' && { start: key }), end: `${key}\0` }))) > 0;
  }

  /** Deletes the keys of the namespace, or without one the keys that are in no namespace. */
  async clear(): Promise<void> {
    await outside(() => this.#clear());
  }

  async #clear(): Promise<void> {
    if (this.#namespace) return void (await this.#collection.clear(rangeOf(this.#namespace)));
    const piece: { type: 'delete'; key: string }[] = [];
    for await (const key of this.#collection.keys()) {
      if (key.includes(separator)) continue;
      if (piece.push({ type: 'delete', key }) === keysPerPiece) await this.#collection.batch(piece.splice(0));
    }
    if (piece.length > 0) await this.#collection.batch(piece);
  }

  /** The keys and values of a namespace, or those in no namespace, in one snapshot and in the order of the keys. */
  async *iterator<Value = string>(namespace?: string): AsyncGenerator<[string, Awaited<Value>], void> {
    for await (const { key, value } of outside(() => this.#collection.scan(namespace ? rangeOf(namespace) : {}))) {
      if (namespace || !key.includes(separator)) yield [key, value as Awaited<Value>];
    }
  }
}

function rangeOf(namespace: string): { readonly prefix: string } {
  return { prefix: `${namespace}:` };
}

/** Stores for Keyv are default exports by custom. */
export default FlotillaKeyv;
