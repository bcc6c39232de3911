import { Ambushes } from './ambushes.ts';
import { crashFor } from './crashes.ts';
import type { FaultContext } from './fault-context.ts';
import { Floods } from './floods/floods.ts';
import { Losses } from './losses.ts';
import { Rivals } from './rivals.ts';
import type { Histories } from './sim-client.ts';

/** Wires up the state that the faults of one simulation share. */
export function createFaultContext(
  base: Pick<FaultContext, 'cluster' | 'plan' | 'trace' | 'excused' | 'isOver'>,
  histories: Histories,
): FaultContext {
  const { cluster, plan, trace, isOver } = base;
  const shared = { cluster, trace, timeScale: plan.timeScale };
  const rivals = new Rivals({ ...shared, histories, isOver });
  const losses = new Losses(cluster, trace);
  const random = cluster.world.random.fork('ambush crashes');
  const ambushes = new Ambushes({
    ...shared,
    rivals,
    areMembersFrozen: () => losses.areMembersFrozen,
    crashFor: (node, ms) => crashFor(context, node, ms, random),
  });
  const floods = new Floods(base);
  const context: FaultContext = { ...base, floods, rivals, ambushes, losses, opening: new Set(), paused: new Set() };
  return context;
}
