import type { LockOptions } from '../client/begin-options.ts';
import type { BytePair, ByteRange } from '../client/snapshot-reader.ts';
import { checkOptions, invalid, shown } from './call-options.ts';
import type { Entry, EntryRange, ExpiryOptions } from './collection-calls.ts';
import { boundOptions, type CollectionShape, checkedLimit } from './collection-shape.ts';

/** Reads stored keys in one snapshot. */
export interface PairReader {
  readPairs(keys: readonly Uint8Array[]): Promise<(BytePair | undefined)[]>;
  scanPairs(range: ByteRange, limit?: number): AsyncGenerator<BytePair>;
}

/** Writes and locks stored keys in one transaction. */
export interface PairWriter {
  write(key: Uint8Array, value: Uint8Array | Promise<Uint8Array> | undefined): void;
  lock(key: Uint8Array, options: LockOptions): Promise<Uint8Array | undefined>;
}

/** The names of the options of a scan. */
export const scanOptions: object = { ...boundOptions, limit: true, reverse: true };

/** A collection in one snapshot. */
export class CollectionView<Value, Key = string> {
  readonly #shape: CollectionShape<Value, Key>;
  readonly #reader: () => PairReader | Promise<PairReader>;

  /** For `snapshot.in` and `tx.in`. */
  constructor(shape: CollectionShape<Value, Key>, reader: () => PairReader | Promise<PairReader>) {
    this.#shape = shape;
    this.#reader = reader;
  }

  async get(key: Key): Promise<Value | undefined> {
    return (await this.getMany([key]))[0];
  }

  async getMany(keys: readonly Key[]): Promise<(Value | undefined)[]> {
    return (await this.#read(keys)).map((pair) => pair && this.#shape.decode(pair.key, pair.value));
  }

  /** A transaction's own write has an empty version. */
  async getEntry(key: Key): Promise<Entry<Value, Key> | undefined> {
    const [pair] = await this.#read([key]);
    return pair && this.#shape.entryOf(pair);
  }

  /** The entries of a range. A transaction's own writes have an empty version. */
  scan(range: EntryRange<Key> = {}): AsyncGenerator<Entry<Value, Key>> {
    return this.#walk('scan', range, (pair) => this.#shape.entryOf(pair));
  }

  keys(range: EntryRange<Key> = {}): AsyncGenerator<Key> {
    return this.#walk('keys', range, ({ key }) => this.#shape.keyOf(key));
  }

  async #read(keys: readonly Key[]): Promise<(BytePair | undefined)[]> {
    if (!Array.isArray(keys)) throw invalid(`keys: must be an array, got ${shown(keys)}`);
    const stored = Array.from(keys, (key) => this.#shape.storedKey(key));
    const reader = this.#reader();
    // Not awaited unless it has to be: the read sees the transaction's writes as they are at the call.
    return (reader instanceof Promise ? await reader : reader).readPairs(stored);
  }

  #walk<Item>(call: 'scan' | 'keys', range: EntryRange<Key>, itemOf: (pair: BytePair) => Item): AsyncGenerator<Item> {
    const reader = this.#reader;
    return preparedNow(() => {
      checkOptions(call, range, scanOptions);
      const limit = checkedLimit(range);
      const stored = { ...this.#shape.storedRange(range, range.reverse), keysOnly: call === 'keys' };
      return (async function* () {
        for await (const pair of (await reader()).scanPairs(stored, limit)) yield itemOf(pair);
      })();
    });
  }
}

/** A collection in one transaction. */
export class TransactionCollection<Value, Key = string> extends CollectionView<Value, Key> {
  readonly #shape: CollectionShape<Value, Key>;
  readonly #writer: PairWriter;

  /** For `tx.in`. */
  constructor(shape: CollectionShape<Value, Key>, reader: () => PairReader | Promise<PairReader>, writer: PairWriter) {
    super(shape, reader);
    this.#shape = shape;
    this.#writer = writer;
  }

  /** Reads a key and keeps others from writing it until the transaction ends. */
  async getForUpdate(key: Key, options: LockOptions = {}): Promise<Value | undefined> {
    checkOptions('getForUpdate', options, { waitMs: true });
    const storedKey = this.#shape.storedKey(key);
    const value = await this.#writer.lock(storedKey, options);
    return value && this.#shape.decode(storedKey, value);
  }

  /** Writes a key when the transaction commits; `ttlMs` counts from then. */
  put(key: Key, value: Value, options?: ExpiryOptions): void {
    checkOptions('put', options, { ttlMs: true });
    this.#writer.write(this.#shape.storedKey(key), this.#shape.storedValue(value, options?.ttlMs));
  }

  /** Deletes a key when the transaction commits. */
  delete(key: Key, options?: Record<string, never>): void {
    checkOptions('delete', options, {});
    this.#writer.write(this.#shape.storedKey(key), undefined);
  }
}

/** Makes a generator at once, so that it copies its arguments as they are. A wrong argument fails the first step, as other errors do. */
export function preparedNow<Item>(make: () => AsyncGenerator<Item>): AsyncGenerator<Item> {
  try {
    return make();
  } catch (error) {
    return failingWith(error);
  }
}

/** A generator whose first step fails. */
export async function* failingWith<Item>(error: unknown): AsyncGenerator<Item> {
  yield await Promise.reject<Item>(error);
}
