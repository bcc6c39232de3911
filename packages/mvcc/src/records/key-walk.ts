import type { KeyValue } from '@flotilla/engine';
import { compareKeys, transactionalKeyLength } from '@flotilla/region';
import {
  clusterKeyOf,
  keyAfterVersions,
  pooledUserKeyOf,
  transactionKeyEnd,
  transactionKeyStart,
  versionOf,
} from '@flotilla/txn-format';
import type { RecordSnapshot } from '../region-storage.ts';
import { decodeHead, type HeadForm, isHead, readVersion, versionInHead } from './head-record.ts';
import { decodeLock, type Lock } from './lock-record.ts';
import { type CursorRange, RecordCursor } from './record-cursor.ts';
import { readerOf, seekData } from './version-search.ts';
import { decodeWrite, isData, type Version } from './write-record.ts';

/** A key that has a lock or a write record. */
export interface WalkedKey {
  readonly key: Uint8Array;
  readonly clusterKey: Uint8Array;
  readonly lock: Lock | undefined;
  /** The newest put or delete up to the walk's `version`. */
  readonly picked: Version | undefined;
  /** The key's newest commit; `undefined` where the walk has skipped that record. */
  readonly newestCommit?: bigint | undefined;
  /** The key's head as it is stored; `undefined` where the walk has skipped that record. */
  readonly head?: Uint8Array | undefined;
}

/** The range of a walk, and the version to pick of each key. */
export interface WalkOptions extends CursorRange {
  readonly version: bigint;
  /** The most links that are followed from a head to the version; the walk seeks beyond them. */
  readonly walkedVersions?: number | undefined;
  /** Called for each key before it is read. Returns the key of the cluster from which the walk goes on, if it is to jump. */
  readonly jump?: ((key: Uint8Array) => Uint8Array | undefined) | undefined;
  /** Saves looking up the lock of a key that certainly has none. */
  readonly mayBeLocked?: ((key: Uint8Array) => boolean) | undefined;
}

/** When a page ends after this many records of one key, the walk seeks to that key's version and then past the key. */
const longHistoryRecords = 32;
/** A page has many keys, and each link holds up the thread. */
const maxLinks = 8;

/** The transactional part of a region's range, as keys of the cluster. */
export function transactionalRange(region: { readonly startKey: Uint8Array; readonly endKey: Uint8Array }): {
  readonly start: Uint8Array;
  readonly end: Uint8Array;
} {
  const { endKey, startKey } = region;
  const start = compareKeys(startKey, transactionKeyStart) > 0 ? startKey : transactionKeyStart;
  const isWithin = endKey.length > 0 && compareKeys(endKey, transactionKeyEnd) < 0;
  return { start, end: isWithin ? endKey : transactionKeyEnd };
}

/** A range of users' keys, as far as the region reaches, as keys of the cluster. An empty end is open. */
export function rangeWithin(
  snapshot: Pick<RecordSnapshot, 'startKey' | 'endKey'>,
  startKey: Uint8Array,
  endKey: Uint8Array,
): { readonly start: Uint8Array; readonly end: Uint8Array } {
  const region = transactionalRange(snapshot);
  const start = clusterKeyOf(startKey);
  const end = endKey.length === 0 ? region.end : clusterKeyOf(endKey);
  return {
    start: compareKeys(start, region.start) > 0 ? start : region.start,
    end: compareKeys(end, region.end) < 0 ? end : region.end,
  };
}

/** The key whose records a walk is passing. */
interface OpenKey {
  /** `undefined` where somebody else's record has come among ours. */
  readonly key: Uint8Array | undefined;
  readonly clusterKey: Uint8Array;
  lock: Lock | undefined;
  picked: Version | undefined;
  newestCommit: bigint | undefined;
  head: Uint8Array | undefined;
  records: number;
  /** `far`: its version has to be sought. */
  state: 'open' | 'far' | 'whole';
}

/**
 * Passes the keys of a snapshot in order, each with its lock and one of its versions. A key of the page at hand costs no promise:
 *
 * ```ts
 * while (walk.needsLoad) {
 *   await walk.load();
 *   for (let found = walk.take(); found !== undefined; found = walk.take()) use(found);
 * }
 * ```
 *
 * Every locked key has a record in the write family, so that locks are looked up one by one. A cursor over the lock family would be slow:
 * LevelDB passes every deleted record on its way to the next one, beyond the end of the range too, and nearly all locks are deleted.
 */
export class KeyWalk {
  readonly #snapshot: RecordSnapshot;
  readonly #options: WalkOptions;
  readonly #writes: RecordCursor;
  #open: OpenKey | undefined;
  /** The last key that was read by its head. Versions that it still has in the write family are passed over. */
  #passed: Uint8Array | undefined;
  /** The records and keys that were passed since the last jump. */
  #records = 0;
  #keys = 0;

  constructor(snapshot: RecordSnapshot, options: WalkOptions) {
    this.#snapshot = snapshot;
    this.#options = options;
    this.#writes = new RecordCursor(snapshot, 'write', options);
  }

