import { createRawClient } from '@flotilla/client';
import { coordinatorOver, createCoordinationMachine, openLocalNode } from '@flotilla/coordination';
import { createSystemRuntime, optionCheck, silentLogger } from '@flotilla/runtime';
import { createLocalStore } from '@flotilla/server/local-store';
import { createTransactionClient } from '@flotilla/transaction';
import { maxRecordKeyBytes, openTransactionStore } from '@flotilla/transaction/store';
import { Database } from './database.ts';
import { startLocalCollection } from './local-collection.ts';

/** How a database is opened. */
export interface OpenOptions {
  /** The default timeout of calls. Defaults to 10,000 ms. */
  readonly timeoutMs?: number | undefined;
}

const checkOptions = optionCheck<OpenOptions>('open', { timeoutMs: true });

/**
 * Opens a database inside this process, without a socket: the same engine as a cluster's, alone. Its directory is made if need be, and is
 * this process's alone until the database is closed. Without one it lives in memory.
 *
 * @throws {EngineError} when the directory is in use or cannot be written to; with the code `engineCorrupted` when it is so damaged that
 * nothing can be served.
 */
export async function open(directory?: string, options: OpenOptions = {}): Promise<Database> {
  if (directory !== undefined && typeof directory !== 'string') {
    throw new TypeError(`the directory must be a string, as in open('./data'); got ${typeof directory}`);
  }
  checkOptions(options);
  const { timeoutMs = 10_000 } = options;
  const runtime = createSystemRuntime({ logger: silentLogger });
  const node = await openLocalNode({
    runtime,
    dataDirectory: directory,
    machines: [createCoordinationMachine()],
    storeConfig: { maxKeyBytes: maxRecordKeyBytes },
  });
  const { schedulerClient, store } = node;
  const transactions = openTransactionStore({ store, schedulerClient, runtime });
  const localStore = createLocalStore(store, undefined, transactions);
  let stopCollection: (() => void) | undefined;
  const client = createRawClient({ schedulerClient, runtime, localStore, config: { requestTimeoutMs: timeoutMs } });
  return new Database({
    client,
    transact(encoding) {
      const client = createTransactionClient({ schedulerClient, runtime, localStore, encoding, config: { timeoutMs } });
      stopCollection ??= startLocalCollection(client, schedulerClient, runtime);
      return client;
    },
    coordinate: () => coordinatorOver({ runtime, schedulerClient, localStore }),
    async close() {
      // From now on none begins.
      stopCollection ??= () => {};
      stopCollection();
      transactions.close();
      await node.close();
    },
  });
}
