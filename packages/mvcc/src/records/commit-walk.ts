import { isVersionKey, keyAfterVersions, versionKeyOf, versionOf } from '@flotilla/txn-format';
import type { RecordSnapshot } from '../region-storage.ts';
import { decodeHead, type Head, isHead, readVersion } from './head-record.ts';
import { clusterKeyIn } from './key-walk.ts';
import { readerOf } from './version-search.ts';
import { decodeWrite } from './write-record.ts';

/** A part of a pass over the commits of a range, in keys of the cluster. */
export interface CommitWalk {
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  /** Only later commits are reported. */
  readonly after: bigint;
  /** About the most heads, and the most commits, that one call passes. */
  readonly limit: number;
  /** Hears of each key, with a commit of 0 if it has no later one. */
  onCommit(clusterKey: Uint8Array, commit: bigint): void;
}

/**
 * Reports commits by key, and each key's newest first. Returns the `start` of the next call, which may read another snapshot. The walk follows the
 * links from each head, so that it reads no history of a key that has not changed.
 */
export async function walkCommits(snapshot: RecordSnapshot, walk: CommitWalk): Promise<Uint8Array> {
  const { after, end, limit, start } = walk;
  const reader = readerOf(snapshot);
  let left = limit;
  /** Returns the key of the version at which the calls' budget has ended, if it has. */
  const follow = (clusterKey: Uint8Array, head: Omit<Head, 'rollback'>): Uint8Array | undefined => {
    for (let at = head.commit; at > after; left -= 1) {
      if (left <= 0 && at !== head.commit) return versionKeyOf(clusterKey, at);
      const record = (at === head.commit ? head.write : undefined) ?? readVersion(reader, clusterKey, head.form, at);
      if (record === undefined) break;
      walk.onCommit(clusterKey, at);
      at = decodeWrite(record).previous;
    }
    return undefined;
  };
  if (isVersionKey(start)) {
    const clusterKey = clusterKeyIn(start);
    return follow(clusterKey, { commit: versionOf(start), form: 'bare' }) ?? keyAfterVersions(clusterKey);
  }
  const page = await snapshot.scan('write', { start, end, limit, maxBytes: 256 * 1024 });
  for (const { key, value } of page) {
    if (clusterKeyIn(key).length < key.length || !isHead(value)) continue;
    const head = decodeHead(value);
    if (head.commit <= after) walk.onCommit(key, 0n);
    const next = follow(key, head) ?? (left <= 0 ? keyAfterVersions(key) : undefined);
    if (next !== undefined) return next;
  }
  const last = page.at(-1)?.key;
  return last === undefined ? end : keyAfterVersions(clusterKeyIn(last));
}
