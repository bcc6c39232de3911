import { existsSync } from 'node:fs';
import { addressList } from '@flotilla/program';
import { poll, retryPolicies, untilAborted } from '@flotilla/runtime';
import {
  type Invitation,
  MemberSchedulerClient,
  type NodeSurvey,
  nodeMemberName,
  openMemberDatabase,
  SchedulerMember,
} from '@flotilla/scheduler';
import {
  isSchedulerError,
  memberAddresses,
  type SchedulerClient,
  ThreadSchedulerClient,
  withReportThread,
} from '@flotilla/scheduler-client';
import type { AccessList } from '@flotilla/security';
import {
  type ClusterAddresses,
  defaultServerConfig,
  formatListenAddress,
  type RememberedMembers,
  resumeMemberRenewal,
  SchedulerHost,
  startGrpcServer,
} from '@flotilla/server';
import type { ClusterGuard } from './cluster-guard.ts';
import { defaultStorageNodeConfig, type StorageNodeConfig } from './config.ts';
import { checkCluster, type DataDirectory } from './data-directory.ts';
import { raiseReplicas } from './embedded-directory.ts';
import type { Founding } from './founding.ts';
import { toPartError } from './healing/damage-of-error.ts';
import { FoundDamage } from './healing/found-damage.ts';
import { MemberDirectory } from './member-directory.ts';
import { NodeError, toNodeError } from './node-error.ts';
import { NodeMember, type NodeMemberOptions } from './node-member.ts';
import { awaitedNodes, type WaitListener } from './start-wait.ts';
import { volunteer } from './volunteer.ts';

/** A node's way to its cluster's scheduler. */
export interface SchedulerLink {
  readonly client: SchedulerClient;
  /** Where the command line reaches the scheduler too. */
  readonly address: string;
  /** Where the node serves the scheduler on a port of its own, if it does. */
  readonly listen?: string | undefined;
  /** Whether this process has run a member of the scheduler from its start. */
  readonly isInside: boolean;
}

/** The addresses with which a further client of the node's scheduler begins. The address that the node was given may be gone by now. */
export function currentEndpoints({ address, client, isInside }: SchedulerLink): readonly string[] {
  const known = client.endpoints ?? [];
  return isInside ? [address, ...known] : [...known, address];
}

/** The addresses of other processes through which a starting node can find its scheduler. */
export function knownEndpoints(config: StorageNodeConfig, members: RememberedMembers): readonly string[] {
  return [...addressList(config.scheduler ?? config.join), ...members.record.addresses];
}

/** Options for connecting a node to its scheduler. */
export interface SchedulerLinkOptions extends NodeMemberOptions {
  readonly clusterAddresses: ClusterAddresses;
  readonly guard: ClusterGuard;
  readonly signal: AbortSignal;
  /** Whether the scheduler is served at `address` alone. */
  readonly withoutSchedulerPort?: boolean | undefined;
  readonly onWait?: WaitListener | undefined;
  /** Hears whether an empty node founds its cluster or joins it, before it does. */
  readonly founding?: Pick<Founding, 'begin'> | undefined;
  /** The store that the node serves, or 0. */
  readonly servedStoreId?: (() => number) | undefined;
  /** The users' permissions. */
  readonly access?: AccessList | undefined;
}

/**
 * Reaches the scheduler that is configured, however long that takes; or runs a member of one inside: the first of a new cluster, or one more
 * of the cluster that is joined, while that has fewer than it should.
 *
 * @throws {NodeError}; rejects with the signal's reason when it aborts first.
 */
export async function linkScheduler(parts: SchedulerLinkOptions): Promise<SchedulerLink> {
  const { address, cleanup, config, directory, guard, host, members, runtime, signal } = parts;
  const isMember = config.scheduler === undefined && (await hasMember(parts));
  if (!isMember && directory.marker.isEmbedded === true) {
    throw new FoundDamage('member', `the scheduler's database in ${directory.schedulerPath} is missing or empty`);
  }
  const closing = new AbortController();
  host.onStranger = (clusterId) => guard.stranger(clusterId, host.member);
  let link: SchedulerLink | undefined;
  const ownState = () => {
    const clusterId = link?.client.clusterId ?? directory.identity.clusterId ?? 0;
    return {
      clusterId,
      isEmpty: clusterId === 0 && !isMember,
      addresses: members.record.addresses,
      isSettled: link !== undefined,
    };
  };
  const survey = host.beginSurvey(
    {
      ...{ address, join: addressList(config.join), runtime, ownState },
      servedStoreId: parts.servedStoreId,
      onGivenUp: (at) => guard.givenUp(at),
      onRival: (rival) => guard.rival(rival),
    },
    closing.signal,
  );
  cleanup.push('the survey of other nodes', async (hurry) => {
    await untilAborted(survey.whenRivalsKnow(), hurry).catch(() => {});
    closing.abort();
  });
  const awaited = () => knownEndpoints(config, members).filter((each) => each !== address);
  const waitsFor = () => awaitedNodes(awaited(), survey, ownState().isEmpty);
  using _wait = awaited().length === 0 ? undefined : parts.onWait?.(waitsFor);
  // Before anything is served: the cluster may have been given up, or its members may have moved.
  if (!ownState().isEmpty) await survey.round();
  signal.throwIfAborted();
  const own = new NodeMember(parts);
  link = await chooseLink(isMember, { ...parts, survey, own });
  checkCluster(directory, link.client.clusterId);
  // The first round came before the member was open, and so before this node knew where its cluster comes from.
  if (survey.isRecovered) await survey.round();
  signal.throwIfAborted();
  guard.admit();
  const { client } = link;
  const others = leadCallersOn(client, parts);
  if (config.scheduler === undefined) volunteer(own, others, parts);
  cleanup.push('relaying to the scheduler', parts.clusterAddresses.add({ known: () => client.endpoints ?? [] }));
  cleanup.push("saving the addresses of the scheduler's members", members.follow(host, config.scheduler));
  return link;
}

