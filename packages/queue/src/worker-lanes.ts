// Workers that reach for the same jobs conflict. So for a while after a conflict a worker reads further into the queue, and takes the
// jobs of its own lane: there is a lane for each lease, and a hash of its place puts a record into one. Lanes are stored nowhere and
// decide nothing. Workers that disagree about them only conflict again.
import type { QueueEdit } from './queue-edit.ts';
import { prefixOf } from './queue-records.ts';

/** The lanes in one snapshot. */
export interface Lanes {
  readonly count: number;
  /** `undefined` for a worker without a lease, and among too many workers. Such a worker takes jobs by chance. */
  readonly own: number | undefined;
}

/** The lanes of a worker that has the queue to itself. */
export const soleLane: Lanes = { count: 1, own: 0 };

/** How long a worker keeps to lanes. Then it goes back to the first jobs, which must not wait for a worker that is busy. */
export const lanesForMs = 1_000;

const [minLanes, maxLanes] = [4, 16];
/** With so many blocks of jobs for each lane, a lane is seldom empty. */
const blocksPerLane = 4;

/** How many times the jobs that it wants a worker has to read. It may not have seen all of its rivals yet. */
export function blocksFor({ count }: Lanes): number {
  return blocksPerLane * Math.min(Math.max(count, minLanes), maxLanes);
}

/** Reads the keys of the leases. Lanes have their order. */
export async function readLanes(edit: QueueEdit, leaseKey: string): Promise<Lanes> {
  const keys: string[] = [];
  for await (const key of edit.records.keys({ prefix: prefixOf.lease, limit: maxLanes + 1 })) keys.push(key);
  if (keys.length === 0) return soleLane;
  return {
    count: keys.length,
    own: keys.length > maxLanes || !keys.includes(leaseKey) ? undefined : keys.indexOf(leaseKey),
  };
}

/** The hash is FNV-1a. Its high bits choose the lane, since its low bits mix poorly. */
export function isInOwnLane(place: string, { count, own }: Lanes): boolean {
  let hash = 0x811c9dc5;
  // The slashes carry the last digit into the high bits.
  for (const char of `${place}//`) hash = Math.imul(hash ^ char.charCodeAt(0), 0x01000193);
  return Math.floor(((hash >>> 0) / 2 ** 32) * count) === own;
}
