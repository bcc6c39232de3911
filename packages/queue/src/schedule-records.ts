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
import type { Schedule, ScheduleTimes } from './queue-calls.ts';
import type { QueueEdit } from './queue-edit.ts';
import { limits } from './queue-limits.ts';
import { dueMsAt, firstPlaceAt, idAt, isPlace, parseRecord, positionOf, prefixOf } from './queue-records.ts';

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

/** The keys of the first occurrences that are due, and the time until the one behind them if that was read. */
export interface Occurrences {
  readonly due: readonly string[];
  readonly aheadMs: number | undefined;
}

/**
 * Writes nothing if the schedule is stored as given. An overdue occurrence is not lost. Where the times change, its job is added now and
 * with the former value, since the new value may be meant for the new times alone.
 */
export async function writeSchedule(
  edit: QueueEdit,
  name: string,
  given: ScheduleTimes,
  content: Buffer,
): Promise<void> {
  const [stored, storedContent] = await Promise.all([
    edit.read<StoredSchedule>(prefixOf.schedule + name),
    edit.values.get(prefixOf.scheduleValue + name),
  ]);
  const times = { cron: given.cron, timeZone: given.timeZone ?? stored?.timeZone ?? 'UTC' };
  const hasSameTimes = stored?.cron === times.cron && stored.timeZone === times.timeZone;
  if (hasSameTimes && storedContent !== undefined && content.equals(storedContent)) return;
  const comingMs = occurrenceAfter(times, edit.timeMs);
  if (comingMs === undefined && !hasSameTimes)
    throw invalid(`cron: ${shown(times.cron)} has no occurrence in the future`);
  const isOverdue = stored?.nextMs !== undefined && stored.nextMs <= edit.timeMs;
  const addsJob = isOverdue && !hasSameTimes && storedContent !== undefined;
  if (addsJob) addJob(edit, storedContent, stored.nextMs);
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

/** `passedOver` has the occurrences that the worker cannot act on, by the names of their schedules. */
export async function readOccurrences(edit: QueueEdit, passedOver: ReadonlyMap<string, string>): Promise<Occurrences> {
  const due: string[] = [];
  const limit = limits.maxOccurrencesAtOnce + passedOver.size;
  for await (const key of edit.records.keys({ prefix: prefixOf.occurrence, limit })) {
    if (passedOver.get(nameAt(key)) === key) continue;
    const aheadMs = isPlace(idAt(key)) ? dueMsAt(idAt(key)) - edit.timeMs : 0;
    if (aheadMs > 0) return { due, aheadMs };
    if (due.push(key) === limits.maxOccurrencesAtOnce) break;
  }
  return { due, aheadMs: undefined };
}

/**
 * Adds one job for each of the first of these occurrences, however many later ones of its schedule have passed. A schedule that this
 * process cannot read or compute stays due for a worker that can. It is told to the edit's `onUnreadable`, and joins `passedOver`.
 *
 * @throws {TransactionError} with code `lockTimeout` or `conflict` if another worker is at these occurrences.
 */
export async function addOccurrences(
  edit: QueueEdit,
  due: readonly string[],
  passedOver: Map<string, string>,
): Promise<void> {
  // The commit would decide the race too, but only after every worker has computed every schedule.
  if (due.length > limits.maxUnlockedOccurrences) await edit.records.getForUpdate(due[0] as string, { waitMs: 0 });
  const texts = await edit.records.getMany(due.map((key) => prefixOf.schedule + nameAt(key)));
  let bytes = 0;
  for (let from = 0; from < due.length && bytes < limits.maxBatchBytes; from += limits.scheduleValuesPerRead) {
    const keys = due.slice(from, from + limits.scheduleValuesPerRead);
    const contents = await edit.values.getMany(keys.map((key) => prefixOf.scheduleValue + nameAt(key)));
    for (const [at, key] of keys.entries()) {
      bytes += contents[at]?.length ?? 0;
      if (!addOccurrence(edit, key, texts[from + at], contents[at])) passedOver.set(nameAt(key), key);
    }
  }
}

/** Says whether the occurrence has gone. */
function addOccurrence(
  edit: QueueEdit,
  key: string,
  text: string | undefined,
  content: Uint8Array | undefined,
): boolean {
  const name = nameAt(key);
  const stored = text === undefined ? undefined : edit.parse(prefixOf.schedule + name, text, isSchedule);
  if (text !== undefined && stored === undefined) return false;
  // Somebody has deleted a part of the schedule from the queue's collection, and may have stored the schedule anew.
  if (stored?.nextMs === undefined || content === undefined || key !== occurrenceKey(name, stored.nextMs)) {
    edit.records.delete(key);
    return true;
  }
  let nextMs: number | undefined;
  try {
    nextMs = occurrenceAfter(stored, edit.timeMs);
  } catch (error) {
    edit.onUnreadable?.(
      invalid(`this worker adds no jobs for the schedule ${shown(name)}: ${(error as Error).message}`),
    );
    return false;
  }
  addJob(edit, content, stored.nextMs);
  rewrite(edit, name, stored, { ...stored, nextMs, lastMs: edit.timeMs, servedMs: stored.nextMs });
  return true;
}

/** Gives the schedules that a clock has planned while it was ahead their first occurrence after `fromMs`. */
export async function replanSchedules(edit: QueueEdit, fromMs: number): Promise<void> {
  const schedules: [string, StoredSchedule][] = [];
  for await (const { key, value } of edit.records.scan({ prefix: prefixOf.schedule })) {
    const stored = edit.parse(key, value, isSchedule);
    if (stored !== undefined) schedules.push([idAt(key), stored]);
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
  try {
    const firstMs = occurrenceAfter(stored, fromMs);
    const comingMs = firstMs !== undefined && firstMs === servedMs ? occurrenceAfter(stored, firstMs) : firstMs;
    return comingMs !== undefined && comingMs < (nextMs ?? Number.POSITIVE_INFINITY) ? comingMs : nextMs;
  } catch {
    // This process cannot compute the schedule. A worker says so when the occurrence is due.
    return nextMs;
  }
}

function isSchedule({ cron, nextMs = 0 }: StoredSchedule): boolean {
  return typeof cron === 'string' && Number.isSafeInteger(nextMs);
}

function addJob(edit: QueueEdit, content: Uint8Array, scheduledMs: number | undefined): void {
  const id = positionOf(edit.start, edit.nextNumber());
  edit.putAt(id, { ...edit.storeValue(id, Buffer.from(content), undefined), scheduledMs });
}

function rewrite(edit: QueueEdit, name: string, before: StoredSchedule | undefined, after: StoredSchedule): void {
  if (before?.nextMs !== undefined) edit.records.delete(occurrenceKey(name, before.nextMs));
  if (after.nextMs !== undefined) edit.records.put(occurrenceKey(name, after.nextMs), '{}');
  edit.records.put(prefixOf.schedule + name, JSON.stringify({ ...after, plannedAtMs: edit.timeMs }));
}

function nameAt(key: string): string {
  return idAt(idAt(key));
}

function occurrenceKey(name: string, ms: number): string {
  return `${prefixOf.occurrence}${firstPlaceAt(ms)}/${name}`;
}
