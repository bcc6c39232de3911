import type { CollectionShape } from '@flotilla/collection';
import { bytesOfText, invalid, maxSpanMs, shown } from '@flotilla/collection';
import type { JobOptions } from './queue-calls.ts';

/** A job that is ready to be added. */
export interface CheckedJob {
  /** A promise while an asynchronous schema checks the value. */
  readonly content: Buffer | Promise<Buffer>;
  readonly id: string | undefined;
  readonly delayMs: number;
  /** `undefined` if the id is free once the job is done. */
  readonly keepIdMs: number | undefined;
}

/** The names of `JobOptions`. */
export const jobOptions = { delayMs: true, id: true, keepIdMs: true } as const;

/** A lease lists the ids of all its jobs. */
const maxIdBytes = 256;
const dayMs = 86_400_000;

/** Copies the value at once. @throws {TransactionError} with code `invalidArgument`. */
export function checkedJob(
  shape: Pick<CollectionShape<unknown, string>, 'content'>,
  value: unknown,
  { delayMs = 0, id, keepIdMs }: JobOptions = {},
): CheckedJob {
  if (id === undefined && keepIdMs !== undefined) throw invalid('keepIdMs: needs an id');
  const job = {
    id: id === undefined ? undefined : checkedId(id),
    delayMs: checkedMs('delayMs', delayMs),
    keepIdMs: id === undefined ? undefined : checkedMs('keepIdMs', keepIdMs ?? dayMs) || undefined,
  };
  const encoded = shape.content(value);
  if (!(encoded instanceof Promise)) return { content: Buffer.from(encoded), ...job };
  const content = encoded.then((late) => Buffer.from(late));
  // A transaction that is rolled back never asks.
  content.catch(() => {});
  return { content, ...job };
}

/** @throws {TransactionError} with code `invalidArgument`. */
export function checkedId(id: unknown): string {
  if (typeof id === 'string' && id !== '' && bytesOfText('id', id).length <= maxIdBytes) return id;
  throw invalid(`id: must be a string of 1 to ${maxIdBytes} bytes, got ${shown(id)}`);
}

/** A time in whole milliseconds. @throws {TransactionError} with code `invalidArgument`. */
export function checkedMs(field: string, ms: unknown): number {
  if (typeof ms === 'number' && ms >= 0 && ms <= maxSpanMs) return Math.ceil(ms);
  throw invalid(`${field}: must be a number of milliseconds from 0 up to a hundred years, got ${shown(ms)}`);
}
