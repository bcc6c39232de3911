import { metapb } from '@flotilla/protocol';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import type { CallTime } from './call-time.ts';
import { TransactionError } from './transaction-error.ts';

const flags = { collections: 'hasCollections', indexes: 'hasIndexes' } as const;

/**
 * Creates the check that every store serves collections, or their indexes. A store of an earlier version would show the keys of collections
 * to other scans, ignore their expiry, or let writers pass indexes by. The scheduler is asked until the check has passed once.
 */
export function collectionSupport(
  scheduler: Pick<SchedulerClient, 'getAllStores'>,
  feature: keyof typeof flags = 'collections',
): (time: CallTime) => Promise<void> | undefined {
  let isSupported = false;
  let asking: Promise<void> | undefined;
  const ask = async (): Promise<void> => {
    const older = (await scheduler.getAllStores()).filter(
      (store) => !store[flags[feature]] && store.state !== metapb.StoreState.Tombstone,
    );
    isSupported = older.length === 0;
    if (isSupported) return;
    const names = older.map(({ address, id }) => `store ${id} at ${address}`).join(', ');
    const text = `${feature} need all nodes and the scheduler to be upgraded, and the cluster still has older nodes: ${names}`;
    throw new TransactionError('unsupported', text);
  };
  const join = (): Promise<void> => {
    asking ??= ask().finally(() => {
      asking = undefined;
    });
    return asking;
  };
  return (time) => (isSupported ? undefined : time.waitFor("the scheduler's list of stores", join));
}
