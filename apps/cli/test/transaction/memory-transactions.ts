import { MemoryEngine } from '@flotilla/engine';
import { MemorySnapshotDirectory, openRaftStore } from '@flotilla/raftstore';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { MockScheduler } from '@flotilla/scheduler-client';
import { createLocalStore } from '@flotilla/server/local-store';
import { createTransactionClient, type QueueCalls, type TransactionClient } from '@flotilla/transaction';
import { openTransactionStore } from '@flotilla/transaction/store';

/** Transactions over a real store in memory. */
export async function openMemoryTransactions(): Promise<{
  readonly client: TransactionClient<Uint8Array> & QueueCalls;
  readonly close: () => Promise<void>;
}> {
  const runtime = createSystemRuntime({ logger: silentLogger });
  const schedulerClient = new MockScheduler(runtime).createClient();
  const kvEngine = new MemoryEngine();
  const store = await openRaftStore({
    runtime,
    kvEngine,
    raftEngine: new MemoryEngine(),
    transport: { send: () => 'unknownStore', sendSnapshot: () => Promise.reject(new Error('alone')) },
    schedulerClient,
    storeAddress: '127.0.0.1:1',
    snapshotDirectory: new MemorySnapshotDirectory(runtime.clock),
    taskWorkers: 'inline',
  });
  const transactions = openTransactionStore({ store, kvEngine, schedulerClient, runtime });
  const localStore = createLocalStore(store, undefined, transactions);
  const client = createTransactionClient({ schedulerClient, runtime, localStore });
  return {
    client,
    close: async () => {
      await client.close();
      transactions.close();
      await store.close();
    },
  };
}
