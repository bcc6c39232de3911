import { isEntryKey } from '@flotilla/region';
import { assert } from '@flotilla/runtime';
import { expiryOf, laterOf, maxTimestamp, type StoredEntry, versionKeyOf } from '@flotilla/txn-format';
import type { RecordReader } from '../region-storage.ts';
import { decodeMark, encodeMark, markKeyOf } from './expiry-mark.ts';
import { irregular } from './garbage.ts';
import { KeyVersions } from './key-versions.ts';
import { decodeLock, encodeLock, type Lock, type LockKind } from './lock-record.ts';
import type { RecordChanges } from './record-changes.ts';
import { decodeWrite, encodeWrite, isData, type Newest, type Version, type Write } from './write-record.ts';

/** The outcome of a transaction on a key. */
export type Fate =
  | { readonly type: 'committed'; readonly commit: bigint }
  | { readonly type: 'rolledBack' }
  | { readonly type: 'unknown' };

/** How a request finds the versions of keys without reading each. */
export interface Histories {
  /** Whether garbage collection no longer passes the heads of the region. */
  readonly isConverted: boolean;
  /** False for a key that the leader knows to have no lock. */
  mayBeLocked(name: string): boolean;
  /** The most records of a key that a request reads one by one, which holds up the store's thread. */
  readonly maxWalkedVersions: number;
  /** The commit timestamp of the transaction that began at `start`, among the records up to `upTo`; 0 for none. */
  commitAmongOlder(clusterKey: Uint8Array, start: bigint, upTo: bigint): bigint;
  /** Hears of a commit that is not the key's newest, which an earlier search may have missed. */
  noteCommitAmongOlder(clusterKey: Uint8Array, start: bigint): void;
}

/** Values up to this many bytes live in lock and write records, which saves a record of their own. */
export const maxInlineValueBytes = 1024;

const committedKinds: Readonly<Record<LockKind, Write['kind']>> = {
  put: 'put',
  delete: 'delete',
  lock: 'lock',
  pessimistic: 'lock',
};

/**
 * All records of one key, read when they are needed and changed together with those of other keys. Used for one request.
 *
 * Invariant: a key has one lock at most, and while it has one, no other transaction locks or commits the key.
 */
export class KeyRecords {
  /** As the user has it. */
  readonly key: Uint8Array;
  /** The key's `keyText`. */
  readonly name: string;
  /** Whether the key is an entry of a collection. */
  readonly isEntry: boolean;
  readonly #versions: KeyVersions;
  readonly #reader: RecordReader;
  readonly #histories: Histories;
  #lock: Lock | undefined | 'unread';
  /** The record that `writeAt` has decoded last. A step asks for the newest one several times. */
  #lastRecord: Uint8Array | undefined;
  #lastWrite: Write | undefined;
  /** The newest commits by their starts, as far as `fateOf` has read them, and the commit that it would read next. */
  #walk: { readonly commits: Map<bigint, bigint>; count: number; next: bigint } | undefined;

  /** `head`, which may be `noHead`, saves reading the head. */
  constructor(key: Uint8Array, name: string, reader: RecordReader, histories: Histories, head?: Uint8Array) {
    this.name = name;
    this.#versions = new KeyVersions(key, name, reader, head);
    // Every key that has a lock has a head.
    this.#lock = head?.length === 0 ? undefined : 'unread';
    this.key = key;
    this.isEntry = isEntryKey(key);
    this.#reader = reader;
    this.#histories = histories;
  }

  get clusterKey(): Uint8Array {
    return this.#versions.clusterKey;
  }

  /** See `KeyVersions.loadedHead`. */
  get loadedHead(): Uint8Array | undefined {
    return this.#versions.loadedHead;
  }

  get lock(): Lock | undefined {
    if (this.#lock === 'unread') {
      const record = this.#histories.mayBeLocked(this.name) ? this.#reader.get('lock', this.clusterKey) : undefined;
      this.#lock = record === undefined ? undefined : decodeLock(record);
    }
    return this.#lock;
  }

  get newest(): Newest {
    return this.#versions.newest;
  }

  /** The transaction's own lock on the key. */
  lockOf(start: bigint): Lock | undefined {
    return this.lock?.start === start ? this.lock : undefined;
  }

