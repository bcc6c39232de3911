// Workers that reach for the same jobs conflict. So for a while after a conflict a worker reads further into the queue, and takes the
// jobs of its own shard: there is a shard for each lease, and a hash of its place puts a record into one. Shards are stored nowhere and
// decide nothing. Workers that disagree about them only conflict again.
import { fnv32OfText } from '@flotilla/runtime';
import { pagePrefix } from './lease-records.ts';
import type { QueueEdit } from './queue-edit.ts';
import { limits } from './queue-limits.ts';
import { prefixOf } from './queue-records.ts';

/** The shards in one snapshot. */
export interface Shards {
  readonly count: number;
  /** `undefined` for a worker without a lease, and among too many workers. Such a worker takes jobs by chance. */
  readonly own: number | undefined;
}

/** The shards of a worker that has the queue to itself. */
export const soleShard: Shards = { count: 1, own: 0 };

/** How many times the jobs that it wants a worker has to read. It may not have seen all of its rivals yet. */
export function blocksFor({ count }: Shards): number {
  return limits.blocksPerShard * Math.min(Math.max(count, limits.minShards), limits.maxShards);
}

/** Reads the keys of the leases. Shards have their order. */
export async function readShards(edit: QueueEdit, leaseKey: string): Promise<Shards> {
  const keys: string[] = [];
  for await (const key of edit.records.keys({ start: prefixOf.lease, end: pagePrefix, limit: limits.maxShards + 1 }))
    keys.push(key);
  if (keys.length === 0) return soleShard;
  return {
    count: keys.length,
    own: keys.length > limits.maxShards || !keys.includes(leaseKey) ? undefined : keys.indexOf(leaseKey),
  };
}

/** The hash is FNV-1a. Its high bits choose the shard, since its low bits mix poorly. */
export function isInOwnShard(place: string, { count, own }: Shards): boolean {
  // The slashes carry the last digit into the high bits.
  const hash = fnv32OfText(`${place}//`);
  return Math.floor(((hash >>> 0) / 2 ** 32) * count) === own;
}
