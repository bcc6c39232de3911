import { clusterKeyOf, versionKeyOf } from '../key-encoding.ts';
import { laterOf } from '../timestamp.ts';
import type { KeyState } from './known-keys.ts';
import { decodeLock, encodeLock, type Lock, type LockKind } from './lock-record.ts';
import type { RecordChanges } from './record-changes.ts';
import type { RecordReader } from './region-storage.ts';
import { decodeNewest, decodeWrite, encodeNewest, encodeWrite, type Newest, type Write } from './write-record.ts';

/** The outcome of a transaction on a key. */
export type Fate =
  | { readonly type: 'committed'; readonly commit: bigint; readonly write: Write }
  | { readonly type: 'rolledBack' }
  | { readonly type: 'unknown' };

/** A write record with the timestamp that it lies at. */
export interface CommittedWrite {
  readonly commit: bigint;
  readonly write: Write;
}

/** Values up to this many bytes live in lock and write records, which saves a record of their own. */
const maxInlineValueBytes = 1024;

const committedKinds: Readonly<Record<LockKind, Write['kind']>> = {
  put: 'put',
  delete: 'delete',
  lock: 'lock',
  pessimistic: 'lock',
};

/** All records of one key, read when they are needed and changed together with those of other keys. Used for one request. */
export class KeyRecords {
  /** As the user has it. */
  readonly key: Uint8Array;
  /** The key's `keyText`. */
  readonly name: string;
  readonly #clusterKey: Uint8Array;
  readonly #reader: RecordReader;
  #lock: Lock | undefined | 'unread';
  #newest: Newest | undefined;

  /** `known` saves reading the lock and the pointer to the newest records. */
  constructor(key: Uint8Array, name: string, reader: RecordReader, known: KeyState | undefined) {
    this.name = name;
    this.#newest = known;
    this.#lock = known === undefined ? 'unread' : known.lock && decodeLock(known.lock);
    this.key = key;
    this.#clusterKey = clusterKeyOf(key);
    this.#reader = reader;
  }

  get lock(): Lock | undefined {
    if (this.#lock === 'unread') {
      const record = this.#reader.get('lock', this.#clusterKey);
      this.#lock = record === undefined ? undefined : decodeLock(record);
    }
    return this.#lock;
  }

  get newest(): Newest {
    this.#newest ??= decodeNewest(this.#reader.get('write', this.#clusterKey));
    return this.#newest;
  }

  /** The transaction's own lock on the key. */
  lockOf(start: bigint): Lock | undefined {
    return this.lock?.start === start ? this.lock : undefined;
  }

  /** The write record at a commit timestamp, or at the start timestamp of a rollback. */
  writeAt(commit: bigint): Write | undefined {
    const record = this.#reader.get('write', versionKeyOf(this.#clusterKey, commit));
    return record === undefined ? undefined : decodeWrite(record);
  }

