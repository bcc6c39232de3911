// A queue is the collection `queue:NAME`, with text keys. All values but those of jobs and schedules are JSON.
//
//   due/PLACE      a `JobState`: the job waits or is delayed; or the header of a bundle of jobs
//   bundle/PLACE   see `job-bundles.ts` and `held-bundles.ts`
//   lease/…        a `Lease`, with jobs that a worker holds; see `lease-records.ts`
//   failed/ID      a `Failure`
//   job/ID         the job's value, unless its `JobState` carries that
//   id/ID          a `Whereabouts`, if the job's place is not its id; for a while also after the job is done
//   count/…        see `queue-tally.ts`
//   rate           see `rate-window.ts`
//   schedule/…, schedule-value/…, due-schedule/…   see `schedule-records.ts`
//
// Each job is in exactly one of due/, lease/ and failed/. Every step from one to another is a transaction that deletes or rewrites the
// record that it leaves, so of two rival steps only one commits.
//
// A position is the timestamp at which a job is due and then the job's number in its transaction, as 16 and 5 hexadecimal digits with a hyphen between them.
// A made-up id is the position that the job has without a delay. A place is the key by which a job is sorted: that id alone, or else POSITION/ID.
// While timestamps are ahead of the clock, the job's state tells the lead of its position; `early-jobs.ts` deals with a lead that has grown since.
// Poison jobs have the position zero, so that they lie in a range of their own and hide no other job.
//
// These are queue records 2. They add keys and optional fields to the records 1 of release 0.4, which therefore need no migration.

import { invalid, maxSpanMs, shown } from '@flotilla/collection';
import { utf8TextOf } from '@flotilla/runtime';
import { firstTimestampOf, timeOf } from '@flotilla/txn-format';
import type { JobError } from './queue-calls.ts';
import { QueueClock } from './queue-clock.ts';
import { limits } from './queue-limits.ts';

/** What goes with a job from `due/` to a lease and back. */
export interface JobState {
  /** The size of the job's value. */
  readonly bytes: number;
  /** The attempts that have ended. */
  readonly attempts?: number | undefined;
  /** Those of the attempts that were lost before their worker had recorded the call of the handler. */
  readonly unproven?: number | undefined;
  /** Whether the job's last worker died or fell silent while it held the job. */
  readonly isLost?: true | undefined;
  /** With `isLost`, the workers in a row that did so; one unless given. */
  readonly deaths?: number | undefined;
  /** How far the job's position is ahead of the calendar time at which the job is due. */
  readonly leadMs?: number | undefined;
  /** The database's time at which a poison job came to its place, which tells no time. */
  readonly lostAtMs?: number | undefined;
  readonly keepIdMs?: number | undefined;
  /** The occurrence for which a schedule has added the job, in calendar time. */
  readonly scheduledMs?: number | undefined;
  /** The span that added the job, as W3C's `traceparent`. */
  readonly trace?: string | undefined;
  /** A small value, as text if it is UTF-8. */
  readonly text?: string | undefined;
  readonly base64?: string | undefined;
}

/** What a delayed job waits for. */
export interface Wait {
  /** The calendar time at which the job is due. */
  readonly untilMs: number;
  /** The whole length of the wait. */
  readonly delayMs: number;
  /** The job was added with `at`. */
  readonly isDate?: true | undefined;
  /** How often the job's place has come before its time. */
  readonly deferrals?: number | undefined;
}

