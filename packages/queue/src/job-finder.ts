// Finds jobs by their ids.
import { runBounded } from '@flotilla/runtime';
import { maxReadsUnderWay } from '@flotilla/txn-client';
import { type DueJob, type DueRecord, isBundle, jobsIn } from './job-bundles.ts';
import { endMsOf, scanLeases } from './lease-records.ts';
import type { QueueEdit } from './queue-edit.ts';
import { limits } from './queue-limits.ts';
import {
  type Failure,
  type HeldJob,
  idAt,
  isPosition,
  type JobState,
  type Lease,
  positionAfter,
  prefixOf,
  type Whereabouts,
} from './queue-records.ts';

/** A job in `due/`. `others` share its record. */
export interface FoundDue {
  readonly kind: 'due';
  readonly id: string;
  readonly job: DueJob;
  readonly record: DueRecord;
  readonly others: readonly DueJob[];
  readonly delayMs: number;
}

/** A job under a lease, which may have ended. */
export interface FoundHeld {
  readonly kind: 'held';
  readonly id: string;
  readonly job: HeldJob;
  readonly key: string;
  readonly lease: Lease;
  readonly endMs: number;
}

/** A job in `failed/`. */
export interface FoundFailed {
  readonly kind: 'failed';
  readonly id: string;
  readonly failure: Failure;
}

/** Where a job is. */
export type FoundJob = FoundDue | FoundHeld | FoundFailed | { readonly kind: 'done'; readonly id: string };

/** The jobs that the queue has or remembers, by their ids. */
export async function findJobs(edit: QueueEdit, ids: readonly string[]): Promise<Map<string, FoundJob>> {
  const [whereabouts, failures] = await Promise.all([
    edit.readMany<Whereabouts>(ids.map((id) => prefixOf.id + id)),
    edit.readMany<Failure>(ids.map((id) => prefixOf.failed + id)),
  ]);
  const found = new Map<string, FoundJob>();
  const places: string[] = [];
  for (const id of ids) {
    const failure = failures.get(prefixOf.failed + id);
    const known = whereabouts.get(prefixOf.id + id);
    if (failure !== undefined) found.set(id, { kind: 'failed', id, failure });
    else if (known?.place !== undefined) places.push(known.place);
    else if (known !== undefined) found.set(id, { kind: 'done', id });
    else if (isPosition(id)) places.push(id);
  }
  const held = new Set(places);
  for (const [place, record] of await recordsWith(edit, places)) {
    const id = idAt(place);
    const jobs = (await edit.jobsOf([record])).flat();
    const job = jobs.find((one) => one.place === place) as DueJob;
    const delayMs = whereabouts.get(prefixOf.id + id)?.delayMs ?? 0;
    found.set(id, { kind: 'due', id, job, record, others: jobs.filter((one) => one !== job), delayMs });
    held.delete(place);
  }
  if (held.size > 0) for (const one of await heldJobs(edit)) if (held.has(one.job.place)) found.set(one.id, one);
  return found;
}

/** All jobs under leases. */
export async function heldJobs(edit: QueueEdit): Promise<FoundHeld[]> {
  const leases = await scanLeases(edit);
  return [...leases].flatMap(([key, lease]) => {
    const endMs = endMsOf(key, leases);
    return lease.jobs.map((job): FoundHeld => ({ kind: 'held', id: idAt(job.place), job, key, lease, endMs }));
  });
}

/** The records of `due/` that have the jobs at these places. Only a job whose place is its id can be in a bundle. */
async function recordsWith(edit: QueueEdit, places: readonly string[]): Promise<Map<string, DueRecord>> {
  const records = new Map<string, DueRecord>();
  const keys = places.filter((place) => !isPosition(place)).map((place) => prefixOf.due + place);
  for (const [key, content] of await edit.readMany<JobState>(keys)) {
    const place = key.slice(prefixOf.due.length);
    records.set(place, { place, content });
  }
  await runBounded(places.filter(isPosition), maxReadsUnderWay, async (place) => {
    for await (const record of edit.dueRecords(positionAfter(place, 1 - limits.maxBundleJobs), `${place}\0`)) {
      const hasJob = isBundle(record)
        ? place <= positionAfter(record.place, jobsIn(record) - 1)
        : record.place === place;
      if (hasJob) records.set(place, record);
    }
  });
  return records;
}
