// A queue is the collection `queue:NAME`, with text keys. All values but those of the jobs are JSON.
//
//   due/PLACE      a `JobState`: the job waits or is delayed; or the head of a bundle of jobs
//   bundle/PLACE   see `job-bundles.ts` and `held-bundles.ts`
//   lease/WORKER   a `Lease`, with all the jobs that a worker holds
//   failed/ID      a `Failure`
//   job/ID         the job's value, unless its `JobState` carries that
//   id/ID          a `Whereabouts`, if the job's place is not its id; for a while also after the job is done
//   count/…        see `queue-tally.ts`
//
// Each job is in exactly one of due/, lease/ and failed/. Every step from one to another is a transaction that deletes or rewrites the
// record that it leaves, so of two rival steps only one commits.
//
// A position is the timestamp at which a job is due and then the job's number in its transaction, as 16 and 5 hexadecimal digits with a hyphen between them.
// A made-up id is the position that the job has without a delay. A place is that id alone, or else POSITION/ID.

import { invalid, shown } from '@flotilla/collection';
import { utf8TextOf } from '@flotilla/runtime';
import { physicalOf, timestampOf } from '@flotilla/txn-format';

/** Begins the name of each queue's collection. */
export const queueCollectionPrefix = 'queue:';

/** What goes with a job from `due/` to a lease and back. */
export interface JobState {
  /** The size of the job's value. */
  readonly bytes: number;
  /** The attempts that have ended. */
  readonly attempts?: number | undefined;
  /** Whether the last attempt was lost with its worker. */
  readonly isLost?: true | undefined;
  readonly keepIdMs?: number | undefined;
  /** A small value, as text if it is UTF-8. */
  readonly text?: string | undefined;
  readonly base64?: string | undefined;
}

/** A job under a lease. */
export interface HeldJob {
  /** Tells this claim from the worker's other claims, also from those of the same job. */
  readonly claim: number;
  readonly place: string;
  readonly state: JobState;
  /** Whether the job fails if this worker dies too. A worker holds one such job at a time, so that a job that kills workers fails alone. */
  readonly isSuspect?: true | undefined;
  /** The job's number in its bundle, if that has stayed in `bundle/`. `state` then carries no value. */
  readonly offset?: number | undefined;
  /** How often the lease has been written with the job's value; once unless given. */
  readonly rounds?: number | undefined;
}

/** The jobs of a worker, which others may take from `untilMs` on, by the database's time. */
export interface Lease {
  readonly untilMs: number;
  readonly jobs: readonly HeldJob[];
}

/** Why and when a job has failed. */
export interface Failure {
  readonly state: JobState;
  readonly error: string;
  readonly atMs: number;
}

/** Where a job was last put, and with which delay. A job that is done has neither. */
export interface Whereabouts {
  readonly place?: string;
  readonly delayMs?: number;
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
} as const;

/** @throws {TransactionError} with code `invalidArgument` for what somebody else has written into the queue's collection. */
export function parseRecord<Record>(key: string, text: string): Record {
  try {
    const record: unknown = JSON.parse(text);
    if (typeof record === 'object' && record !== null) return record as Record;
  } catch {
    // The error below says more.
  }
  throw invalid(`the key ${shown(key)} of the queue's collection holds no record of a queue; delete the key`);
}

const maxCarriedBytes = 512;

/** The state of a new job. */
export function newState(content: Buffer, keepIdMs: number | undefined): JobState {
  const bytes = content.length;
  if (bytes > maxCarriedBytes) return { bytes, keepIdMs };
  const text = utf8TextOf(content);
  return text === undefined ? { bytes, keepIdMs, base64: content.toString('base64') } : { bytes, keepIdMs, text };
}

/** Whether a job's value is in its state, and not in `job/`. */
export function carriesValue({ base64, text }: JobState): boolean {
  return text !== undefined || base64 !== undefined;
}

/** Whether a held job's value is in `job/`. */
export function hasValueKey({ offset, state }: HeldJob): boolean {
  return offset === undefined ? !carriesValue(state) : state.bytes > maxCarriedBytes;
}

/** The value that a state carries. */
export function carriedValue({ base64 = '', text }: JobState): Buffer {
  return text === undefined ? Buffer.from(base64, 'base64') : Buffer.from(text);
}

/** A timestamp as text that sorts as the timestamp does. */
export function hexOf(timestamp: bigint): string {
  return timestamp.toString(16).padStart(16, '0');
}

/** The jobs that the digits of a position can number. */
export const maxTransactionJobs = 0x100000;

/** The position of a transaction's job. */
export function positionOf(due: bigint, number: number): string {
  return `${hexOf(due)}-${digitsOf(number)}`;
}

/** The position so many jobs later in the same transaction, or for a negative number earlier, down to that of its first job. */
export function positionAfter(position: string, jobs: number): string {
  return position.slice(0, 17) + digitsOf(Math.max(0, Number.parseInt(position.slice(17), 16) + jobs));
}

function digitsOf(number: number): string {
  return number.toString(16).padStart(5, '0');
}

/** Whether an id has the form of a made-up one. */
export function isPosition(id: string): boolean {
  return /^[0-9a-f]{16}-[0-9a-f]{5}$/.test(id);
}

/** The id of the job at a place. */
export function idAt(place: string): string {
  return place.slice(place.indexOf('/') + 1);
}

/** When the job at a place is due, by the database's time. */
export function dueMsAt(place: string): number {
  return physicalOf(BigInt(`0x${place.slice(0, 16)}`));
}

/** The lowest place of the jobs that are due at a time or later. */
export function firstPlaceAt(ms: number): string {
  return hexOf(timestampOf(Math.max(0, ms), 0));
}
