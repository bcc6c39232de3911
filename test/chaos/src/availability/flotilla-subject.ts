import { join } from 'node:path';
import { portOf, type Runtime } from '@flotilla/runtime';
import { memberAddress, OperatorClient } from '@flotilla/scheduler-client';
import { withCertificates } from '@flotilla/security';
import { ProcessCluster, waitUntil } from '@flotilla/test-harness';
import { clusterKeyOf } from '@flotilla/transaction';
import { packageEnvironment } from '../package-under-test.ts';
import { programs } from '../programs.ts';
import { runCommand } from '../world/command.ts';
import { callKinds } from './call-record.ts';
import { callerProgram, type Site, type Subject, startClient } from './subject.ts';

/** How the nodes run. */
export interface FlotillaSetup {
  readonly hasTls: boolean;
  /** Whether the nodes are programs that `open` a replica, and make calls themselves. */
  readonly isEmbedded: boolean;
  /** Further options of the client's callers. */
  readonly callerOptions?: readonly string[];
}

/** Values of `flotillapb.OrderType` and `metapb.PeerRole`. */
const [transferLeader, split, voter] = [4, 5, 0] as const;
/** Lies between the transactional keys and the collections. */
const splitKey = clusterKeyOf(Uint8Array.of(0xff));
const limitMs = 120_000;

/** Starts nodes with default settings that run the scheduler themselves, and a client. */
export async function startFlotilla(site: Site, setup: FlotillaSetup, world: Runtime): Promise<Subject> {
  const { directory, network, nodes } = site;
  const hostOfNode = (node: number): string => network?.addressOf(node) ?? '127.0.0.1';
  const certs = setup.hasTls ? join(directory, 'certs') : undefined;
  if (certs !== undefined) {
    const hosts = Array.from({ length: nodes }, (_, node) => hostOfNode(node)).join();
    runCommand(process.execPath, programs.flotilla, 'cert', 'init', '--certs', certs);
    runCommand(process.execPath, programs.flotilla, 'cert', 'node', '--certs', certs, '--host', hosts);
  }
  const protection = certs === undefined ? [] : ['--certs', certs];
  const cluster = await ProcessCluster.create({
    programs: setup.isEmbedded ? { ...programs, node: callerProgram } : programs,
    nodes,
    directory,
    scheduler: 'inside',
    nodeOptions: certs === undefined ? ['--insecure'] : protection,
    placementOf: (member) => ({
      host: hostOfNode(member === 'scheduler' ? 0 : member),
      launcher: network?.launcherOf(member),
      environment: { ...packageEnvironment, ...(member !== 'scheduler' && site.disks?.syncs[member]?.environment) },
    }),
  });
  const processes = cluster.plans.map((_, node) => cluster.spawn(node));
  const endpoints = cluster.plans.map(({ listen }) => listen);
  const runtime = await withCertificates(world, certs === undefined ? undefined : { directory: certs, name: 'root' });
  const connect = async (): Promise<OperatorClient> => {
    await cluster.checkRunning(...cluster.members);
    return OperatorClient.connect({ endpoints, runtime });
  };
  const operator = await waitUntil('the scheduler', connect, limitMs);
  // With a replica on every node, a fault of any one node concerns every region.
  const settings = { leaderScheduleLimit: 0, hotRegionScheduleLimit: 0, mergeScheduleLimit: 0, maxReplicas: nodes };
  const changes = Object.entries(settings).map(([key, value]) => ({ key, value: String(value) }));
  await waitUntil('the settings', () => operator.changeSettings(changes, false).then(() => true), limitMs);
  await waitUntil('the cluster to be whole', () => isWhole(operator, nodes), limitMs);
  await waitUntil('a split', () => splitOnce(operator), limitMs);
  const client = startClient(site, 'client', [
    '--addresses',
    endpoints.join(),
    ...protection,
    ...(setup.callerOptions ?? []),
  ]);
  const replicas = setup.isEmbedded ? cluster.plans.map(({ logPath }, node) => ({ node, logPath })) : [];
  return {
    kinds: callKinds,
    callers: [client.caller, ...replicas],
    processes: [...processes, client.process],
    portsOf: (node) => [portOf(endpoints[node] ?? '')],
    arrange: (regionsAt) => waitUntil('the leaders', () => arrange(operator, endpoints, regionsAt), limitMs),
    async close() {
      await Promise.all([operator.close(), client.process.stop('SIGKILL'), cluster.close()]);
    },
  };
}

async function isWhole(operator: OperatorClient, nodes: number): Promise<boolean> {
  const members = (await operator.listMembers()).filter(({ isAlive, isVoter }) => isAlive && isVoter);
  const isReplicated = (await operator.listRegions()).every(({ leader, pendingPeers, region }) => {
    return (
      leader !== undefined &&
      pendingPeers.length === 0 &&
      region?.peers.filter(({ role }) => role === voter).length === nodes
    );
  });
  return isReplicated && members.length >= 3;
}

async function splitOnce(operator: OperatorClient): Promise<boolean> {
  const region = (await operator.getRegionAt(splitKey))?.region;
  if (region === undefined) return false;
  if (Buffer.compare(region.startKey, splitKey) === 0) return true;
  await operator.order(region.id, { type: split, keys: [splitKey] });
  return false;
}

async function arrange(operator: OperatorClient, endpoints: readonly string[], regionsAt: number) {
  if (!(await isWhole(operator, endpoints.length))) return undefined;
  const { leader } = await operator.getMembers();
  const first = endpoints.indexOf((leader && memberAddress(leader)) ?? '');
  if (first < 0) return undefined;
  const order = endpoints.map((_, at) => (first + at) % endpoints.length);
  const address = endpoints[order[regionsAt] as number];
  const storeId = (await operator.listStores()).find(({ store }) => store?.address === address)?.store?.id ?? 0;
  const misplaced = (await operator.listRegions()).filter((region) => region.leader?.storeId !== storeId);
  await Promise.allSettled(
    misplaced.map(({ region }) => operator.order(region?.id ?? 0, { type: transferLeader, storeId })),
  );
  return misplaced.length === 0 ? order : undefined;
}
