import type { ArchiveSupervisor } from '@flotilla/archive/supervisor';
import { createMachineClient } from '@flotilla/client';
import type { StoreHistory } from '@flotilla/console';
import { createCoordinationMachine, followAccess, machineRange, recordsOfDump } from '@flotilla/coordination/machine';
import {
  type AnyMachineDefinition,
  createProgramMachines,
  type MachineWarning,
} from '@flotilla/coordination/program-machine';
import { dataRange, firstServedFormat } from '@flotilla/engine';
import { type ClientPorts, createEtcdServer, readSnapshot } from '@flotilla/etcd-server';
import { type flotillapb, metapb } from '@flotilla/protocol';
import { type FirstData, openRaftStore, type RaftStore, type RaftStoreConfig } from '@flotilla/raftstore';
import { type Runtime, retry, retryPolicies } from '@flotilla/runtime';
import {
  defaultGrownRegionBytes,
  isSchedulerError,
  type SchedulerClient,
  versionFieldsOf,
} from '@flotilla/scheduler-client';
import type { AccessList } from '@flotilla/security';
import {
  type CallObserver,
  type ClusterAddresses,
  createAdminService,
  createArchiveService,
  createBackupService,
  createCommandProtocol,
  createCommandService,
  createLocalStore,
  createMachineService,
  createRaftProtocol,
  createRawBatchService,
  createStoreCalls,
  createTinyKvService,
  createTransactionService,
  defaultServerConfig,
  defaultTransportConfig,
  formatListenAddress,
  type GrpcServer,
  GrpcTransport,
  openAdmissionController,
  type PortNeighbour,
  registerStoreMetrics,
  registerTransactionMetrics,
  type SchedulerHost,
  StoreAddresses,
} from '@flotilla/server';
import { maxRecordKeyBytes, openTransactionStore, type TransactionStore } from '@flotilla/transaction/store';
import type { Registry } from 'prom-client';
import type { CleanupStack } from './cleanup-stack.ts';
import { defaultStorageNodeConfig, type StorageNodeConfig } from './config.ts';
import { cpuGaugeOf } from './cpu-gauge.ts';
import type { DataDirectory } from './data-directory.ts';
import type { Databases } from './databases.ts';
import { sizeOfDirectory } from './directory-size.ts';
import { etcdMemberOf } from './etcd/client-ports.ts';
import { toPartError } from './healing/damage-of-error.ts';
import { stopsNode } from './healing/found-damage.ts';
import { coordinationHeapBytes } from './heap-share.ts';
import { retentionOf } from './history-retention.ts';
import { updateMarker } from './marker.ts';
import { keepArchive } from './node-archive.ts';
import { NodeError } from './node-error.ts';
import { labelsOfNode } from './node-labels.ts';
import type { ReadinessProbe } from './readiness-probe.ts';
import { removeStore } from './remove-store.ts';
import { leadsRestoreMark } from './restore-mark.ts';
import { lateSnapshot } from './start-checks.ts';
import type { WaitListener } from './start-wait.ts';
import { trustedSitesOfNode } from './trusted-sites.ts';

/** A store that serves. */
export interface ServingStore {
  readonly store: RaftStore;
  /** The store's transaction layer, shared by all callers. */
  readonly transactions: TransactionStore;
  readonly archive: ArchiveSupervisor;
  /** The store as it is known to the scheduler. */
  readonly description: metapb.Store;
  /** Unix time in milliseconds. */
  readonly startTimeMs: number;
  /** Tells what the node knows of damage to its data. */
  readonly damage: () => flotillapb.DamageReport;
  /** Resolves when the store had to stop by itself, with the reason. */
  readonly failed: Promise<Error>;
}

