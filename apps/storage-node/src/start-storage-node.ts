import { createRawClient } from '@flotilla/client';
import { insecureWarning } from '@flotilla/program';
import type { Runtime } from '@flotilla/runtime';
import { AccessList, CertificateFiles } from '@flotilla/security';
import {
  createLocalStore,
  defaultServerConfig,
  formatListenAddress,
  type HttpServer,
  registerCallMetrics,
  SchedulerHost,
  startGrpcServer,
  startHttpServer,
  storeStatus,
} from '@flotilla/server';
import { createTransactionClient } from '@flotilla/transaction';
import { collectDefaultMetrics, Registry } from 'prom-client';
import { CleanupStack } from './cleanup-stack.ts';
import { defaultStorageNodeConfig, type StorageNodeConfig } from './config.ts';
import { openDataDirectory, recordIdentity } from './data-directory.ts';
import { openDatabases } from './databases.ts';
import { NodeConsole, overhear } from './node-console.ts';
import { type NodeError, toNodeError } from './node-error.ts';
import type { PlaygroundLink } from './playground-link.ts';
import { ReadinessProbe } from './readiness-probe.ts';
import { currentEndpoints, linkScheduler, type SchedulerLink } from './scheduler-link.ts';
import type { StorageNode } from './storage-node.ts';
import { openStore, type ServingStore } from './store.ts';
import { refuseTwin } from './twin-check.ts';
import { startVersionCollection } from './version-collection.ts';

/** Options of `startStorageNode` other than the configuration and the runtime. */
export interface StartOptions {
  /** The program's version, reported in the store's status. */
  readonly version: string;
  /** Gives up starting. */
  readonly signal?: AbortSignal | undefined;
  /** Where the node was started by a playground. */
  readonly playground?: PlaygroundLink | undefined;
}

/** The resources that a starting node has opened so far. */
interface StartContext extends StartOptions {
  readonly config: StorageNodeConfig;
  readonly runtime: Runtime;
  readonly signal: AbortSignal;
  readonly cleanup: CleanupStack;
  readonly probe: ReadinessProbe;
  readonly registry: Registry;
  /** The users' permissions, as far as the node has learned them. */
  readonly access: AccessList;
}

/**
 * Starts a storage node: its directory, its databases, its way to the scheduler, its store, its servers. Nothing of the
 * process is touched, so that a program or a test may run several.
 *
 * @throws {NodeError}; what had been opened by then is closed again. Rejects with the signal's reason when it aborts.
 */
export async function startStorageNode(
  config: StorageNodeConfig,
  runtime: Runtime,
  options: StartOptions,
): Promise<StorageNode> {
  const context: StartContext = {
    config,
    runtime,
    version: options.version,
    signal: options.signal ?? new AbortController().signal,
    playground: options.playground,
    cleanup: new CleanupStack((name, error) => runtime.logger.error(`${name} could not be closed`, { error })),
    probe: new ReadinessProbe(runtime.clock),
    registry: new Registry(),
    access: new AccessList(),
  };
  try {
    return await start({ ...context, runtime: await protect(context) });
  } catch (error) {
    await context.cleanup.run();
    context.signal.throwIfAborted();
    throw toNodeError('the node cannot start', error);
  }
}

/** The runtime with the node's certificates, if it has any. */
async function protect({ cleanup, config, runtime }: StartContext): Promise<Runtime> {
  if (config.insecure) runtime.logger.warn(insecureWarning);
  if (config.certs === undefined) return runtime;
  const certificates = await CertificateFiles.open({ directory: config.certs, name: 'node' }, runtime);
  cleanup.push('the certificates', async () => certificates.close());
  return { ...runtime, certificates };
}

