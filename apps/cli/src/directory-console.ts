// What `flotilla console` loads from outside the command's bundle. The directory is opened by this module's copy of the libraries too, so
// that the console recognises their errors.
import { type ConsoleCluster, createConsole } from '@flotilla/console';
import type { OpenedDirectory } from '@flotilla/embedded/shared';
import { Deadline } from '@flotilla/runtime';
import { startHttpServer } from '@flotilla/server';
import { joinMetrics, registerQueueMetrics } from '@flotilla/server/metrics';
import { createTransactionClient } from '@flotilla/transaction';
import { Registry } from 'prom-client';

export { openSharedDirectory } from '@flotilla/embedded/shared';

/** How the console of a directory is served. */
export interface DirectoryConsoleOptions {
  /** 0 lets the system choose. */
  readonly port: number;
  readonly isEditable: boolean;
  /** Whether the machine's other users are served. */
  readonly insecure?: boolean | undefined;
  /** The longest that a scrape waits for the holder. */
  readonly timeoutMs: number;
}

/** Serves the console and `/metrics` on loopback, until the result is disposed of. @throws {ServerError} */
export async function startConsole(
  directory: OpenedDirectory,
  { insecure, isEditable, port, timeoutMs }: DirectoryConsoleOptions,
): Promise<AsyncDisposable & { readonly url: string }> {
  const { localStore, runtime, schedulerClient } = directory.reach;
  const cluster: ConsoleCluster = {
    clusterId: schedulerClient.clusterId,
    storeId: localStore.storeId,
    schedulerClient,
    localStore,
    schedulerAddress: 'the process that holds the directory',
    connectOperators: () => Promise.reject(new Error('a directory has no nodes and no scheduling to show')),
  };
  const pages = createConsole({ cluster: () => cluster, hostNames: [], isEditable, isOfDirectory: true, runtime });
  const queues = createTransactionClient(directory.reach);
  const registry = new (class extends Registry {
    override async metrics(): Promise<string> {
      using deadline = new Deadline(runtime, { timeoutMs });
      const ofStore = await directory.metrics(deadline.signal).catch((cause: unknown) => {
        const text = `no process that holds the directory has answered within ${timeoutMs} ms`;
        throw deadline.signal.aborted ? Object.assign(new Error(text, { cause }), { statusCode: 503 }) : cause;
      });
      return joinMetrics(ofStore, await super.metrics());
    }
  })();
  registerQueueMetrics(registry, queues, runtime);
  const closeClients = () => Promise.all([pages.close(), queues.close()]);
  const server = await startHttpServer({
    listen: `127.0.0.1:${port}`,
    registry,
    readiness: () => ({ isReady: true, reasons: [] }),
    status: () => ({ clusterId: cluster.clusterId, storeId: cluster.storeId }),
    addRoutes: (app) => pages.addRoutes(app),
    allowsSchemas: false,
    runtime: { ...runtime, insecure },
  }).catch(async (error: unknown) => {
    await closeClients();
    throw error;
  });
  return {
    url: `http://127.0.0.1:${server.address.port}/`,
    async [Symbol.asyncDispose]() {
      await server.close();
      await closeClients();
    },
  };
}
