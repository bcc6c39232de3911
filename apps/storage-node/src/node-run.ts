import type { AnyMachineDefinition, MachineWarning } from '@flotilla/coordination/program-machine';
import { isDirectoryLocked, schedulerMarksKey } from '@flotilla/engine';
import type { RaftStore } from '@flotilla/raftstore';
import { Closing, type Runtime } from '@flotilla/runtime';
import type { AskedStore } from '@flotilla/scheduler-client';
import { AccessList } from '@flotilla/security';
import {
  type ClusterAddresses,
  createLocalStore,
  defaultServerConfig,
  formatListenAddress,
  RememberedMembers,
  registerCallMetrics,
  registerLinkMetrics,
  registerSchedulerMetrics,
  SchedulerHost,
  startGrpcServer,
  startHttpServer,
  storeStatus,
} from '@flotilla/server';
import { registerQueueMetrics, registerSizeMetrics } from '@flotilla/server/metrics';
import { createTransactionClient } from '@flotilla/transaction';
import { Registry } from 'prom-client';
import { refuseTakenAddress } from './address-check.ts';
import { CleanupStack } from './cleanup-stack.ts';
import { ClusterGuard } from './cluster-guard.ts';
import { ClusterLook } from './cluster-look.ts';
import { defaultStorageNodeConfig, type StorageNodeConfig } from './config.ts';
import { type DataDirectory, inspectDataDirectory, openDataDirectory, recordIdentity } from './data-directory.ts';
import { type Databases, directoryInUse, openDatabases } from './databases.ts';
import { refuseJoining, takeOverEmbedded } from './embedded-directory.ts';
import { openClientPorts } from './etcd/client-ports.ts';
import { forceNewCluster, forgetForcing } from './etcd/force-new-cluster.ts';
import { withStandby } from './etcd/standby.ts';
import { Founding } from './founding.ts';
import { toPartError } from './healing/damage-of-error.ts';
import { damageReportOf } from './healing/damage-report.ts';
import { DamageWatch, type RunEnd } from './healing/damage-watch.ts';
import { registerHealingMetrics } from './healing/healing-metrics.ts';
import type { HealingState } from './healing/healing-state.ts';
import { RenewalFollowUp } from './healing/renewal-follow-up.ts';
import { RenewalSteps } from './healing/renewal-steps.ts';
import { resumeSettingAside } from './healing/set-aside.ts';
import { markerPath, updateMarker } from './marker.ts';
import { NodeConsole, overhear } from './node-console.ts';
import { type NodeError, toNodeError } from './node-error.ts';
import { stopMsOf, stopNode } from './node-stop.ts';
import type { PlaygroundLink } from './playground-link.ts';
import { hasQueueRecords } from './queue-records.ts';
import type { ReadinessProbe } from './readiness-probe.ts';
import { currentEndpoints, linkScheduler, type SchedulerLink } from './scheduler-link.ts';
import { tendShortRun } from './short-run.ts';
import { checkFirstStart } from './start-checks.ts';
import type { WaitListener } from './start-wait.ts';
import type { NodeAddresses } from './storage-node.ts';
import { openStore, type ServingStore } from './store.ts';
import { trustedSitesOfNode } from './trusted-sites.ts';
import { refuseTwin } from './twin-check.ts';
import { startVersionCollection } from './version-collection.ts';

/** What all runs of one node share. */
export interface RunOptions {
  readonly config: StorageNodeConfig;
  readonly runtime: Runtime;
  readonly clusterAddresses: ClusterAddresses;
  readonly version: string;
  readonly playground?: PlaygroundLink | undefined;
  readonly withoutHttp?: boolean | undefined;
  readonly withoutSchedulerPort?: boolean | undefined;
  readonly holdsAllData?: boolean | undefined;
  readonly forceNewCluster?: boolean | undefined;
  /** Gives up starting. */
  readonly signal: AbortSignal;
  readonly onWait?: WaitListener | undefined;
  readonly machines?: readonly AnyMachineDefinition[] | undefined;
  readonly onMachineWarning?: ((warning: MachineWarning) => void) | undefined;
  readonly onArchiveWarning?: ((text: string, kind: 'behind' | 'note') => void) | undefined;
  readonly onStopWarning?: ((text: string) => void) | undefined;
  readonly probe: ReadinessProbe;
  readonly healing: HealingState;
  /** The metrics of the process, whose collection cannot be stopped and so is begun only once. */
  readonly processMetrics: Registry;
}

