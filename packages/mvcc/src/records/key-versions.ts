import { assert } from '@flotilla/runtime';
import { clusterKeyOf, versionKeyOf } from '@flotilla/txn-format';
import type { RecordReader } from '../region-storage.ts';
import { irregular } from './garbage.ts';
import { decodeHead, encodeHead, type HeadForm, readVersion } from './head-record.ts';
import type { KnownKey } from './key-state.ts';
import type { RecordChanges } from './record-changes.ts';
import { decodeWrite, encodeWrite, kindOf, type Newest, previousOf, valueTimestampOf } from './write-record.ts';

/** Moving a write record of this size to the history costs clearly more room than the rest of a deletion does. */
const bulkyRecordBytes = 256;

/** What a store knows about where versions lie. */
export interface VersionLocations {
  /** The write record of a known key's newest commit, if the store has that in memory. */
  knownWrite?(known: KnownKey): Uint8Array | undefined;
}

/**
 * Reads and writes one key's head and write records, wherever they lie (`head-record.ts`). Used for one step, whose own changes of the head
 * and the newest record it remembers.
 *
 * Each change tells of the garbage that it leaves. But a new leader finds the garbage only of keys that have a record in the history. So a head takes in only a put, or the delete that replaces
 * a put: any other version is garbage without leaving such a record.
 */
export class KeyVersions {
  readonly #key: Uint8Array;
  readonly #reader: RecordReader;
  readonly #locations: VersionLocations;
  #encodedKey: Uint8Array | undefined;
  #known: KnownKey | undefined;
  #newest: Newest | undefined;
  #form: HeadForm = 'pointer';
  #newestRecord: Uint8Array | undefined;
  /** The write record of the newest commit, if that had to be read from the database. */
  loadedRecord: Uint8Array | undefined;

  constructor(key: Uint8Array, reader: RecordReader, locations: VersionLocations, known?: KnownKey, head?: Uint8Array) {
    this.#key = key;
    this.#reader = reader;
    this.#locations = locations;
    this.#known = known;
    if (known !== undefined) this.#begin(known, known.form);
    else if (head !== undefined) this.#readHead(head);
  }

  get clusterKey(): Uint8Array {
    this.#encodedKey ??= clusterKeyOf(this.#key);
    return this.#encodedKey;
  }

  /** Whether `newest` and `form` need no read. */
  get hasHead(): boolean {
    return this.#newest !== undefined;
  }

  get newest(): Newest {
    return this.#newest ?? this.#readHead();
  }

