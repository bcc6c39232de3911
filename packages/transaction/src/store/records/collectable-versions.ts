import { versionKeyOf } from '../../key-encoding.ts';
import type { RecordChange, RecordReader, RecordSnapshot } from '../region-storage.ts';
import { transactionalRange, walkKeys } from './key-walk.ts';
import { decodeNewest, decodeWrite, encodeNewest, encodeWrite, type Version } from './write-record.ts';

/** The versions of one key that nobody can read any more. */
export interface CollectableKey {
  readonly key: Uint8Array;
  readonly clusterKey: Uint8Array;
  /** The newest version up to the safe point, when it is a put and so has to stay. */
  readonly kept: Version | undefined;
  /** The commit of the oldest record after the safe point that is no rollback; 0 for none. */
  readonly oldestLater: bigint;
  readonly collectable: readonly Version[];
}

/**
 * Passes the keys of a region that have versions which no reader from the safe point on can see. `onLeft` hears of each key that has
 * a lock, or something to collect at a later safe point.
 */
export async function* findCollectable(
  snapshot: RecordSnapshot,
  safePoint: bigint,
  onLeft: () => void,
): AsyncGenerator<CollectableKey> {
  let versions: Version[] = [];
  const range = transactionalRange(snapshot);
  for await (const { clusterKey, key, lock, picked } of walkKeys(snapshot, {
    ...range,
    isReverse: false,
    pagePairs: 256,
    version: safePoint,
    onVersion: (version) => versions.push(version),
  })) {
    const of = versions;
    versions = [];
    const kept = picked?.write.kind === 'put' ? picked : undefined;
    const collectable = of.filter((version) => version.at <= safePoint && version !== kept);
    const oldestLater = of.findLast(({ at, write }) => at > safePoint && write.kind !== 'rollback')?.at ?? 0n;
    const left = of.length - collectable.length;
    if (lock !== undefined || left > 1 || (left === 1 && of[0]?.write.kind !== 'put')) onLeft();
    // A key that was only locked, without a commit or a rollback, has left its pointer behind.
    const isEmpty = of.length === 0 && lock === undefined;
    if (collectable.length > 0 || isEmpty) yield { key, clusterKey, kept, oldestLater, collectable };
  }
}

/**
 * Unlinks the versions that are about to be deleted, by chaining the remaining records to each other. The key is
 * latched, but it may have been committed to since it was looked at; older records never change.
 */
export function unlinkCollectable(found: CollectableKey, safePoint: bigint, reader: RecordReader): RecordChange[] {
  const { clusterKey, kept } = found;
  const changes: RecordChange[] = [];
  const put = (key: Uint8Array, value: Uint8Array | undefined): void => {
    changes.push({ family: 'write', key, value });
  };
  const newest = decodeNewest(reader.get('write', clusterKey));
  const keptAt = kept?.at ?? 0n;
  const later = found.oldestLater > 0n ? found.oldestLater : oldestAfter(newest.commit, safePoint, found, reader);
  if (later > 0n) {
    const record = reader.get('write', versionKeyOf(clusterKey, later));
    const write = record === undefined ? undefined : decodeWrite(record);
    if (write !== undefined && write.previous !== keptAt) {
      put(versionKeyOf(clusterKey, later), encodeWrite({ ...write, previous: keptAt }));
    }
  }
  const keptRollback = kept?.write.hidesRollback === true ? kept.at : 0n;
  const next = {
    commit: later > 0n ? newest.commit : keptAt,
    rollback: newest.rollback > safePoint ? newest.rollback : keptRollback,
  };
  const isUnused = next.commit === 0n && next.rollback === 0n && reader.get('lock', clusterKey) === undefined;
  if (isUnused) put(clusterKey, undefined);
  else if (next.commit !== newest.commit || next.rollback !== newest.rollback) put(clusterKey, encodeNewest(next));
  if (kept !== undefined && kept.write.previous !== 0n) {
    put(versionKeyOf(clusterKey, kept.at), encodeWrite({ ...kept.write, previous: 0n }));
  }
  return changes;
}

/**
 * Deletes the unlinked records, the oldest first. Scans do not follow the links: if a deletion's record went before the puts that it hides,
 * the key would come back.
 */
export function deleteCollectable({ clusterKey, collectable }: CollectableKey): RecordChange[] {
  return collectable.toReversed().flatMap(({ at, write: { kind, start, value } }) => {
    const write: RecordChange = { family: 'write', key: versionKeyOf(clusterKey, at), value: undefined };
    if (kind !== 'put' || value !== undefined) return [write];
    return [{ family: 'default', key: versionKeyOf(clusterKey, start), value: undefined }, write];
  });
}

/** The first commit after the safe point among those that came after the key was looked at; 0 for none. */
function oldestAfter(newest: bigint, safePoint: bigint, { clusterKey }: CollectableKey, reader: RecordReader): bigint {
  let oldest = 0n;
  for (let commit = newest; commit > safePoint; ) {
    oldest = commit;
    const record = reader.get('write', versionKeyOf(clusterKey, commit));
    commit = record === undefined ? 0n : decodeWrite(record).previous;
  }
  return oldest;
}
