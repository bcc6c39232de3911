import { join } from 'node:path';
import { createMachineClient } from '@flotilla/client';
import { followAccess, machineRange } from '@flotilla/coordination/machine';
import { type Engine, isDirectoryLocked } from '@flotilla/engine';
import { insecureWarning, RunRecord, reasonOf, trustedSitesOf } from '@flotilla/program';
import type { Runtime } from '@flotilla/runtime';
import { hostOf } from '@flotilla/runtime';
import {
  defaultSchedulerConfig,
  MemberSchedulerClient,
  openMemberDatabase,
  type Rival,
  type SchedulerConfig,
  SchedulerMember,
  type SchedulerStatus,
} from '@flotilla/scheduler';
import { AccessList, CertificateFiles } from '@flotilla/security';
import {
  type ClusterAddresses,
  createSchedulerMetrics,
  createWaitNotice,
  defaultServerConfig,
  describeHolderOf,
  formatListenAddress,
  type GrpcServerOptions,
  RememberedMembers,
  registerLinkMetrics,
  registerRenewalCount,
  renewMember,
  resolveServerConfig,
  resumeMemberRenewal,
  SchedulerHost,
  type SchedulerMetrics,
  StoreAddresses,
  startGrpcServer,
  startHttpServer,
  watchLinks,
} from '@flotilla/server';
import { registerLogMetrics } from '@flotilla/server/metrics';
import type { SchedulerAppConfig } from './config.ts';
import { openDataDirectory, runRecordName } from './data-directory.ts';
import { hasStopped, MemberDamage, whenEnded } from './member-damage.ts';
import { directoryInUse, StartError, toStartError } from './start-error.ts';

/** How a scheduler is started. */
export interface RunOptions {
  readonly config: SchedulerAppConfig;
  readonly runtime: Runtime;
  /** Gives up starting. */
  readonly signal: AbortSignal;
  /** Damage that an earlier start or run has found, and that this start has to heal. */
  readonly damage?: MemberDamage | undefined;
}

/** A scheduler from one start to the next stop. */
export interface SchedulerRun {
  readonly member: SchedulerMember;
  readonly listen: string;
  readonly http: string;
  readonly dataDir: string;
  /** Resolves when the run has to end: with a `MemberDamage`, or after the loss of its files or a lack of descriptors. */
  readonly ended: Promise<StartError>;
  /** May be called twice. */
  close(): Promise<void>;
}

/** Largest write buffer worth having: the data is small, and each change is synced anyway. */
const writeBufferBytes = 4 * 1024 * 1024;

/**
 * Opens a scheduler's directory, its servers and its member.
 *
 * @throws {StartError}, which is a `MemberDamage` for damage that a further start may heal; whatever had been opened by then is closed again.
 */