  get form(): HeadForm {
    if (this.#newest === undefined) this.#readHead();
    return this.#form;
  }

  /** Whether the next commit copies a long record from the head to the history. */
  get isBulky(): boolean {
    return this.form === 'full' && this.#recordInHead().length >= bulkyRecordBytes;
  }

  /** The write record at a commit timestamp, or at the start timestamp of a rollback. */
  recordAt(at: bigint): Uint8Array | undefined {
    if (at !== this.newest.commit) return readVersion(this.#reader, this.clusterKey, this.#form, at);
    this.#newestRecord ??= this.#known && this.#locations.knownWrite?.(this.#known);
    if (this.#newestRecord !== undefined) return this.#newestRecord;
    this.loadedRecord =
      this.#form === 'full'
        ? decodeHead(this.#reader.get('write', this.clusterKey)).write
        : readVersion(this.#reader, this.clusterKey, this.#form, at);
    this.#newestRecord = this.loadedRecord;
    return this.#newestRecord;
  }

  /** Adds a commit that is later than all others. `replacesRollback` tells that a record lies at its timestamp already. */
  append(changes: RecordChanges, commit: bigint, record: Uint8Array, replacesRollback: boolean): void {
    assert(commit > this.newest.commit, "a head's commit only grows");
    const { commit: at, rollback } = this.newest;
    if (this.#form === 'pointer') changes.needsPassOfHeads = true;
    const kind = kindOf(record);
    // The engine gives back the space of deleted records, and would not notice that a head has shrunk.
    if (kind === 'delete' && this.isBulky) this.deleteHead(changes);
    const replaced = this.#form === 'full' ? this.#leaveHead(changes) : undefined;
    const fitsHead = kind === 'put' || (kind === 'delete' && replaced !== undefined && kindOf(replaced) === 'put');
    if (fitsHead && !replacesRollback) {
      const { clusterKey } = this;
      this.#form = 'full';
      if (replaced !== undefined) {
        const type = kind === 'put' ? 'replaced' : 'deleted';
        const valueAt = valueTimestampOf(replaced);
        changes.leave({ type, clusterKey, due: commit, at, valueAt, previous: previousOf(replaced) });
      } else if (at > 0n) changes.leave(irregular(clusterKey, commit));
    } else this.put(changes, commit, record);
    this.#newest = { commit, rollback };
    this.#newestRecord = record;
    this.putHead(changes);
  }

  /** Writes a record outside the head, replacing the one at its timestamp if there is one. */
  put(changes: RecordChanges, at: bigint, record: Uint8Array): void {
    if (at === this.newest.commit) {
      this.#newestRecord = record;
      if (this.#form === 'full') {
        this.#form = 'bare';
        this.putHead(changes);
      }
    }
    const key = versionKeyOf(this.clusterKey, at);
    changes.put(this.#familyOf(key), key, record);
    changes.leave(irregular(this.clusterKey, at));
  }

  /** Has the commit at `at` follow the one at `previous`. The record stays where it lies. */
  relink(changes: RecordChanges, at: bigint, previous: bigint): void {
    const before = this.recordAt(at);
    if (before === undefined || previousOf(before) === previous) return;
    const record = encodeWrite({ ...decodeWrite(before), previous });
    const key = versionKeyOf(this.clusterKey, at);
    if (at === this.newest.commit) this.#newestRecord = record;
    if (at === this.newest.commit && this.#form === 'full') this.putHead(changes);
    else changes.put(this.#familyOf(key), key, record);
  }

  /** Writes the head with other timestamps. A version that is no longer the newest moves to the history. */
  setNewest(changes: RecordChanges, newest: Newest): void {
    if (newest.commit !== this.newest.commit) {
      if (this.#form === 'full') this.#leaveHead(changes);
      this.#newestRecord = this.#known = undefined;
    }
    this.#newest = newest;
    this.putHead(changes);
  }

  /** Forgets the version that is in the head, without a trace. */
  dropNewest(): void {
    this.#newest = { commit: 0n, rollback: this.newest.rollback };
    this.#newestRecord = this.#known = undefined;
    this.#form = 'bare';
  }

  /** Moves the newest version into the head if it is a put. This converts a key of the former layout. */
  promote(changes: RecordChanges): void {
    const { commit } = this.newest;
    const record = this.#form !== 'full' && commit > 0n ? this.recordAt(commit) : undefined;
    if (record === undefined || kindOf(record) !== 'put') return;
    const key = versionKeyOf(this.clusterKey, commit);
    changes.delete(this.#familyOf(key), key);
    this.#form = 'full';
    this.putHead(changes);
  }

  putHead(changes: RecordChanges): void {
    const { commit, rollback } = this.newest;
    if (this.#form === 'pointer') changes.needsPassOfHeads = true;
    const write = this.#form === 'full' ? this.#recordInHead() : undefined;
    changes.put('write', this.clusterKey, encodeHead({ commit, rollback, form: this.#form, write }));
  }

  deleteHead(changes: RecordChanges): void {
    changes.delete('write', this.clusterKey);
  }

  #readHead(bytes = this.#reader.get('write', this.clusterKey)): Newest {
    const head = decodeHead(bytes);
    this.#newestRecord = this.loadedRecord = head.write;
    this.#begin(head, head.form);
    return head;
  }

  /** A key without versions has nothing to convert. */
  #begin(newest: Newest, form: HeadForm): void {
    const isEmpty = form === 'pointer' && newest.commit === 0n && newest.rollback === 0n;
    this.#newest = newest;
    this.#form = isEmpty ? 'bare' : form;
  }

  /** Moves the head's version to the history, and returns its record. */
  #leaveHead(changes: RecordChanges): Uint8Array {
    const record = this.#recordInHead();
    changes.put('history', versionKeyOf(this.clusterKey, this.newest.commit), record);
    this.#form = 'bare';
    return record;
  }

  #recordInHead(): Uint8Array {
    const record = this.recordAt(this.newest.commit);
    assert(record !== undefined, 'a full head has a write record');
    return record;
  }

  #familyOf(versionKey: Uint8Array): 'write' | 'history' {
    return this.#form === 'pointer' || this.#reader.get('write', versionKey) !== undefined ? 'write' : 'history';
  }
}