/** A node from one start to the next stop. */
export interface NodeRun {
  readonly archive: Pick<ServingStore['archive'], 'shortfall'>;
  readonly store: RaftStore;
  readonly localStore: ReturnType<typeof createLocalStore>;
  readonly link: SchedulerLink;
  readonly addresses: NodeAddresses;
  /** Resolves when the run has to be stopped. */
  readonly ended: Promise<RunEnd>;
  /** As `Engine.findLoss`, for the store's databases. */
  findLoss(): Error | undefined;
  /** Hands leadership over and closes everything. May be called twice. */
  stop(closing?: Closing): Promise<void>;
}

/** The resources that a starting node has opened so far. */
interface StartContext extends RunOptions {
  readonly cleanup: CleanupStack;
  readonly registry: Registry;
  readonly watch: DamageWatch;
  /** Ends the start, or the run that it has become. */
  readonly halt: (error: NodeError) => void;
  /** The users' permissions, as far as the node has learned them. */
  readonly access: AccessList;
}

/**
 * Opens a node's ports, its directory, its databases, its way to the scheduler and its store. On the way it heals the damage that
 * `healing` knows of.
 *
 * @throws {FoundDamage} for further damage, or another error; what had been opened by then is closed again.
 */
export async function startRun(options: RunOptions): Promise<NodeRun> {
  const { healing, probe, processMetrics, runtime } = options;
  const cleanup = new CleanupStack((name, error) => runtime.logger.error(`${name} could not be closed`, { error }));
  const watch = new DamageWatch(healing, runtime);
  cleanup.push('the watch for damage', () => watch.close());
  probe.phase = 'starting';
  const halting = new AbortController();
  const halt = (error: NodeError): void => {
    halting.abort(error);
    watch.end(error);
  };
  try {
    return await start({
      ...options,
      signal: AbortSignal.any([options.signal, halting.signal]),
      cleanup,
      halt,
      watch,
      registry: Registry.merge([processMetrics]),
      access: new AccessList(),
    });
  } catch (error) {
    await cleanup.run();
    throw halting.signal.reason ?? error;
  }
}

