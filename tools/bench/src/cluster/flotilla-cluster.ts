import type { Timers } from '@flotilla/runtime';
import { createSystemRuntime, silentLogger } from 'flotilla/runtime';
import { OperatorClient } from 'flotilla/scheduler-client';
import { withCertificates } from 'flotilla/security';
import { type Child, ownProcess } from './child.ts';
import { freePorts } from './free-ports.ts';
import type { NodeState } from './message.ts';
import type { Workshop } from './workshop.ts';

/** Three storage nodes with default settings but for `balanceByLoad`, each a process that also runs a member of the scheduler. */
export interface FlotillaCluster {
  /** The running processes; the first node has a new one after it was killed and restarted. */
  readonly processes: readonly Child[];
  readonly schedulerAddress: string;
  /** Where the nodes serve clients, the first one before the others. */
  readonly addresses: readonly string[];
  /** The storage node with the client inside. */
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
  /** The nodes listen on this port and the next two; on free ports unless given. */
  readonly firstPort?: number | undefined;
  /** A copy of `ownPrograms` that imports another release. */
  readonly otherPrograms?: string | undefined;
}

/** Starts the nodes, and waits until every region has three replicas. */
export async function startFlotilla(
  workshop: Workshop,
  timers: Timers,
  { certs, firstPort, keys = 0, otherPrograms, profileDirectory, regions = 0 }: FlotillaClusterOptions,
): Promise<FlotillaCluster> {
  const kind = `${otherPrograms === undefined ? '' : 'other-'}${certs === undefined ? '' : 'tls-'}`;
  const secured = certs === undefined ? [] : [certs];
  const ports = firstPort === undefined ? await freePorts(3) : [firstPort, firstPort + 1, firstPort + 2];
  const addresses = ports.map((port) => `127.0.0.1:${port}`);
  const schedulerAddress = addresses[0] as string;
  const startNode = async (index: number): Promise<Child> => {
    const name = `${kind}node-${index + 1}`;
    const profiling =
      profileDirectory === undefined
        ? []
        : ['--cpu-prof', '--cpu-prof-dir', profileDirectory, '--cpu-prof-name', `${name}.cpuprofile`];
    const args = [
      workshop.directoryOf(name),
      addresses[index] as string,
      schedulerAddress,
      regions === 0 ? 'splits' : 'fixed',
      ...secured,
    ];
    const node = workshop.start({
      ...ownProcess('storage-node', workshop.logPath(name), args, profiling, otherPrograms),
      name,
    });
    await node.reply('ready');
    return node;
  };
  const nodes: Child[] = [];
  for (const index of addresses.keys()) nodes.push(await startNode(index));
  const settle = async (): Promise<void> => {
    for (;;) {
      const states = await Promise.all(nodes.map(stateOf));
      const [own] = states as [NodeState];
      if (own.regions > 0 && own.leaders === own.regions && own.fewestPeers >= nodes.length) return;
      for (const [index, { leaders }] of states.entries()) {
        const node = nodes[index];
        if (node === undefined || index === 0 || leaders === 0) continue;
        node.send({ type: 'handOver', toStoreId: own.storeId });
        await node.reply('handedOver');
      }
      await timers.sleep(200);
    }
  };
  await settle();
  await keepLoadInPlace(schedulerAddress, certs);
  for (let part = 1; part < regions; part += 1) {
    nodes[0]?.send({ type: 'split', position: Math.floor((part * keys) / regions) });
    await nodes[0]?.reply('split');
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
      nodes[0] = await startNode(0);
    },
  };
}

/** These clusters measure one leader, as etcd has one. The suite `scale` measures what spreading the load brings. */
async function keepLoadInPlace(address: string, certs: string | undefined): Promise<void> {
  const place = certs === undefined ? undefined : { directory: certs, name: 'root' };
  const runtime = await withCertificates(createSystemRuntime({ logger: silentLogger }), place);
  const operators = await OperatorClient.connect({ endpoints: [address], runtime });
  try {
    // Release 0.4 does not spread load.
    if (!(await operators.listSettings()).some(({ name }) => name === 'balanceByLoad')) return;
    await operators.changeSettings([{ key: 'balanceByLoad', value: 'false' }], false);
  } finally {
    await operators.close();
  }
}

async function stateOf(node: Child): Promise<NodeState> {
  node.send({ type: 'state' });
  return (await node.reply('state')).state;
}
