import { coordinationpb, mvccpb } from '@flotilla/protocol';
import type { MachineBatch, MachineReader } from '@flotilla/raftstore';
import { assert } from '@flotilla/runtime';
import { Accounts } from './accounts.ts';
import { type KeyHistory, KeyIndex, type KeyText, keyOf, type Version } from './key-index.ts';
import { LeaseTable } from './lease-table.ts';
import { PurgeQueue } from './purge-queue.ts';
import { type HistoryEvent, RecentHistory } from './recent-history.ts';
import { leaseKey, revisionKey, serverKey, stateKey } from './record-key.ts';

/** The revision of a store that nothing was written to. Source: etcd. */
export const initialRevision = 1;
/** Seconds of the shortest lease, until a leader has configured another. Source: etcd, with its default election timeout. */
export const initialMinLeaseTtlSeconds = 2;

/** Bytes of the heap for a lease, with the leader's timing of it. Measured on Node.js 20. */
const leaseHeapBytes = 400;

/** The dependencies of a store. */
export interface MvccStoreOptions {
  readonly reader: MachineReader;
  /** Bytes of recent changes to keep in memory, about. */
  readonly recentBytes: number;
  readonly revision?: number;
  readonly compactRevision?: number;
  readonly minLeaseTtlSeconds?: number;
  readonly index?: KeyIndex;
  readonly purgeQueue?: PurgeQueue;
  readonly leases?: LeaseTable;
  readonly accounts?: Accounts;
  readonly server?: coordinationpb.ServerRecord;
  readonly backupId?: Uint8Array;
  readonly isRestoring?: boolean;
}

/**
 * The state of one replica: every key with its changes, in memory but for the values, which are records of the database.
 * Changed by applied commands alone, so that it is the same on every replica.
 */
export class MvccStore {
  readonly index: KeyIndex;
  readonly leases: LeaseTable;
  readonly purgeQueue: PurgeQueue;
  readonly recent: RecentHistory;
  readonly accounts: Accounts;
  readonly #reader: MachineReader;
  #revision: number;
  #compactRevision: number;
  #minLeaseTtlSeconds: number;
  #server: coordinationpb.ServerRecord;
  #backupId: Uint8Array;
  #isRestoring: boolean;
  #isReplaced = false;
  #uncommitted: HistoryEvent[] = [];

