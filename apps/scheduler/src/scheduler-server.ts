import { createMachineClient } from '@flotilla/client';
import { followAccess, machineRange } from '@flotilla/coordination/machine';
import { type Engine, openClassicLevelEngine } from '@flotilla/engine';
import { insecureWarning } from '@flotilla/program';
import type { Runtime } from '@flotilla/runtime';
import {
  defaultSchedulerConfig,
  MemberSchedulerClient,
  type SchedulerConfig,
  type SchedulerCore,
  SchedulerMember,
  type SchedulerStatus,
} from '@flotilla/scheduler';
import { SchedulerError } from '@flotilla/scheduler-client';
import { AccessList, CertificateFiles } from '@flotilla/security';
import {
  createSchedulerMetrics,
  defaultServerConfig,
  formatListenAddress,
  resolveServerConfig,
  SchedulerHost,
  type SchedulerMetrics,
  startGrpcServer,
  startHttpServer,
} from '@flotilla/server';
import type { SchedulerAppConfig } from './config.ts';
import { openDataDirectory } from './data-directory.ts';
import { StartError, toStartError } from './start-error.ts';

/** A scheduler that serves. */
export interface SchedulerServer {
  /** The scheduler itself. @throws {SchedulerError} with code `unavailable` while another member leads. */
  readonly core: SchedulerCore;
  readonly member: SchedulerMember;
  /** The listening addresses, with the ports that were actually bound. */
  readonly listen: string;
  readonly http: string;
  readonly dataDir: string;
  /** Ends calls, writes what is unwritten and closes the database. May be called twice. */
  close(): Promise<void>;
}

/** Largest write buffer worth having: the data is small, and each change is synced anyway. */
const writeBufferBytes = 4 * 1024 * 1024;

/**
 * Starts a scheduler over its data directory.
 *
 * @throws {StartError}; whatever had been opened by then is closed again.
 */
export async function startSchedulerServer(config: SchedulerAppConfig, world: Runtime): Promise<SchedulerServer> {
  // In the order of opening; closed from the last to the first.
  const opened: { close(): Promise<unknown> }[] = [];
  let closing: Promise<void> | undefined;
  const close = (): Promise<void> => {
    closing ??= closeAll(opened);
    return closing;
  };
  const attempt = async <T>(doing: string, task: () => Promise<T>): Promise<T> => {
    try {
      return await task();
    } catch (error) {
      await close();
      throw toStartError(doing, error);
    }
  };
  const runtime = await attempt('cannot use the certificates', async () => {
    if (config.insecure) world.logger.warn(insecureWarning);
    if (config.certs === undefined) return world;
    const certificates = await CertificateFiles.open({ directory: config.certs, name: 'node' }, world);
    opened.push({ close: async () => certificates.close() });
    return { ...world, certificates };
  });
  const dataDir = await openDataDirectory(config.dataDir);
  const engine = await attempt(`cannot use the data directory ${dataDir}`, async () => {
    const opening: Engine = await openClassicLevelEngine({ path: dataDir, exclusive: true, writeBufferBytes });
    opened.push(opening);
    return opening;
  });
  const access = new AccessList();
  const hosted: { member?: SchedulerMember } = {};
  const metrics = createSchedulerMetrics({ status: () => hosted.member?.status() ?? unopened });
  const host = new SchedulerHost(contextOf(metrics, runtime));
  opened.push(host);
  const grpc = await attempt('cannot serve gRPC', () => serveGrpc(host, config, runtime, access));
  opened.push(grpc);
  const listen = formatListenAddress(grpc.address);
  const member = await attempt(`cannot use the data directory ${dataDir}`, () => {
    return openMember(host, { engine, runtime, config, address: config.advertise ?? listen });
  });
  hosted.member = member;
  if (runtime.certificates !== undefined) opened.push(followUsers(member, access, runtime));
  const http = await attempt('cannot serve HTTP', () => serveHttp(member, metrics, { access, config, runtime }));
  opened.push(http);
  return {
    get core() {
      if (member.core !== undefined) return member.core;
      throw new SchedulerError('unavailable', 'another member of the scheduler leads');
    },
    member,
    listen,
    http: formatListenAddress(http.address),
    dataDir,
    close,
  };
}

