import type { ClusterRecords } from '@flotilla/archive';
import type { ArchiveCalls } from '@flotilla/archive/calls';
import type { BackupSource, RegionHashReport, StoreReport } from '@flotilla/client';
import type { MachineCaller } from '@flotilla/coordination/program-machine';
import type { flotillapb } from '@flotilla/protocol';
import type { OperatorClient, RegionWithLeader } from '@flotilla/scheduler-client';
import type {
  LoadQuestion,
  LoadView,
  LockDiagnostics,
  PurgeOptions,
  PurgeResult,
  QueueCalls,
  TransactionClient,
} from '@flotilla/transaction';
import type { EntryQueries } from './entry-queries.ts';
import type { RecordLimits } from './load/record-line.ts';
import type { StoredEntry } from './stored-entry.ts';

/** A range of keys; an empty `end` is the end of all keys. */
export interface KeyRange {
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  /** Whether a scan reads the range in descending order. */
  readonly reverse?: boolean | undefined;
}

/** The scheduler's administration calls that commands use. */
export type ClusterOperators = Pick<
  OperatorClient,
  | 'order'
  | 'find'
  | 'cancel'
  | 'listOperators'
  | 'getRegion'
  | 'getRegionAt'
  | 'listRegions'
  | 'listStores'
  | 'listSchedulers'
  | 'changeScheduler'
  | 'explain'
  | 'listSettings'
  | 'changeSettings'
  | 'changeStore'
  | 'changeStoreState'
  | 'listMembers'
  | 'getMembers'
  | 'inherit'
  | 'removeMember'
>;

/** The keys that a command reads and writes: the raw keys of a cluster, or those of one collection. */
export interface KeyAccess {
  readonly clusterId: number;
  readonly limits: RecordLimits;
  /** Only a collection has these. */
  readonly queries?: EntryQueries;
  get(key: Uint8Array, signal?: AbortSignal): Promise<Uint8Array | undefined>;
  /** Only the keys of a collection take `ttlMs`. */
  put(key: Uint8Array, value: Uint8Array, signal?: AbortSignal, ttlMs?: number): Promise<void>;
  /** Puts pairs in batches. @throws {BatchIncompleteError} that tells which failed; after another error any may have. */
  putMany(pairs: readonly StoredEntry[], signal?: AbortSignal): Promise<unknown>;
  delete(key: Uint8Array, signal?: AbortSignal): Promise<void>;
  /** Deletes the keys of the range, also of one without bounds; `onProgress` hears how many so far. */
  deleteRange(range: KeyRange, onProgress: (deleted: number) => void, signal?: AbortSignal): Promise<unknown>;
  /** Pairs of the range in key order, at most `limit` of them, page after page. */
  scanPages(range: KeyRange, limit: number | undefined, signal?: AbortSignal): AsyncIterable<readonly StoredEntry[]>;
}

/** The calls of a command that only reads. */
export type KeyReads = Pick<KeyAccess, 'get' | 'queries' | 'scanPages'>;

/** The keys that a command reads: the raw keys, all collections, or one, maybe with its indexes. */
export type ReadKeys = 'raw' | 'collections' | { readonly collection: string; readonly isByIndex?: boolean };

/** The data of a cluster or of a data directory: the raw keys, and the way to the others. */
export interface DataAccess extends KeyAccess {
  /** Transactions over any keys, and collections; connected when first asked for. */
  transactions(): Promise<TransactionClient<Uint8Array> & QueueCalls>;
}

/** A cluster as the commands see it: its data, the scheduler and the stores' own reports. */
export interface ClusterConnection extends DataAccess {
  /** Each store's status, or the reason why it did not answer. */
  storeReports(signal?: AbortSignal, timeoutMs?: number): Promise<readonly StoreReport[]>;
  /** The calls that all stores have served in the last seconds. */
  load(question: LoadQuestion): Promise<LoadView>;
  /** Every region, in key order, as the scheduler knows it. */
  regions(signal?: AbortSignal): Promise<readonly RegionWithLeader[]>;
  /** The scheduler's administration client, connected on first use. */
  operators(signal?: AbortSignal): Promise<ClusterOperators>;
  /** Asks one store for the hash of its replica of a region. */
  regionHash(
    storeId: number,
    request: flotillapb.RegionHashRequest,
    signal?: AbortSignal,
    timeoutMs?: number,
  ): Promise<RegionHashReport>;
  /** The cluster as a backup reads it. */
  backupSource(signal: AbortSignal): Promise<BackupSource>;
  /** The raw records that underlie keys, transactions and coordination. Connected on first use. */
  records(): Promise<ClusterRecords>;
  /** The calls that start and stop an archive. The caller disposes of them. */
  archiveCalls(): Promise<ArchiveCalls>;
  /** Lists and ends the transactions that hold locks or claims. */
  lockDiagnostics(): Promise<Pick<LockDiagnostics, 'abort' | 'list'>>;
  /** The client of the machines that programs define. */
  machines(): Promise<MachineCaller>;
  /** Removes what is past its lifetime from the files of all stores. */
  purge(options: PurgeOptions): Promise<PurgeResult>;
  close(): Promise<void>;
}
