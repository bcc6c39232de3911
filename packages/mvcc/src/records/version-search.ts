// Searches among the versions of one key in a snapshot. Following the links between records is quicker for the first few, but holds up
// the store's thread, and a busy key has hundreds of thousands of versions.
import { keyAfterVersions, versionKeyOf, versionOf } from '@flotilla/txn-format';
import type { RecordReader, RecordSnapshot } from '../region-storage.ts';
import { decodeHead, type Head, readVersion } from './head-record.ts';
import { type CursorRange, RecordCursor } from './record-cursor.ts';
import { decodeWrite, isData, type Version } from './write-record.ts';

/** The newest put or delete with a commit up to `version`. */
export async function seekData(
  snapshot: RecordSnapshot,
  clusterKey: Uint8Array,
  version: bigint,
): Promise<Version | undefined> {
  const head = decodeHead(await snapshot.get('write', clusterKey));
  if (head.write !== undefined && head.commit <= version) return { at: head.commit, write: decodeWrite(head.write) };
  const range = { start: versionKeyOf(clusterKey, version), end: keyAfterVersions(clusterKey), isReverse: false };
  const found = await findVersion(
    snapshot,
    head,
    range,
    ({ write }) => isData(write.kind) || write.lastData !== undefined,
  );
  const at = found?.write.lastData;
  if (at === undefined) return found;
  const record = readVersion(readerOf(snapshot), clusterKey, head.form, at);
  return record === undefined ? undefined : { at, write: decodeWrite(record) };
}

/** Reads single records of a snapshot on the store's thread. */
export function readerOf(snapshot: RecordSnapshot): RecordReader {
  return { get: (family, key) => snapshot.getSync(family, key) };
}

/** The value that a put has written. */
export async function valueIn(
  snapshot: RecordSnapshot,
  clusterKey: Uint8Array,
  { write }: Version,
): Promise<Uint8Array> {
  return write.value ?? (await snapshot.get('default', versionKeyOf(clusterKey, write.start))) ?? new Uint8Array(0);
}

/** The first wanted version outside the head, in the order of the range. */
async function findVersion(
  snapshot: RecordSnapshot,
  { form }: Head,
  range: Omit<CursorRange, 'pagePairs'>,
  isWanted: (version: Version) => boolean,
): Promise<Version | undefined> {
  const former = await findIn(snapshot, 'write', range, isWanted);
  const moved = form === 'pointer' ? undefined : await findIn(snapshot, 'history', range, isWanted);
  if (former === undefined || moved === undefined) return former ?? moved;
  return moved.at > former.at === range.isReverse ? former : moved;
}

async function findIn(
  snapshot: RecordSnapshot,
  family: 'write' | 'history',
  range: Omit<CursorRange, 'pagePairs'>,
  isWanted: (version: Version) => boolean,
): Promise<Version | undefined> {
  const writes = new RecordCursor(snapshot, family, { ...range, pagePairs: 4 });
  for (; ; writes.advance()) {
    if (writes.needsLoad) await writes.load();
    const record = writes.current;
    if (record === undefined) return undefined;
    const version = { at: versionOf(record.key), write: decodeWrite(record.value) };
    if (isWanted(version)) return version;
  }
}
