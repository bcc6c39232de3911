// Takes jobs out of the queue, for `remove`, for `clear` and for the jobs that replace them.
import { endBundles } from './held-bundles.ts';
import { type FoundDue, type FoundFailed, type FoundHeld, type FoundJob, findJobs } from './job-finder.ts';
import { mainKeyOf, readLeases, writeLease } from './lease-records.ts';
import type { QueueEdit } from './queue-edit.ts';
import { type HeldJob, isPosition, type Lease, prefixOf } from './queue-records.ts';

/** Finds jobs for a caller that changes each before it asks for the next. */
export async function* jobsToChange(edit: QueueEdit, ids: readonly string[]): AsyncGenerator<FoundJob> {
  const named = ids.filter((id) => !isPosition(id));
  if (named.length > 0) yield* (await findJobs(edit, named)).values();
  // Jobs with made-up ids may share a bundle, so each is looked for after the one before has gone.
  for (const id of ids.filter(isPosition)) yield* (await findJobs(edit, [id])).values();
}

/** Removes all jobs but those that a living worker holds, which lose their replacements. Resolves with the number of jobs that have gone. */
export async function removeJobs(edit: QueueEdit, ids: readonly string[]): Promise<number> {
  let removed = 0;
  for await (const found of jobsToChange(edit, ids)) {
    if (found.kind === 'done') continue;
    if (found.kind !== 'held') removeJob(edit, found);
    else if (found.endMs <= edit.nowMs || found.job.againAtMs !== undefined) await removeHeld(edit, found);
    else continue;
    removed += 1;
  }
  return removed;
}

/** Removes jobs in every state, and forgets the ids of those that are done. Resolves with the number of jobs that have gone. */
export async function clearJobs(edit: QueueEdit, ids: readonly string[]): Promise<number> {
  let removed = 0;
  for await (const found of jobsToChange(edit, ids)) {
    if (found.kind === 'done') edit.records.delete(prefixOf.id + found.id);
    else if (found.kind === 'held') await removeHeld(edit, found);
    else removeJob(edit, found);
    const wasGone = found.kind === 'done' || (found.kind === 'held' && found.job.isRemoved);
    if (!wasGone) removed += 1;
  }
  return removed;
}

/** Under a living lease the pickup stays and keeps the id, so that no job of that id runs beside the attempt. */
async function removeHeld(edit: QueueEdit, found: FoundHeld): Promise<void> {
  const { claim: pickup, isRemoved, place, sinceMs } = found.job;
  if (found.endMs <= edit.nowMs) {
    await rewritePickup(edit, found, undefined);
    edit.records.delete(prefixOf.id + found.id);
  } else if (!isRemoved) {
    await rewritePickup(edit, found, { claim: pickup, place, sinceMs, state: { bytes: 0 }, isRemoved: true });
  }
}

/** Deletes a job with its value and its id. */
export function removeJob(edit: QueueEdit, found: FoundDue | FoundFailed): void {
  if (found.kind === 'failed') edit.takeFailed(found.id);
  else edit.removeDue(found.record, found.job.place, found.others, found.delayMs);
  edit.values.delete(prefixOf.job + found.id);
  edit.records.delete(prefixOf.id + found.id);
}

/** Deletes the value of a held job, and puts `next` in the job's place in its lease. Without `next` the worker loses the pickup. */
export async function rewritePickup(edit: QueueEdit, found: FoundHeld, next: HeldJob | undefined): Promise<void> {
  const { id, key } = found;
  const { claim: pickup } = found.job;
  const mainKey = mainKeyOf(key);
  // The transaction may have rewritten the records since it found the job.
  const leases = await readLeases(edit, [...new Set([key, mainKey])]);
  const lease = leases.get(key) as Lease;
  const opened = await endBundles(edit, lease.jobs, (job) => (job.claim === pickup ? 'returns' : 'goesOn'));
  edit.values.delete(prefixOf.job + id);
  writeLease(edit, key, { ...lease, jobs: opened.flatMap((job) => (job.claim === pickup ? (next ?? []) : job)) });
  if (key === mainKey) return;
  const main = leases.get(mainKey);
  // Without a main record the worker reads its pages anyway. The write makes a round conflict that is under way.
  if (main === undefined) edit.records.delete(mainKey);
  else writeLease(edit, mainKey, { ...main, hasEditedPage: true });
}
