// A node runs abandoned schema changes with its own rights, and what they do depends on records that a user has written. So a schema
// change gets no client, but only this handle, which reads and writes nothing but one collection's entries, rows and two records.
import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import {
  collectionPrefix,
  compareKeys,
  hasPrefix,
  indexCatalogKey,
  indexJobKey,
  indexRowsPrefix,
  prefixEnd,
  successorOf,
} from '@flotilla/region';
import { assert } from '@flotilla/runtime';
import type {
  BufferedWrite,
  BytePair,
  ClientDependencies,
  ClientTransaction,
  EntryAccess,
  PairReader,
  SnapshotReader,
  SnapshotUse,
} from '@flotilla/txn-client';
import { byTransaction, CallTime, maxReadsUnderWay, toTransactionError, yieldTo } from '@flotilla/txn-client';
import {
  clusterKeyOf,
  decodeCatalog,
  decodeSchemaChange,
  encodeCatalog,
  encodeSchemaChange,
  type IndexCatalog,
  rowsPrefixOf,
  type SchemaChange,
  type StoredPair,
} from '@flotilla/txn-format';
import type { CollectionCallOptions } from '../call-options.ts';
import { keyBehind, visitEntries } from '../entries/entry-ranges.ts';
import { freshReader, withinTime } from '../entries/timed-call.ts';
import { sendRows } from './filled-rows.ts';

/** What a `ConfinedCollection` keeps to itself. */
export interface ConfinedDependencies extends ClientDependencies {
  readonly transact: (
    body: (tx: ClientTransaction<unknown>) => Promise<void>,
    options: CollectionCallOptions,
  ) => Promise<void>;
  readonly snapshotReader: (options: CollectionCallOptions) => Promise<PairReader>;
}

/** The two records of a collection's indexes in one snapshot. */
export interface SchemaState {
  readonly catalog: IndexCatalog;
  readonly change: SchemaChange | undefined;
  /** The commit timestamp of the schema change's last step. */
  readonly changedAt: bigint | undefined;
}

/** A transaction has read more rows and entries by their keys than it may keep in memory. One with fewer keys may succeed. */
export class ReadBudgetError extends Error {
  override readonly name = 'ReadBudgetError';
}

/** Has room for a row twice and for its entry, each as large as a value can be. */
const readBudgetBytes = 32 * 1024 * 1024;
/** A store refuses a longer key. */
const maxStoredKeyBytes = 8 * 1024 + 16;

/** One collection, as a schema change may use it. */
export class ConfinedCollection {
  readonly name: string;
  readonly #deps: ConfinedDependencies;
  readonly #options: CollectionCallOptions;
  readonly #readsAtOnce: number;

  /** `options` limit each call. `readsAtOnce` bounds the values that are under way, whose sizes the collection's writers choose. */
  constructor(
    deps: ConfinedDependencies,
    name: string,
    options: CollectionCallOptions,
    readsAtOnce: number = maxReadsUnderWay,
  ) {
    // The rows of a collection without a name would lie among the schema changes of all collections.
    assert(name !== '', 'a collection has a name');
    this.name = name;
    this.#deps = deps;
    this.#options = options;
    this.#readsAtOnce = readsAtOnce;
  }

