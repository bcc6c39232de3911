import { compareKeys } from '@flotilla/region';
import { isVersionKey, pooledUserKeyOf, versionKeyOf, versionOf } from '@flotilla/txn-format';
import type { RecordChange, RecordSnapshot } from '../region-storage.ts';
import { decodeHead, type Head, isHead } from './head-record.ts';
import type { KeyVersions } from './key-versions.ts';
import { clusterKeyIn, transactionalRange } from './key-walk.ts';
import type { RecordChanges } from './record-changes.ts';
import { RecordCursor } from './record-cursor.ts';
import { decodeWrite, encodeWrite, isData, type Version } from './write-record.ts';

/** A version, and where it lay when it was found. */
interface FoundVersion extends Version {
  readonly location: 'head' | 'history' | 'write';
}

/** A key with versions that nobody can read any more, or whose newest version belongs in its head. */
export interface CollectableKey {
  readonly key: Uint8Array;
  readonly clusterKey: Uint8Array;
  /** The newest version up to the safe point, when it is a put and so has to stay. */
  readonly kept: FoundVersion | undefined;
  /** The commit of the oldest record after the safe point that is no rollback; 0 for none. */
  readonly oldestLater: bigint;
  /** The newest first. */
  readonly collectable: readonly FoundVersion[];
  /** Whether it has such versions, or a head without any. */
  readonly hasGarbage: boolean;
  /** Where its newest version lies, if that is a put outside the head. */
  readonly promotableFrom: 'history' | 'write' | undefined;
}

/** What a pass over a region looks at, and who hears of what it sees. */
export interface CollectingPass {
  readonly safePoint: bigint;
  /** Whether it passes all keys. Otherwise it passes those that have a history, and so costs in proportion to the garbage. */
  readonly passesHeads: boolean;
  /** Whether keys of the former layout may be converted. */
  readonly converts: boolean;
  /** Hears of each key that has something to collect at a later safe point. */
  onLeft(): void;
  /** Hears of each key that has a pointer, or a version in the write family. */
  onFormerLayout(): void;
  /** Is asked before each key whether the search ends there. */
  endsBefore?(clusterKey: Uint8Array): boolean;
}

/** Passes the keys of a region that have versions which no reader from the safe point on can see. `from` is a key of the cluster in the region. */
export async function* findCollectable(
  snapshot: RecordSnapshot,
  pass: CollectingPass,
  from?: Uint8Array,
): AsyncGenerator<CollectableKey> {
  const { end, start } = transactionalRange(snapshot);
  const range = { start: from ?? start, end, isReverse: false, pagePairs: 256 };
  const families = pass.passesHeads ? (['write', 'history'] as const) : (['history'] as const);
  const cursors = families.map((location) => ({ location, records: new RecordCursor(snapshot, location, range) }));
  while (true) {
    let clusterKey: Uint8Array | undefined;
    for (const { records } of cursors) {
      if (records.needsLoad) await records.load();
      const next = records.current && clusterKeyIn(records.current.key);
      if (next !== undefined && (clusterKey === undefined || compareKeys(next, clusterKey) < 0)) clusterKey = next;
    }
    if (clusterKey === undefined || pass.endsBefore?.(clusterKey) === true) return;
    const key = pooledUserKeyOf(clusterKey);
    const versions: FoundVersion[] = [];
    let head: Uint8Array | undefined;
    for (const { location, records } of cursors) {
      for (; ; records.advance()) {
        if (records.needsLoad) await records.load();
        const record = records.current;
        if (record === undefined || compareKeys(clusterKeyIn(record.key), clusterKey) !== 0) break;
        if (key === undefined) continue;
        if (isVersionKey(record.key))
          versions.push({ at: versionOf(record.key), write: decodeWrite(record.value), location });
        else if (location === 'write' && record.key.length === clusterKey.length) head = record.value;
      }
    }
    if (!pass.passesHeads && isYoung(versions, pass.safePoint)) {
      pass.onLeft();
      continue;
    }
    if (!pass.passesHeads) head = snapshot.getSync('write', clusterKey);
    const decoded = head !== undefined && isHead(head) ? decodeHead(head) : undefined;
    const found = key && judge(key, clusterKey, decoded, versions, pass);
    if (found !== undefined) yield found;
  }
}

/**
 * Whether a key's history shows that the key has no garbage yet, so that its head need not be read. A version in a head is later than
 * each put and delete in the history. Under steady writes most keys with a history are young.
 */
function isYoung(history: readonly FoundVersion[], safePoint: bigint): boolean {
  return history.every(({ at }) => at > safePoint) && history.some(({ write }) => isData(write.kind));
}

