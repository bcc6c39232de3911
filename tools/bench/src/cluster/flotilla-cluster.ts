import type { Timers } from '@flotilla/runtime';
import { findFreePorts } from '@flotilla/test-harness';
import { flotillapb, metapb } from 'flotilla/protocol';
import { createSystemRuntime, silentLogger } from 'flotilla/runtime';
import { OperatorClient, SchedulerError } from 'flotilla/scheduler-client';
import { withCertificates } from 'flotilla/security';
import { clusterKeyOf } from 'flotilla/transaction';
import { type Child, ownProcess } from './child.ts';
import { keyOf } from './load.ts';
import { startShippedNode } from './shipped-node.ts';
import type { Workshop } from './workshop.ts';

/** Three `flotilla-node` processes with default settings but for `balanceByLoad`, each of which also runs a member of the scheduler. */
export interface FlotillaCluster {
  /** The running processes; the first node has a new one after it was killed and restarted. */
  readonly processes: readonly Child[];
  readonly schedulerAddress: string;
  /** Where the nodes serve clients, the first one before the others. */
  readonly addresses: readonly string[];
  /** The node that leads. */
  readonly first: Child;
  /** Has the first node lead every region, each of which has a replica on every node. */
  settle(): Promise<void>;
  killLeader(): Promise<void>;
  /** Starts the killed node again. */
  restore(): Promise<void>;
}

/** How a cluster differs from others of the same run. */
export interface FlotillaClusterOptions {
  readonly profileDirectory: string | undefined;
  /** The directory of its certificates; without it nothing is encrypted. */
  readonly certs?: string | undefined;
  /** Spreads the `keys` of transactions over this many regions, which never split; with 0, regions split by size. */
  readonly regions?: number;
  readonly keys?: number;
  /** A copy of `ownPrograms` that imports another release. */
  readonly otherPrograms?: string | undefined;
  /** Whether the first node is inside a program that takes loads, in the place of a `flotilla-node`. */
  readonly isEmbedded?: boolean;
}

/** Starts the nodes, and waits until every region has three replicas. */
export async function startFlotilla(
  workshop: Workshop,
  timers: Timers,
  options: FlotillaClusterOptions,
): Promise<FlotillaCluster> {
  const { certs, keys = 0, regions = 0 } = options;
  const ports = await findFreePorts(3);
  const addresses = ports.map((port) => `127.0.0.1:${port}`);
  const schedulerAddress = addresses[0] as string;
  const nodes: Child[] = [];
  for (const index of addresses.keys()) nodes.push(await startNode(workshop, addresses, index, options));
  /** Repeats a step of an operator until the step finds its work done. */
  const operate = async (step: (operators: OperatorClient) => Promise<boolean>): Promise<void> => {
    await using operators = await connectOperators(addresses, certs);
    while (!(await step(operators))) {
      for (const node of nodes) node.check();
      await timers.sleep(200);
    }
  };
  const settle = () => operate((operators) => gatherLeaders(operators, addresses));
  const splitAt = (key: Uint8Array) => operate((operators) => split(operators, clusterKeyOf(key)));
  await settle();
  await operate(keepLoadInPlace);
  for (let part = 1; part < regions; part += 1) {
    await splitAt(keyOf(Math.floor((part * keys) / regions)));
    await settle();
  }
  return {
    get processes() {
      return [...nodes];
    },
    schedulerAddress,
    addresses,
    get first() {
      return nodes[0] as Child;
    },
    settle,
    async killLeader() {
      await settle();
      nodes[0]?.kill();
    },
    async restore() {
      await nodes[0]?.ended;
      nodes[0] = await startNode(workshop, addresses, 0, options);
    },
  };
}

async function startNode(
  workshop: Workshop,
  addresses: readonly string[],
  index: number,
  { certs, isEmbedded = false, otherPrograms: programs, profileDirectory, regions = 0 }: FlotillaClusterOptions,
): Promise<Child> {
  const kind = `${programs === undefined ? '' : 'other-'}${certs === undefined ? '' : 'tls-'}${isEmbedded ? 'embedded-' : ''}`;
  const name = `${kind}node-${index + 1}`;
  const listen = addresses[index] as string;
  const hasFixedRegions = regions > 0;
  const nodeArgs =
    profileDirectory === undefined
      ? []
      : ['--cpu-prof', '--cpu-prof-dir', profileDirectory, '--cpu-prof-name', `${name}.cpuprofile`];
  if (index > 0 || !isEmbedded) {
    const join = index === 0 ? undefined : addresses[0];
    return startShippedNode(workshop, { name, listen, join, hasFixedRegions, certs, nodeArgs, programs });
  }
  const args = [workshop.directoryOf(name), listen, hasFixedRegions ? 'fixed' : 'splits'];
  const plan = ownProcess('embedding-program', workshop.logPath(name), args, nodeArgs, programs);
  const program = workshop.start({ ...plan, name });
  await program.reply('ready');
  return program;
}

/** With `certs`, the client is the user root. */
export async function connectOperators(endpoints: readonly string[], certs?: string): Promise<OperatorClient> {
  const place = certs === undefined ? undefined : { directory: certs, name: 'root' };
  const runtime = await withCertificates(createSystemRuntime({ logger: silentLogger }), place);
  return OperatorClient.connect({ endpoints, runtime });
}

/** Orders the leaders to the first node. Returns whether that node leads all regions, and each region has a voter on every node. */
async function gatherLeaders(operators: OperatorClient, addresses: readonly string[]): Promise<boolean> {
  const storeId = (await operators.listStores()).find(({ store }) => store?.address === addresses[0])?.store?.id;
  const regions = await operators.listRegions();
  if (storeId === undefined || regions.length === 0) return false;
  const ledElsewhere = regions.filter(({ leader }) => leader?.storeId !== storeId);
  for (const info of ledElsewhere) await order(operators, info, { type: flotillapb.OrderType.TransferLeader, storeId });
  // A replica that was just added is a learner, which counts for no quorum.
  const votersOf = ({ region }: flotillapb.RegionInfo): number =>
    region?.peers.filter(({ role }) => role === metapb.PeerRole.Voter).length ?? 0;
  return ledElsewhere.length === 0 && regions.every((info) => votersOf(info) >= addresses.length);
}

/** Orders a split. Returns whether a region begins at the key already. */
async function split(operators: OperatorClient, key: Uint8Array): Promise<boolean> {
  const info = await operators.getRegionAt(key);
  if (info?.region === undefined) return false;
  if (Buffer.compare(info.region.startKey, key) === 0) return true;
  await order(operators, info, { type: flotillapb.OrderType.SplitRegion, keys: [key] });
  return false;
}

/** The scheduler refuses an order while the region has no known leader, or another operator. The next step then orders again. */
async function order(
  operators: OperatorClient,
  { region }: flotillapb.RegionInfo,
  fields: Parameters<OperatorClient['order']>[1],
): Promise<void> {
  await operators.order(region?.id ?? 0, fields).catch((error: unknown) => {
    if (!(error instanceof SchedulerError) || error.code === 'invalidArgument') throw error;
  });
}

/** These clusters measure one leader, as etcd has one. */
async function keepLoadInPlace(operators: OperatorClient): Promise<true> {
  // Release 0.4 does not spread load.
  if ((await operators.listSettings()).some(({ name }) => name === 'balanceByLoad')) {
    await operators.changeSettings([{ key: 'balanceByLoad', value: 'false' }], false);
  }
  return true;
}