export async function startRun({ config, damage, runtime: world, signal }: RunOptions): Promise<SchedulerRun> {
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
      throw MemberDamage.of(doing, error) ?? toStartError(doing, error);
    }
  };
  const certified = await attempt('cannot use the certificates', () => protect(config, world, opened));
  const links = watchLinks(certified);
  opened.push(links);
  const { clusterAddresses, runtime } = links;
  const dataDir = await attempt('cannot use the data directory', () => openDataDirectory(config.dataDir));
  const inDirectory = <T>(task: () => Promise<T>) => attempt(`cannot use the data directory ${dataDir}`, task);
  const members = await inDirectory(() => RememberedMembers.open(join(dataDir, 'MEMBERS'), runtime));
  const endpoints = [...(config.join === undefined ? [] : [config.join]), ...members.record.addresses];
  const database: { engine?: Engine } = {};
  const record = new RunRecord(join(dataDir, runRecordName), runtime);
  opened.push(record, { close: async () => database.engine?.close() });
  if (damage !== undefined) await inDirectory(async () => admit(damage, { config, endpoints, members, runtime }));
  // Ports come before the database, whose opening converts an earlier format. A second process on the directory finds them taken.
  const serve = <T>(doing: string, task: () => Promise<T>): Promise<T> =>
    attempt(doing, () =>
      task().catch(async (cause: unknown) => {
        throw (await isDirectoryLocked(dataDir)) ? directoryInUse(dataDir, cause) : cause;
      }),
    );
  const access = new AccessList();
  const metrics = createSchedulerMetrics({ status: () => host.member?.status() ?? unopened });
  registerRenewalCount(metrics.registry, members);
  const host: SchedulerHost = new SchedulerHost(contextOf(metrics, runtime));
  opened.push(host);
  registerLinkMetrics(metrics.registry, runtime.links);
  registerLogMetrics(metrics.registry, runtime.logger);
  clusterAddresses.add({ known: () => members.addressesBeside(host) });
  const grpc = await serve('cannot serve gRPC', () => serveGrpc(host, config, { access, clusterAddresses, runtime }));
  opened.push(grpc);
  const http = await serve('cannot serve HTTP', () => serveHttp(host, metrics, { access, config, members, runtime }));
  opened.push(http);
  const listen = formatListenAddress(grpc.address);
  const contact = { address: config.advertise ?? listen, endpoints, members, runtime, signal };
  await attempt('cannot advertise', () => refuseTakenAddress(config, runtime, signal));
  clusterAddresses.own = contact.address;
  if (damage !== undefined) {
    const onWait = createWaitNotice(
      'the scheduler keeps its damaged database until the others can do without it',
      runtime,
    );
    const { clusterId } = members.record;
    await inDirectory(() => renewMember({ ...contact, path: dataDir, damage, clusterId, onWait }));
  }
  const engine = await inDirectory(async () => {
    await resumeMemberRenewal(dataDir, members);
    return openMemberDatabase({ path: dataDir, exclusive: true, writeBufferBytes }, runtime);
  });
  database.engine = engine;
  await record.begin();
  opened.push(surveyOthers(host, contact));
  const member = await inDirectory(() => openMember(host, { ...contact, engine, config }));
  opened.push({ close: members.follow(host) });
  opened.push(relayToStores(member, clusterAddresses, runtime));
  if (runtime.certificates !== undefined) opened.push(followUsers(member, access, runtime));
  // The next leader is elected while this port still serves, and callers learn here where to go.
  opened.push({ close: () => member.handOver() });
  return {
    member,
    listen,
    http: formatListenAddress(http.address),
    dataDir,
    ended: whenEnded(member, engine),
    close,
  };
}

/** The runtime with the scheduler's certificates, if it has any. */
async function protect(
  config: SchedulerAppConfig,
  world: Runtime,
  opened: { close(): Promise<unknown> }[],
): Promise<Runtime> {
  if (config.insecure) world.logger.warn(insecureWarning);
  if (config.certs === undefined) return { ...world, insecure: config.insecure };
  const certificates = await CertificateFiles.open({ directory: config.certs, name: 'node' }, world);
  opened.push({ close: async () => certificates.close() });
  return { ...world, certificates };
}

async function refuseTakenAddress(
  { advertise }: SchedulerAppConfig,
  runtime: Runtime,
  signal: AbortSignal,
): Promise<void> {
  const holder = advertise === undefined ? undefined : await describeHolderOf(advertise, runtime, signal);
  if (holder === undefined) return;
  const message = `this scheduler cannot have the address ${advertise}, because ${holder} is alive at it; give each process an address of its own (--advertise)`;
  throw new StartError('portInUse', message);
}

interface MemberParts {
  readonly engine: Engine;
  readonly runtime: Runtime;
  readonly config: SchedulerAppConfig;
  readonly address: string;
  readonly members: RememberedMembers;
  /** Addresses of other processes of the cluster. */
  readonly endpoints: readonly string[];
  readonly signal: AbortSignal;
}

