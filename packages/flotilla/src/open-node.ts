import { type CloseOptions, createSystemRuntime, notLoadedError, silentLogger } from '@flotilla/runtime';
import type { NameOption } from './client-name.ts';
import type { Database } from './database.ts';
import type { DatabaseArchive } from './database-archive.ts';
import { databaseOver, type WaitOption, warnOfClose } from './database-over.ts';
import type { MachinesOption } from './machines-option.ts';
import { NodeWait, type WaitLimits } from './node-wait.ts';
import type { ObserveOptions } from './observe-options.ts';
import { refuseUnsetArchive } from './unset-archive.ts';
import { applyLifetime, type LifetimeOption } from './version-lifetime.ts';

/** The options with which `open` runs a storage node inside the program. All others need `listen`. */
export interface NodeOptions {
  /** The one port, as `host:port`, at which other nodes, `connect` and the command line reach this node. It needs a directory. */
  readonly listen?: string | undefined;
  /** Where the others reach `listen`, if elsewhere. It is needed when `listen` names all interfaces. */
  readonly advertise?: string | undefined;
  /** Addresses of nodes of the cluster that an empty directory joins. `open` waits for that cluster. */
  readonly join?: string | readonly string[] | undefined;
  /** The directory of the node's certificates: `ca.crt`, `node.crt` and `node.key`. */
  readonly certs?: string | undefined;
  /** Lets other users and other machines connect without certificates. Otherwise only this process's user and root are served. */
  readonly insecure?: boolean | undefined;
  /** Where health checks, metrics and the console are served, as `host:port`. Without it they are not. */
  readonly http?: string | undefined;
}

/** Stands for an address that the node does not listen on. */
const unused = '127.0.0.1:0';

/** Starts a storage node on a directory, and gives the database of its cluster. Closing the database ends the node. */
export async function openNode(
  dataDir: string,
  options: MachinesOption & NameOption & NodeOptions & WaitLimits & WaitOption & ObserveOptions & LifetimeOption,
  timeoutMs: number,
  archive?: DatabaseArchive,
): Promise<Database> {
  const { advertise, certs, http, insecure = false, join, listen } = options;
  const { resolveStorageNodeConfig, startStorageNode } = await loadUnbundled('@flotilla/storage-node');
  const { archiveWarningCodes } = await import('@flotilla/archive/calls');
  const config = resolveStorageNodeConfig({
    ...{ dataDir, listen, advertise, certs, insecure },
    join: Array.isArray(join) ? join.join(',') || undefined : join,
    http: http ?? unused,
    schedulerListen: unused,
  });
  const runtime = createSystemRuntime({ logger: silentLogger, clientName: options.name });
  using wait = new NodeWait(dataDir, options, runtime);
  const node = await startStorageNode(config, runtime, {
    withoutHttp: http === undefined,
    withoutSchedulerPort: true,
    signal: wait.signal,
    onWait: (waitsFor) => wait.begin(waitsFor),
    onStopWarning: (text) => warnOfClose(`Closed ${dataDir}: ${text}`),
    machines: options.machines,
    onMachineWarning: ({ code, message }) => process.emitWarning(message, { type: 'FlotillaWarning', code }),
    onArchiveWarning: (text, kind) => {
      process.emitWarning(text, { type: 'FlotillaWarning', code: archiveWarningCodes[kind] });
    },
  });
  if (wait.signal.aborted) await node.close();
  wait.signal.throwIfAborted();
  const close = (limits?: CloseOptions): Promise<void> => node.close(limits);
  // The directory of a node that joins is not the database, and a cluster writes its archive without the option.
  if ((join ?? '').length === 0) await refuseUnsetArchive(options, node.clientParts, close);
  await applyLifetime(options, node.clientParts.schedulerClient, close);
  const closeDatabase = (await archive?.startInCluster(node.clientParts, options.signal, close)) ?? close;
  // A program need not have a logger, and its calls would fail without telling why.
  void node.failed.then(({ message }) => {
    const text = `The node of ${dataDir} has stopped: ${message}`;
    process.emitWarning(text, { type: 'FlotillaWarning', code: 'FLOTILLA_NODE_STOPPED' });
    return node.close().catch(() => {});
  });
  return databaseOver(node.clientParts, {
    timeoutMs,
    maxWaitMs: options.maxWaitMs,
    observe: options,
    close: closeDatabase,
  });
}

/** Bundlers do not follow a name that is an argument. The node has threads, pages and native code, which no bundle can hold. */
function loadUnbundled(name: string): Promise<typeof import('@flotilla/storage-node')> {
  return import(/* webpackIgnore: true */ /* @vite-ignore */ name).catch((cause: unknown) => {
    throw notLoadedError('the storage node, which listen needs,', cause);
  });
}
