import { assert } from '@flotilla/runtime';
import { clusterKeyOf, versionKeyOf } from '@flotilla/txn-format';
import type { RecordReader } from '../region-storage.ts';
import { irregular } from './garbage.ts';
import { decodeHead, encodeHead, type HeadForm, noHead, readVersion } from './head-record.ts';
import type { RecordChanges } from './record-changes.ts';
import { decodeWrite, encodeWrite, kindOf, type Newest, previousOf, valueTimestampOf } from './write-record.ts';

/** Moving a write record of this size to the history costs clearly more room than the rest of a deletion does. */
const bulkyRecordBytes = 256;

/**
 * Reads and writes one key's head and write records, wherever they lie (`head-record.ts`). Used for one step, whose own changes of the head
 * and the newest record it remembers.
 *
 * Each change tells of the garbage that it leaves. But a new leader finds the garbage only of keys that have a record in the history. So a head takes in only a put, or the delete that replaces
 * a put: any other version is garbage without leaving such a record.
 */
export class KeyVersions {
  readonly #key: Uint8Array;
  readonly #name: string;
  readonly #reader: RecordReader;
  #encodedKey: Uint8Array | undefined;
  #newest: Newest | undefined;
  #form: HeadForm = 'pointer';
  #newestRecord: Uint8Array | undefined;
  /** The head or `noHead`, if that had to be read from the database. */
  loadedHead: Uint8Array | undefined;

  /** `name` is the key's `keyText`. `head`, which may be `noHead`, saves reading the head. */
  constructor(key: Uint8Array, name: string, reader: RecordReader, head?: Uint8Array) {
    this.#key = key;
    this.#name = name;
    this.#reader = reader;
    if (head !== undefined) this.#takeHead(head);
  }

  get clusterKey(): Uint8Array {
    this.#encodedKey ??= clusterKeyOf(this.#key);
    return this.#encodedKey;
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
    this.#newestRecord ??= readVersion(this.#reader, this.clusterKey, this.#form, at);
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
      this.#newestRecord = undefined;
    }
    this.#newest = newest;
    this.putHead(changes);
  }

  /** Forgets the version that is in the head, without a trace. */
  dropNewest(): void {
    this.#newest = { commit: 0n, rollback: this.newest.rollback };
    this.#newestRecord = undefined;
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
    changes.setHead(this.#name, this.clusterKey, encodeHead({ commit, rollback, form: this.#form, write }));
  }

  deleteHead(changes: RecordChanges): void {
    changes.setHead(this.#name, this.clusterKey, noHead);
  }

  #readHead(): Newest {
    this.loadedHead = this.#reader.get('write', this.clusterKey) ?? noHead;
    return this.#takeHead(this.loadedHead);
  }

  #takeHead(bytes: Uint8Array): Newest {
    const head = decodeHead(bytes);
    // A key without versions has nothing to convert.
    const isEmpty = head.form === 'pointer' && head.commit === 0n && head.rollback === 0n;
    this.#newest = head;
    this.#newestRecord = head.write;
    this.#form = isEmpty ? 'bare' : head.form;
    return head;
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