/** The dependencies of a store. */
export interface StoreParts {
  readonly config: StorageNodeConfig;
  readonly runtime: Runtime;
  readonly cleanup: CleanupStack;
  readonly directory: DataDirectory;
  readonly databases: Databases;
  /** The server of the node's port, which has served nothing of the store's yet. */
  readonly grpc: GrpcServer;
  readonly etcdPorts: ClientPorts;
  readonly holdsAllData?: boolean | undefined;
  readonly clusterAddresses: ClusterAddresses;
  readonly scheduler: SchedulerClient;
  /** Where the scheduler is reached now, each address as host:port. */
  readonly schedulerEndpoints: () => readonly string[];
  readonly registry: Registry;
  readonly probe: ReadinessProbe;
  readonly observe: CallObserver;
  /** The users' permissions, kept up to date once the store is open. */
  readonly access: AccessList;
  readonly version: string;
  /** The store's recent history, shown by the console. */
  readonly history: StoreHistory;
  readonly damageOf: (store: RaftStore) => flotillapb.DamageReport;
  /** The place of the node's member of the scheduler, whose database is on the same disk. */
  readonly host?: Pick<SchedulerHost, 'member'> | undefined;
  readonly onWait?: WaitListener | undefined;
  readonly machines?: readonly AnyMachineDefinition[] | undefined;
  readonly onMachineWarning?: ((warning: MachineWarning) => void) | undefined;
  readonly onArchiveWarning?: ((text: string, kind: 'behind' | 'note') => void) | undefined;
  /** Gives up waiting for the scheduler. */
  readonly signal: AbortSignal;
}

/**
 * Opens the store, which joins or makes its cluster, and serves it.
 *
 * @throws {NodeError}; rejects with the signal's reason when it aborts first.
 */
export async function openStore(parts: StoreParts): Promise<ServingStore> {
  const { config, runtime, cleanup, scheduler, signal } = parts;
  let suspect = (_storeId: number): void => {};
  const addresses = new StoreAddresses(scheduler, runtime);
  cleanup.push('the addresses of stores', () => addresses.close());
  cleanup.push('relaying to stores', parts.clusterAddresses.add(addresses));
  const transport = new GrpcTransport({
    clusterId: scheduler.clusterId,
    resolve: (storeId, lookup) => addresses.resolve(storeId, lookup),
    config: defaultTransportConfig,
    onLost: (storeId) => suspect(storeId),
    runtime,
  });
  cleanup.push('the transport', () => transport.close());
  const address = config.advertise ?? formatListenAddress(parts.grpc.address);
  const labels = labelsOfNode(config.label);
  const startTimeMs = runtime.clock.wallMs();
  const { promise: failed, resolve: fail } = Promise.withResolvers<Error>();
  // The directory may have been migrated since the marker was read.
  let format = Math.max(parts.directory.marker.format, firstServedFormat);
  const mark = async (later: number): Promise<void> => {
    await updateMarker(parts.directory.path, { format: later });
    format = later;
  };
  const store = await openWithScheduler(parts, async () =>
    openRaftStore({
      ...storageOf(parts),
      transport,
      schedulerClient: scheduler,
      storeAddress: address,
      labels,
      etcdMember: etcdMemberOf(config, parts.etcdPorts, parts.holdsAllData),
      firstData: await firstDataOf(parts),
      directoryFormat: { format, mark },
      otherDiskWork: () => parts.host?.member?.diskWork,
      otherFailure: () => [parts.host?.member?.failure].find(stopsNode),
      schedulerMarks: () => parts.host?.member?.core?.marks,
      cpuGauge: config.diskStallMs === 0 ? undefined : cpuGaugeOf(runtime),
      onFatal: fail,
      signal,
    }),
  );
  cleanup.push('the store', () => store.close());
  suspect = (storeId) => store.suspect(storeId);
  void addresses.follow(config.storeHeartbeatIntervalMs);
  const describe = () => metapb.Store.create({ id: store.storeId, address, labels, ...versionFieldsOf(format) });
  openAdmissionController(store, runtime);
  registerStoreMetrics(parts.registry, store);
  const localStore = () => createLocalStore(store, defaultServerConfig, transactions);
  const transactions: TransactionStore = openTransactionStore({
    store,
    defaultLifetimeMs: config.versionLifetimeMs,
    kvEngine: parts.databases.kv,
    schedulerClient: scheduler,
    runtime,
    localStore,
    pushdownWorker: 'thread',
  });
  cleanup.push('the transactions', () => transactions.whenClosed());
  registerTransactionMetrics(parts.registry, transactions);
  const archive = keepArchive(parts, store, transactions);
  await serve(parts, { store, transactions, archive }, describe, startTimeMs);
  return {
    store,
    transactions,
    archive,
    description: describe(),
    startTimeMs,
    failed,
    damage: () => parts.damageOf(store),
  };
}