/** A job under a lease. */
export interface HeldJob {
  /**
   * The number of the pickup, under the name that stored leases have for it. A worker counts each time that it takes a job, also the same
   * job again. Jobs begin in the order of their pickups.
   */
  readonly claim: number;
  readonly place: string;
  readonly state: JobState;
  /** Marks a poison job, which fails if this worker dies too. A worker holds one at a time, so that a job that kills workers fails alone. */
  readonly isSuspect?: true | undefined;
  /** The job's number in its bundle, if that has stayed in `bundle/`. `state` then carries no value. */
  readonly offset?: number | undefined;
  /** How often the lease has been written with the job's value; once unless given. */
  readonly rounds?: number | undefined;
  /** The calendar time at which the worker took the job. It is stored only where it differs from that of the job before. */
  readonly sinceMs?: number | undefined;
  /** The job was replaced under this pickup. `state` is the new job's, which is due at this time however the pickup ends. */
  readonly againAtMs?: number | undefined;
  /** The same in calendar time, for a new job with a delay or a date. */
  readonly again?: Wait | undefined;
  /**
   * The job was cleared under this pickup, or its replacement was removed. Nothing is left however the pickup ends. `state` has no value, so
   * that an earlier worker, which would try the job again, fails it instead.
   */
  readonly isRemoved?: true | undefined;
}

/** The jobs of a worker, which others may take from `untilMs` on, by the database's time. */
export interface Lease {
  readonly untilMs: number;
  readonly jobs: readonly HeldJob[];
  /** The handler has been called for the pickups below this one. Queue records 1 lack it. */
  readonly begun?: number | undefined;
  /** The pickups below this one have a slot, and the others are prefetched. It is `begun` unless given. */
  readonly slotted?: number | undefined;
  /** Tells the worker, in its main record, that another client has rewritten one of its pages. */
  readonly hasEditedPage?: true | undefined;
}

/** Why a job has failed, and at which calendar time. */
export interface Failure {
  readonly state: JobState;
  readonly error: string;
  readonly details?: JobError | undefined;
  readonly atMs: number;
}

/** Where a job was last put, with which delay, and after which error. A job that is done has only its attempts, and those only if above one. */
export interface Whereabouts extends Pick<Wait, 'isDate' | 'deferrals'> {
  readonly place?: string;
  readonly delayMs?: number;
  readonly error?: JobError | undefined;
  readonly attempts?: number | undefined;
  /** Of a job that is done, how far the record's version is ahead of calendar time. */
  readonly leadMs?: number | undefined;
}

/** The prefixes of the kinds of records. */
export const prefixOf = {
  job: 'job/',
  due: 'due/',
  bundle: 'bundle/',
  lease: 'lease/',
  failed: 'failed/',
  id: 'id/',
  count: 'count/',
  schedule: 'schedule/',
  scheduleValue: 'schedule-value/',
  occurrence: 'due-schedule/',
} as const;

/** @throws {TransactionError} with code `invalidArgument` for what somebody else has written into the queue's collection. */
export function parseRecord<Record>(key: string, text: string, fits?: (record: Record) => boolean): Record {
  try {
    const record: unknown = JSON.parse(text);
    if (typeof record === 'object' && record !== null && fits?.(record as Record) !== false) return record as Record;
  } catch {
    // The error below says more.
  }
  throw invalid(
    `the key ${shown(key)} of the queue's collection holds no record of a queue; delete the key in \`flotilla shell\``,
  );
}

/** Whether a round can run a job with this state, and record its end. */
export function isSoundState(state: JobState): boolean {
  if (typeof state !== 'object' || state === null) return false;
  const { attempts = 0, base64 = '', keepIdMs = 1, leadMs = 0, text = '' } = state;
  const hasNumbers = Number.isInteger(attempts) && Number.isFinite(leadMs) && Number.isFinite(keepIdMs);
  return hasNumbers && keepIdMs > 0 && keepIdMs <= maxSpanMs && typeof text === 'string' && typeof base64 === 'string';
}

/** The state of a new job. */
export function newState(content: Buffer, keepIdMs: number | undefined, leadMs?: number, trace?: string): JobState {
  const bytes = content.length;
  if (bytes > limits.maxCarriedBytes) return { bytes, keepIdMs, leadMs, trace };
  const text = utf8TextOf(content);
  return text === undefined
    ? { bytes, keepIdMs, leadMs, trace, base64: content.toString('base64') }
    : { bytes, keepIdMs, leadMs, trace, text };
}

