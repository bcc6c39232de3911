import { createMachineClient, type MachineClientOptions, type RawClientConfig } from '@flotilla/client';
import { createSystemRuntime, type Runtime, silentLogger } from '@flotilla/runtime';
import { GrpcSchedulerClient, type SchedulerClient } from '@flotilla/scheduler-client';
import { BackendError, isPassing } from '../backend/backend-error.ts';
import type { BackendLocation, CoordinationBackend } from '../backend/coordination-backend.ts';
import type { LeaseNotes } from '../machine/inherited-leases.ts';
import { type CoordinationMachineConfig, defaultCoordinationMachineConfig } from '../machine/machine-config.ts';
import { machineRange } from '../machine/record-key.ts';
import { ClientChannel } from './client-channel.ts';
import { MachineBackend, type MachineBackendOptions } from './machine-backend.ts';
import { revokeFormerSessions } from './session-list.ts';

/** Where an embedded node keeps its data: in memory, or in a directory that no other process uses meanwhile. */
export type EmbeddedPlace = { readonly memory: true } | { readonly dataDirectory: string };

/** The options of a coordination node inside this process. */
export type EmbeddedCoordinationOptions = EmbeddedPlace & {
  /** The system runtime without logging, unless given. */
  readonly runtime?: Runtime | undefined;
  readonly machine?: Partial<CoordinationMachineConfig> | undefined;
  /** The default timeout of calls; 5,000 ms unless given. */
  readonly timeoutMs?: number | undefined;
};

/** The options for connecting to the coordination of a cluster; `schedulers` and `timeoutMs` alone cross to another thread. */
export interface ClusterCoordinationOptions {
  /** The cluster's schedulers, each `host:port`. */
  readonly schedulers: readonly string[];
  /** The default timeout of calls; 5,000 ms unless given. */
  readonly timeoutMs?: number | undefined;
  readonly runtime?: Runtime | undefined;
  /** Gives up connecting. */
  readonly signal?: AbortSignal | undefined;
  /**
   * For a program that ends soon and does little meanwhile, such as a command: leases are renewed in this thread. Starting another
   * thread would take most of such a program's time.
   */
  readonly isShortLived?: boolean | undefined;
}

/** Retry pauses are short, because a store is near; the silence timeout is longer than two missed keep-alives. */
const clientConfig: Partial<RawClientConfig> = {
  retryMaxMs: 250,
  attemptTimeoutMs: 2_000,
  streamSilenceMs: 2 * defaultCoordinationMachineConfig.progressIntervalMs + 2_000,
};

/** How long an opening waits for an answer after the load. The entries that the log had kept are applied in this time. */
const afterLoadMs = 30_000;

/**
 * Opens a cluster of one inside this process and resolves once it answers: the real store, scheduler and machine, without a
 * socket. It waits for as long as the data take to load. Closing the backend closes them. The sessions of a directory's earlier
 * processes have ended by then.
 *
 * @throws {EngineError} when the directory is in use, cannot be written to or is damaged; {BackendError} as a call does.
 */
export async function openEmbeddedCoordination(options: EmbeddedCoordinationOptions): Promise<CoordinationBackend> {
  const { machine, runtime = createSystemRuntime({ logger: silentLogger }), timeoutMs } = options;
  const dataDirectory = 'dataDirectory' in options ? options.dataDirectory : undefined;
  // A storage node is most of this package, and a client of a cluster needs none.
  const [{ openLocalNode }, { createCoordinationMachine }] = await Promise.all([
    import('@flotilla/server/local-node'),
    import('../machine/coordination-machine.ts'),
  ]);
  let loading: Promise<unknown> | undefined;
  let notes: LeaseNotes | undefined;
  const onLoad = (load: Promise<unknown>): void => {
    loading = load;
  };
  const kind = createCoordinationMachine(machine, onLoad, () => notes);
  const node = await openLocalNode({
    runtime,
    dataDirectory,
    machines: [kind],
    servesOnlyThisProcess: true,
    catchesUp: true,
  });
  notes = node.shortRuns?.notes;
  const duties = [async (signal: AbortSignal) => node.store.catchUp?.(signal)];
  const sessions = node.predecessors?.sessions;
  const { localStore, schedulerClient } = node;
  const name = dataDirectory === undefined ? 'embedded in memory' : `embedded in ${dataDirectory}`;
  const backend = backendOver(
    { schedulerClient, runtime, localStore: { ...localStore, isAlone: true } },
    { name, location: { type: 'here' }, sessions, timeoutMs },
    async () => {
      await node.shortRuns?.beforeClose(duties);
      await node.close();
    },
  );
  const ping = backend.ping().catch(async (error: unknown) => {
    if (!isPassing(error)) throw error;
    await loading?.catch(() => Promise.reject(error));
    await backend.ping({ timeoutMs: afterLoadMs });
  });
  await answering(backend, ping);
  if (sessions !== undefined) await revokeFormerSessions(backend, sessions, runtime, { timeoutMs: afterLoadMs });
  await node.shortRuns?.afterOpen(duties);
  return backend;
}

/**
 * Reaches the coordination of a cluster of storage nodes, and resolves once it answers.
 *
 * @throws {BackendError} `unavailable` when no scheduler or no store can be reached, `cancelled` when the signal aborts first.
 */
export async function connectEmbedded(options: ClusterCoordinationOptions): Promise<CoordinationBackend> {
  const { isShortLived = false, schedulers, signal, timeoutMs } = options;
  const { runtime = createSystemRuntime({ logger: silentLogger }) } = options;
  let schedulerClient: SchedulerClient;
  try {
    schedulerClient = await GrpcSchedulerClient.connect({
      endpoints: schedulers,
      runtime,
      ...(signal === undefined ? {} : { signal }),
    });
  } catch (cause) {
    const code = signal?.aborted === true ? 'cancelled' : 'unavailable';
    throw new BackendError(code, `no scheduler could be reached at ${schedulers.join(', ')}`, { cause });
  }
  const reach = { schedulerClient, runtime };
  const name = `embedded at ${schedulers.join(', ')}`;
  const location = (): BackendLocation =>
    isShortLived ? { type: 'here' } : clusterLocation(schedulerClient.endpoints ?? schedulers, runtime, timeoutMs);
  const backend = backendOver(reach, { name, location, timeoutMs }, () => schedulerClient.close());
  return answering(backend, backend.ping({ signal }));
}

/** A backend over the coordination machine of a cluster. `onClose` closes what the backend owns besides its client. */
export function backendOver(
  reach: Omit<MachineClientOptions, 'key'>,
  options: Omit<MachineBackendOptions, 'runtime'>,
  onClose = async (): Promise<void> => {},
): CoordinationBackend {
  const key = machineRange.start;
  const client = createMachineClient({
    ...reach,
    key,
    config: { ...clientConfig, ...reach.config },
    arePayloadsHandedOver: true,
  });
  return new MachineBackend(new ClientChannel(client, onClose), { ...options, runtime: reach.runtime });
}

/** Where another thread of this process reaches the same cluster. */
export function clusterLocation(
  schedulers: readonly string[],
  { certificates }: Pick<Runtime, 'certificates'>,
  timeoutMs?: number,
): BackendLocation {
  return { type: 'cluster', options: { schedulers, timeoutMs, certificates: certificates?.place } };
}

/** Resolves with the backend once it has answered; closes the backend if it does not. */
async function answering(backend: CoordinationBackend, ping: Promise<void>): Promise<CoordinationBackend> {
  try {
    await ping;
    return backend;
  } catch (error) {
    await backend.close();
    throw error;
  }
}