/** The options of a raft store that follow from the node's configuration and its directory. */
export function storageOf({
  config,
  databases,
  directory,
  machines,
  onMachineWarning,
  runtime,
}: Pick<StoreParts, 'config' | 'databases' | 'directory' | 'machines' | 'onMachineWarning' | 'runtime'>) {
  const coordination = config.coordination === 'on' ? [coordinationMachineOf(config)] : [];
  return {
    runtime,
    config: raftStoreConfigOf(config),
    kvEngine: databases.kv,
    raftEngine: databases.raft,
    snapshotDirectory: directory.snapshotPath,
    machines: [...coordination, createProgramMachines(machines, onMachineWarning)],
  };
}

/** History that nobody asked for gives way before it can raise the alarm of a full heap. */
function coordinationMachineOf(config: StorageNodeConfig) {
  return createCoordinationMachine({ retainedHeapBytes: 0.8 * coordinationHeapBytes(), ...retentionOf(config) });
}

/** Opens the store, and retries while no leader of the scheduler answers. A retry is safe because `bootstrapStore` can resume at any step. */
async function openWithScheduler(
  { directory, onWait, runtime, signal }: StoreParts,
  open: () => Promise<RaftStore>,
): Promise<RaftStore> {
  let wait: Disposable | undefined;
  using _end = { [Symbol.dispose]: () => wait?.[Symbol.dispose]() };
  const mayRetry = (error: unknown): boolean => {
    signal.throwIfAborted();
    // The one thing that a registration finds impossible is the address of another store.
    if (isSchedulerError(error, 'impossible')) throw new NodeError('portInUse', error.message, { cause: error });
    if (!isSchedulerError(error, 'unavailable'))
      throw toPartError('store', `cannot open the store in ${directory.path}`, error, directory.identity);
    runtime.logger.warn('the store waits for a leader of the scheduler', { reason: error.message });
    wait ??= onWait?.(() => `a majority of its cluster; ${error.message}`);
    return true;
  };
  return await retry(runtime, { policy: retryPolicies.outage, signal, mayRetry }, () => open());
}

/** The initial data of a new cluster. A node that already has a cluster needs none. */
async function firstDataOf({ config, directory, scheduler, signal }: StoreParts): Promise<FirstData | undefined> {
  const { etcdSnapshot } = config;
  if (etcdSnapshot === undefined || directory.identity.clusterId !== undefined) return undefined;
  if (config.coordination === 'off') {
    throw new NodeError('snapshotRefused', 'a snapshot of etcd needs a cluster with coordination');
  }
  if (await scheduler.isBootstrapped(signal)) throw lateSnapshot();
  return recordsOfDump(readSnapshot(etcdSnapshot));
}

async function serve(
  parts: StoreParts,
  { archive, store, transactions }: Pick<ServingStore, 'archive' | 'store' | 'transactions'>,
  describe: () => metapb.Store,
  startTimeMs: number,
): Promise<void> {
  const { access, config, runtime, cleanup, grpc, observe, version, history } = parts;
  const common = { store, transactions, config: defaultServerConfig, runtime, observe };
  const services = [
    createTinyKvService(common),
    createRawBatchService(common),
    createCommandService(common),
    createMachineService(common),
    createTransactionService(common),
    createBackupService(common),
    createArchiveService(common, archive),
    createAdminService({
      ...common,
      describe,
      startTimeMs,
      version,
      history: (request) => history.read(request),
      damage: () => parts.damageOf(store),
      archive: () => archive.status(),
      backups: () => ({ hasNoArchive: archive.hasNoArchive, isRestoring: leadsRestoreMark(store) }),
      isStopping: () => parts.probe.phase === 'stopping',
    }),
  ];
  const neighbour = config.coordination === 'off' ? undefined : serveEtcd(parts, store);
  const raft = createRaftProtocol(common);
  cleanup.push('the connections of other stores', async () => raft.close());
  grpc.serveMore({ services, neighbour, protocols: [raft, createCommandProtocol({ ...common, access })] });
  if (runtime.certificates !== undefined) followUsers(parts, store);
  // Calls end before what they stand on.
  cleanup.push('the gRPC server', async (signal) => {
    if ((await grpc.close({ signal })) === 'cutOff')
      runtime.logger.warn('the stop has cut off calls that were under way');
  });
  cleanup.push("the ports of etcd's clients", async () => parts.etcdPorts.close());
}

/** The parts of a store that its server of etcd's protocol needs. */
export type EtcdParts = Omit<StoreParts, 'grpc' | 'observe' | 'history' | 'damageOf'>;

