import { versionKeyOf, versionOf } from '@flotilla/txn-format';
import type { RecordSnapshot } from '../region-storage.ts';
import { decodeHead } from './head-record.ts';
import { RecordCursor } from './record-cursor.ts';
import { decodeWrite } from './write-record.ts';

/** The timestamps after `after`, up to and including `upTo`. */
export interface TimestampRange {
  readonly after: bigint;
  readonly upTo: bigint;
}

/**
 * Visits the commits of one key within a range, the oldest first, since a commit is mostly the first record after its start. Ends when `visit`
 * returns `'done'`. Resolves with the timestamp up to which every commit was visited.
 */
export async function passCommits(
  snapshot: RecordSnapshot,
  clusterKey: Uint8Array,
  { after, upTo }: TimestampRange,
  visit: (start: bigint, commit: bigint) => 'done' | undefined,
): Promise<bigint> {
  const head = decodeHead(await snapshot.get('write', clusterKey));
  const range = { start: versionKeyOf(clusterKey, upTo), end: versionKeyOf(clusterKey, after) };
  const families = head.form === 'pointer' ? (['write'] as const) : (['write', 'history'] as const);
  const cursors = families.map(
    (family) => new RecordCursor(snapshot, family, { ...range, isReverse: true, pagePairs: 4 }),
  );
  while (true) {
    let oldest: { readonly cursor: RecordCursor; readonly at: bigint; readonly record: Uint8Array } | undefined;
    for (const cursor of cursors) {
      if (cursor.needsLoad) await cursor.load();
      const { current } = cursor;
      if (current === undefined) continue;
      const at = versionOf(current.key);
      if (oldest === undefined || at < oldest.at) oldest = { cursor, at, record: current.value };
    }
    if (oldest === undefined) break;
    oldest.cursor.advance();
    const { kind, start } = decodeWrite(oldest.record);
    if (kind !== 'rollback' && visit(start, oldest.at) === 'done') return oldest.at;
  }
  if (head.write !== undefined && head.commit > after && head.commit <= upTo)
    visit(decodeWrite(head.write).start, head.commit);
  return upTo;
}
