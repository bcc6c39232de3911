// Reads and folds the records that `queue-tally.ts` describes.
import { readEarlyJobs } from './early-jobs.ts';
import type { DueJob, DueRecord } from './job-bundles.ts';
import { endMsOf, scanLeases } from './lease-records.ts';
import type { QueueCounts, QueueSurvey } from './queue-calls.ts';
import type { QueueEdit } from './queue-edit.ts';
import { limits } from './queue-limits.ts';
import { dueMsOf, dueTimeOf, firstOrdinaryPlace, firstPlaceAt, parseRecord, prefixOf } from './queue-records.ts';
import { Tally } from './queue-tally.ts';

const sumKey = `${prefixOf.count}sum`;

/** The jobs in each state. Those of a lease that has ended are waiting. */
export async function countJobs(edit: QueueEdit): Promise<QueueCounts> {
  return (await readCounts(edit)).counts;
}

/** The counts, with the age of the oldest waiting job. */
export async function surveyJobs(edit: QueueEdit): Promise<QueueSurvey> {
  const { counts, early, leases } = await readCounts(edit);
  if (counts.waiting === 0) return { ...counts, oldestWaitingMs: 0 };
  const firsts: DueRecord[] = [];
  for await (const record of edit.dueRecords(firstOrdinaryPlace, firstPlaceAt(edit.nowMs + 1), early.size + 1)) {
    if (firsts.length === 0 && !early.has(record.place)) firsts.push(record);
  }
  for await (const record of edit.dueRecords('', firstOrdinaryPlace)) firsts.push(record);
  const held = [...leases].flatMap(([key, { jobs }]) => (endMsOf(key, leases) > edit.nowMs ? [] : jobs));
  const waiting = [...(await edit.jobsOf(firsts)).flat(), ...held];
  return { ...counts, oldestWaitingMs: waiting.reduce((most, job) => Math.max(most, waitedMs(edit, job)), 0) };
}

/** By calendar time, since timestamps leap at a restore, unless the clock has been set back behind the job. */
function waitedMs(edit: QueueEdit, { place, state }: DueJob): number {
  const byClockMs = edit.timeMs - dueTimeOf(place, state);
  return byClockMs >= 0 ? byClockMs : edit.nowMs - dueMsOf(place, state);
}

/** Replaces records of counts by their sum. Resolves with whether there may be more. */
export async function foldCounts(edit: QueueEdit): Promise<boolean> {
  const { keys, sum } = await readTallies(edit, limits.maxFoldedRecords);
  if (!keys.includes(sumKey)) sum.addRecord((await edit.read(sumKey)) ?? {});
  for (const key of keys) edit.records.delete(key);
  edit.records.put(sumKey, sum.toRecord(edit.nowMs));
  return keys.length === limits.maxFoldedRecords;
}

async function readCounts(edit: QueueEdit) {
  const [{ sum }, leases, early] = await Promise.all([
    readTallies(edit, Number.POSITIVE_INFINITY),
    scanLeases(edit),
    readEarlyJobs(edit),
  ]);
  const { fromMs, jobs } = sum.dueLater(edit.nowMs);
  const soon = { start: prefixOf.due + firstPlaceAt(edit.nowMs + 1), end: prefixOf.due + firstPlaceAt(fromMs) };
  const delayed = jobs + early.size + (await edit.count(soon));
  let waiting = sum.queued - delayed;
  let active = 0;
  for (const [key, lease] of leases) {
    if (endMsOf(key, leases) > edit.nowMs) active += lease.jobs.length;
    else waiting += lease.jobs.length;
  }
  return { counts: { waiting, delayed, active, failed: sum.failed }, early, leases };
}

async function readTallies(edit: QueueEdit, limit: number): Promise<{ readonly keys: string[]; readonly sum: Tally }> {
  const found = { keys: [] as string[], sum: new Tally() };
  for await (const { key, value } of edit.scan({ prefix: prefixOf.count, limit })) {
    found.keys.push(key);
    found.sum.addRecord(parseRecord(key, value));
  }
  return found;
}
