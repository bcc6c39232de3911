import type { Random } from '@flotilla/runtime';
import { crashFor, type NemesisHooks, type TestNode } from '@flotilla/test-harness';
import { Ambushes } from './ambushes.ts';
import type { FaultContext } from './fault-context.ts';
import { Floods } from './floods/floods.ts';
import { leaveFormerLayout } from './former-layout.ts';
import { isDamageError, Losses } from './losses.ts';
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
  const hooks: NemesisHooks = {
    beforeCrash: (random) => beWriting(context, random),
    beforePlainCrash: (node) => leaveFormerLayout(context, node),
    beforeResume: (node) => (plan.active.has('rivals') ? probeSleeper(context, node) : undefined),
    isLost: (node) => losses.isLost(node),
    replace: (node, error) =>
      losses.isDamaged(node) && isDamageError(error)
        ? losses.replace(context, node, (error as Error).message)
        : undefined,
  };
  const context: FaultContext = {
    ...base,
    hooks,
    floods,
    rivals,
    ambushes,
    losses,
    opening: new Set(),
    paused: new Set(),
  };
  return context;
}

/** Half of the time, resolves while writes are in flight. */
async function beWriting({ cluster, plan, rivals }: FaultContext, random: Random): Promise<void> {
  if (!plan.active.has('rivals') || random.fraction() < 0.5) return;
  void rivals.burst(random, 50);
  await cluster.clock.timers.sleep(random.fraction() * Math.min(100, plan.syncMs.max));
}

/** Asks a store that was paused, before it hears what has happened meanwhile. */
function probeSleeper({ cluster, rivals }: FaultContext, node: TestNode): Promise<void> {
  node.runtime.resume();
  rivals.probe(node);
  return cluster.clock.timers.sleep(1);
}
