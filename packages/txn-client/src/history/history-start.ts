import { type SchedulerClient, timestampCallsOf } from '@flotilla/scheduler-client';
import { firstTimestampOf } from '@flotilla/txn-format';

/**
 * Creates the lookup of a timestamp before which the cluster has no history. A restore or a recovery makes a cluster with a new id whose
 * safe point lies after all of the former one, and its leaders may not know that yet. So the scheduler is asked once for each cluster.
 */
export function historyStart(scheduler: Pick<SchedulerClient, 'clusterId' | 'getGcSafePoint'>): () => Promise<bigint> {
  let known: { readonly clusterId: number; readonly start: Promise<bigint> } | undefined;
  const ask = async (): Promise<bigint> => {
    try {
      return firstTimestampOf(await timestampCallsOf(scheduler).getGcSafePoint());
    } catch (error) {
      known = undefined;
      throw error;
    }
  };
  return () => {
    if (known?.clusterId !== scheduler.clusterId) known = { clusterId: scheduler.clusterId, start: ask() };
    return known.start;
  };
}