interface MemberParts {
  readonly engine: Engine;
  readonly runtime: Runtime;
  readonly config: SchedulerAppConfig;
  readonly address: string;
}

/** Resumes the member stored in the database, joins a cluster, or starts a new one. A sole member is open once it leads. */
async function openMember(host: SchedulerHost, parts: MemberParts): Promise<SchedulerMember> {
  const { address, config, engine, runtime } = parts;
  const own = { name: 'scheduler', address };
  const isNew = config.join !== undefined && !(await SchedulerMember.hasData(engine));
  const way = { endpoints: [config.join ?? ''], runtime, signal: new AbortController().signal };
  const invitation = isNew ? await SchedulerHost.requestPlace({ ...own, ifNeeded: false }, way) : undefined;
  const member = await host.open({ ...own, engine, runtime, config: coreConfigOf(config), invitation });
  if (member.isRemoved) {
    throw new StartError(
      'damagedData',
      'the others have removed this member; begin with an empty --data-dir to join again',
    );
  }
  if (member.members.length === 1) await member.whenLeading();
  return member;
}

/** The status reported until the member is open. */
const unopened: SchedulerStatus = {
  clusterId: 0,
  isBootstrapped: false,
  isHealthy: true,
  storeCount: 0,
  regionCount: 0,
  heartbeatsAccepted: 0,
  heartbeatsRefused: 0,
  refusedRegionCount: 0,
};

function coreConfigOf({ maxPeerCount, maxStoreDownMs }: SchedulerAppConfig): Partial<SchedulerConfig> {
  const { storeDisconnectedAfterMs, storeUnhealthyAfterMs } = defaultSchedulerConfig;
  return {
    maxPeerCount,
    storeDisconnectedAfterMs: Math.min(storeDisconnectedAfterMs, maxStoreDownMs),
    storeUnhealthyAfterMs: Math.min(storeUnhealthyAfterMs, maxStoreDownMs),
    storeDownAfterMs: maxStoreDownMs,
  };
}

function contextOf({ observe }: SchedulerMetrics, { clock, logger }: Runtime) {
  const { maxRequestBytes } = defaultServerConfig;
  return { logger, maxRequestBytes, nowMs: () => clock.monotonicMs(), observe };
}

/** Keeps the access list in step with the cluster. Without certificates callers are anonymous, and every call is allowed. */
function followUsers(member: SchedulerMember, access: AccessList, runtime: Runtime): { close(): Promise<void> } {
  const schedulerClient = new MemberSchedulerClient(member, runtime);
  const client = createMachineClient({ key: machineRange.start, schedulerClient, runtime });
  const unfollow = followAccess(access, client, runtime);
  return {
    async close() {
      unfollow();
      await client.close();
      await schedulerClient.close();
    },
  };
}

function serveGrpc({ services }: SchedulerHost, config: SchedulerAppConfig, runtime: Runtime, access: AccessList) {
  const serverConfig = resolveServerConfig({ shutdownTimeoutMs: config.shutdownTimeoutMs });
  return startGrpcServer({ services, listen: config.listen, config: serverConfig, runtime, access });
}

function serveHttp(
  member: SchedulerMember,
  metrics: SchedulerMetrics,
  {
    access,
    config,
    runtime,
  }: { readonly access: AccessList; readonly config: SchedulerAppConfig; readonly runtime: Runtime },
) {
  const reasons = (): string[] => {
    if (!member.status().isHealthy) return ['the storage failed; a restart is needed'];
    return member.leader === undefined ? ['no member of the scheduler leads'] : [];
  };
  return startHttpServer({
    access,
    listen: config.http,
    registry: metrics.registry,
    readiness: () => ({ isReady: reasons().length === 0, reasons: reasons() }),
    status: () => member.status(),
    runtime,
  });
}

async function closeAll(opened: { close(): Promise<unknown> }[]): Promise<void> {
  for (let last = opened.pop(); last !== undefined; last = opened.pop()) await last.close();
}
