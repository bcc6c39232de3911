import { CallTime, type ClientDependencies, SnapshotReader, TransactionError } from '@flotilla/txn-client';
import type { CollectionCallOptions } from '../call-options.ts';

/**
 * Runs a call of a collection within its time. A part of a call passes the call's time.
 *
 * @throws {TransactionError}
 */
export function withinTime<Result>(
  deps: ClientDependencies,
  limits: CallTime | CollectionCallOptions | undefined,
  work: (time: CallTime) => Promise<Result>,
): Promise<Result> {
  if (deps.isClosed()) return Promise.reject(new TransactionError('closed', 'the client is closed'));
  const time = limits instanceof CallTime ? limits : new CallTime(deps, limits);
  return work(time).catch((cause: unknown) => {
    throw time.explain(cause);
  });
}

/** A reader of the cluster as it is now. */
export async function freshReader(deps: ClientDependencies, time: CallTime): Promise<SnapshotReader> {
  return new SnapshotReader(await time.timestamp(deps.timestamps), deps);
}