/** Serves etcd's protocol on the ports of etcd's clients, and on the connections that are handed to the result. */
export function serveEtcd(parts: EtcdParts, store: RaftStore): PortNeighbour {
  const { access, config, directory, registry, runtime } = parts;
  return createEtcdServer({
    store,
    localStore: createStoreCalls(store),
    schedulerClient: parts.scheduler,
    access,
    trusted: trustedSitesOfNode(config),
    removeStore: (storeId, signal) => removeStore(parts.schedulerEndpoints(), storeId, runtime, signal),
    runtime,
    ports: parts.etcdPorts,
    holdsAllData: parts.holdsAllData,
    isFounding: () => parts.probe.founding !== undefined,
    version: config.etcdVersion,
    progressIntervalMs: config.etcdProgressIntervalMs,
    metrics: () => registry.metrics(),
    scratchDirectory: directory.path,
    quotaBytes: config.etcdQuotaBackendBytes,
    maxHeapBytes: coordinationHeapBytes(),
    databaseBytes: () => sizeOfDirectory(directory.kvPath),
    compactDatabase: async (signal) =>
      parts.databases.kv.space?.compact([dataRange('default', machineRange.start, machineRange.end)], signal),
  });
}

/** Keeps the access list in step with the cluster. Without certificates callers are anonymous, and every call is allowed. */
function followUsers({ access, cleanup, config, runtime, scheduler }: StoreParts, store: RaftStore): void {
  if (config.coordination === 'off') {
    // There is no place for users: nodes and root are alone.
    access.replace(new Map());
    return;
  }
  const localStore = createLocalStore(store);
  const client = createMachineClient({ key: machineRange.start, schedulerClient: scheduler, runtime, localStore });
  const unfollow = followAccess(access, client, runtime);
  cleanup.push('what users may do', () => {
    unfollow();
    return client.close();
  });
}

function raftStoreConfigOf(config: StorageNodeConfig): Partial<RaftStoreConfig> {
  const { maxRequestBytes, maxValueBytes } = defaultServerConfig;
  const { regionMaxBytes, regionSplitBytes } = defaultStorageNodeConfig;
  const hasOwnSizes = config.regionMaxBytes !== regionMaxBytes || config.regionSplitBytes !== regionSplitBytes;
  return {
    tickIntervalMs: config.tickIntervalMs,
    electionTicks: config.electionTicks,
    heartbeatTicks: config.heartbeatTicks,
    logGcIntervalMs: config.logGcIntervalMs,
    logGcThreshold: config.logGcThreshold,
    logGcMaxEntries: config.logGcMaxEntries,
    regionMaxBytes: config.regionMaxBytes,
    regionSplitBytes: config.regionSplitBytes,
    grownRegionBytes: config.grownRegionBytes ?? (hasOwnSizes ? 0 : defaultGrownRegionBytes),
    splitCheckIntervalMs: config.splitCheckIntervalMs,
    ...snapshotCollection(config.snapshotGcIntervalMs ?? defaultStorageNodeConfig.snapshotGcIntervalMs),
    regionHeartbeatIntervalMs: config.regionHeartbeatIntervalMs,
    hibernateAfterMs: config.hibernateAfterMs,
    idleRegionHeartbeatIntervalMs: config.idleRegionHeartbeatIntervalMs,
    storeHeartbeatIntervalMs: config.storeHeartbeatIntervalMs,
    diskStallMs: config.diskStallMs ?? defaultStorageNodeConfig.diskStallMs,
    scrubBytesPerSecond: config.scrubBytesPerSecond ?? defaultStorageNodeConfig.scrubBytesPerSecond,
    consistencyCheckIntervalMs:
      config.consistencyCheckIntervalMs ?? defaultStorageNodeConfig.consistencyCheckIntervalMs,
    consistencyCheckBytesPerSecond:
      config.consistencyCheckBytesPerSecond ?? defaultStorageNodeConfig.consistencyCheckBytesPerSecond,
    consistencyChecksPerSecond:
      config.consistencyChecksPerSecond ?? defaultStorageNodeConfig.consistencyChecksPerSecond,
    // An entry is larger than the request that it is made from.
    maxEntryBytes: maxRequestBytes + 1024 * 1024,
    maxKeyBytes: maxRecordKeyBytes,
    maxValueBytes,
  };
}

/** Unused snapshot files are kept for one and a half intervals, and at least until a leader has had time to send them. */
function snapshotCollection(snapshotGcIntervalMs: number) {
  return { snapshotGcIntervalMs, sentSnapshotMaxAgeMs: Math.max(3_000, Math.ceil(1.5 * snapshotGcIntervalMs)) };
}
