import type { Random, SimulatedRuntime } from '@flotilla/runtime';
import { crashAndStart, crashes, powerCuts } from './crashes.ts';
import { orderTransfer } from './membership-chaos.ts';
import { type Fault, type Nemesis, nodeOrLeader, pass, randomNode } from './nemesis.ts';
import { cutAtRandom } from './network-chaos.ts';
import { stops } from './planned-stops.ts';

/** The faults of links, stores and the scheduler, for the simulations of users and of Flotilla itself. */
export const clusterFaults = {
  crashes,
  stops,
  powerCuts,

  loss({ cluster, plan, trace }, random) {
    const isCalm = random.fraction() < 0.3;
    const drop = isCalm ? 0 : random.fraction() * 0.3;
    const duplicate = isCalm ? 0 : random.fraction() * 0.2;
    // From hardly any delay to more than an election takes.
    const maxDelayMs = isCalm ? 1 : 1 + random.fraction() ** 4 * 1_500 * plan.timeScale;
    trace.note(
      `the network drops ${drop.toFixed(2)}, doubles ${duplicate.toFixed(2)}, delays up to ${maxDelayMs | 0} ms`,
    );
    cluster.network.faults = { drop, duplicate, minDelayMs: 0.5, maxDelayMs };
  },

  clientLoss({ cluster, trace }, random) {
    const drop = random.fraction() < 0.4 ? 0 : random.fraction() * 0.3;
    trace.note(`links of clients break with ${drop.toFixed(2)}`);
    cluster.network.clientFaults = { drop, duplicate: 0, minDelayMs: 0.5, maxDelayMs: 1 + random.fraction() * 50 };
  },

  partitions({ cluster, trace }, random) {
    if (random.fraction() < 0.4) {
      trace.note('the network heals');
      cluster.network.heal();
      return;
    }
    cutAtRandom(cluster, random);
    const cuts = cluster.nodes.flatMap((from) =>
      cluster.nodes
        .filter((to) => cluster.network.isCut(from.storeId, to.storeId))
        .map((to) => `${from.name} → ${to.name}`),
    );
    trace.note(cuts.length === 0 ? 'the network heals' : `a partition cuts ${cuts.join(', ')}`);
    if (random.fraction() < 0.5) return;
    trace.note('the stores notice that their connections have ended');
    for (const { store, storeId } of cluster.nodes) {
      for (const other of cluster.nodes)
        if (cluster.network.isCut(storeId, other.storeId)) store?.suspect(other.storeId);
    }
  },

  async pauses(context, random) {
    const { cluster, trace } = context;
    const node = randomNode(context, random);
    if (node === undefined) return;
    const pauseMs = drawPauseMs(random);
    trace.note(`${node.name} is paused for ${(pauseMs * context.plan.timeScale) | 0} ms`);
    cluster.pause(node);
    context.paused.add(node);
    const { runtime } = node;
    await pass(context, pauseMs);
    context.paused.delete(node);
    if (node.runtime !== runtime) return;
    trace.note(`${node.name} runs on`);
    const probing = context.hooks.beforeResume?.(node);
    if (probing !== undefined) await probing;
    cluster.resume(node);
  },

  async diskFailures(context, random) {
    const node = randomNode(context, random);
    if (node === undefined || random.fraction() < 0.5) return;
    const { excused, trace } = context;
    const disk = random.fraction() < 0.5 ? node.kvDisk : node.raftDisk;
    const { faults: before } = disk;
    excused.add(node);
    const code = random.fraction() < 0.5 ? 'diskFull' : 'engineIo';
    trace.note(`${node.name}: the ${disk === node.kvDisk ? 'data' : 'log'} disk fails with ${code}`);
    const isWrite = random.fraction() < 0.5;
    disk.faults = isWrite ? { ...before, write: () => code } : { ...before, sync: () => code };
    await pass(context, random.integer(100, 3_000));
    disk.faults = before;
    await crashAndStart(context, node, random);
    excused.delete(node);
  },

  clockJumps(context, random) {
    const node = nodeOrLeader(context, random);
    if (node !== undefined) jumpClock(context, node, random);
  },

  async schedulerOutages(context, random) {
    const { cluster, trace } = context;
    trace.note('the scheduler is away');
    cluster.scheduler.available = false;
    await pass(context, random.integer(500, 15_000));
    cluster.scheduler.available = true;
    trace.note('the scheduler is back');
  },

  transfers({ cluster, trace }, random) {
    trace.note('a transfer of leadership');
    orderTransfer(cluster, random);
  },
} satisfies Record<string, Fault>;

/** How long a process stands still at a pace of 1: mostly a short time, and now and then longer than calls wait. */
export function drawPauseMs(random: Random): number {
  return 200 + random.fraction() ** 2 * 15_000;
}

/** Sets the wall clock of a process wrong by up to an hour, and lets it drift. */
export function jumpClock(
  context: Nemesis,
  { name, runtime }: { readonly name: string; readonly runtime: SimulatedRuntime },
  random: Random,
): void {
  const byMs = (random.fraction() - 0.5) * 7_200_000;
  context.trace.note(`the wall clock of ${name} jumps by ${byMs | 0} ms`);
  runtime.clock.jumpWall(byMs);
  // Now and then ten times as fast as time.
  runtime.clock.driftWall(random.fraction() < 0.2 ? 9_000_000 : (random.fraction() - 0.5) * 100_000);
}