/** The state with which a job starts afresh. */
export function withoutAttempts({ base64, bytes, keepIdMs, scheduledMs, text, trace }: JobState): JobState {
  return { bytes, keepIdMs, scheduledMs, trace, text, base64 };
}

/** The state of a job whose worker has lived to see an attempt end. */
export function survived(state: JobState, usedAttempts: 0 | 1): JobState {
  const attempts = (state.attempts ?? 0) + usedAttempts;
  return { ...withoutAttempts(state), attempts: attempts || undefined, unproven: state.unproven };
}

/** The attempts that users are told of. At most one of them may have ended before the handler was called. */
export function shownAttempts({ attempts = 0, unproven = 0 }: JobState): number {
  return unproven > 1 && unproven <= attempts ? attempts - unproven + 1 : attempts;
}

/** Whether a job's value is in its state, and not in `job/`. */
export function carriesValue({ base64, text }: JobState): boolean {
  return text !== undefined || base64 !== undefined;
}

/** Whether a held job's value is in `job/`. */
export function hasValueKey({ offset, state }: HeldJob): boolean {
  return offset === undefined ? !carriesValue(state) : state.bytes > limits.maxCarriedBytes;
}

/** The value that a state carries. */
export function carriedValue({ base64 = '', text }: JobState): Buffer {
  return text === undefined ? Buffer.from(base64, 'base64') : Buffer.from(text);
}

/** A timestamp as text that sorts as the timestamp does. */
export function hexOf(timestamp: bigint): string {
  return timestamp.toString(16).padStart(16, '0');
}

/** The position of a transaction's job. */
export function positionOf(due: bigint, number: number): string {
  return `${hexOf(due)}-${digitsOf(number)}`;
}

/** The position so many jobs later in the same transaction, or for a negative number earlier, down to that of its first job. */
export function positionAfter(position: string, jobs: number): string {
  return position.slice(0, 17) + digitsOf(Math.max(0, Number.parseInt(position.slice(17, 22), 16) + jobs));
}

function digitsOf(number: number): string {
  return number.toString(16).padStart(5, '0');
}

/** Whether an id has the form of a made-up one. */
export function isPosition(id: string): boolean {
  return /^[0-9a-f]{16}-[0-9a-f]{5}$/.test(id);
}

/** Whether a text begins with a timestamp, as `dueMsAt` needs. */
export function isPlace(text: string): boolean {
  return /^[0-9a-f]{16}/.test(text);
}

/** The members by which a job tells its occurrence. Other jobs have none. */
export function occurrenceOf({ scheduledMs }: JobState): { readonly scheduledAt?: Date } {
  return scheduledMs === undefined ? {} : { scheduledAt: new Date(scheduledMs) };
}

/** The id of the job at a place. */
export function idAt(place: string): string {
  return place.slice(place.indexOf('/') + 1);
}

/** When the job at a place is due, by the database's time. */
export function dueMsAt(place: string): number {
  return QueueClock.msOf(BigInt(`0x${place.slice(0, 16)}`));
}

/** The lowest place of the jobs that are due at a time or later, poison jobs aside. */
export function firstPlaceAt(ms: number): string {
  return hexOf(QueueClock.timestampAfter(0n, Math.max(1, ms)));
}

/** The places of poison jobs lie below this one. */
export const firstOrdinaryPlace = firstPlaceAt(0);

/** When a job is due, or when a poison job was returned, by the database's time. */
export function dueMsOf(place: string, state: JobState): number {
  return place < firstOrdinaryPlace ? (state.lostAtMs ?? 0) : dueMsAt(place);
}

/** The same in calendar time. */
export function dueTimeOf(place: string, state: JobState): number {
  return timeOf(firstTimestampOf(dueMsOf(place, state)), state.leadMs ?? 0);
}

/** What the job at a place waits for, or has waited for. */
export function waitOf(place: string, state: JobState, { deferrals, delayMs = 0, isDate }: Whereabouts = {}): Wait {
  return { untilMs: dueTimeOf(place, state), delayMs, isDate, deferrals };
}
