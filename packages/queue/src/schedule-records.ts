// The records of a schedule:
//
//   schedule/NAME             a `StoredSchedule`
//   schedule-value/NAME       the value of its jobs
//   due-schedule/TIME/NAME    `{}`: its next occurrence, with the time as a place begins
//
// All their times are calendar times. The last key sorts just before due/, so that the watch and the scan by which a worker finds jobs find schedules too, without a request of their own.
// One transaction adds an occurrence's job and rewrites the schedule, so of all workers that try only one commits.
import { invalid, shown } from '@flotilla/collection';
import { type CronTimes, occurrenceAfter } from './cron-times.ts';
import type { Schedule } from './queue-calls.ts';
import type { QueueEdit } from './queue-edit.ts';
import { limits } from './queue-limits.ts';
import { dueMsAt, firstPlaceAt, idAt, parseRecord, positionOf, prefixOf } from './queue-records.ts';

interface StoredSchedule extends CronTimes {
  readonly nextMs?: number | undefined;
  readonly lastMs?: number | undefined;
  /** When `nextMs` was chosen. */
  readonly plannedAtMs?: number | undefined;
  /** The occurrence for which the last job was added. */
  readonly servedMs?: number | undefined;
}

/** A schedule whose value is not yet decoded. */
export interface ReadSchedule extends Omit<Schedule<unknown>, 'value'> {
  readonly content: Uint8Array | undefined;
}

/**
 * Writes nothing if the schedule is stored as given. An overdue occurrence is not lost. Where the times change, its job is added now and
 * with the former value, since the new value may be meant for the new times alone.
 */
export async function writeSchedule(edit: QueueEdit, name: string, times: CronTimes, content: Buffer): Promise<void> {
  const [stored, storedContent] = await Promise.all([
    edit.read<StoredSchedule>(prefixOf.schedule + name),
    edit.values.get(prefixOf.scheduleValue + name),
  ]);
  const hasSameTimes = stored?.cron === times.cron && stored.timeZone === times.timeZone;
  if (hasSameTimes && storedContent !== undefined && content.equals(storedContent)) return;
  const comingMs = occurrenceAfter(times, edit.timeMs);
  if (comingMs === undefined && !hasSameTimes)
    throw invalid(`cron: ${shown(times.cron)} has no occurrence in the future`);
  const isOverdue = stored?.nextMs !== undefined && stored.nextMs <= edit.timeMs;
  const addsJob = isOverdue && !hasSameTimes && storedContent !== undefined;
  if (addsJob) addJob(edit, storedContent);
  edit.values.put(prefixOf.scheduleValue + name, content);
  const nextMs = isOverdue && hasSameTimes ? stored.nextMs : comingMs;
  rewrite(edit, name, stored, { ...times, nextMs, lastMs: addsJob ? edit.timeMs : stored?.lastMs });
}

/** Resolves with whether there was such a schedule. */
export async function deleteSchedule(edit: QueueEdit, name: string): Promise<boolean> {
  const stored = await edit.read<StoredSchedule>(prefixOf.schedule + name);
  if (stored === undefined) return false;
  if (stored.nextMs !== undefined) edit.records.delete(occurrenceKey(name, stored.nextMs));
  edit.records.delete(prefixOf.schedule + name);
  edit.values.delete(prefixOf.scheduleValue + name);
  return true;
}

/** All schedules, in the order of their names. */
export async function readSchedules(edit: QueueEdit): Promise<ReadSchedule[]> {
  const dateOf = (ms: number | undefined) => (ms === undefined ? undefined : new Date(ms));
  const schedules: Omit<ReadSchedule, 'content'>[] = [];
  for await (const { key, value } of edit.records.scan({ prefix: prefixOf.schedule })) {
    const stored = parseRecord<StoredSchedule>(key, value);
    const { cron, lastMs, timeZone } = stored;
    const nextMs = plannedMs(edit, stored, edit.timeMs);
    schedules.push({ name: idAt(key), cron, timeZone, nextAt: dateOf(nextMs), lastAt: dateOf(lastMs) });
  }
  const contents = await edit.values.getMany(schedules.map(({ name }) => prefixOf.scheduleValue + name));
  return schedules.map((schedule, at) => ({ ...schedule, content: contents[at] }));
}

