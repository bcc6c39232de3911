import type { CpuGauge } from '@flotilla/raftstore';
import { TestCluster, type TestNode } from '@flotilla/test-harness';
import { expect, it } from 'vitest';

/** What holds a simulated process up for a part of each period, and what it gets when it asks for a whole core. */
interface Conditions {
  readonly heldShare: number;
  readonly periodMs: number;
  /** The process computes while it is held up. */
  readonly isComputing?: boolean;
  readonly share: number;
  readonly blockingShare?: number;
}

const well: Conditions = { heldShare: 0, periodMs: 200, share: 1 };
const stopped: Conditions = { heldShare: 0.9, periodMs: 200, share: 0.1 };
const seeds = [1, 2, 3];

class SimulatedCpu implements CpuGauge {
  conditions = well;
  probes = 0;
  #usedMs = 0;
  readonly #cluster: TestCluster;
  readonly #node: TestNode;

  constructor(cluster: TestCluster, node: TestNode) {
    this.#cluster = cluster;
    this.#node = node;
    cluster.clock.timers.after(cluster.clock.random.integer(0, 200), () => this.#period());
  }

  usedMs(): number {
    return this.#usedMs;
  }

  async probe(ms: number, isBlocking: boolean): Promise<number> {
    const { share, blockingShare = share } = this.conditions;
    this.probes += 1;
    await this.#node.runtime.timers.sleep(ms);
    return Math.min(1, (isBlocking ? blockingShare : share) * (0.7 + 0.6 * this.#cluster.clock.random.fraction()));
  }

  #period(): void {
    const { timers } = this.#cluster.clock;
    const { heldShare, isComputing, periodMs } = this.conditions;
    timers.after(periodMs, () => this.#period());
    if (heldShare === 0) return;
    this.#cluster.pause(this.#node);
    timers.after(heldShare * periodMs, () => {
      this.#usedMs += periodMs * (isComputing === true ? 1 : 1 - heldShare);
      this.#cluster.resume(this.#node);
    });
  }
}

async function start(seed: number, size = 3) {
  const config = { tickIntervalMs: 100, regionHeartbeatIntervalMs: 1_000, logGcIntervalMs: 10_000 };
  const cluster = await TestCluster.start(size, { seed, config });
  const cpus = new Map(cluster.nodes.map((node) => [node, new SimulatedCpu(cluster, node)]));
  for (const [node, cpu] of cpus) {
    node.cpuGauge = cpu;
    await cluster.stop(node);
    await cluster.restart(node);
  }
  await cluster.put('first', 'value');
  const leader = await cluster.awaitLeader();
  const followers = cluster.nodes.filter((node) => node !== leader);
  const set = (nodes: readonly TestNode[], conditions: Conditions): void => {
    for (const node of nodes) (cpus.get(node) as SimulatedCpu).conditions = conditions;
  };
  const probes = () => [...cpus.values()].reduce((sum, cpu) => sum + cpu.probes, 0);
  const starvations = () => cluster.nodes.reduce((sum, { store }) => sum + (store?.metrics().cpuStarvations ?? 0), 0);
  return { cluster, followers, leader, probes, set, starvations };
}

const isStarved = ({ store }: TestNode): boolean => store?.cpuShortage?.() !== undefined;

it.each([
  [1, stopped],
  [2, stopped],
  // The ticks come on time under a quota that has their period.
  [3, { ...stopped, periodMs: 100 }],
])('a starved leader hands over, and leads again only when it has recovered (seed %i)', async (seed, conditions) => {
  const { cluster, leader, set, starvations } = await start(seed);
  await using _ = cluster;
  set([leader], conditions);
  await cluster.poll('another store leads', () => ![leader, undefined].includes(cluster.leader()), 15_000, 100);
  expect(leader.store?.cpuShortage?.()?.ownPermille).toBeLessThan(150);
  expect(leader.store?.metrics().cpuStarved).toBe(1);
  // A follower stays within its quota, and so is no longer held up.
  set([leader], { ...conditions, heldShare: 0 });
  await cluster.sleep(45_000);
  expect([isStarved(leader), starvations()]).toEqual([true, 1]);
  set([leader], well);
  await cluster.poll('the store is well', () => !isStarved(leader), 20_000, 100);
  await cluster.orders.transferLeader(cluster.region.id, leader);
  expect(cluster.leader()).toBe(leader);
});

it.each<[string, Conditions, Conditions]>([
  ['all nodes are stopped alike', stopped, stopped],
  ['only the leader exhausts a quota that all have', stopped, { ...well, share: 0.1 }],
  ['a busy leader shares a loaded machine with idle followers', { ...stopped, share: 0.15 }, { ...well, share: 0.2 }],
  ["the leader's thread waits for reads of the disk", { ...stopped, blockingShare: 1 }, well],
])('the leader stays when %s', async (_name, ofLeader, ofFollowers) => {
  for (const seed of seeds) {
    const { cluster, followers, leader, probes, set, starvations } = await start(seed);
    await using _ = cluster;
    set([leader], ofLeader);
    set(followers, ofFollowers);
    await cluster.sleep(60_000);
    expect([cluster.leader() === leader, starvations()]).toEqual([true, 0]);
    expect(probes()).toBeGreaterThan(0);
    expect(probes()).toBeLessThan(40);
    set(cluster.nodes, well);
    await cluster.sleep(200);
  }
});

it('neither a leader that computes all the time nor a long pause costs a probe', async () => {
  const { cluster, followers, leader, probes, set } = await start(1);
  await using _ = cluster;
  set([leader], { ...stopped, isComputing: true, share: 1 });
  cluster.pause(followers[0] as TestNode);
  await cluster.sleep(10_000);
  cluster.resume(followers[0] as TestNode);
  await cluster.sleep(10_000);
  set([leader], well);
  await cluster.sleep(200);
  expect([cluster.leader() === leader, probes()]).toEqual([true, 0]);
});

it('a starved follower is named, and is passed over by a leader that hands over', async () => {
  const { cluster, followers, leader, set } = await start(1, 5);
  await using _ = cluster;
  const first = followers[0] as TestNode;
  set([first], stopped);
  await cluster.poll('the follower is starved', () => isStarved(first), 15_000, 100);
  set([leader], stopped);
  const leaders = new Set<TestNode | undefined>();
  const hasMoved = () => leaders.add(cluster.leader()).size > 0 && followers.slice(1).some((node) => leaders.has(node));
  await cluster.poll('a store that is well leads', hasMoved, 15_000, 10);
  expect(leaders.has(first)).toBe(false);
  set(cluster.nodes, well);
  await cluster.sleep(200);
});