  /** The write record at a commit timestamp, or at the start timestamp of a rollback. */
  writeAt(commit: bigint): Write | undefined {
    const record = this.#versions.recordAt(commit);
    if (record !== this.#lastRecord) {
      this.#lastWrite = record && decodeWrite(record);
      this.#lastRecord = record;
    }
    return this.#lastWrite;
  }

  /** The newest put or delete with a commit up to `timestamp`. */
  newestDataUpTo(timestamp: bigint): Version | undefined {
    for (let at = this.newest.commit; at > 0n;) {
      const write = this.writeAt(at);
      if (write === undefined) break;
      if (at <= timestamp && isData(write.kind)) return { at, write };
      at = write.lastData ?? write.previous;
    }
    return undefined;
  }

  /** The latest committed state of the key, whatever lock it has. */
  get stored(): StoredEntry | undefined {
    const found = this.newestDataUpTo(maxTimestamp);
    if (found?.write.kind !== 'put') return undefined;
    return { value: this.valueOf(found.write), commit: found.at, start: found.write.start };
  }

  /** The put or delete that a record follows. Garbage collection keeps such a put for as long as the record lies after the safe point. */
  dataBefore({ previous }: Write): Write | undefined {
    for (let at = previous; at > 0n;) {
      const write = this.writeAt(at);
      if (write === undefined || isData(write.kind)) return write;
      at = write.lastData ?? write.previous;
    }
    return undefined;
  }

  /** The records that are no rollbacks with a commit after `after`, newest first. Each costs a read. */
  versionsAfter(after: bigint): Iterable<Version> {
    return this.#writes(after);
  }

  /** Whether so many records are newer than `timestamp` that they should not be read one by one. */
  isFarBack(timestamp: bigint): boolean {
    if (this.newest.commit <= timestamp) return false;
    let walked = 0;
    for (const _ of this.#writes(timestamp)) {
      walked += 1;
      if (walked >= this.#histories.maxWalkedVersions) return true;
    }
    return false;
  }

  /** A caller who knows that the transaction is not committed spares the search among all later versions. */
  fateOf(start: bigint, mayBeCommitted = true): Fate {
    // A commit is later than its start.
    const commit = mayBeCommitted && this.newest.commit > start ? this.#commitOf(start) : 0n;
    if (commit > 0n) return { type: 'committed', commit };
    if (this.newest.rollback < start) return unknownFate;
    const there = this.writeAt(start);
    const isRolledBack = there?.hidesRollback === true || there?.kind === 'rollback';
    return { type: isRolledBack ? 'rolledBack' : 'unknown' };
  }

  /** The value that a put has written. */
  valueOf({ start, value }: Pick<Write, 'start' | 'value'>): Uint8Array {
    return value ?? this.#reader.get('default', versionKeyOf(this.clusterKey, start)) ?? noBytes;
  }

  /** Locks the key; the value of a put comes with it. */
  putLock(changes: RecordChanges, lock: Lock): void {
    this.#take(changes, lock.start, committedKinds[lock.kind]);
    if (this.lock === undefined && this.newest.commit === 0n && this.newest.rollback === 0n) {
      // Scans find a key by this record, also before its first commit.
      this.#versions.putHead(changes);
    }
    if (lock.kind === 'delete') this.#askForRoom(changes);
    const { value } = lock;
    const isInline = value === undefined || value.length <= maxInlineValueBytes;
    if (!isInline) changes.put('default', versionKeyOf(this.clusterKey, lock.start), value);
    changes.put('lock', this.clusterKey, encodeLock(isInline ? lock : { ...lock, value: undefined }));
    changes.locked.push(this.name);
    if (isData(committedKinds[lock.kind])) {
      changes.entries.push({ type: 'locked', name: this.name, start: lock.start });
    }
  }

  /** Ends a lock with a record of the commit. */
  commitLock(changes: RecordChanges, lock: Lock, commit: bigint): void {
    this.deleteLock(changes);
    this.#commit(changes, this.#noteCommit(changes, lock, commit), lock.start, commit, lock.value);
  }

  /** Commits what was never locked, or only pessimistically. */
  commitAtOnce(changes: RecordChanges, content: Pick<Lock, 'kind' | 'start' | 'value'>, commit: bigint): void {
    const { kind, start, value } = content;
    const isInline = value === undefined || value.length <= maxInlineValueBytes;
    if (!isInline) changes.put('default', versionKeyOf(this.clusterKey, start), value);
    if (kind === 'delete') this.#askForRoom(changes);
    const committed = this.#noteCommit(changes, content, commit);
    this.#commit(changes, committed, start, commit, isInline ? value : undefined);
  }

  /**
   * Commits a write that the leader has decided itself: a value, or a deletion of an entry that is there. Further such writes to
   * the key may follow in the same step.
   */
  commitEntry(changes: RecordChanges, start: bigint, commit: bigint, value: Uint8Array | 'delete' | 'expire'): void {
    const put = typeof value === 'string' ? undefined : value;
    const isInline = put === undefined || put.length <= maxInlineValueBytes;
    if (!isInline) changes.put('default', versionKeyOf(this.clusterKey, start), put);
    if (value === 'delete') this.#askForRoom(changes);
    this.#noteEntry(changes, commit, put, value === 'expire');
    this.#commit(changes, put ? 'put' : 'delete', start, commit, isInline ? put : undefined, value === 'expire');
  }

  /** A deletion asks when it begins. Its commit never waits, since garbage collection would wait for it; nor does an expiry, as reads would. */
  #askForRoom(changes: RecordChanges): void {
    changes.needsRoom ||= this.#versions.isBulky;
  }