/**
 * Adds one job for each of the first schedules that are due, however many of its occurrences have passed. Resolves with the time after
 * which to call again, or with `undefined` if no schedule has an occurrence left.
 */
export async function addOccurrences(edit: QueueEdit): Promise<number | undefined> {
  const due: string[] = [];
  let aheadMs: number | undefined;
  for await (const key of edit.records.keys({ prefix: prefixOf.occurrence, limit: limits.maxOccurrencesAtOnce })) {
    const leftMs = dueMsAt(idAt(key)) - edit.timeMs;
    if (leftMs > 0) aheadMs ??= leftMs;
    else due.push(key);
  }
  for (const key of due) await addOccurrence(edit, key);
  return due.length > 0 ? 0 : aheadMs;
}

async function addOccurrence(edit: QueueEdit, key: string): Promise<void> {
  const name = idAt(idAt(key));
  const [stored, content] = await Promise.all([
    edit.read<StoredSchedule>(prefixOf.schedule + name),
    edit.values.get(prefixOf.scheduleValue + name),
  ]);
  edit.records.delete(key);
  // Somebody has deleted a part of the schedule from the queue's collection.
  if (stored === undefined || content === undefined) return;
  addJob(edit, content);
  rewrite(edit, name, stored, {
    ...stored,
    nextMs: occurrenceAfter(stored, edit.timeMs),
    lastMs: edit.timeMs,
    servedMs: stored.nextMs,
  });
}

/** Gives the schedules that a clock has planned while it was ahead their first occurrence after `fromMs`. */
export async function replanSchedules(edit: QueueEdit, fromMs: number): Promise<void> {
  const schedules: [string, StoredSchedule][] = [];
  for await (const { key, value } of edit.records.scan({ prefix: prefixOf.schedule })) {
    schedules.push([idAt(key), parseRecord(key, value)]);
  }
  for (const [name, stored] of schedules) {
    const nextMs = plannedMs(edit, stored, fromMs);
    if (nextMs !== stored.nextMs) rewrite(edit, name, stored, { ...stored, nextMs });
  }
}

/** The stored occurrence, unless the clock has been set back since that was planned. The occurrence that has had its job gets no second one. */
function plannedMs(edit: QueueEdit, stored: StoredSchedule, fromMs: number): number | undefined {
  const { nextMs, plannedAtMs = 0, servedMs } = stored;
  if (plannedAtMs <= edit.timeMs + limits.leastSetBackMs) return nextMs;
  const firstMs = occurrenceAfter(stored, fromMs);
  const comingMs = firstMs !== undefined && firstMs === servedMs ? occurrenceAfter(stored, firstMs) : firstMs;
  return comingMs !== undefined && comingMs < (nextMs ?? Number.POSITIVE_INFINITY) ? comingMs : nextMs;
}

function addJob(edit: QueueEdit, content: Uint8Array): void {
  const id = positionOf(edit.start, edit.nextNumber());
  edit.putAt(id, edit.storeValue(id, Buffer.from(content), undefined));
}

function rewrite(edit: QueueEdit, name: string, before: StoredSchedule | undefined, after: StoredSchedule): void {
  if (before?.nextMs !== undefined) edit.records.delete(occurrenceKey(name, before.nextMs));
  if (after.nextMs !== undefined) edit.records.put(occurrenceKey(name, after.nextMs), '{}');
  edit.records.put(prefixOf.schedule + name, JSON.stringify({ ...after, plannedAtMs: edit.timeMs }));
}

function occurrenceKey(name: string, ms: number): string {
  return `${prefixOf.occurrence}${firstPlaceAt(ms)}/${name}`;
}
