import type { ClusterReach } from '@flotilla/client/routing';
import { createCoordinationMachine } from '@flotilla/coordination/machine';
import { createProgramMachines } from '@flotilla/coordination/program-machine';
import { type Runtime, silentLogger } from '@flotilla/runtime';
import { openLocalNode } from '@flotilla/server/local-node';
import { createLocalStore } from '@flotilla/server/local-store';
import { maxRecordKeyBytes, openTransactionStore } from '@flotilla/transaction/store';

/**
 * Runs `work` with a cluster of one on a directory that is this command's alone. Only the real store knows what open locks and expiries
 * mean. The store collects no versions, and removes an expired entry only when that is read.
 */
export async function withPrivateStore<T>(
  dataDirectory: string,
  given: Runtime,
  work: (reach: ClusterReach) => Promise<T>,
): Promise<T> {
  const runtime = { ...given, logger: silentLogger };
  const node = await openLocalNode({
    runtime,
    dataDirectory,
    isCopy: true,
    machines: [createCoordinationMachine(), createProgramMachines()],
    storeConfig: { maxKeyBytes: maxRecordKeyBytes },
  });
  const { kvEngine, schedulerClient, store } = node;
  const transactions = openTransactionStore({ store, kvEngine, schedulerClient, runtime, sweeps: false });
  try {
    return await work({ schedulerClient, runtime, localStore: createLocalStore(store, undefined, transactions) });
  } finally {
    transactions.close();
    await node.close();
  }
}
