import type { LocalStore } from '@flotilla/client';
import { createCoordinationMachine } from '@flotilla/coordination/machine';
import { createSystemRuntime, keepProcessAlive, type Runtime, silentLogger } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import { openLocalNode } from '@flotilla/server/local-node';
import { createLocalStore } from '@flotilla/server/local-store';
import { maxRecordKeyBytes, openTransactionStore } from '@flotilla/transaction/store';

/** The store and the scheduler of a cluster of one, as their clients need them. */
export interface LocalDatabase {
  readonly schedulerClient: SchedulerClient;
  readonly localStore: LocalStore;
  /** Its timers do not keep the process alive. Those of a client do, while the client has a call, a watch or a lease. */
  readonly runtime: Runtime;
  /** The metrics of the store, in Prometheus's text format. */
  metrics(): Promise<string>;
  close(): Promise<void>;
}

/** Starts a cluster of one inside this process, in a directory or in memory. */
export async function openLocalDatabase(directory: string | undefined): Promise<LocalDatabase> {
  const runtime = createSystemRuntime({ logger: silentLogger, unref: true });
  const machines = [createCoordinationMachine()];
  const storeConfig = { maxKeyBytes: maxRecordKeyBytes };
  const node = await keepingAlive(runtime, openLocalNode({ runtime, dataDirectory: directory, machines, storeConfig }));
  const { kvEngine, schedulerClient, store } = node;
  const transactions = openTransactionStore({
    store,
    kvEngine,
    schedulerClient,
    runtime,
    localStore: () => localStore,
  });
  const localStore: LocalStore = { ...createLocalStore(store, undefined, transactions, runtime), isAlone: true };
  return {
    schedulerClient,
    localStore,
    runtime,
    metrics: async () => (await import('./store-metrics.ts')).storeMetrics(store, transactions),
    close() {
      transactions.close();
      return keepingAlive(runtime, node.close());
    },
  };
}

/** Keeps the process alive until work has ended that may be waiting for nothing but the node's timers. */
function keepingAlive<Result>({ timers }: Runtime, work: Promise<Result>): Promise<Result> {
  const timer = keepProcessAlive(timers);
  return work.finally(() => timer.cancel());
}
