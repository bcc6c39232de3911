import type { Timers } from '@flotilla/runtime';
import type { Network, NetworkMember } from '../world/network.ts';
import type { NodeDisks } from './node-disks.ts';
import type { Subject } from './subject.ts';

/** What a fault acts on. `nodes` has the leader first. */
export interface Scene {
  readonly nodes: readonly number[];
  readonly leader: number;
  readonly others: readonly number[];
  readonly network: Network;
  readonly disks: NodeDisks | undefined;
  readonly subject: Subject;
  readonly timers: Timers;
}

type Heal = () => void;

/** A fault that leaves a majority which the client reaches. */
export interface PartitionFault {
  readonly what: string;
  /** The place in `nodes` of the node that leads all regions; that of the scheduler's leader unless given. */
  readonly regionsAt?: number;
  /** Whether the leader is cut off from the majority, so that a caller in its process cannot be served. */
  readonly losesLeader?: boolean;
  readonly needsDisks?: boolean;
  make(scene: Scene): Heal;
}

const flapMs = 2_500;
const slowSyncMs = 3_000;

/** The faults of `npm run chaos -- partitions`, by name. */
export const partitionFaults: Readonly<Record<string, PartitionFault>> = {
  link: {
    what: "the link between the scheduler's leader and the regions' leader is cut",
    regionsAt: 1,
    make: ({ leader, network, others }) => between(network, [leader], others.slice(0, 1)),
  },
  'client-link': {
    what: 'the client does not reach the leader',
    make: ({ leader, network }) => between(network, [leader], ['clients']),
  },
  'one-node': {
    what: 'the client reaches one follower only',
    make: ({ leader, network, others }) => between(network, [leader, ...others.slice(1)], ['clients']),
  },
  bridge: {
    what: 'only one follower reaches the leader',
    make: ({ leader, network, others }) => between(network, [leader], [...others.slice(1), 'clients']),
  },
  ring: {
    what: 'each node reaches its two neighbours only, which among three nodes is no fault',
    make: ({ network, nodes }) =>
      all(nodes.map((node, at) => between(network, [node], nodes.slice(at + 2, at + nodes.length - 1)))),
  },
  isolated: { what: 'nobody reaches the leader', losesLeader: true, make: isolate },
  deserted: {
    what: 'only the client reaches the leader',
    losesLeader: true,
    make: ({ leader, network, others }) => between(network, [leader], others),
  },
  'one-way': {
    what: 'all packets to the leader are lost',
    losesLeader: true,
    make: ({ leader, network, others }) =>
      all([...others, 'clients' as const].map((from) => network.cut(from, leader))),
  },
  deaf: {
    what: "a firewall closes the leader's port, and the leader's own connections work",
    losesLeader: true,
    make: ({ leader, network, subject }) => all(subject.portsOf(leader).map((port) => network.closePort(leader, port))),
  },
  stopped: {
    what: 'the leader is stopped with SIGSTOP',
    losesLeader: true,
    make({ leader, subject }) {
      subject.processes[leader]?.signal('SIGSTOP');
      return () => subject.processes[leader]?.signal('SIGCONT');
    },
  },
  flapping: {
    what: `the leader is cut off and back in turn, for ${flapMs} ms each`,
    losesLeader: true,
    make(scene) {
      let heal: Heal | undefined = isolate(scene);
      const timer = scene.timers.every(flapMs, () => {
        heal = heal === undefined ? isolate(scene) : void heal();
      });
      return all([() => timer.cancel(), () => heal?.()]);
    },
  },
  loss: { what: "a tenth of the leader's packets is lost", make: ({ leader, network }) => network.lose(leader, 10) },
  'hung-disk': {
    what: "the leader's syncs do not end",
    needsDisks: true,
    make: ({ disks, leader }) => delaySyncs(disks, leader, Number.POSITIVE_INFINITY),
  },
  'slow-disk': {
    what: `each of the leader's syncs takes ${slowSyncMs} ms`,
    needsDisks: true,
    make: ({ disks, leader }) => delaySyncs(disks, leader, slowSyncMs),
  },
  'hung-other': {
    what: "the syncs of the scheduler's leader do not end, and another node leads the regions",
    regionsAt: 1,
    needsDisks: true,
    make: ({ disks, leader }) => delaySyncs(disks, leader, Number.POSITIVE_INFINITY),
  },
};

function delaySyncs(disks: NodeDisks | undefined, node: number, delayMs: number): Heal {
  const syncs = disks?.syncs[node];
  if (syncs === undefined) throw new Error('the syncs of this site cannot be delayed');
  syncs.setDelay(delayMs);
  return () => syncs.setDelay(0);
}

function isolate({ leader, network, others }: Scene): Heal {
  return between(network, [leader], [...others, 'clients']);
}

function between(network: Network, some: readonly NetworkMember[], others: readonly NetworkMember[]): Heal {
  return all(some.flatMap((one) => others.flatMap((other) => [network.cut(one, other), network.cut(other, one)])));
}

function all(heals: readonly Heal[]): Heal {
  return () => {
    for (const heal of heals) heal();
  };
}