async function start(context: StartContext): Promise<StorageNode> {
  const { config, runtime, cleanup, registry, probe } = context;
  collectDefaultMetrics({ register: registry });
  cleanup.push('the metrics', () => registry.clear());
  const observe = registerCallMetrics(registry);
  const directory = await openDataDirectory(config.dataDir);
  const databases = await openDatabases(directory, cleanup, runtime.clock);
  const { clock, logger } = runtime;
  const { maxRequestBytes } = defaultServerConfig;
  const host = new SchedulerHost({ logger, maxRequestBytes, nowMs: () => clock.monotonicMs(), observe });
  const grpc = await attempt(
    'cannot serve gRPC',
    startGrpcServer({
      ...{ services: host.services, listen: config.listen, awaitsMore: true },
      ...{ config: defaultServerConfig, runtime, access: context.access },
    }),
  );
  cleanup.push('the gRPC server', () => grpc.close());
  const listen = formatListenAddress(grpc.address);
  const address = config.advertise ?? listen;
  await refuseTwin(directory, address, runtime);
  const opened: { store?: ServingStore } = {};
  const nodeConsole = new NodeConsole({ ...context, playground: context.playground });
  const http = await attempt(
    'cannot serve HTTP',
    serveHttp(context, nodeConsole, () => opened.store),
  );
  cleanup.push('the HTTP server', () => http.close());
  const link = await linkScheduler({ ...context, directory, host, address });
  const history = await nodeConsole.openHistory(directory);
  const scheduler = overhear(link.client, {
    onReport: (report) => history.noteRegion(report),
    isCutOff: () => context.playground?.isCutOff === true,
  });
  const serving = await openStore({
    ...context,
    directory,
    databases,
    grpc,
    scheduler,
    schedulerEndpoints: () => currentEndpoints(link),
    observe,
    history,
  });
  nodeConsole.join(serving, link, history);
  opened.store = serving;
  const { clusterId, storeId } = serving.store;
  await recordIdentity(directory, { clusterId, storeId, address });
  probe.watch(serving.store);
  probe.phase = 'serving';
  return storageNode({ ...context, host }, serving, link, { grpc: listen, http: formatListenAddress(http.address) });
}

function storageNode(
  context: StartContext & { readonly host: SchedulerHost },
  { store, transactions, failed }: ServingStore,
  link: SchedulerLink,
  addresses: { readonly grpc: string; readonly http: string },
): StorageNode {
  const { probe, runtime } = context;
  const localStore = createLocalStore(store, defaultServerConfig, transactions);
  const clientParts = { schedulerClient: link.client, runtime, localStore };
  const collector = createTransactionClient(clientParts);
  context.cleanup.push('the transaction client', () => collector.close());
  const { versionLifetimeMs = defaultStorageNodeConfig.versionLifetimeMs } = context.config;
  context.cleanup.push('collection', startVersionCollection(store, collector, versionLifetimeMs, runtime));
  let closing: Promise<void> | undefined;
  return {
    clusterId: store.clusterId,
    storeId: store.storeId,
    addresses: { ...addresses, scheduler: link.address },
    hasScheduler: link.isInside,
    store,
    createClient: (clientConfig = {}) => createRawClient({ ...clientParts, config: clientConfig }),
    createTransactionClient: (options) => createTransactionClient({ ...clientParts, ...options }),
    readiness: () => probe.read(),
    failed: failed.then((error): NodeError => {
      probe.phase = 'failed';
      return toNodeError('the store has stopped', error, store);
    }),
    close() {
      closing ??= stop(context, store);
      return closing;
    },
  };
}

/** Transfers leadership first, so that the cluster need not wait for an election. Then closes the servers, then their dependencies. */
async function stop(
  { config, runtime, cleanup, host, probe }: StartContext & { readonly host: SchedulerHost },
  store: ServingStore['store'],
): Promise<void> {
  const hasFailed = probe.phase === 'failed';
  probe.phase = 'stopping';
  if (!hasFailed && config.shutdownTimeoutMs > 0) {
    const deadline = new AbortController();
    const timer = runtime.timers.after(config.shutdownTimeoutMs, () => deadline.abort());
    await Promise.all([store.transferLeadershipAway(deadline.signal), host.member?.handOver()]);
    timer.cancel();
  }
  await cleanup.run();
}

function serveHttp(
  context: StartContext,
  { pages }: NodeConsole,
  opened: () => ServingStore | undefined,
): Promise<HttpServer> {
  const { access, config, runtime, registry, probe, version } = context;
  return startHttpServer({
    access,
    listen: config.http,
    registry,
    readiness: () => probe.read(),
    status: () => {
      const serving = opened();
      if (serving === undefined) return { phase: probe.phase, version };
      const { store, description, startTimeMs } = serving;
      const metrics = store.metrics();
      return {
        phase: probe.phase,
        ...storeStatus({ store, describe: () => description, startTimeMs, version }),
        workers: Object.entries(metrics.workers).map(([name, { runsOn, threadId }]) => ({ name, runsOn, threadId })),
        metrics,
      };
    },
    addRoutes: config.console === 'off' ? undefined : (app, refusalOf) => pages.addRoutes(app, refusalOf),
    runtime,
  });
}

async function attempt<T>(doing: string, task: Promise<T>): Promise<T> {
  try {
    return await task;
  } catch (error) {
    throw toNodeError(doing, error);
  }
}