  /** The newest put or delete with a commit up to `timestamp`. */
  newestDataUpTo(timestamp: bigint): CommittedWrite | undefined {
    for (const found of this.#writes()) if (found.commit <= timestamp && found.write.kind !== 'lock') return found;
    return undefined;
  }

  fateOf(start: bigint): Fate {
    // A commit is later than its start, and records are in the order of their commits.
    if (this.newest.commit > start) {
      for (const { commit, write } of this.#writes(start)) {
        if (write.start === start) return { type: 'committed', commit, write };
      }
    }
    if (this.newest.rollback < start) return { type: 'unknown' };
    const there = this.writeAt(start);
    const isRolledBack = there?.hidesRollback === true || there?.kind === 'rollback';
    return { type: isRolledBack ? 'rolledBack' : 'unknown' };
  }

  /** The value that a put has written. */
  valueOf({ start, value }: Write): Uint8Array {
    return value ?? this.#reader.get('default', versionKeyOf(this.#clusterKey, start)) ?? noBytes;
  }

  /** Locks the key; the value of a put comes with it. */
  putLock(changes: RecordChanges, lock: Lock): void {
    const { value } = lock;
    const isInline = value === undefined || value.length <= maxInlineValueBytes;
    if (!isInline) changes.put('default', versionKeyOf(this.#clusterKey, lock.start), value);
    const record = encodeLock(isInline ? lock : { ...lock, value: undefined });
    changes.put('lock', this.#clusterKey, record);
    if (this.#newest === undefined) return;
    const { commit, rollback } = this.#newest;
    changes.states.push({ name: this.name, commit, rollback, lock: record });
  }

  /** Ends a lock with a record of the commit. */
  commitLock(changes: RecordChanges, lock: Lock, commit: bigint): void {
    this.deleteLock(changes);
    this.#commit(changes, committedKinds[lock.kind], lock.start, commit, lock.value);
  }

  /** Commits what was never locked, or only pessimistically. */
  commitAtOnce(
    changes: RecordChanges,
    { kind, start, value }: Pick<Lock, 'kind' | 'start' | 'value'>,
    commit: bigint,
  ): void {
    const isInline = value === undefined || value.length <= maxInlineValueBytes;
    if (!isInline) changes.put('default', versionKeyOf(this.#clusterKey, start), value);
    this.#commit(changes, committedKinds[kind], start, commit, isInline ? value : undefined);
  }

  deleteLock(changes: RecordChanges): void {
    changes.delete('lock', this.#clusterKey);
  }

  /** Removes what the transaction has left on the key, and keeps it from coming back. */
  undo(changes: RecordChanges, start: bigint): void {
    if (this.lockOf(start) !== undefined) this.deleteLock(changes);
    const valueKey = versionKeyOf(this.#clusterKey, start);
    if (this.#reader.get('default', valueKey) !== undefined) changes.delete('default', valueKey);
    const there = this.newest.commit < start ? undefined : this.writeAt(start);
    const write: Write =
      there === undefined || there.kind === 'rollback'
        ? { kind: 'rollback', start, hidesRollback: false, previous: 0n, value: undefined }
        : { ...there, hidesRollback: true };
    changes.put('write', versionKeyOf(this.#clusterKey, start), encodeWrite(write));
    this.#putNewest(changes, { ...this.newest, rollback: laterOf(this.newest.rollback, start) });
  }

  #commit(
    changes: RecordChanges,
    kind: Write['kind'],
    start: bigint,
    commit: bigint,
    value: Uint8Array | undefined,
  ): void {
    const { newest } = this;
    // A computed commit timestamp may be the start of another transaction that was rolled back here.
    const hidesRollback = newest.rollback >= commit && this.writeAt(commit)?.kind === 'rollback';
    let previous = newest.commit;
    if (commit < newest.commit) {
      // Out of order, which no client of ours does: it takes its place among the others.
      const next = this.#oldestAfter(commit);
      previous = next.write.previous;
      const key = versionKeyOf(this.#clusterKey, next.commit);
      changes.put('write', key, encodeWrite({ ...next.write, previous: commit }));
    } else {
      const committed = { name: this.name, commit, rollback: newest.rollback, lock: undefined };
      this.#putNewest(changes, committed);
      changes.states.push(committed);
    }
    const write = { kind, start, hidesRollback, previous, value };
    changes.put('write', versionKeyOf(this.#clusterKey, commit), encodeWrite(write));
  }

  #putNewest(changes: RecordChanges, newest: Newest): void {
    changes.put('write', this.#clusterKey, encodeNewest(newest));
  }

  #oldestAfter(commit: bigint): CommittedWrite {
    let oldest: CommittedWrite | undefined;
    for (const found of this.#writes(commit)) oldest = found;
    return oldest as CommittedWrite;
  }

  /** Records that are no rollbacks with a commit after `after`, newest first. */
  *#writes(after = 0n): Generator<CommittedWrite> {
    let { commit } = this.newest;
    while (commit > after) {
      const write = this.writeAt(commit);
      if (write === undefined) return;
      yield { commit, write };
      commit = write.previous;
    }
  }
}

const noBytes = new Uint8Array(0);
