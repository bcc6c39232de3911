import type { KeyValue } from '@flotilla/engine';
import { compareKeys, transactionalKeyLength } from '@flotilla/region';
import { keyAfterVersions, transactionKeyEnd, transactionKeyStart, userKeyOf, versionOf } from '../../key-encoding.ts';
import type { RecordSnapshot } from '../region-storage.ts';
import { decodeLock, type Lock } from './lock-record.ts';
import { type CursorRange, RecordCursor } from './record-cursor.ts';
import { seekData } from './version-search.ts';
import { decodeNewest, decodeWrite, isData, type Version } from './write-record.ts';

/** A key that has a lock or a write record. */
export interface WalkedKey {
  readonly key: Uint8Array;
  readonly clusterKey: Uint8Array;
  readonly lock: Lock | undefined;
  /** The newest put or delete up to the walk's `version`. */
  readonly picked: Version | undefined;
  /** The key's newest commit; `undefined` where the walk has skipped that record. */
  readonly newestCommit?: bigint | undefined;
}

/** The range of a walk, and the version to pick of each key. */
export interface WalkOptions extends CursorRange {
  readonly version: bigint;
  /** Called for every write record. Without it, the walk skips the long histories of busy keys. */
  readonly onVersion?: (version: Version) => void;
  /** Called for each key before it is read. Returns the key of the cluster from which the walk goes on, if it is to jump. */
  readonly jump?: ((key: Uint8Array) => Uint8Array | undefined) | undefined;
}

/** When a page ends after this many records of one key, the walk seeks to that key's version and then past the key. */
const longHistoryRecords = 32;
const newestBytes = 16;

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

/**
 * Passes the keys of a snapshot in order, each with its lock and one of its versions. Every locked key has a record in the write family,
 * so that locks are looked up one by one. A cursor over the lock family would be slow: LevelDB passes every deleted record on its way to
 * the next one, beyond the end of the range too, and nearly all locks are deleted.
 */
export async function* walkKeys(snapshot: RecordSnapshot, options: WalkOptions): AsyncGenerator<WalkedKey> {
  const writes = new RecordCursor(snapshot, 'write', options);
  while (true) {
    if (writes.needsLoad) await writes.load();
    if (writes.current === undefined) return;
    const clusterKey = clusterKeyIn(writes.current.key);
    const key = userKeyOf(clusterKey);
    const target = key && options.jump?.(key);
    if (target !== undefined) {
      writes.skip({ start: target, end: target, pagePairs: Math.min(options.pagePairs, 2 * longHistoryRecords) });
      continue;
    }
    const seen: { newestCommit?: bigint } = {};
    const picked = await pickVersion(snapshot, writes, clusterKey, options, seen);
    if (key === undefined) continue;
    const lock = snapshot.getSync('lock', clusterKey);
    yield { key, clusterKey, lock: lock && decodeLock(lock), picked, newestCommit: seen.newestCommit };
  }
}

/** Moves the cursor past all records of a key, from whichever side they come. */
async function pickVersion(
  snapshot: RecordSnapshot,
  writes: RecordCursor,
  clusterKey: Uint8Array,
  { isReverse, onVersion, version }: WalkOptions,
  seen: { newestCommit?: bigint },
): Promise<Version | undefined> {
  let picked: Version | undefined;
  for (let passed = 0; ; passed += 1) {
    if (writes.needsLoad && passed >= longHistoryRecords && onVersion === undefined) {
      writes.skip({ start: clusterKey, end: keyAfterVersions(clusterKey), pagePairs: 2 * longHistoryRecords });
      return picked !== undefined && !isReverse ? picked : seekData(snapshot, clusterKey, version);
    }
    if (writes.needsLoad) await writes.load();
    const record = writes.current;
    if (record === undefined || !isOfKey(record, clusterKey)) return picked;
    writes.advance();
    // Without a timestamp it tells what is newest, for readers of single keys.
    if (record.key.length === clusterKey.length) {
      if (record.value.length === newestBytes) seen.newestCommit = decodeNewest(record.value).commit;
      continue;
    }
    if (picked !== undefined && !isReverse && onVersion === undefined) continue;
    const found = { at: versionOf(record.key), write: decodeWrite(record.value) };
    onVersion?.(found);
    if (found.at <= version && isData(found.write.kind) && (isReverse || picked === undefined)) picked = found;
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
  return length === 0 ? key : key.subarray(0, length);
}