/** Lets the members find each other when their addresses have changed, and compares their clocks. */
function surveyOthers(
  host: SchedulerHost,
  { address, endpoints, runtime }: Pick<MemberParts, 'address' | 'endpoints' | 'runtime'>,
) {
  const closing = new AbortController();
  const ownState = () => ({ clusterId: 0, isEmpty: false, addresses: [], isSettled: false });
  const onGivenUp = (at: string): void => {
    runtime.logger.error(
      `flotilla recover has replaced this cluster with that of the node at ${at}; stop this scheduler`,
    );
  };
  const onRival = (rival: Rival): void => {
    runtime.logger.error(
      `separate runs of flotilla recover have made this cluster and that of the node at ${rival.address}; stop one of the two`,
    );
  };
  host.beginSurvey({ address, join: endpoints, runtime, ownState, onGivenUp, onRival }, closing.signal);
  return { close: async () => closing.abort() };
}

/** Refuses damage that no other member can heal, before anything is changed. */
function admit(
  damage: MemberDamage,
  parts: Pick<MemberParts, 'config' | 'endpoints' | 'members' | 'runtime'>,
): undefined {
  if (parts.endpoints.length === 0) throw damage.refusal('it knows no other member');
  if (parts.members.record.isIndispensable === true) throw damage.refusal('the other members are no majority');
  if (parts.config.renewal === 'off') throw damage.refusal('it runs with --renewal off');
  parts.runtime.logger.error(
    `${damage.message}. The scheduler joins as a new member once the others can do without this one`,
  );
}

/** Resumes the member stored in the database, joins a cluster, or starts a new one. A sole member is open once it leads. */
async function openMember(host: SchedulerHost, parts: MemberParts): Promise<SchedulerMember> {
  const { address, config, endpoints, engine, members, runtime } = parts;
  const own = { name: 'scheduler', address };
  const isEmpty = !(await SchedulerMember.hasData(engine));
  if (isEmpty && members.record.memberId !== undefined) {
    throw new MemberDamage(`the scheduler's database in ${engine.path} is missing or empty`);
  }
  const isNew = isEmpty && endpoints.length > 0;
  const invitation = isNew ? await SchedulerHost.requestPlace({ ...own, ifNeeded: false }, parts) : undefined;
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

/** Lets the port relay to stores, whose addresses are looked up when a caller names an unknown one. */
function relayToStores(member: SchedulerMember, clusterAddresses: ClusterAddresses, runtime: Runtime) {
  const schedulerClient = new MemberSchedulerClient(member, runtime);
  const stores = new StoreAddresses(schedulerClient, runtime);
  clusterAddresses.add(stores);
  return {
    close() {
      stores.close();
      return schedulerClient.close();
    },
  };
}

function serveGrpc(
  { services }: SchedulerHost,
  config: SchedulerAppConfig,
  parts: Pick<GrpcServerOptions, 'access' | 'clusterAddresses' | 'runtime'>,
) {
  const serverConfig = resolveServerConfig({ shutdownTimeoutMs: config.shutdownTimeoutMs });
  return startGrpcServer({ ...parts, services, listen: config.listen, config: serverConfig });
}

function serveHttp(
  host: SchedulerHost,
  metrics: SchedulerMetrics,
  {
    access,
    config,
    members,
    runtime,
  }: Pick<MemberParts, 'config' | 'members' | 'runtime'> & { readonly access: AccessList },
) {
  const reasons = (): string[] => {
    const { member } = host;
    if (member === undefined) return ['this process has no member of the scheduler yet'];
    if (hasStopped(member.failure)) return [reasonOf(member.failure)];
    if (!member.status().isHealthy) return ['the storage failed; a restart is needed'];
    return member.leader === undefined ? ['no member of the scheduler leads'] : [];
  };
  return startHttpServer({
    access,
    trusted: trustedSitesOf(config, [config.http, config.advertise ?? ''].map(hostOf)),
    listen: config.http,
    registry: metrics.registry,
    readiness: () => ({ isReady: reasons().length === 0, reasons: reasons() }),
    status: () => ({ ...(host.member?.status() ?? unopened), renewal: members.record.renewal }),
    runtime,
  });
}

async function closeAll(opened: { close(): Promise<unknown> }[]): Promise<void> {
  for (let last = opened.pop(); last !== undefined; last = opened.pop()) await last.close();
}
