import { types } from 'node:util';
import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import { collectionOfEntry, endsAfter, indexCatalogKey, indexRowsPrefix, keyText, prefixEnd } from '@flotilla/region';
import { runBounded } from '@flotilla/runtime';
import type {
  BufferedWrite,
  CallTime,
  ClientDependencies,
  CommitBasis,
  IndexUpkeep,
  KeptSchemaVersions,
  OwnWrites,
} from '@flotilla/txn-client';
import { type BytePair, maxReadsUnderWay, PreconditionError, TransactionError } from '@flotilla/txn-client';
import {
  clusterKeyOf,
  decodeCatalog,
  encodeCatalog,
  hasTimeToLive,
  type IndexCatalog,
  type IndexedEntry,
  IndexRows,
  indexedEntry,
  markedVersion,
  type RowsFormat,
  type StoredIndex,
  unnotedTraitsOf,
  withFixedExpiry,
} from '@flotilla/txn-format';
import { mismatchIn } from '../entries/index-mismatch.ts';
import { freshReader } from '../entries/timed-call.ts';
import { EntryChanges, type RowCount } from './entry-changes.ts';
import { type ReadPairs, rowWrites } from './row-writes.ts';
import type { KnownIndex } from './unique-lookup.ts';

/** The indexes of a collection as a client has last read them. */
interface Kept {
  readonly schemaVersion: bigint;
  indexes: readonly IndexRows[];
  /** Keys of the cluster: the catalog, which comes before the entries, and one behind all rows. */
  readonly first: Uint8Array;
  readonly last: Uint8Array;
  /** How many more writes have to find their entries new before the client assumes that again. */
  newPutsNeeded: number;
  /** As the catalog has them. An index becomes ready, and gets traits, without a new schema version. */
  stored: readonly StoredIndex[];
}

type EntryWrite = Required<BufferedWrite>;

/** The refusals that an index can cause. */
const refusalsByIndexes = ['duplicate', 'invalidArgument', 'transactionTooLarge'];
const noIndexes: readonly StoredIndex[] = [];
const newPutsAfterOverwrite = 3;
/** A leader is not asked for the rows of a value whose bytes, once for each index, are more than this. It might refuse the work. */
const maxLeaderBytes = 256 * 1024;

/**
 * Adds the rows of indexes to the transactions of one client. The client takes a collection to have no indexes until a store refuses a
 * write, and then keeps those that it has read until a store refuses again. So no write asks for the indexes first.
 */
export class IndexMaintainer implements IndexUpkeep {
  /** For the client's lookups, by collection and name. */
  readonly knownIndexes = new Map<string, KnownIndex>();
  readonly #deps: () => ClientDependencies;
  /** Only the collections that have indexes. */
  readonly #kept = new Map<string, Kept>();

  constructor(deps: () => ClientDependencies) {
    this.#deps = deps;
  }

  /** Whether a stored key belongs to a collection that is known to have indexes. */
  covers(key: Uint8Array): boolean {
    return this.#keptFor(key) !== undefined;
  }

  /** The schema version that a `clear` names for a stored key's collection, if that is known to have indexes. */
  schemaVersionOf(key: Uint8Array): bigint | undefined {
    const kept = this.#keptFor(key);
    return kept && namedVersionOf(kept.schemaVersion, kept.indexes);
  }

  /** The most rows that a stored entry has in the known indexes. */
  rowCountOf(pair: BytePair): number {
    let count = 0;
    let entry: IndexedEntry | undefined;
    for (const rows of this.#keptFor(pair.key)?.indexes ?? []) {
      if (rows.eachAt >= 0) entry ??= indexedEntry(pair);
      count += rows.eachAt < 0 ? 1 : rows.rowsOf(entry).length;
    }
    return count;
  }

  /** The schema version with which a single write or a patch asks its leader for the rows; `undefined` unless one region holds the whole collection. */
  versionForLeader(key: Uint8Array, valueBytes: number): bigint | undefined {
    const kept = this.#keptFor(key);
    if (kept === undefined || valueBytes * kept.indexes.length > maxLeaderBytes) return undefined;
    const region = this.#deps().requests.knownRegionOf(kept.first);
    const isWhole = region !== undefined && endsAfter(region, kept.last);
    return isWhole ? namedVersionOf(kept.schemaVersion, kept.indexes) : undefined;
  }