async function start(context: StartContext): Promise<NodeRun> {
  const { config, runtime, cleanup, healing, registry, probe, watch } = context;
  const { clock, logger } = runtime;
  const observe = registerCallMetrics(registry);
  const found = await inspectDataDirectory(config.dataDir);
  refuseJoining(found, config);
  const guard = new ClusterGuard(found, runtime, cleanup, context.halt);
  let members = await RememberedMembers.open(found.membersPath, runtime);
  const { maxRequestBytes } = defaultServerConfig;
  const host = new SchedulerHost({ logger, maxRequestBytes, nowMs: () => clock.monotonicMs(), observe });
  registerSchedulerMetrics(registry, () => host.member?.status());
  registerLinkMetrics(registry, runtime.links);
  cleanup.push('relaying to members', context.clusterAddresses.add({ known: () => members.addressesBeside(host) }));
  const opened: { store?: ServingStore } = {};
  const nodeConsole = new NodeConsole({ ...context, playground: context.playground });
  const { address, etcdPorts, grpc, http, listen } = await unlessInUse(found, async () => {
    const ports = await openPorts(context, host, nodeConsole, () => opened.store);
    await checkAddress(context, found, ports.address);
    const checked = { ...context, directory: found, members };
    await checkFirstStart(checked);
    // Up to here the directory is as it was found.
    if (context.forceNewCluster === true) {
      await forceNewCluster(checked);
      members = await RememberedMembers.open(found.membersPath, runtime);
    } else await forgetForcing(found);
    return ports;
  });
  const steps = await openDirectory(context, members);
  const early =
    healing.damage.store === undefined
      ? await openDatabases(steps.directory, cleanup, runtime, context.signal)
      : undefined;
  await steps.renewMember(address);
  const starting = { ...context, directory: steps.directory, host, address, onWait: nodeConsole.onWait };
  const founding = new Founding(starting);
  const linking = linkScheduler({ ...starting, founding, guard, members, ...storeFactsOf(early, opened) });
  const link = await (early === undefined
    ? linking
    : withStandby({ ...starting, databases: early, etcdPorts }, linking));
  await steps.renewStore(address, link);
  const { directory } = steps;
  const databases = early ?? (await openDatabases(directory, cleanup, runtime, context.signal));
  // This repairs the marker and its copy. Once the store runs, each step of the write would wait behind the replay of raft logs.
  await updateMarker(directory.path, {});
  const followUp = new RenewalFollowUp(directory, runtime);
  const history = await nodeConsole.openHistory(directory);
  const scheduler = overhear(link.client, {
    onReport: (report) => history.noteRegion(report),
    isCutOff: () => context.playground?.isCutOff === true,
  });
  const serving = await openStore({
    ...starting,
    directory,
    databases,
    grpc,
    etcdPorts,
    scheduler,
    schedulerEndpoints: () => currentEndpoints(link),
    observe,
    history,
    damageOf: (store) => damageReportOf(store, { kv: databases.kv, followUp, members }),
  });
  const look = new ClusterLook(link, runtime);
  cleanup.push('the look at the cluster', () => look.close());
  look.register(registry, () => ownAnswerOf(serving, context.version));
  nodeConsole.join(serving, link, history, look);
  opened.store = serving;
  const { clusterId, storeId } = serving.store;
  await recordIdentity(directory, { clusterId, storeId, address });
  followUp.start({ storeId, endpoints: () => currentEndpoints(link), cleanup });
  founding.follow((answerTimeoutMs) => new ClusterLook(link, runtime, answerTimeoutMs));
  watch.watchStore(databases.kv);
  probe.watch(serving.store);
  probe.phase = 'serving';
  const { clientUrls: etcd, metricsUrls: etcdMetrics } = etcdPorts;
  const further = { ...(etcd.length > 0 && { etcd }), ...(etcdMetrics.length > 0 && { etcdMetrics }) };
  return runOf({ ...context, host }, serving, databases, link, { grpc: listen, http, ...further });
}

/** Refuses a start as, or at the address of, a node that is running. */
async function checkAddress(
  { config, runtime, signal }: StartContext,
  found: DataDirectory,
  address: string,
): Promise<void> {
  await refuseTwin(found, address, runtime);
  await refuseTakenAddress(found, config.advertise, runtime, signal);
}

/** What the node's scheduler and its survey need to know of its store. */
function storeFactsOf(databases: Databases | undefined, opened: { readonly store?: ServingStore }) {
  const recordedMarks = databases?.raft.getSync(schedulerMarksKey);
  return { recordedMarks, servedStoreId: () => opened.store?.store.storeId ?? 0 };
}

/** What the node's store would tell a look at the cluster. */
function ownAnswerOf(serving: ServingStore, version: string): AskedStore {
  const { archive, description } = serving;
  const status = storeStatus({ ...serving, describe: () => description, version });
  return { store: description, status: { ...status, archive: archive.status() } };
}

/** A second process on a directory finds the ports of the first taken, or takes the first for its twin. The lock tells the cause. */
async function unlessInUse<T>(directory: DataDirectory, task: () => Promise<T>): Promise<T> {
  try {
    return await task();
  } catch (error) {
    throw (await isDirectoryLocked(directory.kvPath)) ? directoryInUse(directory, error) : error;
  }
}

/** Opens every port but the scheduler's own. `address` is where others reach the node. */
async function openPorts(
  context: StartContext,
  { services }: SchedulerHost,
  nodeConsole: NodeConsole,
  opened: () => ServingStore | undefined,
) {
  const { cleanup, clusterAddresses, config, runtime } = context;
  const grpc = await attempt(
    'cannot serve gRPC',
    startGrpcServer({
      ...{ services, listen: config.listen, awaitsMore: true, clusterAddresses },
      ...{ config: defaultServerConfig, runtime, access: context.access },
    }),
  );
  cleanup.push('the gRPC server', () => grpc.close());
  const etcdPorts = await attempt("cannot serve etcd's clients", openClientPorts(config, runtime));
  cleanup.push("the ports of etcd's clients", async () => etcdPorts.close());
  const listen = formatListenAddress(grpc.address);
  const address = config.advertise ?? listen;
  clusterAddresses.own = address;
  const http = context.withoutHttp === true ? '' : await serveHttp(context, nodeConsole, opened);
  return { address, etcdPorts, grpc, http, listen };
}