/** The options of a node that has begun to meet the others. */
interface SurveyedOptions extends SchedulerLinkOptions {
  readonly survey: NodeSurvey;
  readonly own: NodeMember;
}

async function chooseLink(isMember: boolean, options: SurveyedOptions): Promise<SchedulerLink> {
  const { config, directory, members, signal, survey } = options;
  let endpoints = knownEndpoints(config, members);
  if (config.scheduler !== undefined) return reachScheduler(endpoints, options);
  const { clusterId } = directory.identity;
  if (isMember || (endpoints.length === 0 && clusterId === undefined)) return runMember(endpoints, options);
  if (clusterId === undefined && members.record.addresses.length === 0) {
    const choice = await survey.chooseCluster(signal);
    await options.founding?.begin(choice);
    if (choice === 'found') return runMember(endpoints, options);
    endpoints = [...choice, ...endpoints];
  }
  const { isIndispensable, memberId } = members.record;
  // With --join a person may have moved a sole member into a process of its own.
  if (isIndispensable ? config.join === undefined : memberId !== undefined && config.renewal !== 'off') {
    throw new FoundDamage('member', `the scheduler's database in ${directory.schedulerPath} is missing or empty`);
  }
  if (endpoints.length > 0) return joinScheduler(endpoints, options);
  throw noWayToCluster(directory);
}

/** The refusal of a store that has neither a scheduler nor the address of one. */
export function noWayToCluster({ identity, path }: DataDirectory): NodeError {
  return new NodeError(
    'otherCluster',
    `${path} belongs to cluster ${identity.clusterId}, but has no scheduler and knows no address of that cluster; give one with ` +
      '--join or --scheduler',
  );
}

/** Whether a member inside the node is served at `schedulerListen` too. */
export function hasOwnPort({ join, schedulerListen }: StorageNodeConfig): boolean {
  return join === undefined || schedulerListen !== defaultStorageNodeConfig.schedulerListen;
}

/** Whether the node has run a member of the scheduler before. */
async function hasMember({ directory, members, runtime }: SchedulerLinkOptions): Promise<boolean> {
  const path = directory.schedulerPath;
  try {
    await resumeMemberRenewal(path, members);
    if (!existsSync(path)) return false;
    const engine = await openMemberDatabase({ path }, runtime);
    return await SchedulerMember.hasData(engine).finally(() => engine.close());
  } catch (error) {
    throw toPartError('member', 'cannot run the scheduler inside this node', error);
  }
}

/** Asks the cluster whether it needs one more member of its scheduler, and goes without one otherwise. */
async function joinScheduler(endpoints: readonly string[], options: SurveyedOptions): Promise<SchedulerLink> {
  const { address, directory, runtime, signal } = options;
  runtime.logger.info('joining a cluster', { through: endpoints });
  const link = await reachScheduler(endpoints, options);
  checkCluster(directory, link.client.clusterId);
  const invitation = await SchedulerHost.requestPlace(
    { name: nodeMemberName, address, ifNeeded: true },
    { endpoints: [...options.survey.memberAddresses, ...endpoints], runtime, signal },
  );
  if (invitation !== undefined) {
    await link.client.close();
    return runMember(endpoints, options, invitation);
  }
  // Callers may know only the scheduler's own port of a node whose member has gone elsewhere.
  const { hadMember, renewal } = options.members.record;
  if (hasOwnPort(options.config) && (hadMember === true || renewal !== undefined)) {
    const listen = await serveApart(options);
    return { ...link, address: listen ?? address, listen };
  }
  // This node's port leads to the scheduler too, also when the one that it joined through is gone.
  return { ...link, address };
}

