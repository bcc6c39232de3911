import type { StoreChannels } from '@flotilla/client';
import type { RaftStore, RaftStoreHandle } from '@flotilla/raftstore';
import type { Runtime, TimerHandle } from '@flotilla/runtime';
import { type SchedulerClient, timestampCallsOf } from '@flotilla/scheduler-client';
import { LockArbiter } from '../client/lock-arbiter.ts';
import { timestampOf } from '../timestamp.ts';
import { TimestampSource } from '../timestamp-source.ts';
import { createRaftRegionStorage } from './raft-region-storage.ts';
import { TransactionStore, type TransactionStoreOptions } from './transaction-store.ts';

/** The dependencies of serving a store's transactions. */
export interface OpenTransactionStoreOptions extends Pick<TransactionStoreOptions, 'limits' | 'maxWalkedVersions'> {
  readonly store: Required<RaftStoreHandle> & Partial<Pick<RaftStore, 'regionChanges'>>;
  /** Whether expired entries of collections are removed in the background; true unless given. Reads never return them. */
  readonly sweeps?: boolean | undefined;
  /** Gives new leaders a timestamp and the safe point. The caller closes it. */
  readonly schedulerClient: SchedulerClient;
  readonly runtime: Runtime;
  /** How the store reaches other stores to resolve a user's locks; over the network unless given. */
  readonly channels?: StoreChannels | undefined;
}

/** The transactions of a store, one object for all who ask it. */
export function openTransactionStore(options: OpenTransactionStoreOptions): TransactionStore {
  const { channels, limits, maxWalkedVersions, runtime, schedulerClient, store } = options;
  const timestamps = new TimestampSource(schedulerClient, runtime.timers);
  const transactions = new TransactionStore({
    arbiter: new LockArbiter({ channels, runtime, schedulerClient }, timestamps),
    limits,
    maxWalkedVersions,
    runtime,
    storage: createRaftRegionStorage(store, runtime.timers),
    time: {
      timestamp: () => timestamps.next(),
      safePoint: async () => timestampOf(await timestampCallsOf(schedulerClient).getGcSafePoint(), 0),
    },
  });
  if (options.sweeps !== false) followRegions(options, transactions);
  return transactions;
}

/** Changes of regions come in bursts, and one look at all regions serves a burst. */
const lookAfterMs = 100;

/** Tells the sweepers of each change of the store's regions, until the store closes. */
function followRegions({ runtime, store }: OpenTransactionStoreOptions, { entries }: TransactionStore): void {
  let timer: TimerHandle | undefined;
  const next = (): void => {
    timer ??= runtime.timers.after(lookAfterMs, () => {
      timer = undefined;
      entries.sweepIn(store.status(), next);
    });
  };
  const complete = (): void => {
    timer?.cancel();
    entries.close();
  };
  next();
  store.leadershipChanges.subscribe({ next, complete });
  store.regionChanges?.subscribe({ next, complete });
}

/** The `maxKeyBytes` that a raftstore needs for transactions: room for an encoded key of 8 KiB with its version. */
export const maxRecordKeyBytes: number = 10 * 1024;
