import type { Timers } from '@flotilla/runtime';
import { makeCertificates } from './certificates.ts';
import { type Child, ownProcess } from './child.ts';
import { type EtcdCluster, startEtcd } from './etcd-cluster.ts';
import { buildEtcdGenerator } from './etcd-generator.ts';
import { type FlotillaCluster, type FlotillaClusterOptions, startFlotilla } from './flotilla-cluster.ts';
import type { LoadPlan, LoadTarget } from './message.ts';
import type { ClusterBenchOptions, SystemName } from './options.ts';
import type { Workshop } from './workshop.ts';

/** The dependencies of a run. */
export interface ClusterBenchParts {
  readonly workshop: Workshop;
  readonly timers: Timers;
  /** Where etcd is; without it the other systems are measured alone. */
  readonly etcdCommand: string | undefined;
  /** Reports progress. */
  readonly note: (text: string) => void;
}

/** One system, ready to be loaded. */
export interface System {
  readonly name: SystemName;
  /** The process that runs the load. */
  readonly driver: Child;
  readonly servers: readonly Child[];
  /** Returns the driver's target; `undefined` when the driver loads its own process. */
  prepare(): Promise<LoadTarget | undefined>;
  /** How its leader is killed; `undefined` where the load would end with the leader. */
  readonly failover: Failover | undefined;
}

/** Kills a cluster's leader, and restarts it. */
export interface Failover {
  /** The target for a client that has to find the next leader. */
  readonly target: LoadTarget;
  killLeader(): Promise<void>;
  restore(): Promise<void>;
}

/** The options that decide which systems are started, and how. */
export type SystemOptions = Pick<ClusterBenchOptions, 'systems' | 'profileDirectory'> &
  Pick<FlotillaClusterOptions, 'otherPrograms'>;

const fillClients = 128;

/** Starts the systems, and puts every key of `plan` once into each. */
export async function startSystems(
  options: SystemOptions,
  parts: ClusterBenchParts,
  plan: LoadPlan,
): Promise<System[]> {
  const { workshop, timers, etcdCommand, note } = parts;
  const wanted = options.systems.filter((name) => name !== 'etcd' || etcdCommand !== undefined);
  if (wanted.length < options.systems.length) note('etcd is not on the PATH: nothing to compare with');
  const systems: System[] = [];
  const generatorNamed = (name: string) => startGenerator(workshop, name, options.otherPrograms);
  if (wanted.includes('etcd') && etcdCommand !== undefined) {
    note('starting three etcd processes, and the load generator with its own client');
    const generator = await startEtcdGenerator(parts);
    systems.push(etcdSystem(await startEtcd(etcdCommand, workshop, timers), generator));
  }
  if (wanted.includes('tls')) {
    note('starting three storage nodes with certificates');
    const certs = await makeCertificates(workshop);
    const cluster = await startFlotilla(workshop, timers, { ...options, certs });
    systems.push(tlsSystem(cluster, await generatorNamed('tls-generator'), certs));
  }
  if (wanted.some((name) => name !== 'etcd' && name !== 'tls' && name !== 'embedded')) {
    note('starting three storage nodes');
    const cluster = await startFlotilla(workshop, timers, options);
    if (wanted.includes('grpc')) systems.push(grpcSystem(cluster, await generatorNamed('generator')));
    if (wanted.includes('collection'))
      systems.push(collectionSystem(cluster, await generatorNamed('collection-generator')));
    if (wanted.includes('etcdClient')) systems.push(etcdClientSystem(cluster, await startEtcdGenerator(parts)));
  }
  if (wanted.includes('embedded')) {
    note('starting a program with a storage node inside, and two further nodes');
    systems.push(embeddedSystem(await startFlotilla(workshop, timers, { ...options, isEmbedded: true })));
  }
  for (const system of systems) {
    note(`filling ${system.name} with ${plan.keys} keys`);
    const { driver } = system;
    const target = await system.prepare();
    driver.send({ type: 'fill', ...(target && { target }), plan: { ...plan, clients: fillClients } });
    await driver.reply('filled');
  }
  return systems;
}

async function startEtcdGenerator({ workshop, note }: ClusterBenchParts): Promise<Child> {
  const name = 'etcd-generator';
  const command = await buildEtcdGenerator(workshop);
  if (command === undefined) {
    note(
      'NOT A FAIR COMPARISON: etcd is driven through grpc-js, which halves what it can do. ' +
        'Its own client needs Go and its sources (Debian: golang-go, golang-etcd-server-dev).',
    );
    return startGenerator(workshop, name);
  }
  const generator = workshop.start({ name, command, args: [], logPath: workshop.logPath(name), channel: 'lines' });
  await generator.reply('ready');
  return generator;
}

async function startGenerator(workshop: Workshop, name: string, programs?: string): Promise<Child> {
  const generator = workshop.start({ ...ownProcess('load-generator', workshop.logPath(name), [], [], programs), name });
  await generator.reply('ready');
  return generator;
}

function etcdSystem(etcd: EtcdCluster, generator: Child): System {
  return {
    name: 'etcd',
    driver: generator,
    get servers() {
      return etcd.processes;
    },
    prepare: async () => ({ type: 'etcd', addresses: [await etcd.leaderAddress()] }),
    failover: { ...etcd, target: { type: 'etcd', addresses: etcd.addresses } },
  };
}

/** The cluster as a load generator in another process reaches it. */
function networkSystem(
  name: SystemName,
  cluster: FlotillaCluster,
  generator: Child,
  target: LoadTarget,
  failover?: Failover,
): System {
  return {
    name,
    driver: generator,
    get servers() {
      return cluster.processes;
    },
    async prepare() {
      await cluster.settle();
      return target;
    },
    failover,
  };
}

function grpcSystem(cluster: FlotillaCluster, generator: Child): System {
  const target = { type: 'flotilla', schedulerAddress: cluster.schedulerAddress } as const;
  return networkSystem('grpc', cluster, generator, target, {
    killLeader: cluster.killLeader,
    restore: cluster.restore,
    target,
  });
}

function tlsSystem(cluster: FlotillaCluster, generator: Child, certs: string): System {
  return networkSystem('tls', cluster, generator, {
    type: 'flotilla',
    schedulerAddress: cluster.schedulerAddress,
    certs,
  });
}

function etcdClientSystem(cluster: FlotillaCluster, generator: Child): System {
  // The leader's address, as with etcd.
  return networkSystem('etcdClient', cluster, generator, { type: 'etcd', addresses: cluster.addresses.slice(0, 1) });
}

function collectionSystem(cluster: FlotillaCluster, generator: Child): System {
  return networkSystem('collection', cluster, generator, {
    type: 'collection',
    schedulerAddress: cluster.schedulerAddress,
  });
}

function embeddedSystem(cluster: FlotillaCluster): System {
  return {
    name: 'embedded',
    get driver() {
      return cluster.first;
    },
    get servers() {
      return cluster.processes;
    },
    async prepare() {
      await cluster.settle();
      return undefined;
    },
    failover: undefined,
  };
}