  versionForPatch(key: Uint8Array, writes: OwnWrites): bigint | undefined {
    const kept = this.#keptFor(key);
    if (kept === undefined) return 0n;
    // A put may take a unique field that a patch gives up, which only one who works out the rows of both can tell.
    const isUnique = kept.indexes.some(({ index }) => index.unique);
    if (isUnique && writes.writes().some((write) => this.#keptFor(write.key) === kept)) return undefined;
    return this.versionForLeader(key, 0);
  }

  /** Whether the client's latest puts to the collection of a stored key have all made new entries. */
  expectsNewEntry(key: Uint8Array): boolean {
    return this.#keptFor(key)?.newPutsNeeded === 0;
  }

  /** Takes in whether a put has found its entry new. */
  noteFormer(key: Uint8Array, isNew: boolean): void {
    const kept = this.#keptFor(key);
    if (kept !== undefined) kept.newPutsNeeded = isNew ? Math.max(0, kept.newPutsNeeded - 1) : newPutsAfterOverwrite;
  }

  /** The indexes of a collection as the client has last read them. */
  storedIndexesOf(collection: string): readonly StoredIndex[] {
    return this.#kept.get(collection)?.stored ?? noIndexes;
  }

  /** Reads the catalog of a collection, and takes it in. */
  async readCatalog(collection: string, time: CallTime): Promise<IndexCatalog> {
    const reader = await freshReader(this.#deps(), time);
    const catalog = decodeCatalog(await reader.get(indexCatalogKey(collection), time));
    this.note(collection, catalog);
    return catalog;
  }

  /** Takes in a catalog that was just read. */
  note(collection: string, { generation, indexes }: IndexCatalog): void {
    const kept = this.#kept.get(collection);
    const rows = indexes.map((index) => new IndexRows(collection, index));
    if (indexes.length === 0) this.#kept.delete(collection);
    else if (kept?.schemaVersion === BigInt(generation)) [kept.stored, kept.indexes] = [indexes, rows];
    else {
      const first = clusterKeyOf(indexCatalogKey(collection));
      const last = clusterKeyOf(prefixEnd(indexRowsPrefix(collection)));
      this.#kept.set(collection, {
        schemaVersion: BigInt(generation),
        indexes: rows,
        first,
        last,
        newPutsNeeded: 0,
        stored: indexes,
      });
    }
  }

  async learnFrom(error: unknown, time: CallTime): Promise<boolean> {
    if (error instanceof PreconditionError && error.key !== undefined) this.noteFormer(error.key, false);
    const collection = mismatchIn(error);
    if (collection !== undefined) await this.readCatalog(collection, time);
    return collection !== undefined;
  }

  addRows(writes: OwnWrites, basisOf: () => CommitBasis, time: CallTime): Promise<KeptSchemaVersions> | undefined {
    if (this.#kept.size === 0) return undefined;
    const byCollection = new Map<string, EntryWrite[]>();
    for (const write of writes.writes()) {
      const name = collectionOfEntry(write.key) ?? '';
      if (this.#kept.has(name) && byCollection.get(name)?.push(write) === undefined) byCollection.set(name, [write]);
    }
    if (byCollection.size === 0) return undefined;
    const basis = basisOf();
    const count: RowCount = { keys: 0, bytes: 0 };
    const changesIn = (indexes: readonly IndexRows[]) => new EntryChanges(indexes, writes, count);
    const planning = [...byCollection].map(([name, own]) => this.#plan(name, own, changesIn, basis, time));
    return Promise.all(planning).then((plans) => {
      const schemaVersions = new Map<string, bigint>();
      for (const { entries, schemaVersion, rows } of plans) {
        for (const entry of entries) {
          const { key, name, value } = entry;
          if (writes.writeOf(name) !== entry) writes.set(key, value, name);
          schemaVersions.set(name, schemaVersion);
        }
        for (const { key, name, value } of rows) writes.set(key, value, name);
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

  #keptFor(key: Uint8Array): Kept | undefined {
    return this.#kept.size === 0 ? undefined : this.#kept.get(collectionOfEntry(key) ?? '');
  }

  /** The writes to one collection with their rows. */
  async #plan(
    collection: string,
    own: readonly EntryWrite[],
    changesIn: (indexes: readonly IndexRows[]) => EntryChanges,
    basis: CommitBasis,
    time: CallTime,
  ) {
    while (true) {
      const { schemaVersion = 0n, indexes = [] } = this.#kept.get(collection) ?? {};
      const changes = changesIn(indexes);
      try {
        const entries = await this.#addChanges(changes, own, basis, time);
        const source = { read: readerOver(entries, basis, time), preconditions: basis.preconditions };
        const rows = rowWrites(changes.indexes, source);
        const writes = types.isPromise(rows) ? await rows : rows;
        if (changes.indexes.some(({ added, rows }) => unnotedTraitsOf(rows, added) !== undefined))
          writes.push(...(await this.#noteTraits(collection, changes, basis, time)));
        return { schemaVersion: namedVersionOf(schemaVersion, indexes), entries, rows: writes };
      } catch (error) {
        if (!(error instanceof TransactionError && refusalsByIndexes.includes(error.code))) throw error;
        // No store has seen this write, and so none has told that the index in its way is gone.
        await this.readCatalog(collection, time.renewed());
        if (this.#kept.get(collection)?.schemaVersion === schemaVersion) throw error;
        changes.discard();
      }
    }
  }

  /** The write that notes the traits of new rows in the catalog, unless another transaction has done so. */
  async #noteTraits(collection: string, changes: EntryChanges, basis: CommitBasis, time: CallTime) {
    const key = indexCatalogKey(collection);
    const catalog = decodeCatalog((await readStored(basis, [key], time))[0]?.value);
    if (this.#kept.get(collection)?.schemaVersion === BigInt(catalog.generation)) this.note(collection, catalog);
    let { indexes } = catalog;
    for (const { added, rows } of changes.indexes) {
      // An index that is newer than the snapshot has made a newer catalog, with which the write then conflicts.
      const index = indexes.find(({ id }) => id === rows.index.id) ?? rows.index;
      const traits = unnotedTraitsOf(new IndexRows(collection, index), added);
      if (traits !== undefined) indexes = indexes.map((one) => (one === index ? { ...one, ...traits } : one));
    }
    return indexes === catalog.indexes ? [] : [{ key, value: encodeCatalog({ ...catalog, indexes }) }];
  }

  /** The entries that the writes replace, as far as those were found or can be assumed, and the positions of the other writes. */
  #knownEntries(own: readonly EntryWrite[], { foundEntry, mayHaveFound, preconditions }: CommitBasis) {
    const unknown: number[] = [];
    let expectsNew: boolean | undefined;
    const former = own.map(({ key, name, value }, at): BytePair | undefined => {
      const assumed = preconditions?.get(name);
      if (assumed !== undefined) return assumed.pair;
      const found = foundEntry?.(name);
      if (found !== undefined) return found;
      expectsNew ??= this.expectsNewEntry(key);
      const seemsNew = value !== undefined && expectsNew && mayHaveFound?.(key) !== true;
      if (preconditions !== undefined && seemsNew) preconditions.add(key, undefined, name);
      else unknown.push(at);
      return undefined;
    });
    return { former, unknown };
  }

  /**
   * Adds the change that each write makes, and resolves with the writes as they are to be stored. The former entries are read in parts and not
   * kept, because they may be large.
   */
  async #addChanges(
    changes: EntryChanges,
    own: readonly EntryWrite[],
    basis: CommitBasis,
    time: CallTime,
  ): Promise<readonly EntryWrite[]> {
    const { former, unknown } = this.#knownEntries(own, basis);
    const expiring = this.#withExpiries(own, time);
    let next = 0;
    const addUpTo = (end: number, entries: readonly EntryWrite[]): void => {
      for (; next < end; next += 1) {
        const { key, value } = entries[next] as BufferedWrite;
        changes.add(former[next], value && { key, value });
        former[next] = undefined;
      }
    };
    let arePutsNew: boolean | undefined;
    for (let from = 0; from < unknown.length; from += maxReadsUnderWay) {
      const part = unknown.slice(from, from + maxReadsUnderWay);
      const keys = part.map((at) => (own[at] as BufferedWrite).key);
      const [entries, pairs] = await Promise.all([expiring, readStored(basis, keys, time)]);
      for (const [place, at] of part.entries()) {
        former[at] = pairs[place];
        if (own[at]?.value !== undefined) arePutsNew = arePutsNew !== false && pairs[place] === undefined;
        addUpTo(at + 1, entries);
      }
    }
    if (arePutsNew !== undefined) this.noteFormer((own[0] as BufferedWrite).key, arePutsNew);
    const entries = await expiring;
    addUpTo(own.length, entries);
    return entries;
  }

  /** Turns times to live into expiries here, by a leader's clock, because an entry's rows have to know its expiry. */
  async #withExpiries(own: readonly EntryWrite[], time: CallTime): Promise<readonly EntryWrite[]> {
    const mortal = own.find(({ value }) => value && hasTimeToLive(value));
    if (mortal === undefined) return own;
    const nowMs = await this.leaderTimeMs(mortal.key, time);
    return own.map(({ key, name, value }) => ({ key, name, value: value && withFixedExpiry(value, nowMs) }));
  }
}

/** The schema version as every request names it. Without the mark, a leader takes the client for one of an earlier release. */
function namedVersionOf(schemaVersion: bigint, indexes: readonly IndexRows[]): bigint {
  return markedVersion(schemaVersion, Math.max(3, ...indexes.map(({ format }) => format)) as RowsFormat);
}

/** Only a reader that a program has supplied can lack `getPairs`. */
function readStored({ reader }: CommitBasis, keys: readonly Uint8Array[], time: CallTime): ReturnType<ReadPairs> {
  if (reader.getPairs !== undefined) return reader.getPairs(keys, () => time.renewed());
  const pairs = new Array<BytePair | undefined>(keys.length);
  return runBounded(keys, maxReadsUnderWay, async (key, at) => {
    pairs[at] = await reader.getPair(key, time.renewed());
  }).then(() => pairs);
}

/** Reads a snapshot together with a transaction's writes of entries. */
function readerOver(entries: readonly EntryWrite[], basis: CommitBasis, time: CallTime): ReadPairs {
  let own: Map<string, BufferedWrite> | undefined;
  return async (keys) => {
    own ??= new Map(entries.map((write) => [write.name, write]));
    const writes = keys.map((key) => own?.get(keyText(key)));
    const unwritten = keys.filter((_, at) => writes[at] === undefined);
    const stored = await readStored(basis, unwritten, time);
    let next = 0;
    return writes.map((write) =>
      write === undefined ? stored[next++] : write.value && { key: write.key, value: write.value },
    );
  };
}
