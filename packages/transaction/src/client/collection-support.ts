import { metapb } from '@flotilla/protocol';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import { unlessCancelled } from './patience.ts';
import { TransactionError } from './transaction-error.ts';

/**
 * Creates the check that every store serves collections. A store of an earlier version would show their keys to other scans, and
 * would ignore their expiry. The scheduler is asked until the check has passed once.
 */
export function collectionSupport(
  scheduler: Pick<SchedulerClient, 'getAllStores'>,
): (signal?: AbortSignal) => Promise<void> | undefined {
  let isSupported = false;
  let asking: Promise<void> | undefined;
  const ask = async (): Promise<void> => {
    const stores = await scheduler.getAllStores();
    const older = stores.filter(
      ({ hasCollections, state }) => !hasCollections && state !== metapb.StoreState.Tombstone,
    );
    isSupported = older.length === 0;
    if (isSupported) return;
    const names = older.map(({ address, id }) => `store ${id} at ${address}`).join(', ');
    const text = `collections need all nodes and the scheduler to be upgraded, and the cluster still has older nodes: ${names}`;
    throw new TransactionError('unsupported', text);
  };
  return (signal) => {
    if (isSupported) return undefined;
    asking ??= ask().finally(() => {
      asking = undefined;
    });
    return unlessCancelled(asking, signal);
  };
}