  async readState(): Promise<SchemaState> {
    return readState(await this.#deps.snapshotReader(this.#options), this.name);
  }

  async openSnapshot(): Promise<ConfinedSnapshot> {
    const reader = await withinTime(this.#deps, this.#options, (time) => freshReader(this.#deps, time));
    return new ConfinedSnapshot(this.#deps, this.name, reader, this.#options);
  }

  /** Whether the last step of a schema change was taken by a process that is known to be dead. */
  hasDeadRunner(changedAt: SchemaState['changedAt']): boolean {
    return changedAt !== undefined && this.#deps.isOfDeadProcess?.(changedAt) === true;
  }

  /** Runs `body` in a transaction, again after a conflict. */
  transact(body: (tx: ConfinedTransaction) => Promise<void>): Promise<void> {
    const run = (tx: ClientTransaction<unknown>) => body(new ConfinedTransaction(this.name, tx, this.#readsAtOnce));
    return this.#deps.transact(run, this.#options);
  }

  /**
   * Makes every region demand a schema version of its writers, and waits for the writers that were let in before. A transaction that was
   * let in just before a pass may have begun after the timestamp of that pass, so only a second pass waits for the locks.
   */
  async enforceSchemaVersion(schemaVersion: string): Promise<void> {
    await this.#tellRegions(BigInt(schemaVersion), false);
    await this.#tellRegions(BigInt(schemaVersion), true);
  }

  async deleteRows(indexId: string): Promise<void> {
    const start = rowsPrefixOf(this.name, indexId);
    await visitEntries(this.#deps, { start, end: prefixEnd(start), isReverse: false }, true, this.#options);
  }

  async #tellRegions(generation: bigint, awaitsLocks: boolean): Promise<void> {
    const deps = this.#deps;
    const version = await withinTime(deps, this.#options, (time) => time.timestamp(deps.timestamps));
    const build = (context: kvrpcpb.Context) =>
      kvrpcpb.FenceEntriesRequest.create({ context, collection: this.name, generation, version });
    const prefix = collectionPrefix(this.name);
    const end = clusterKeyOf(prefixEnd(prefix));
    for (let from: Uint8Array | undefined = clusterKeyOf(prefix); from !== undefined && compareKeys(from, end) < 0;) {
      const routed: Uint8Array = from;
      from = await withinTime(deps, this.#options, async (time) => {
        while (true) {
          const { kvFenceEntries } = flotillapb.Transactions;
          const { region, response } = await deps.requests.byClusterKey(
            'fence',
            routed,
            kvFenceEntries,
            build,
            time.options,
          );
          const locks = response.errors.flatMap(({ locked }) => locked ?? []);
          if (!awaitsLocks || locks.length === 0) return keyBehind(region);
          for (const own of byTransaction(locks))
            await yieldTo(own, { start: version, primary: undefined }, deps, time);
        }
      });
    }
  }
}

/** A snapshot of a `ConfinedCollection`, whose versions are kept while it is used. */
export class ConfinedSnapshot {
  readonly #deps: ClientDependencies;
  readonly #collection: string;
  readonly #reader: SnapshotReader;
  readonly #options: CollectionCallOptions;
  readonly #use: SnapshotUse;

  constructor(deps: ClientDependencies, collection: string, reader: SnapshotReader, options: CollectionCallOptions) {
    this.#deps = deps;
    this.#collection = collection;
    this.#reader = reader;
    this.#options = options;
    this.#use = deps.followUse(reader);
  }

  readState(): Promise<SchemaState> {
    return withinTime(this.#deps, this.#options, (time) =>
      readState({ readPairs: (keys) => this.#reader.getPairs(keys, () => time) }, this.#collection),
    );
  }

  /** As `ConfinedTransaction.scanEntries`, in pages. */
  async *scanEntries(after: Uint8Array | undefined, firstPairs: number): AsyncGenerator<Iterable<BytePair>> {
    const timeOfPage = () => new CallTime(this.#deps, this.#options);
    try {
      for await (const page of this.#reader.scan(entriesBehind(this.#collection, after), timeOfPage, firstPairs)) {
        this.#use.note();
        yield page;
      }
    } catch (error) {
      throw toTransactionError(error);
    }
  }

  /** As `sendRows`, for rows of the snapshot's entries. */
  fillRows(rows: readonly StoredPair[]): Promise<StoredPair[]> {
    const prefix = indexRowsPrefix(this.#collection);
    const ends = [rows[0], rows.at(-1)] as StoredPair[];
    assert(
      ends.every(({ key }) => hasPrefix(key, prefix)),
      "a schema change writes only its collection's rows",
    );
    this.#use.note();
    return withinTime(this.#deps, this.#options, (time) => sendRows(this.#deps, this.#reader.version, rows, time));
  }
}

/** A transaction of a `ConfinedCollection`. It cannot write entries. */
export class ConfinedTransaction {
  /** 1 at the first run. */
  readonly attempt: number;
  /** The schema version to use if the transaction adds or removes an index. */
  readonly nextSchemaVersion: string;
  readonly #collection: string;
  readonly #access: EntryAccess;
  readonly #entriesPrefix: Uint8Array;
  readonly #rowsPrefix: Uint8Array;
  readonly #readsAtOnce: number;
  #readBytes = 0;

  constructor(collection: string, tx: ClientTransaction<unknown>, readsAtOnce: number) {
    this.attempt = tx.attempt;
    this.nextSchemaVersion = String(tx.snapshotVersion);
    this.#collection = collection;
    this.#access = tx.entries();
    this.#entriesPrefix = collectionPrefix(collection);
    this.#rowsPrefix = indexRowsPrefix(collection);
    this.#readsAtOnce = readsAtOnce;
  }

  async readState(): Promise<SchemaState> {
    return readState(await this.#access.reader(), this.#collection);
  }

  /** Whether a stored key is that of an entry of the collection. */
  isEntry(key: Uint8Array): boolean {
    return hasPrefix(key, this.#entriesPrefix);
  }

  /**
   * Reads entries and rows. A row that a user has written may name an entry whose key is too long to exist; that entry is absent.
   *
   * @throws {ReadBudgetError}
   */
  async readPairs(keys: readonly Uint8Array[]): Promise<(BytePair | undefined)[]> {
    const isOwn = (key: Uint8Array) => hasPrefix(key, this.#entriesPrefix) || hasPrefix(key, this.#rowsPrefix);
    assert(keys.every(isOwn), "a schema change reads only its collection's entries and rows");
    const reader = await this.#access.reader();
    const possible = keys.filter(({ length }) => length <= maxStoredKeyBytes);
    const found = new Map<Uint8Array, BytePair | undefined>();
    for (let from = 0; from < possible.length; from += this.#readsAtOnce) {
      const some = possible.slice(from, from + this.#readsAtOnce);
      for (const [at, pair] of (await reader.readPairs(some)).entries()) {
        found.set(some[at] as Uint8Array, pair);
        this.#readBytes += pair?.value.length ?? 0;
      }
      if (this.#readBytes > readBudgetBytes)
        throw new ReadBudgetError(`a step of a schema change has read more than ${readBudgetBytes} bytes`);
    }
    return keys.map((key) => found.get(key));
  }

  writeRow({ key, name, value }: BufferedWrite): void {
    assert(hasPrefix(key, this.#rowsPrefix), "a schema change writes only its collection's rows");
    this.#access.write(key, value, name);
  }

  writeCatalog(catalog: IndexCatalog): void {
    this.#access.write(indexCatalogKey(this.#collection), encodeCatalog(catalog));
  }

  /** `undefined` ends the schema change. */
  writeSchemaChange(change: SchemaChange | undefined): void {
    this.#access.write(indexJobKey(this.#collection), change && encodeSchemaChange(this.#collection, change));
  }
}

function entriesBehind(collection: string, after: Uint8Array | undefined) {
  const prefix = collectionPrefix(collection);
  const start = after === undefined ? prefix : successorOf(Buffer.concat([prefix, after]));
  return { start, end: prefixEnd(prefix), isReverse: false };
}

async function readState(reader: Pick<PairReader, 'readPairs'>, collection: string): Promise<SchemaState> {
  const [catalog, change] = await reader.readPairs([indexCatalogKey(collection), indexJobKey(collection)]);
  return {
    catalog: decodeCatalog(catalog?.value),
    change: change && decodeSchemaChange(collection, change.value),
    changedAt: change?.commitTs,
  };
}