async function openDirectory(context: StartContext, members: RememberedMembers): Promise<RenewalSteps> {
  const { config, healing, registry, runtime } = context;
  await takeOverEmbedded(config.dataDir, runtime.clock);
  const directory = await resumeSettingAside(await openDataDirectory(config.dataDir));
  if (directory.isMarkerFromCopy) {
    const file = markerPath(directory.path);
    runtime.logger.warn('the marker is damaged or missing, and will be written again from its copy', { file });
  }
  const steps = new RenewalSteps(context, directory, members);
  registerHealingMetrics(registry, healing, (part) => {
    return part === 'store' ? steps.directory.marker.renewal : members.record.renewal;
  });
  await steps.begin();
  return steps;
}

function runOf(
  context: StartContext & { readonly host: SchedulerHost },
  { archive, store, transactions, failed }: ServingStore,
  { kv: data, raft }: Databases,
  link: SchedulerLink,
  addresses: Omit<NodeAddresses, 'scheduler'>,
): NodeRun {
  const { runtime, watch } = context;
  const newClient = () => createLocalStore(store, defaultServerConfig, transactions);
  const collector = createTransactionClient({ schedulerClient: link.client, runtime, localStore: newClient() });
  context.cleanup.push('the transaction client', (signal) => collector.close({ signal }));
  registerQueueMetrics(context.registry, collector, runtime, () => hasQueueRecords(data));
  registerSizeMetrics(context.registry, transactions.sizes, runtime);
  const { versionLifetimeMs = defaultStorageNodeConfig.versionLifetimeMs } = context.config;
  const collection = { client: collector, schedulerClient: link.client, defaultLifetimeMs: versionLifetimeMs, runtime };
  context.cleanup.push('collection', startVersionCollection(store, collection));
  const catchUp = tendShortRun(context, { archive, store }, collection);
  let hasFailed = false;
  void failed.then((error) => {
    hasFailed = true;
    watch.end(toPartError('store', 'the store has stopped', error, store));
  });
  let stopping: Promise<void> | undefined;
  return {
    store,
    archive,
    localStore: newClient(),
    link,
    addresses: { ...addresses, scheduler: link.address },
    ended: watch.ended,
    findLoss: () => data.findLoss?.() ?? raft.findLoss?.(),
    stop(closing = Closing.of(runtime, undefined, stopMsOf(context.config))) {
      if (stopping === undefined) context.probe.phase = 'stopping';
      const stop = () => stopNode(context, hasFailed ? undefined : { archive, host: context.host, store }, closing);
      stopping ??= (hasFailed ? undefined : catchUp(closing)?.then(stop)) ?? stop();
      return stopping;
    },
  };
}

/** Resolves with the address that is served. */
async function serveHttp(
  context: StartContext,
  { pages }: NodeConsole,
  opened: () => ServingStore | undefined,
): Promise<string> {
  const { access, config, runtime, registry, probe, version } = context;
  const starting = startHttpServer({
    access,
    trusted: trustedSitesOfNode(config),
    listen: config.http,
    registry,
    readiness: () => probe.read(),
    status: () => {
      const serving = opened();
      if (serving === undefined) return { phase: probe.phase, version, waitsFor: probe.waitsFor };
      const { store, damage, description, startTimeMs } = serving;
      const metrics = store.metrics();
      return {
        phase: probe.phase,
        ...storeStatus({ store, describe: () => description, startTimeMs, version, damage }),
        workers: Object.entries(metrics.workers).map(([name, { runsOn, threadId }]) => ({ name, runsOn, threadId })),
        metrics,
      };
    },
    addRoutes: config.console === 'off' ? undefined : (...parts) => pages.addRoutes(...parts),
    allowsSchemas: false,
    runtime,
  });
  const server = await attempt('cannot serve HTTP', starting);
  context.cleanup.push('the HTTP server', () => server.close());
  return formatListenAddress(server.address);
}

async function attempt<T>(doing: string, task: Promise<T>): Promise<T> {
  try {
    return await task;
  } catch (error) {
    throw toNodeError(doing, error);
  }
}
