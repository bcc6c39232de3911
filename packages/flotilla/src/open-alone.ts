import { createCoordinationMachine } from '@flotilla/coordination';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { openLocalNode } from '@flotilla/server/local-node';
import { createLocalStore } from '@flotilla/server/local-store';
import { maxRecordKeyBytes, openTransactionStore } from '@flotilla/transaction/store';
import type { Database } from './database.ts';
import { databaseOver } from './database-over.ts';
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
  const localStore = { ...createLocalStore(store, undefined, transactions, runtime), isAlone: true };
  let stopGarbageCollection: (() => void) | undefined;
  const reach = { runtime, schedulerClient, localStore };
  return databaseOver(reach, {
    timeoutMs,
    onTransact(client) {
      stopGarbageCollection ??= startLocalGarbageCollection(client, schedulerClient, runtime);
    },
    async close() {
      // From now on none begins.
      stopGarbageCollection ??= () => {};
      stopGarbageCollection();
      transactions.close();
      await node.close();
    },
  });
}
