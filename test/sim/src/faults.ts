import {
  calmNetwork,
  calmStores,
  cancelOrders,
  clusterFaults,
  nodeOrLeader,
  orderAnyChange,
  repeatFault,
} from '@flotilla/test-harness';
import { damage } from './damage.ts';
import { descriptors } from './descriptors.ts';
import type { Fault, FaultContext } from './fault-context.ts';
import { nonsense } from './nonsense.ts';
import type { Disturbance } from './plan.ts';
import { taskDeaths } from './task-deaths.ts';

/** Runs every fault of the plan, each in its own rhythm, until it is over. */
export async function disturb(context: FaultContext): Promise<void> {
  const running: Promise<void>[] = [];
  for (const kind of context.plan.active) {
    const fault = faults[kind];
    if (fault !== undefined) running.push(repeat(kind, fault, context));
  }
  await Promise.all(running);
}

/** Ends all that still disturbs the cluster; every store runs then. */
export async function calm(context: FaultContext): Promise<void> {
  const { cluster, trace } = context;
  trace.note('the faults end');
  calmNetwork(cluster);
  cancelOrders(cluster);
  cluster.scheduler.available = true;
  await calmStores(context);
}

/** Kinds that come more often than faults do. */
const frequent: ReadonlySet<Disturbance> = new Set(['ambushes', 'members', 'transfers', 'rivals']);

function repeat(kind: Disturbance, fault: Fault, context: FaultContext): Promise<void> {
  const { cluster, plan } = context;
  if (kind === 'splits' && (plan.config.grownRegionBytes ?? 0) === 0) return Promise.resolve();
  const random = cluster.world.random.fork(`fault ${kind}`);
  const gapMs = plan.gapMs * (0.5 + random.fraction() * 1.5) * (frequent.has(kind) ? 0.3 : 1);
  return repeatFault(fault, context, random, gapMs);
}

const faults: Partial<Record<Disturbance, Fault>> = {
  ...clusterFaults,

  /** For the size of regions, fewer wanted replicas are the same as a store that joins. */
  splits({ cluster, trace }, random) {
    const mayGrow = random.fraction() < 0.7;
    trace.note(mayGrow ? 'regions may grow' : 'regions are to be small');
    cluster.scheduler.maxReplicas = mayGrow ? cluster.nodes.length : 0;
  },

  damage,
  descriptors,
  nonsense,
  taskDeaths,

  /** Changes clock rates: within the drift that leases allow if leases are on, and without that limit otherwise. */
  clockDrift(context, random) {
    const node = nodeOrLeader(context, random);
    if (node === undefined) return;
    const isWild = !context.plan.active.has('leaseReads') && random.fraction() < 0.3;
    node.clockRate = isWild ? 10 ** (random.fraction() * 2 - 1) : 1 + (random.fraction() - 0.5) * 0.09;
    context.trace.note(`the clock of ${node.name} runs at ${node.clockRate.toFixed(3)}`);
  },

  members({ cluster, losses, plan, trace }, random) {
    if (losses.areMembersFrozen) return;
    trace.note('a change of members');
    orderAnyChange(cluster, random, plan.active.has('damage') ? 3 : 1);
  },

  rivals({ plan, rivals }, random) {
    if (plan.active.has('splits') && random.fraction() < 0.1) rivals.splitTwice(random);
    return rivals.burst(random);
  },

  ambushes({ ambushes }, random) {
    return ambushes.lay(random);
  },

  floods({ floods }, random) {
    return floods.strike(random);
  },

  merges({ rivals }, random) {
    rivals.mergeNeighbours(random);
  },
};
