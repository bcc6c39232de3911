import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import { indexCatalogKey, keyText, splitEntryKey } from '@flotilla/region';
import { runBounded } from '@flotilla/runtime';
import type {
  BufferedWrite,
  CallTime,
  ClientDependencies,
  IndexUpkeep,
  KeptSchemaVersions,
  OwnWrites,
} from '@flotilla/txn-client';
import { type BytePair, maxReadsUnderWay, SnapshotReader, TransactionError } from '@flotilla/txn-client';
import { decodeCatalog, type IndexCatalog, IndexRows, indexedEntry, stamped } from '@flotilla/txn-format';
import { mismatchIn } from '../entries/index-mismatch.ts';
import { freshReader } from '../entries/timed-call.ts';
import { type ReadPairs, type RowChange, rowWrites } from './row-writes.ts';

/** The indexes of a collection as a client has last read them. */
interface Kept {
  readonly schemaVersion: bigint;
  readonly indexes: readonly IndexRows[];
}

/**
 * Adds the rows of indexes to the transactions of one client. The client takes a collection to have no indexes until a store refuses a
 * write, and then keeps those that it has read until a store refuses again. So no write asks for the indexes first.
 */
export class IndexKeeper implements IndexUpkeep {
  /** For the client's lookups, by collection and name. */
  readonly uniqueIndexes = new Map<string, IndexRows>();
  readonly #deps: () => ClientDependencies;
  /** Only the collections that have indexes. */
  readonly #kept = new Map<string, Kept>();

  constructor(deps: () => ClientDependencies) {
    this.#deps = deps;
  }

  /** Whether a stored key belongs to a collection that is known to have indexes. */
  covers(key: Uint8Array): boolean {
    return this.#kept.size > 0 && this.#kept.has(splitEntryKey(key)?.name ?? '');
  }

  /** Takes in a catalog that was just read. */
  note(collection: string, { generation, indexes }: IndexCatalog): void {
    if (indexes.length === 0) this.#kept.delete(collection);
    else if (this.#kept.get(collection)?.schemaVersion !== BigInt(generation)) {
      const rows = indexes.map((index) => new IndexRows(collection, index));
      this.#kept.set(collection, { schemaVersion: BigInt(generation), indexes: rows });
    }
  }

  async learnFrom(error: unknown, time: CallTime): Promise<boolean> {
    const collection = mismatchIn(error);
    if (collection !== undefined) await this.#read(collection, time);
    return collection !== undefined;
  }

  addRows(writes: OwnWrites, version: bigint, time: CallTime): Promise<KeptSchemaVersions> | undefined {
    if (this.#kept.size === 0) return undefined;
    const byCollection = new Map<string, BufferedWrite[]>();
    for (const write of writes.byKey.values()) {
      const name = splitEntryKey(write.key)?.name ?? '';
      if (this.#kept.has(name) && byCollection.get(name)?.push(write) === undefined) byCollection.set(name, [write]);
    }
    if (byCollection.size === 0) return undefined;
    const reader = new SnapshotReader(version, this.#deps());
    const planning = [...byCollection].map(([name, own]) => this.#plan(name, own, reader, time));
    return Promise.all(planning).then((plans) => {
      const schemaVersions = new Map<string, bigint>();
      for (const { entries, schemaVersion, rows } of plans) {
        for (const { key, value } of [...entries, ...rows]) writes.set(key, value);
        for (const { key } of entries) schemaVersions.set(keyText(key), schemaVersion);
      }
      return schemaVersions;
    });
  }

  /** The time by which the leader of a key lets entries expire. */
  async leaderTimeMs(key: Uint8Array, time: CallTime): Promise<number> {
    const build = (context: kvrpcpb.Context) => kvrpcpb.ReadClockRequest.create({ context });
    const { kvReadClock } = flotillapb.Transactions;
    return (await this.#deps().requests.single('clock', key, kvReadClock, build, time.options)).nowMs;
  }

  async #read(collection: string, time: CallTime): Promise<void> {
    const reader = await freshReader(this.#deps(), time);
    this.note(collection, decodeCatalog(await reader.get(indexCatalogKey(collection), time)));
  }

  /** The writes to one collection with their rows. */
  async #plan(collection: string, own: readonly BufferedWrite[], reader: SnapshotReader, time: CallTime) {
    while (true) {
      const { schemaVersion = 0n, indexes = [] } = this.#kept.get(collection) ?? {};
      try {
        return { schemaVersion, ...(await this.#withRows(indexes, own, reader, time)) };
      } catch (error) {
        if (!(error instanceof TransactionError && ['duplicate', 'invalidArgument'].includes(error.code))) throw error;
        // No store has seen this write, and so none has told that the index in its way is gone.
        await this.#read(collection, time.renewed());
        if (this.#kept.get(collection)?.schemaVersion === schemaVersion) throw error;
      }
    }
  }

  async #withRows(
    indexes: readonly IndexRows[],
    own: readonly BufferedWrite[],
    reader: SnapshotReader,
    time: CallTime,
  ) {
    const formerRows = new Array<readonly RowChange['before'][]>(own.length);
    const readFormer = async ({ key }: BufferedWrite, at: number): Promise<void> => {
      const pair = await reader.getPair(key, time.renewed());
      const entry = pair && indexedEntry(pair);
      formerRows[at] = indexes.map((rows) => rows.rowsOf(entry));
    };
    const [entries] = await Promise.all([this.#withExpiries(own, time), runBounded(own, maxReadsUnderWay, readFormer)]);
    const changes = indexes.map((): RowChange[] => []);
    for (const [at, { key, value }] of entries.entries()) {
      const entry = value && indexedEntry({ key, value });
      for (const [place, rows] of indexes.entries()) {
        changes[place]?.push({ before: formerRows[at]?.[place] ?? [], after: rows.rowsOf(entry) });
      }
    }
    const read = readerOver(entries, reader, time);
    const rows = await Promise.all(indexes.map((index, place) => rowWrites(index, changes[place] ?? [], read)));
    return { entries, rows: rows.flat() };
  }

  /** Turns times to live into expiries here, by a leader's clock, because an entry's rows have to know its expiry. */
  async #withExpiries(own: readonly BufferedWrite[], time: CallTime): Promise<readonly BufferedWrite[]> {
    const mortal = own.find(({ value }) => value !== undefined && stamped(value, 0) !== value);
    if (mortal === undefined) return own;
    const nowMs = await this.leaderTimeMs(mortal.key, time);
    return own.map(({ key, value }) => ({ key, value: value && stamped(value, nowMs) }));
  }
}

/** Reads a snapshot together with a transaction's writes of entries. */
function readerOver(entries: readonly BufferedWrite[], reader: SnapshotReader, time: CallTime): ReadPairs {
  let own: Map<string, BufferedWrite> | undefined;
  return async (keys) => {
    own ??= new Map(entries.map((write) => [keyText(write.key), write]));
    const pairs = new Array<BytePair | undefined>(keys.length);
    await runBounded(keys, maxReadsUnderWay, async (key, at) => {
      const write = own?.get(keyText(key));
      pairs[at] =
        write === undefined ? await reader.getPair(key, time.renewed()) : write.value && { key, value: write.value };
    });
    return pairs;
  };
}
