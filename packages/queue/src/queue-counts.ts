// Reads and folds the records that `queue-tally.ts` describes.
import { endMsOf, type Leases, scanLeases } from './lease-records.ts';
import type { QueueCounts, QueueSurvey } from './queue-calls.ts';
import type { QueueEdit } from './queue-edit.ts';
import { limits } from './queue-limits.ts';
import { dueMsAt, dueMsOf, firstOrdinaryPlace, firstPlaceAt, parseRecord, prefixOf } from './queue-records.ts';
import { Tally } from './queue-tally.ts';

const sumKey = `${prefixOf.count}sum`;

/** The jobs in each state. Those of a lease that has ended are waiting. */
export async function countJobs(edit: QueueEdit): Promise<QueueCounts> {
  return (await readCounts(edit)).counts;
}

/** The counts, with the age of the oldest waiting job. */
export async function surveyJobs(edit: QueueEdit): Promise<QueueSurvey> {
  const { counts, leases } = await readCounts(edit);
  if (counts.waiting === 0) return { ...counts, oldestWaitingMs: 0 };
  let oldestMs = edit.nowMs;
  for await (const { place } of edit.dueRecords(firstOrdinaryPlace, firstPlaceAt(edit.nowMs + 1), 1)) {
    oldestMs = dueMsAt(place);
  }
  for await (const { content, place } of edit.dueRecords('', firstOrdinaryPlace)) {
    if (!('jobs' in content)) oldestMs = Math.min(oldestMs, dueMsOf(place, content));
  }
  for (const [key, { jobs }] of leases) {
    if (endMsOf(key, leases) > edit.nowMs) continue;
    for (const { place, state } of jobs) oldestMs = Math.min(oldestMs, dueMsOf(place, state));
  }
  return { ...counts, oldestWaitingMs: edit.nowMs - oldestMs };
}

/** Replaces records of counts by their sum. Resolves with whether there may be more. */
export async function foldCounts(edit: QueueEdit): Promise<boolean> {
  const { keys, sum } = await readTallies(edit, limits.maxFoldedRecords);
  if (!keys.includes(sumKey)) sum.addRecord((await edit.read(sumKey)) ?? {});
  for (const key of keys) edit.records.delete(key);
  edit.records.put(sumKey, sum.toRecord(edit.nowMs));
  return keys.length === limits.maxFoldedRecords;
}

async function readCounts(edit: QueueEdit): Promise<{ readonly counts: QueueCounts; readonly leases: Leases }> {
  const [{ sum }, leases] = await Promise.all([readTallies(edit, Number.POSITIVE_INFINITY), scanLeases(edit)]);
  const { fromMs, jobs } = sum.dueLater(edit.nowMs);
  const soon = { start: prefixOf.due + firstPlaceAt(edit.nowMs + 1), end: prefixOf.due + firstPlaceAt(fromMs) };
  let delayed = jobs;
  for await (const _key of edit.records.keys(soon)) delayed += 1;
  let waiting = sum.queued - delayed;
  let active = 0;
  for (const [key, lease] of leases) {
    if (endMsOf(key, leases) > edit.nowMs) active += lease.jobs.length;
    else waiting += lease.jobs.length;
  }
  return { counts: { waiting, delayed, active, failed: sum.failed }, leases };
}

async function readTallies(edit: QueueEdit, limit: number): Promise<{ readonly keys: string[]; readonly sum: Tally }> {
  const found = { keys: [] as string[], sum: new Tally() };
  for await (const { key, value } of edit.records.scan({ prefix: prefixOf.count, limit })) {
    found.keys.push(key);
    found.sum.addRecord(parseRecord(key, value));
  }
  return found;
}