/** `endpoints` are addresses of the cluster beside those that the member knows. */
async function runMember(
  endpoints: readonly string[],
  options: SurveyedOptions,
  invitation?: Invitation,
): Promise<SchedulerLink> {
  const { address, cleanup, config, own, runtime, signal } = options;
  try {
    const member = await own.open(invitation);
    if (member.isRemoved) {
      await own.discard();
      return await joinScheduler([...memberAddresses(member.members), ...endpoints], options);
    }
    const isAlone = member.members.length === 1;
    const core = isAlone ? await member.whenLeading() : undefined;
    if (core !== undefined && options.directory.marker.isEmbedded === true) await raiseReplicas(core, config);
    const listen = hasOwnPort(config) ? await serveApart(options) : undefined;
    const client = withReportThread(new MemberSchedulerClient(member, runtime, [address, ...endpoints]), runtime);
    cleanup.push("the scheduler's client", () => client.close());
    if (!isAlone) await waitForLeader(client, options);
    return { client, address: listen ?? address, listen, isInside: true };
  } catch (error) {
    signal.throwIfAborted();
    throw toPartError('member', 'cannot run the scheduler inside this node', error);
  }
}

/** Also serves the scheduler on its own address, where the command line and older nodes expect it, unless the node has no such port. */
async function serveApart(options: SchedulerLinkOptions): Promise<string | undefined> {
  if (options.withoutSchedulerPort === true) return undefined;
  const { access, cleanup, clusterAddresses, config, host, runtime } = options;
  const { services } = host;
  const server = await startGrpcServer({
    services,
    listen: config.schedulerListen,
    config: defaultServerConfig,
    runtime,
    access,
    clusterAddresses,
  });
  cleanup.push("the scheduler's server", (signal) => server.close({ signal }));
  return formatListenAddress(server.address);
}

/** A member that is started again may have to wait for the others: a majority is needed. */
async function waitForLeader(client: SchedulerClient, options: SurveyedOptions): Promise<void> {
  const { config, members, runtime, signal, survey } = options;
  // A refusal comes at once, so the call's own patience does not space the attempts.
  await poll(runtime, { policy: retryPolicies.call, signal }, async () => {
    try {
      await client.isBootstrapped(signal);
      return true;
    } catch (error) {
      signal.throwIfAborted();
      runtime.logger.warn('waiting for the other members of the scheduler', {
        silent: survey.silentAmong(knownEndpoints(config, members)),
        reason: (error as Error).message,
        hint: isSchedulerError(error, 'denied')
          ? 'mend the files of the certificates; no node needs a restart'
          : 'if most of them are lost for good, see flotilla recover --help',
      });
      return false;
    }
  });
}

/** Has the node's port tell callers where the members are, whenever the node runs no member that could. */
function leadCallersOn(
  client: SchedulerClient,
  { address, cleanup, host, runtime }: SchedulerLinkOptions,
): MemberDirectory {
  const members = new MemberDirectory(client, address, runtime);
  cleanup.push('the list of members', () => members.close());
  host.askElsewhere = () => members.ask();
  return members;
}

/** How often a node that waits for its scheduler says so. */
const reachTimeoutMs = 5_000;

/** A node may well be started before its scheduler: it waits, and says so. */
async function reachScheduler(endpoints: readonly string[], options: SurveyedOptions): Promise<SchedulerLink> {
  const { signal, survey } = options;
  for (;;) {
    // A member at a new address may introduce itself while the old ones are tried.
    const met = new AbortController();
    const known = [...new Set([...survey.memberAddresses, ...endpoints])];
    const stopListening = survey.onMet(() => {
      if (survey.memberAddresses.some((address) => !known.includes(address))) met.abort();
    });
    try {
      return await connectTo(known, { ...options, signal: AbortSignal.any([signal, met.signal]) });
    } catch (error) {
      if (!met.signal.aborted || signal.aborted) throw error;
    } finally {
      stopListening();
    }
  }
}

async function connectTo(endpoints: readonly string[], options: SchedulerLinkOptions): Promise<SchedulerLink> {
  const { runtime, cleanup, signal } = options;
  const address = endpoints[0] ?? '';
  runtime.logger.info('connecting to the scheduler', { scheduler: address });
  try {
    const client = await ThreadSchedulerClient.connect({
      endpoints,
      runtime,
      signal,
      config: { connectTimeoutMs: reachTimeoutMs },
      onUnreached: () => {
        // The variable is there for the command as well, and may have been meant for that alone.
        const hint = 'without --scheduler and FLOTILLA_SCHEDULER the node runs a scheduler of its own';
        runtime.logger.warn('still waiting for the scheduler', { scheduler: address, hint });
      },
    });
    cleanup.push("the scheduler's client", () => client.close());
    return { client, address, isInside: false };
  } catch (error) {
    signal.throwIfAborted();
    throw toNodeError(`cannot use the scheduler at ${address}`, error);
  }
}
