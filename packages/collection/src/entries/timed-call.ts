import {
  CallTime,
  type ClientDependencies,
  hasFeature,
  requireFeature,
  SnapshotReader,
  TransactionError,
} from '@flotilla/txn-client';
import type { CollectionCallOptions } from '../call-options.ts';

/**
 * Runs a call of a collection within its time, on a cluster that has collections. A part of a call passes the call's time.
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
  return (requireFeature(deps.clusterVersion, 'collections', time)?.then(() => work(time)) ?? work(time)).catch(
    (cause: unknown) => {
      throw time.explain(cause);
    },
  );
}

/** A reader of the cluster as it is now. */
export async function freshReader(deps: ClientDependencies, time: CallTime): Promise<SnapshotReader> {
  return new SnapshotReader(await time.timestamp(deps.timestamps), deps);
}

/** Whether leaders write and remove pages. A client that has just connected, or lost a connection, asks the scheduler first. */
export async function learnOfPageWrites(deps: ClientDependencies, limits: CollectionCallOptions): Promise<boolean> {
  return withinTime(deps, limits, (time) => hasFeature(deps.clusterVersion, 'pageWrites', time));
}
