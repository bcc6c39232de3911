import type { Random } from '@flotilla/runtime';
import { slowDisks, type TestCluster, type TestNode } from '@flotilla/test-harness';
import type { EventTrace } from '../event-trace.ts';
import { ViolationError } from '../violation-error.ts';
import { pauseMs } from './steady-callers.ts';

/** What a trial of the disks acts on: a cluster without other faults, under steady calls. */
export interface DiskTrial {
  readonly cluster: TestCluster;
  readonly trace: EventTrace;
  readonly random: Random;
  /** Waits until a call of every kind that began from now on has succeeded. */
  readonly awaitService: (limitMs: number, when: string) => Promise<void>;
}

/** The promise for a sick disk, which no store can notice before the next call. */
const handedOverWithinMs = 3_000 + pauseMs;
/** A store waits for three calm seconds after its next probe. */
const wellAgainWithinMs = 6_000;
const allSlowForMs = 4_000;
const lookEveryMs = 100;

/** Lets the disk of one node hang or be slow, or now and then the disks of all. */
export function tryDisks(trial: DiskTrial): Promise<void> {
  return trial.random.fraction() < 0.75 ? sickenOne(trial) : slowAll(trial);
}

async function sickenOne({ awaitService, cluster, random, trace }: DiskTrial): Promise<void> {
  const pick = <Choice>(choices: readonly Choice[]): Choice => choices[random.integer(0, choices.length)] as Choice;
  const leader = cluster.leader(pick(cluster.scheduler.regions()).region.id);
  const node = (random.fraction() < 0.8 ? leader : undefined) ?? pick(cluster.nodes);
  const disks = { disk: [node.raftDisk, node.kvDisk], 'raft log': [node.raftDisk], 'kv database': [node.kvDisk] };
  const part = pick(['disk', 'disk', 'raft log', 'kv database'] as const);
  const ms = pick([Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY, 3_000, 600]);
  const fault = `the ${part} of ${node.name} ${Number.isFinite(ms) ? `takes ${ms} ms for a sync` : 'hangs'}`;
  trace.note(fault);
  const heal = slowDisks(disks[part], { ms }, cluster.clock.timers);
  const hasHandedOver = (): boolean => isSick(node) && node.store?.metrics().leaders === 0;
  await Promise.all([
    expectWithin(cluster, handedOverWithinMs, hasHandedOver, `${fault}, and the node has not handed over`),
    awaitService(handedOverWithinMs, `after ${fault}`),
  ]);
  await awaitService(handedOverWithinMs, 'again beside the sick disk');
  if (!hasHandedOver()) throw new ViolationError(`liveness: ${fault}, and the node leads again`);
  const other = cluster.nodes.find((each) => each !== node && isSick(each));
  if (other !== undefined) throw new ViolationError(`liveness: ${other.name} takes its healthy disk for sick`);
  heal();
  await expectWithin(
    cluster,
    wellAgainWithinMs,
    () => !isSick(node),
    `${node.name} has a healthy disk, and stays away`,
  );
}

async function slowAll({ cluster, random, trace }: DiskTrial): Promise<void> {
  const meanMs = random.integer(300, 3_000);
  const doesHang = random.fraction() < 0.3;
  const ms = doesHang ? Number.POSITIVE_INFINITY : () => meanMs * (0.5 + random.fraction());
  trace.note(doesHang ? 'all disks hang' : `all disks take about ${meanMs} ms for a sync`);
  const disks = cluster.nodes.flatMap(({ kvDisk, raftDisk }) => [kvDisk, raftDisk]);
  const heal = slowDisks(disks, { ms }, cluster.clock.timers);
  await cluster.sleep(allSlowForMs);
  heal();
  await cluster.sleep(1_000);
  const moved = cluster.nodes.find(({ store }) => store?.metrics().diskSicknesses !== 0);
  if (moved !== undefined)
    throw new ViolationError(`liveness: ${moved.name} has handed over, although all disks were slow`);
}

function isSick({ store }: TestNode): boolean {
  return store?.diskTrouble?.() !== undefined;
}

async function expectWithin(cluster: TestCluster, limitMs: number, holds: () => boolean, complaint: string) {
  const endMs = cluster.world.nowMs + limitMs;
  while (!holds()) {
    if (cluster.world.nowMs > endMs) throw new ViolationError(`liveness: ${complaint} after ${limitMs} ms`);
    await cluster.sleep(lookEveryMs);
  }
}
