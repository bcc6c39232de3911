// Finds changes in the records themselves, where the leader does not remember them. That costs a pass over the watched keys.
import type { kvrpcpb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import { keyAfterVersions, userKeyOf, versionKeyOf, versionOf } from '../key-encoding.ts';
import { ChangePage } from './change-page.ts';
import { clusterKeyIn } from './key-walk.ts';
import { rangeWithin } from './live-walk.ts';
import { RecordCursor } from './record-cursor.ts';
import type { RecordSnapshot } from './region-storage.ts';
import { valueIn } from './version-search.ts';
import { decodeWrite, type Version } from './write-record.ts';

const maxPassedKeys = 4_096;
/** A key with more records than this is searched by itself. */
const longHistoryRecords = 64;

/** One page of the changes that a request asks for. */
export async function changesInHistory(
  snapshot: RecordSnapshot,
  { after, endKey, firstAfter, startKey, upTo }: kvrpcpb.ReadChangesRequest,
): Promise<kvrpcpb.ReadChangesResponse> {
  const page = new ChangePage(upTo);
  const range = rangeWithin(snapshot, startKey, endKey);
  const writes = new RecordCursor(snapshot, 'write', { ...range, isReverse: false, pagePairs: 256 });
  for (let passed = 1; ; passed += 1) {
    if (writes.needsLoad) await writes.load();
    if (writes.current === undefined) return page.answer();
    const clusterKey = clusterKeyIn(writes.current.key);
    const key = userKeyOf(clusterKey);
    const from = key !== undefined && firstAfter > after && compareKeys(key, startKey) === 0 ? firstAfter : after;
    const few = await takeVersions(writes, clusterKey, from, upTo);
    if (key === undefined) continue;
    if (few?.length !== 0) {
      for await (const version of few ?? seekVersions(snapshot, clusterKey, from, upTo)) {
        const value = version.write.kind === 'put' ? await valueIn(snapshot, clusterKey, version) : undefined;
        if (page.add(key, version, value)) return page.answer(key, version.at);
      }
    }
    if (passed >= maxPassedKeys) return page.answer(key, upTo);
  }
}

/** Moves the cursor past a key, and returns its versions between the bounds, the oldest first; `undefined` for a long history. */
async function takeVersions(
  writes: RecordCursor,
  clusterKey: Uint8Array,
  after: bigint,
  upTo: bigint,
): Promise<Version[] | undefined> {
  const versions: Version[] = [];
  for (let passed = 0; ; passed += 1) {
    if (writes.needsLoad && passed >= longHistoryRecords) {
      writes.skip({ start: clusterKey, end: keyAfterVersions(clusterKey), pagePairs: 2 * longHistoryRecords });
      return undefined;
    }
    if (writes.needsLoad) await writes.load();
    const record = writes.current;
    if (record === undefined || compareKeys(clusterKeyIn(record.key), clusterKey) !== 0) return versions.reverse();
    writes.advance();
    const at = record.key.length === clusterKey.length ? 0n : versionOf(record.key);
    if (at > after && at <= upTo) versions.push({ at, write: decodeWrite(record.value) });
  }
}

async function* seekVersions(
  snapshot: RecordSnapshot,
  clusterKey: Uint8Array,
  after: bigint,
  upTo: bigint,
): AsyncGenerator<Version> {
  const range = { start: versionKeyOf(clusterKey, upTo), end: versionKeyOf(clusterKey, after) };
  for (
    const writes = new RecordCursor(snapshot, 'write', { ...range, isReverse: true, pagePairs: 64 });
    ;
    writes.advance()
  ) {
    if (writes.needsLoad) await writes.load();
    const record = writes.current;
    if (record === undefined) return;
    yield { at: versionOf(record.key), write: decodeWrite(record.value) };
  }
}