function judge(
  key: Uint8Array,
  clusterKey: Uint8Array,
  head: Head | undefined,
  versions: FoundVersion[],
  pass: CollectingPass,
): CollectableKey | undefined {
  const { safePoint } = pass;
  if (head?.form === 'pointer' || versions.some(({ location }) => location === 'write')) pass.onFormerLayout();
  if (head?.write !== undefined) versions.push({ at: head.commit, write: decodeWrite(head.write), location: 'head' });
  versions.sort((left, right) => (left.at < right.at ? 1 : -1));
  const picked = versions.find(({ at, write }) => at <= safePoint && isData(write.kind));
  const kept = picked?.write.kind === 'put' ? picked : undefined;
  const collectable = versions.filter((version) => version.at <= safePoint && version !== kept);
  const later = versions.filter(({ at, write }) => at > safePoint && write.kind !== 'rollback');
  const left = versions.length - collectable.length;
  if (left > 1 || (left === 1 && versions[0]?.write.kind !== 'put')) pass.onLeft();
  // A key that was only locked, without a commit or a rollback, has left its head behind.
  const hasGarbage = collectable.length > 0 || (versions.length === 0 && head !== undefined);
  const newest = later[0] ?? kept;
  const mayMove = newest?.write.kind === 'put' && (pass.converts || head?.form === 'bare');
  const promotableFrom = mayMove && newest.location !== 'head' ? newest.location : undefined;
  if (!hasGarbage && promotableFrom === undefined) return undefined;
  return { key, clusterKey, kept, oldestLater: later.at(-1)?.at ?? 0n, collectable, hasGarbage, promotableFrom };
}

/**
 * Unlinks the versions that are about to be deleted, by chaining the remaining records to each other. The key is
 * latched, but it may have been committed to since it was looked at; older records never change.
 */
export function unlinkCollectable(
  found: CollectableKey,
  { isLocked, safePoint }: { readonly safePoint: bigint; readonly isLocked: () => boolean },
  versions: KeyVersions,
  changes: RecordChanges,
): void {
  const { collectable, kept } = found;
  const { commit, rollback } = versions.newest;
  const keptAt = kept?.at ?? 0n;
  const later = found.oldestLater > 0n ? found.oldestLater : oldestAfter(safePoint, versions);
  // A link that leads nowhere does no harm, and removing it from a head would write the value once more.
  const mayDangle = kept === undefined && versions.form === 'full' && later === commit;
  const record = later > 0n && !mayDangle ? versions.recordAt(later) : undefined;
  const write = record && decodeWrite(record);
  if (write !== undefined && write.previous !== keptAt)
    versions.put(changes, later, encodeWrite({ ...write, previous: keptAt }));
  if (kept?.location === 'write' && kept.write.previous !== 0n)
    versions.put(changes, kept.at, encodeWrite({ ...kept.write, previous: 0n }));
  if (endsAtOnce(found)) {
    const isInHead = versions.form === 'full' && commit === collectable[0]?.at;
    if (isInHead) versions.dropNewest();
    changes.list.push(...deletionsOf(found.clusterKey, collectable.slice(isInHead ? 1 : 0)));
  }
  const keptRollback = kept?.write.hidesRollback === true ? kept.at : 0n;
  const next = { commit: later > 0n ? commit : keptAt, rollback: rollback > safePoint ? rollback : keptRollback };
  // Without its head a scan would show the key's versions in the write family, and miss the deletion in the history that hides them.
  const hidesVersions = versions.form !== 'pointer' && collectable.some(({ location }) => location === 'write');
  if (next.commit === 0n && next.rollback === 0n && !hidesVersions && !isLocked()) {
    if (versions.form === 'full') versions.setNewest(changes, next);
    versions.deleteHead(changes);
  } else if (next.commit !== commit || next.rollback !== rollback) versions.setNewest(changes, next);
}

/**
 * Deletes the unlinked records, the oldest first. Scans do not follow the links: if a deletion's record went before the puts that it hides,
 * the key would come back.
 */
export function deleteCollectable(found: CollectableKey): RecordChange[] {
  return endsAtOnce(found) ? [] : deletionsOf(found.clusterKey, found.collectable);
}

/** Whether the key's garbage goes in the step that unlinks it: a deletion in the head, and the one put that it has replaced. */
function endsAtOnce({ collectable }: CollectableKey): boolean {
  return collectable[0]?.location === 'head' && collectable.length <= 2;
}

/** A version that was in the head has moved to the history by now. */
function deletionsOf(clusterKey: Uint8Array, versions: readonly FoundVersion[]): RecordChange[] {
  return versions.toReversed().flatMap(({ at, location, write: { kind, start, value } }) => {
    const family = location === 'write' ? location : 'history';
    const write: RecordChange = { family, key: versionKeyOf(clusterKey, at), value: undefined };
    if (kind !== 'put' || value !== undefined) return [write];
    return [{ family: 'default', key: versionKeyOf(clusterKey, start), value: undefined }, write];
  });
}

/** The first commit after the safe point among those that came after the key was looked at; 0 for none. */
function oldestAfter(safePoint: bigint, versions: KeyVersions): bigint {
  let oldest = 0n;
  for (let { commit } = versions.newest; commit > safePoint; ) {
    oldest = commit;
    const record = versions.recordAt(commit);
    commit = record === undefined ? 0n : decodeWrite(record).previous;
  }
  return oldest;
}
