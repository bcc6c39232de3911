import type { Runtime } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import { repeatVersionCollection, type TransactionClient, type VersionCollectionOptions } from '@flotilla/transaction';

/** How long old versions are kept unless the database has a lifetime of its own, as on the nodes of a cluster. */
const defaultLifetimeMs = 600_000;

/** Collects old versions of a database in this process. Returns a function that stops the runs. */
export function startLocalGarbageCollection(
  client: Pick<TransactionClient<unknown>, 'collect'>,
  schedulerClient: SchedulerClient,
  runtime: Runtime,
  catchingUp: Pick<VersionCollectionOptions, 'isUnfinished' | 'onCaughtUp'> = {},
): () => void {
  const isResponsible = (): boolean => true;
  const options = { client, schedulerClient, defaultLifetimeMs, isResponsible, catchesUp: true, runtime };
  const stop = repeatVersionCollection({ ...options, ...catchingUp });
  return () => void stop();
}
