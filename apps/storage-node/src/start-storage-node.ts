import { readFile } from 'node:fs/promises';
import { createRawClient, type LocalStore } from '@flotilla/client';
import type { AnyMachineDefinition, MachineWarning } from '@flotilla/coordination/program-machine';
import type { Runtime } from '@flotilla/runtime';
import { type SchedulerClient, SchedulerError } from '@flotilla/scheduler-client';
import { createTransactionClient } from '@flotilla/transaction';
import type { StorageNodeConfig } from './config.ts';
import { machinesOfNode } from './node-machines.ts';
import { NodeSupervisor } from './node-supervisor.ts';
import type { PlaygroundLink } from './playground-link.ts';
import type { WaitListener } from './start-wait.ts';
import type { StorageNode } from './storage-node.ts';

/** Options of `startStorageNode` other than the configuration and the runtime. */
export interface StartOptions {
  /** The program's version, reported in the store's status. Defaults to that of Flotilla. */
  readonly version?: string | undefined;
  /** Leaves the address `http` of the configuration unused: the node has no health checks, metrics or console. */
  readonly withoutHttp?: boolean | undefined;
  /** Leaves the address `schedulerListen` unused. Callers reach the scheduler at `listen`, as they always can. */
  readonly withoutSchedulerPort?: boolean | undefined;
  /** Runs the node as a member of etcd, which needs `etcdName`. A cluster of such nodes keeps a replica of every region on each of them. */
  readonly holdsAllData?: boolean | undefined;
  /** Makes the directory a cluster of one before the start, as etcd's `--force-new-cluster` does. Of several such starts in a row only the first does. */
  readonly forceNewCluster?: boolean | undefined;
  /** The machines that the node runs beside those of the configuration's file `machines`. */
  readonly machines?: readonly AnyMachineDefinition[] | undefined;
  /** Hears, beside the log, of a mistake in a machine that no caller is told of. */
  readonly onMachineWarning?: ((warning: MachineWarning) => void) | undefined;
  /** Gives up starting. */
  readonly signal?: AbortSignal | undefined;
  /** Hears whenever the start waits for other nodes, which it does without a limit. */
  readonly onWait?: WaitListener | undefined;
  /** Hears, beside the log, when the cluster's archive has fallen behind while this node writes it, and what else its operator has to know. */
  readonly onArchiveWarning?: ((text: string, kind: 'behind' | 'note') => void) | undefined;
  /** Hears, beside the log, when a stop has had no time for the hand-over. */
  readonly onStopWarning?: ((text: string) => void) | undefined;
  /** Where the node was started by a playground. */
  readonly playground?: PlaygroundLink | undefined;
}

/**
 * Starts a storage node: its directory, its databases, its way to the scheduler, its store, its servers. Nothing of the
 * process is touched, so that a program or a test may run several. A node that finds damage starts again by itself.
 *
 * @throws {NodeError}; what had been opened by then is closed again. Rejects with the signal's reason when it aborts.
 */
export async function startStorageNode(
  config: StorageNodeConfig,
  runtime: Runtime,
  options: StartOptions = {},
): Promise<StorageNode> {
  const version = options.version ?? (await ownVersion());
  const machines = await machinesOfNode(config.machines, options.machines);
  const supervisor = await NodeSupervisor.start(config, runtime, { ...options, machines, version });
  const clientParts = {
    schedulerClient: currentSchedulerClient(supervisor),
    runtime: supervisor.runtime,
    localStore: currentLocalStore(supervisor),
  };
  return {
    clusterId: supervisor.run.store.clusterId,
    get storeId() {
      return supervisor.run.store.storeId;
    },
    get addresses() {
      return supervisor.run.addresses;
    },
    get hasScheduler() {
      return supervisor.run.link.isInside;
    },
    get store() {
      return supervisor.run.store;
    },
    clientParts,
    createClient: (clientConfig = {}) => createRawClient({ ...clientParts, config: clientConfig }),
    createTransactionClient: (clientOptions) => createTransactionClient({ ...clientParts, ...clientOptions }),
    readiness: () => supervisor.probe.read(),
    failed: supervisor.failed,
    close: (limits) => supervisor.close(limits),
  };
}

async function ownVersion(): Promise<string> {
  const manifest = await readFile(new URL('../package.json', import.meta.url), 'utf8');
  return (JSON.parse(manifest) as { readonly version: string }).version;
}

/** The scheduler client of the latest run, so that the node's clients outlast a restart. */
function currentSchedulerClient(supervisor: NodeSupervisor): SchedulerClient {
  return new Proxy({} as SchedulerClient, {
    get(_target, name) {
      const read = (): unknown => Reflect.get(supervisor.run.link.client, name);
      if (typeof read() !== 'function') return read();
      return (...args: unknown[]) => {
        const { stoppedFor } = supervisor;
        if (stoppedFor !== undefined && name !== 'close')
          return Promise.reject(new SchedulerError('unavailable', stoppedFor));
        return Reflect.apply(read() as () => unknown, supervisor.run.link.client, args);
      };
    },
  });
}

/** The store of the latest run. During a restart it has no store's id, so that calls go over the network. */
function currentLocalStore(supervisor: NodeSupervisor): LocalStore {
  return {
    get storeId() {
      return supervisor.isRestarting ? 0 : supervisor.run.localStore.storeId;
    },
    call: (path, request, sender) => supervisor.run.localStore.call(path, request, sender),
    execute: (command, hear, sender) => supervisor.run.localStore.execute(command, hear, sender),
    noteRefusedCalls: (calls) => supervisor.run.localStore.noteRefusedCalls?.(calls),
    stream: (path, request) => supervisor.run.localStore.stream(path, request),
  };
}
