// Timestamps leap at a restore, and with a clock that is ahead for a while. They then reach the places of delayed jobs before the clock reaches
// the jobs' times. Such a job is early: it still counts as delayed, and the worker that comes across it defers it to a later place.
// Without a lead no job is early, and nothing here reads a record.
import type { DueRecord } from './job-bundles.ts';
import type { JobError } from './queue-calls.ts';
import type { QueueEdit } from './queue-edit.ts';
import {
  dueTimeOf,
  firstPlaceAt,
  idAt,
  isPosition,
  type JobState,
  prefixOf,
  type Wait,
  type Whereabouts,
  waitOf,
} from './queue-records.ts';

/** A job whose place has come before its time. */
export interface EarlyJob {
  readonly place: string;
  readonly state: JobState;
  readonly wait: Wait;
  readonly error: JobError | undefined;
}

/** The early jobs by their places, in order: all of them, or those among `limit` records from a place on. */
export async function readEarlyJobs(
  edit: QueueEdit,
  from = firstPlaceAt(edit.timeMs + 1),
  limit?: number,
): Promise<Map<string, EarlyJob>> {
  const early = new Map<string, EarlyJob>();
  if (edit.leadMs === 0) return early;
  const suspects: { readonly place: string; readonly state: JobState }[] = [];
  for await (const record of edit.dueRecords(from, firstPlaceAt(edit.nowMs + 1), limit)) {
    if (mayBeEarly(edit, record)) suspects.push({ place: record.place, state: record.content as JobState });
  }
  const known = await edit.readMany<Whereabouts>(suspects.map(({ place }) => prefixOf.id + idAt(place)));
  for (const { place, state } of suspects) {
    const whereabouts = known.get(prefixOf.id + idAt(place));
    const wait = waitOf(place, state, whereabouts);
    if (edit.goesOn(wait)) early.set(place, { place, state, wait, error: whereabouts?.error });
  }
  return early;
}

/**
 * Defers the early jobs among the first records that are due, and returns the other records. Up to `limit` records are looked at, so that a
 * worker with few slots soon gets to the jobs behind many early ones.
 */
export async function deferEarlyJobs(
  edit: QueueEdit,
  due: readonly DueRecord[],
  limit: number,
): Promise<readonly DueRecord[]> {
  const first = edit.leadMs === 0 ? undefined : due.find((record) => mayBeEarly(edit, record));
  if (first === undefined) return due;
  const early = await readEarlyJobs(edit, first.place, Math.max(limit, due.length));
  for (const { error, place, state, wait } of early.values()) {
    edit.removeDue({ place, content: state }, place, [], wait.delayMs);
    edit.putWaiting({ ...wait, deferrals: (wait.deferrals ?? 0) + 1 }, idAt(place), state, error);
  }
  return due.filter(({ place }) => !early.has(place));
}

/** Bundles, and jobs whose place is their id, have had no delay. */
function mayBeEarly(edit: QueueEdit, { content, place }: DueRecord): boolean {
  return !('jobs' in content) && !isPosition(place) && dueTimeOf(place, content) > edit.timeMs;
}
