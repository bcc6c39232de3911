// A worker's lease is one main record and any number of pages, each of them a `Lease`:
//
//   lease/WORKER          the jobs that the worker has taken lately; each round that changes anything writes it
//   lease/~WORKER/PICKUP   a page of jobs that run for long; a round writes it only when one of them ends
//
// So what a job costs does not grow with the jobs beside it. The main record exists while a page does, and its time is that of all pages.
// The time in a page does not count.
import type { QueueEdit } from './queue-edit.ts';
import { type HeldJob, isSoundState, type Lease, prefixOf } from './queue-records.ts';

/** Pages sort behind all main records. */
export const pagePrefix = `${prefixOf.lease}~`;

/** Records of leases, by their keys. */
export type Leases = Map<string, Lease>;

/** What the keys of a worker's pages begin with. */
export function pagePrefixOf(mainKey: string): string {
  return `${pagePrefix}${mainKey.slice(prefixOf.lease.length)}/`;
}

/** The key of the main record of the lease to which a record belongs. */
export function mainKeyOf(key: string): string {
  return key.startsWith(pagePrefix) ? prefixOf.lease + key.slice(pagePrefix.length, key.lastIndexOf('/')) : key;
}

/** The timestamp after which the worker of a record is named; `undefined` for a key that no worker has written. */
export function workerNameOf(key: string): bigint | undefined {
  const name = mainKeyOf(key).slice(prefixOf.lease.length);
  return /^[0-9a-f]{16}$/.test(name) ? BigInt(`0x${name}`) : undefined;
}

/** When the jobs of a record may be taken by others. `leases` are all records of the queue. */
export function endMsOf(key: string, leases: Leases): number {
  return leases.get(mainKeyOf(key))?.untilMs ?? 0;
}

/** Reads all records, or those with a longer prefix. The time of a dead worker's lease is over. */
export async function scanLeases(edit: QueueEdit, prefix: string = prefixOf.lease): Promise<Leases> {
  const leases: Leases = new Map();
  for await (const { key, value } of edit.scan({ prefix })) {
    const lease = edit.parse(key, value, isLease);
    if (lease === undefined) continue;
    const isCutShort = lease.untilMs > edit.nowMs && edit.isOfDeadWorker(key);
    leases.set(key, withTimes(isCutShort ? { ...lease, untilMs: edit.nowMs } : lease));
  }
  return leases;
}

/** Reads those of the records that exist. */
export async function readLeases(edit: QueueEdit, keys: readonly string[]): Promise<Leases> {
  const leases = await edit.readMany(keys, isLease);
  for (const [key, lease] of leases) leases.set(key, withTimes(lease));
  return leases;
}

/** Writes a record. Jobs that were taken together share their `sinceMs`. */
export function writeLease(edit: QueueEdit, key: string, lease: Lease): void {
  const jobs = lease.jobs.map((job, at) => {
    return job.sinceMs === lease.jobs[at - 1]?.sinceMs ? { ...job, sinceMs: undefined } : job;
  });
  edit.records.put(key, JSON.stringify({ ...lease, jobs }));
}

function isLease({ jobs }: Lease): boolean {
  return Array.isArray(jobs) && jobs.every((job) => typeof job?.place === 'string' && isSoundState(job.state));
}

function withTimes(lease: Lease): Lease {
  let lastMs: number | undefined;
  for (const job of lease.jobs as readonly { sinceMs?: HeldJob['sinceMs'] }[]) {
    job.sinceMs ??= lastMs;
    lastMs = job.sinceMs;
  }
  return lease;
}
