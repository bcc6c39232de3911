import { createRawClient } from '@flotilla/client';
import { coordinatorOver, createCoordinationMachine } from '@flotilla/coordination';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { openLocalNode } from '@flotilla/server/local-node';
import { createLocalStore } from '@flotilla/server/local-store';
import { createTransactionClient } from '@flotilla/transaction';
import { maxRecordKeyBytes, openTransactionStore } from '@flotilla/transaction/store';
import { Database } from './database.ts';
import { startLocalGarbageCollection } from './local-garbage-collection.ts';

/** Opens a cluster of one inside this process, in a directory or in memory. */
export async function openAlone(directory: string | undefined, timeoutMs: number): Promise<Database> {
  const runtime = createSystemRuntime({ logger: silentLogger });
  const node = await openLocalNode({
    runtime,
    dataDirectory: directory,
    machines: [createCoordinationMachine()],
    storeConfig: { maxKeyBytes: maxRecordKeyBytes },
  });
  const { schedulerClient, store } = node;
  const transactions = openTransactionStore({ store, schedulerClient, runtime });
  const localStore = createLocalStore(store, undefined, transactions, runtime);
  let stopGarbageCollection: (() => void) | undefined;
  const client = createRawClient({ schedulerClient, runtime, localStore, config: { requestTimeoutMs: timeoutMs } });
  return new Database({
    client,
    transact(encoding) {
      const client = createTransactionClient({ schedulerClient, runtime, localStore, encoding, config: { timeoutMs } });
      stopGarbageCollection ??= startLocalGarbageCollection(client, schedulerClient, runtime);
      return client;
    },
    coordinate: () => coordinatorOver({ runtime, schedulerClient, localStore }),
    cluster: { runtime, schedulerClient },
    async close() {
      // From now on none begins.
      stopGarbageCollection ??= () => {};
      stopGarbageCollection();
      transactions.close();
      await node.close();
    },
  });
}
