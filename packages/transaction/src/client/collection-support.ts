import { metapb } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import { isSchedulerError, type SchedulerClient } from '@flotilla/scheduler-client';
import { unlessCancelled } from './time-budget.ts';
import { TransactionError } from './transaction-error.ts';

/** How often a cluster is asked whose first store has not registered yet. */
const askAgainMs = 100;

/**
 * Creates the check that every store serves collections. A store of an earlier version would show their keys to other scans, and
 * would ignore their expiry. The scheduler is asked until the check has passed once. A cluster that is being founded is waited for
 * up to `timeoutMs`, as by every other call.
 */
export function collectionSupport(
  scheduler: Pick<SchedulerClient, 'getAllStores'>,
  { clock, timers }: Pick<Runtime, 'clock' | 'timers'>,
  timeoutMs: number,
): (signal?: AbortSignal) => Promise<void> | undefined {
  let isSupported = false;
  let asking: Promise<void> | undefined;
  const storesBy = (untilMs: number): Promise<readonly metapb.Store[]> =>
    scheduler.getAllStores().catch(async (error: unknown) => {
      if (!isSchedulerError(error, 'notBootstrapped') || clock.monotonicMs() >= untilMs) throw error;
      await timers.sleep(askAgainMs);
      return storesBy(untilMs);
    });
  const ask = async (): Promise<void> => {
    const stores = await storesBy(clock.monotonicMs() + timeoutMs);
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
