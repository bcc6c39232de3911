import type { RegionCallOptions } from '@flotilla/client/routing';
import { Deadline } from '@flotilla/runtime';
import type { ClientParts } from '../client/client-parts.ts';
import { SnapshotReader } from '../client/snapshot-reader.ts';
import { TimeBudget, unlessCancelled } from '../client/time-budget.ts';
import { TransactionError, toTransactionError } from '../client/transaction-error.ts';
import type { TimeLeft } from '../timestamp-source.ts';
import type { CollectionCallOptions } from './call-options.ts';

/** The time that a request is expected to need at the end of a wait for a lock. */
const lastRequestMs = 50;

/** The budget of a call whose requests all share its time. */
export class CallTime extends TimeBudget {
  constructor({ config, runtime }: ClientParts, { signal, timeoutMs = config.timeoutMs }: CollectionCallOptions = {}) {
    super(runtime.clock, config, timeoutMs, signal);
  }

  override get options(): RegionCallOptions {
    return { signal: this.signal, timeoutMs: this.limitMs, sinceMs: this.startMs };
  }

  override get isTooLateToAsk(): boolean {
    return this.remainingMs <= Math.min(lastRequestMs, this.limitMs / 10);
  }
}

/**
 * Runs a call of a collection within its time, on a cluster that has collections.
 *
 * @throws {TransactionError}
 */
export function withinTime<Result>(
  parts: ClientParts,
  options: CollectionCallOptions | undefined,
  work: (time: CallTime) => Promise<Result>,
): Promise<Result> {
  // Most calls have nothing to wait for or to clean up, and save a suspended function each.
  const isPlain = options?.signal === undefined && options?.timeoutMs === undefined && !parts.isClosed();
  if (!isPlain) return withinGivenTime(parts, options, work);
  const time = new CallTime(parts);
  return (parts.requireCollections()?.then(() => work(time)) ?? work(time)).catch(rethrow);
}

function rethrow(cause: unknown): never {
  throw toTransactionError(cause);
}

async function withinGivenTime<Result>(
  parts: ClientParts,
  options: CollectionCallOptions | undefined,
  work: (time: CallTime) => Promise<Result>,
): Promise<Result> {
  const { signal, timeoutMs } = options ?? {};
  // Waits for the scheduler end by the client's default time, so only another time needs a timer of its own.
  const late =
    timeoutMs === undefined ? undefined : new Deadline(parts.runtime, { signal, timeoutMs: timeoutMs + graceMs });
  try {
    if (parts.isClosed()) throw new TransactionError('closed', 'the client is closed');
    const either = late?.signal ?? signal;
    const time = new CallTime(parts, { signal: either, timeoutMs });
    time.check();
    const checking = parts.requireCollections(either);
    if (checking !== undefined) await checking;
    return await work(time);
  } catch (cause) {
    const error = toTransactionError(cause);
    if (error.code !== 'cancelled' || signal?.aborted === true) throw error;
    throw new TransactionError('unavailable', `the cluster did not answer within ${timeoutMs} ms`);
  } finally {
    late?.dispose();
  }
}

/** Lets a wait that knows why it has failed end first. */
const graceMs = 50;

/** A timestamp that is later than the call. */
export function freshTimestamp(parts: ClientParts, time: TimeLeft): Promise<bigint> {
  return unlessCancelled(parts.timestamps.next(time), time.signal);
}

/** A reader of the cluster as it is now. */
export async function freshReader(parts: ClientParts, time: TimeLeft): Promise<SnapshotReader> {
  return new SnapshotReader(await freshTimestamp(parts, time), parts);
}
