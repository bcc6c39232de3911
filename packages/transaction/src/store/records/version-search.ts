// Searches among the versions of one key in a snapshot. Following the links between records is quicker for the first few, but holds up
// the store's thread, and a busy key has hundreds of thousands of versions.
import { keyAfterVersions, versionKeyOf, versionOf } from '../../key-encoding.ts';
import type { RecordSnapshot } from '../region-storage.ts';
import { type CursorRange, RecordCursor } from './record-cursor.ts';
import { decodeWrite, isData, type Version } from './write-record.ts';

/** The newest put or delete with a commit up to `version`. */
export async function seekData(
  snapshot: RecordSnapshot,
  clusterKey: Uint8Array,
  version: bigint,
): Promise<Version | undefined> {
  const range = { start: versionKeyOf(clusterKey, version), end: keyAfterVersions(clusterKey), isReverse: false };
  const found = await findVersion(snapshot, range, ({ write }) => isData(write.kind) || write.lastData !== undefined);
  const at = found?.write.lastData;
  if (at === undefined) return found;
  const record = await snapshot.get('write', versionKeyOf(clusterKey, at));
  return record === undefined ? undefined : { at, write: decodeWrite(record) };
}

/** The commit timestamp of the transaction that began at `start`, if it lies after `after` and up to `upTo`; else 0. */
export async function seekCommit(
  snapshot: RecordSnapshot,
  clusterKey: Uint8Array,
  { after, start, upTo }: { readonly start: bigint; readonly after: bigint; readonly upTo: bigint },
): Promise<bigint> {
  // The oldest first: a commit is mostly the first record after its start.
  const range = { start: versionKeyOf(clusterKey, upTo), end: versionKeyOf(clusterKey, after), isReverse: true };
  const found = await findVersion(snapshot, range, ({ write }) => write.start === start && write.kind !== 'rollback');
  return found?.at ?? 0n;
}

/** The value that a put has written. */
export async function valueIn(
  snapshot: RecordSnapshot,
  clusterKey: Uint8Array,
  { write }: Version,
): Promise<Uint8Array> {
  return write.value ?? (await snapshot.get('default', versionKeyOf(clusterKey, write.start))) ?? new Uint8Array(0);
}

async function findVersion(
  snapshot: RecordSnapshot,
  range: Omit<CursorRange, 'pagePairs'>,
  isWanted: (version: Version) => boolean,
): Promise<Version | undefined> {
  const writes = new RecordCursor(snapshot, 'write', { ...range, pagePairs: 4 });
  for (; ; writes.advance()) {
    if (writes.needsLoad) await writes.load();
    const record = writes.current;
    if (record === undefined) return undefined;
    const version = { at: versionOf(record.key), write: decodeWrite(record.value) };
    if (isWanted(version)) return version;
  }
}