  /** The next key, if it has been read already. */
  take(): WalkedKey | undefined {
    const writes = this.#writes;
    while (true) {
      const record = writes.current;
      const open = this.#open;
      if (open?.state === 'far') return undefined;
      if (
        open !== undefined &&
        (open.state === 'whole' || (record ? !isOfKey(record, open.clusterKey) : !writes.needsLoad))
      ) {
        this.#open = undefined;
        if (open.key !== undefined) return this.#finish(open, open.key);
      } else if (record === undefined) return undefined;
      else if (open === undefined) this.#begin(record);
      else this.#pass(record, open);
    }
  }

  /** Whether the walk goes on although `take` has no key. */
  get needsLoad(): boolean {
    return this.#open?.state === 'far' || this.#writes.needsLoad;
  }

  /** Reads on. `wantedKeys` is about how many more keys the caller will take. */
  load(wantedKeys?: number): Promise<void> | undefined {
    const open = this.#open;
    if (open?.state === 'far') return this.#seekVersion(open);
    if (open !== undefined && open.records >= longHistoryRecords) {
      const { clusterKey } = open;
      this.#writes.skip({ start: clusterKey, end: keyAfterVersions(clusterKey), pagePairs: 2 * longHistoryRecords });
      open.state = open.picked === undefined || this.#options.isReverse ? 'far' : 'whole';
      this.#records = this.#keys = 0;
      return undefined;
    }
    if (wantedKeys === undefined || this.#keys === 0) return this.#writes.load();
    return this.#writes.load(Math.ceil((wantedKeys * this.#records) / this.#keys) + 1);
  }

  async #seekVersion(open: OpenKey): Promise<void> {
    open.picked = await seekData(this.#snapshot, open.clusterKey, this.#options.version);
    open.state = 'whole';
  }

  #begin(record: KeyValue): void {
    const clusterKey = clusterKeyIn(record.key);
    if (clusterKey !== record.key && this.#passed !== undefined && isOfKey(record, this.#passed)) {
      this.#writes.jumpTo(keyAfterVersions(clusterKey), Math.min(this.#options.pagePairs, 2 * longHistoryRecords));
      return;
    }
    const key = pooledUserKeyOf(clusterKey);
    const target = key && this.#options.jump?.(key);
    if (target === undefined) {
      this.#open = {
        key,
        clusterKey,
        lock: undefined,
        picked: undefined,
        newestCommit: undefined,
        head: undefined,
        records: 0,
        state: 'open',
      };
      return;
    }
    this.#writes.jumpTo(target, Math.min(this.#options.pagePairs, 2 * longHistoryRecords));
    this.#records = this.#keys = 0;
  }

  /** The records of a key come from either side. */
  #pass(record: KeyValue, open: OpenKey): void {
    const { isReverse, version } = this.#options;
    this.#writes.advance();
    open.records += 1;
    this.#records += 1;
    if (record.key.length === open.clusterKey.length) {
      if (open.key !== undefined && isHead(record.value)) this.#follow(record.value, open);
      return;
    }
    if (open.picked !== undefined && !isReverse) return;
    const found = { at: versionOf(record.key), write: decodeWrite(record.value) };
    if (found.at <= version && isData(found.write.kind)) open.picked = found;
  }

  /** Picks the version by the links from the head, which mostly holds that version itself. A pointer's versions follow in the page. */
  #follow(bytes: Uint8Array, open: OpenKey): void {
    const { version, walkedVersions = maxLinks } = this.#options;
    const own = versionInHead(bytes);
    const { commit, form } = own === undefined ? decodeHead(bytes) : ({ commit: own.at, form: 'full' } as const);
    open.newestCommit = commit;
    open.head = bytes;
    if (form === 'pointer') return;
    this.#passed = open.clusterKey;
    open.picked = undefined;
    open.state = 'whole';
    for (let at = commit, links = 0; at > 0n; links += 1) {
      if (links > Math.min(walkedVersions, maxLinks)) {
        open.state = 'far';
        return;
      }
      const found = (links === 0 ? own : undefined) ?? this.#versionAt(open.clusterKey, form, at);
      if (found === undefined) return;
      if (at <= version && isData(found.write.kind)) {
        open.picked = found;
        return;
      }
      at = found.write.lastData ?? found.write.previous;
    }
  }

  #versionAt(clusterKey: Uint8Array, form: HeadForm, at: bigint): Version | undefined {
    const record = readVersion(readerOf(this.#snapshot), clusterKey, form, at);
    return record && { at, write: decodeWrite(record) };
  }

  #finish(open: OpenKey, key: Uint8Array): WalkedKey {
    this.#keys += 1;
    const lock =
      this.#options.mayBeLocked?.(key) === false ? undefined : this.#snapshot.getSync('lock', open.clusterKey);
    open.lock = lock && decodeLock(lock);
    return open as WalkedKey;
  }
}

function isOfKey({ key }: KeyValue, clusterKey: Uint8Array): boolean {
  // From the end, where neighbours differ.
  let at = clusterKey.length - 1;
  while (at >= 0 && key[at] === clusterKey[at]) at -= 1;
  return at < 0;
}

/** The part of a record's key that stands for the user's key; all of it where somebody else's record has come among ours. */
export function clusterKeyIn(key: Uint8Array): Uint8Array {
  const length = transactionalKeyLength(key);
  return length === 0 || length === key.length ? key : key.subarray(0, length);
}