  /** The expiry that the entry's mark names. */
  get markedExpiry(): number | undefined {
    const mark = this.#reader.get('lock', markKeyOf(this.clusterKey));
    return mark && decodeMark(mark);
  }

  /** Deletes the head, whatever it holds. */
  deleteHead(changes: RecordChanges): void {
    this.#versions.deleteHead(changes);
  }

  deleteMark(changes: RecordChanges): void {
    changes.delete('lock', markKeyOf(this.clusterKey));
  }

  /** The kind of a commit's record. The deletion of an absent entry is no change, and watchers must not hear of one. */
  #noteCommit(changes: RecordChanges, lock: Pick<Lock, 'kind' | 'start' | 'value'>, commit: bigint): Write['kind'] {
    const kind = committedKinds[lock.kind];
    if (!isData(kind)) return kind;
    if (!this.isEntry) {
      changes.entries.push({ type: 'changed', name: this.name, commit, expiresAtMs: undefined });
      return kind;
    }
    if (kind === 'delete' && this.newestDataUpTo(commit)?.write.kind !== 'put') return 'lock';
    this.#noteEntry(changes, commit, kind === 'put' ? this.valueOf(lock) : undefined);
    return kind;
  }

  #noteEntry(changes: RecordChanges, commit: bigint, value: Uint8Array | undefined, isExpiry = false): void {
    const expiresAtMs = value && expiryOf(value);
    if (expiresAtMs !== undefined) changes.put('lock', markKeyOf(this.clusterKey), encodeMark(expiresAtMs));
    else if (isExpiry || (value === undefined && this.#hasMark(commit))) this.deleteMark(changes);
    changes.entries.push({ type: 'changed', name: this.name, commit, expiresAtMs });
  }

  /** Only a put with an expiry leaves a mark. So the deletion of a key's first version mostly needs no read. */
  #hasMark(commit: bigint): boolean {
    const former = this.newestDataUpTo(commit)?.write;
    const isUnmarked = former?.previous === 0n && former.value !== undefined && expiryOf(former.value) === undefined;
    return !isUnmarked && this.markedExpiry !== undefined;
  }

  deleteLock(changes: RecordChanges): void {
    assert(this.lock !== undefined, 'only a lock that is there is ended');
    changes.delete('lock', this.clusterKey);
    changes.unlocked.push(this.name);
    changes.entries.push({ type: 'unlocked', name: this.name });
  }

  /** Ends a lock that leaves no version. Where garbage collection would not find a head without versions, the head goes too. */
  releaseLock(changes: RecordChanges): void {
    this.deleteLock(changes);
    if (this.newest.commit > 0n || this.newest.rollback > 0n) return;
    if (this.#histories.isConverted) this.#versions.deleteHead(changes);
    else {
      changes.needsPassOfHeads = true;
      // A pass that is under way may be beyond the key.
      changes.leave(irregular(this.clusterKey, 0n));
    }
  }

  /** Removes what the transaction has left on the key, and keeps it from coming back. */
  undo(changes: RecordChanges, start: bigint): void {
    if (this.lockOf(start) !== undefined) this.deleteLock(changes);
    const valueKey = versionKeyOf(this.clusterKey, start);
    if (this.#reader.get('default', valueKey) !== undefined) changes.delete('default', valueKey);
    const there = this.newest.commit < start ? undefined : this.writeAt(start);
    const write: Write =
      there === undefined || there.kind === 'rollback'
        ? { kind: 'rollback', start, hidesRollback: false, previous: 0n, value: undefined }
        : { ...there, hidesRollback: true };
    this.#versions.put(changes, start, encodeWrite(write));
    this.#versions.setNewest(changes, { commit: this.newest.commit, rollback: laterOf(this.newest.rollback, start) });
  }

  /** Every lock and every commit passes here. */
  #take(changes: RecordChanges, start: bigint, kind: Write['kind']): void {
    const { lock } = this;
    assert(lock === undefined || lock.start === start, "a transaction does not write past another's lock");
    if (lock === undefined || (lock.kind === 'pessimistic' && isData(kind))) changes.taken.push(this);
  }

  #commit(
    changes: RecordChanges,
    kind: Write['kind'],
    start: bigint,
    commit: bigint,
    value: Uint8Array | undefined,
    isExpiry = false,
  ): void {
    this.#take(changes, start, kind);
    this.#walk = undefined;
    const { newest } = this;
    // A computed commit timestamp may be the start of another transaction that was rolled back here.
    const hidesRollback = newest.rollback >= commit && this.writeAt(commit)?.kind === 'rollback';
    const lastData = kind === 'lock' ? (this.newestDataUpTo(commit - 1n)?.at ?? 0n) : undefined;
    const previous = commit > newest.commit ? newest.commit : this.#insertAmong(changes, commit, lastData ?? commit);
    const write = encodeWrite({ kind, start, hidesRollback, previous, value, lastData, isExpiry });
    if (commit > newest.commit) this.#versions.append(changes, commit, write, hidesRollback);
    else this.#versions.put(changes, commit, write);
    if (commit <= newest.commit) changes.isOutOfOrder = true;
    if (commit < newest.commit) this.#histories.noteCommitAmongOlder(this.clusterKey, start);
    if (kind === 'delete') changes.deleted.push(this.name);
  }

  /**
   * Links later records to a commit that comes out of order, which no client of ours sends. `lastData` is the newest put or delete up to that
   * commit. Returns the commit before it.
   */
  #insertAmong(changes: RecordChanges, commit: bigint, lastData: bigint): bigint {
    let previous = 0n;
    for (const { at, write } of this.#writes(commit - 1n)) {
      previous = write.previous;
      const isJumpingOver = write.lastData !== undefined && write.lastData <= commit;
      if (at === commit || (previous >= commit && !isJumpingOver)) continue;
      const linked = { ...write, previous: laterOf(previous, commit), ...(isJumpingOver && { lastData }) };
      this.#versions.put(changes, at, encodeWrite(linked));
    }
    return previous;
  }

  /** The commit timestamp of the transaction that began at `start`; 0 for none. */
  #commitOf(start: bigint): bigint {
    this.#walk ??= { commits: new Map(), count: 0, next: this.newest.commit };
    const walk = this.#walk;
    while (walk.next > start && !walk.commits.has(start)) {
      if (walk.count >= this.#histories.maxWalkedVersions)
        return this.#histories.commitAmongOlder(this.clusterKey, start, walk.next);
      const write = this.writeAt(walk.next);
      if (write !== undefined && !walk.commits.has(write.start)) walk.commits.set(write.start, walk.next);
      walk.count += 1;
      walk.next = write?.previous ?? 0n;
    }
    return walk.commits.get(start) ?? 0n;
  }

  /** Records that are no rollbacks with a commit after `after`, newest first. */
  *#writes(after: bigint): Generator<Version> {
    for (let at = this.newest.commit; at > after;) {
      const write = this.writeAt(at);
      if (write === undefined) return;
      yield { at, write };
      at = write.previous;
    }
  }
}

const unknownFate: Fate = { type: 'unknown' };
const noBytes = new Uint8Array(0);
