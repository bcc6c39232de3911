import { types } from 'node:util';
import type { CollectionShape } from '@flotilla/collection';
import { bytesOfText, invalid, leastUnixMs, maxSpanMs, shown } from '@flotilla/collection';
import { asDate, asMilliseconds } from '@flotilla/runtime';
import { currentCall } from '@flotilla/txn-client';
import type { JobOptions } from './queue-calls.ts';
import { limits } from './queue-limits.ts';

/** A job that is ready to be added. */
export interface CheckedJob {
  /** A promise while an asynchronous schema checks the value. */
  readonly content: Buffer | Promise<Buffer>;
  readonly id: string | undefined;
  readonly ifExists: NonNullable<JobOptions['ifExists']>;
  readonly delayMs: number;
  readonly atMs: number | undefined;
  /** `undefined` if the id is free once the job is done. */
  readonly keepIdMs: number | undefined;
  /** See `JobState.trace`. */
  readonly trace?: string | undefined;
}

/** The names of `JobOptions`. */
export const jobOptions = { at: true, delayMs: true, id: true, ifExists: true, keepIdMs: true } as const;

/** The times of positions end in the year 4199. */
const endOfDatesMs = Date.UTC(4000, 0);

/** Copies the value at once. @throws {TransactionError} with code `invalidArgument`. */
export function checkedJob(
  shape: Pick<CollectionShape<unknown, string>, 'content'>,
  value: unknown,
  { at, delayMs, id, ifExists = 'ignore', keepIdMs }: JobOptions = {},
): CheckedJob {
  if (id === undefined && keepIdMs !== undefined) throw invalid('keepIdMs: needs an id');
  if (ifExists !== 'ignore' && ifExists !== 'replace' && ifExists !== 'reject') {
    throw invalid(`ifExists: must be 'ignore', 'replace' or 'reject', got ${shown(ifExists)}`);
  }
  if (id === undefined && ifExists !== 'ignore') throw invalid('ifExists: needs an id');
  if (at !== undefined && delayMs !== undefined) throw invalid('at: give either at or delayMs');
  const job = {
    id: id === undefined ? undefined : checkedId(id),
    ifExists,
    delayMs: delayMs === undefined ? 0 : checkedMs('delayMs', delayMs),
    atMs: at === undefined ? undefined : checkedDate(asDate(at)),
    keepIdMs: id === undefined ? undefined : checkedMs('keepIdMs', keepIdMs ?? limits.defaultKeepIdMs) || undefined,
    trace: currentCall()?.traceParent,
  };
  const encoded = shape.content(value);
  if (!types.isPromise(encoded)) return { content: Buffer.from(encoded), ...job };
  const content = encoded.then((late) => Buffer.from(late));
  // A transaction that is rolled back never asks.
  content.catch(() => {});
  return { content, ...job };
}

/** @throws {TransactionError} with code `invalidArgument`. */
export function checkedId(id: unknown, field = 'id'): string {
  if (typeof id === 'string' && id !== '' && bytesOfText(field, id).length <= limits.maxIdBytes) return id;
  throw invalid(`${field}: must be a string of 1 to ${limits.maxIdBytes} bytes, got ${shown(id)}`);
}

/** A time in whole milliseconds. @throws {TransactionError} with code `invalidArgument`. */
export function checkedMs(field: string, given: unknown): number {
  const ms = asMilliseconds(field, given, invalid);
  if (typeof ms === 'number' && ms >= 0 && ms <= maxSpanMs) return Math.ceil(ms);
  throw invalid(`${field}: must be a number of milliseconds from 0 up to a hundred years, got ${shown(ms)}`);
}

function checkedDate(at: unknown): number {
  if (types.isDate(at) && at.getTime() < endOfDatesMs) return at.getTime();
  if (typeof at === 'number' && at >= leastUnixMs && at < endOfDatesMs) return Math.ceil(at);
  throw invalid(
    `at: must be a valid Date before the year 4000, or Unix time in milliseconds (not seconds), got ${shown(at)}`,
  );
}
