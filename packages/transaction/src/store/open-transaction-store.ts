import type { RaftStoreHandle } from '@flotilla/raftstore';
import type { Runtime } from '@flotilla/runtime';
import { type SchedulerClient, timestampCallsOf } from '@flotilla/scheduler-client';
import { LockArbiter } from '../client/lock-arbiter.ts';
import { timestampOf } from '../timestamp.ts';
import { TimestampSource } from '../timestamp-source.ts';
import { createRaftRegionStorage } from './raft-region-storage.ts';
import { TransactionStore, type TransactionStoreOptions } from './transaction-store.ts';

/** The dependencies of serving a store's transactions. */
export interface OpenTransactionStoreOptions extends Pick<TransactionStoreOptions, 'maxWalkedVersions'> {
  readonly store: Required<RaftStoreHandle>;
  /** Gives new leaders a timestamp and the safe point. The caller closes it. */
  readonly schedulerClient: SchedulerClient;
  readonly runtime: Runtime;
}

/** The transactions of a store, one object for all who ask it. */
export function openTransactionStore(options: OpenTransactionStoreOptions): TransactionStore {
  const { maxWalkedVersions, runtime, schedulerClient, store } = options;
  const timestamps = new TimestampSource(schedulerClient, runtime.timers);
  return new TransactionStore({
    arbiter: new LockArbiter(schedulerClient, timestamps, runtime),
    maxWalkedVersions,
    runtime,
    storage: createRaftRegionStorage(store, runtime.timers),
    time: {
      timestamp: () => timestamps.next(),
      safePoint: async () => timestampOf(await timestampCallsOf(schedulerClient).getGcSafePoint(), 0),
    },
  });
}

/** The `maxKeyBytes` that a raftstore needs for transactions: room for an encoded key of 8 KiB with its version. */
export const maxRecordKeyBytes: number = 10 * 1024;