  constructor(options: MvccStoreOptions) {
    this.#reader = options.reader;
    this.#revision = options.revision ?? initialRevision;
    this.#compactRevision = options.compactRevision ?? 0;
    this.#minLeaseTtlSeconds = options.minLeaseTtlSeconds ?? initialMinLeaseTtlSeconds;
    this.index = options.index ?? new KeyIndex();
    this.purgeQueue = options.purgeQueue ?? new PurgeQueue();
    this.leases = options.leases ?? new LeaseTable();
    this.accounts = options.accounts ?? new Accounts();
    this.#server = options.server ?? coordinationpb.ServerRecord.create();
    this.#backupId = options.backupId ?? new Uint8Array(0);
    this.#isRestoring = options.isRestoring ?? false;
    this.recent = new RecentHistory(this.#revision, options.recentBytes);
  }

  /** The revision of the last write. */
  get revision(): number {
    return this.#revision;
  }

  /** The changes of the write that is under way. The index and the leases have them already, but readers must not see them. */
  get uncommitted(): HistoryEvent[] {
    return this.#uncommitted;
  }

  /** The revision of the last change in the index, committed or not. */
  get indexedRevision(): number {
    return this.#uncommitted.length === 0 ? this.#revision : this.#revision + 1;
  }

  /** The oldest revision that can be read; 0 before the first compaction. */
  get compactRevision(): number {
    return this.#compactRevision;
  }

  /** An estimate of the memory that keys, their changes and leases need. It follows from the records alone. */
  get heapBytes(): number {
    return this.index.heapBytes + this.leases.size * leaseHeapBytes;
  }

  get minLeaseTtlSeconds(): number {
    return this.#minLeaseTtlSeconds;
  }

  /** The backup that the first records came from; empty for none. */
  get backupId(): Uint8Array {
    return this.#backupId;
  }

  /** Whether more records of the backup are to come. What has come does not show in the store until it is loaded again. */
  get isRestoring(): boolean {
    return this.#isRestoring;
  }

  /** Whether the last record of a backup has come, so that the records have to be loaded. */
  get isReplaced(): boolean {
    return this.#isReplaced;
  }

  /** Whether nothing was ever written. */
  get isNew(): boolean {
    return this.#revision === initialRevision && this.leases.size === 0 && this.accounts.isNew;
  }

  /** The state that servers share beside the data: alarms and planned members. */
  get server(): coordinationpb.ServerRecord {
    return this.#server;
  }

  changeServer(change: Partial<coordinationpb.ServerRecord>, batch: MachineBatch): void {
    this.#server = { ...this.#server, ...change };
    batch.put(serverKey, coordinationpb.ServerRecord.encode(this.#server));
  }

  /** The record of a change, from memory or the database. */
  recordOf(version: Version): Uint8Array {
    if (version.record !== undefined) return version.record;
    const record = this.#reader.getSync(revisionKey(version));
    assert(record !== undefined, 'a change has no record', { revision: version.revision, sub: version.sub });
    return record;
  }

  /** The key as a change left it. */
  keyValueOf(version: Version): mvccpb.KeyValue {
    return mvccpb.KeyValue.decode(this.recordOf(version));
  }

  /** The key as a change left it, without its value; the database is not read. */
  bareKeyValueOf(history: KeyHistory, version: Version): mvccpb.KeyValue {
    return {
      key: keyOf(history.key),
      createRevision: BigInt(version.createRevision),
      modRevision: BigInt(version.revision),
      version: BigInt(version.version),
      value: new Uint8Array(0),
      lease: version.lease,
    };
  }

  /** The keys that are attached to a lease at the store's revision, in no order. */
  keysOfLease(id: bigint): KeyText[] {
    const attached = this.leases.get(id)?.keys;
    if (attached === undefined || this.#uncommitted.length === 0) return [...(attached ?? [])];
    const keys = new Set(attached);
    for (const { key, version, previous } of this.#uncommitted.toReversed()) {
      if (previous?.lease === id) keys.add(key);
      else if (version.lease === id) keys.delete(key);
    }
    return [...keys];
  }

  /** Makes the uncommitted changes the next revision. */
  commit(): void {
    this.#revision += 1;
    this.recent.push({ revision: this.#revision, events: this.#uncommitted });
    this.#uncommitted = [];
  }

  compact(revision: number, batch: MachineBatch): void {
    this.#compactRevision = revision;
    this.#writeState(batch);
  }

  configure(minLeaseTtlSeconds: number, batch: MachineBatch): void {
    this.#minLeaseTtlSeconds = minLeaseTtlSeconds;
    this.#writeState(batch);
  }

  /** Notes how far the restore of a backup has come. `state` is the record that the backup has of this kind. */
  restore(
    backupId: Uint8Array,
    isRestoring: boolean,
    state: coordinationpb.MachineRecord | undefined,
    batch: MachineBatch,
  ): void {
    this.#backupId = backupId;
    this.#isRestoring = isRestoring;
    this.#isReplaced = !isRestoring;
    if (state !== undefined) {
      this.#compactRevision = Number(state.compactRevision);
      this.#minLeaseTtlSeconds = Number(state.minLeaseTtl);
    }
    this.#writeState(batch);
  }

  /** Deletes up to `limit` records that no readable revision needs; returns how many. Records that are gone already need no batch. */
  purge(limit: number, batch: MachineBatch | undefined): number {
    for (let purged = 0; purged < limit; purged += 1) {
      const obsolete = this.purgeQueue.take(this.#compactRevision);
      if (obsolete === undefined) return purged;
      const { history, version } = obsolete;
      this.index.purge(history, version);
      batch?.delete(revisionKey(version));
    }
    return limit;
  }

  /** `index` is that of the log's entry. */
  grantLease(id: bigint, ttlSeconds: number, index: number, batch: MachineBatch): void {
    batch.put(leaseKey(id), coordinationpb.LeaseRecord.encode({ id, ttl: BigInt(ttlSeconds), grantIndex: index }));
    this.leases.add(id, ttlSeconds, index);
  }

  /** Forgets a lease, whose keys have been deleted. */
  removeLease(id: bigint, batch: MachineBatch): void {
    batch.delete(leaseKey(id));
    this.leases.remove(id);
  }

  #writeState(batch: MachineBatch): void {
    batch.put(
      stateKey,
      coordinationpb.MachineRecord.encode({
        compactRevision: BigInt(this.#compactRevision),
        minLeaseTtl: BigInt(this.#minLeaseTtlSeconds),
        backupId: this.#backupId,
        isRestoring: this.#isRestoring,
      }),
    );
  }
}
