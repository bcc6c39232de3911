import { createHash } from 'node:crypto';
import { metapb } from '@flotilla/protocol';
import { createSeededRandom, type Random } from '@flotilla/runtime';
import { SchedulerError } from '@flotilla/scheduler-client';
import { SimulatedCluster, type SimulatedRegion } from '@flotilla/scheduler-replay';
import type { SimulationOutcome } from './simulation.ts';
import { ViolationError } from './violation-error.ts';

const { Voter } = metapb.PeerRole;

/** Simulated seconds with faults, then as many at most until the cluster rests, and then without any operator. */
const busyTicks = 600;
const mostTicksToRest = 3_000;
const restTicks = 3_600;
/** A region reports once a minute, so the scheduler may hear of the last growth this long after the faults have ended. */
const reportTicks = 60;

/** Leaders may differ by twice the tolerance, one that moves and one that is on its way. */
const mostLeaderDifference = 12;

/**
 * Plays the real scheduler over a cluster that is only as real as the scheduler sees it: stores die, join and leave, the scheduler
 * crashes, its clock jumps, and messages are lost. Checked are the regions as they really are, ids, timestamps, and that the cluster
 * comes to rest.
 */
export async function simulateScheduling(seed: number): Promise<SimulationOutcome> {
  const random = createSeededRandom(seed).fork('scheduling');
  const cluster = new SimulatedCluster(drawCluster(random), seed);
  const marks = new RisingMarks(cluster);
  let message: string | undefined;
  try {
    await cluster.open();
    for (let tick = 0; tick < busyTicks; tick += 1) {
      if (random.integer(0, 40) === 0) await disturb(cluster, random);
      await step(cluster, marks);
    }
    cluster.lossRate = 0;
    await comeToRest(cluster, marks);
  } catch (error) {
    message = error instanceof ViolationError ? error.message : `error: ${(error as Error).stack}`;
  }
  const trace = createHash('sha256').update(
    JSON.stringify([...cluster.regions.values()].map(({ region }) => region.peers)),
  );
  return {
    seed,
    traceHash: trace.digest('hex'),
    virtualMs: cluster.tick * 1000,
    operations: marks.taken,
    regions: cluster.regions.size,
    failure: message === undefined ? undefined : { message, tail: [`at second ${cluster.tick}`] },
    history: undefined,
    elleHistory: undefined,
  };
}

function drawCluster(random: Random) {
  const stores = random.integer(4, 8);
  return {
    name: 'scheduling',
    stores,
    regions: { count: random.integer(5, 40), sizeMiB: 96, keys: 960_000, placement: { on: [1, 2, 3] } },
    splitAt: { sizeMiB: 200 },
    options: { maxStoreDownSec: 60, peerOperatorTimeoutSec: 60 },
    accept: [],
  };
}

async function disturb(cluster: SimulatedCluster, random: Random): Promise<void> {
  const stores = cluster.inService();
  const victim = stores[random.integer(0, stores.length)]?.id ?? 1;
  // With the dead voter not yet removed, a region has four, and a second loss would take its quorum.
  const isMended = [...cluster.regions.values()].every(
    (region) => liveVoters(cluster, region) >= Math.max(3, votersOf(region).length),
  );
  switch (random.integer(0, 7)) {
    case 0:
      return cluster.addStore();
    case 1:
      // The next store dies once the last one has been made up for, so that a quorum is always left.
      if (isMended && stores.length > 4) cluster.killStore(victim);
      return;
    case 2:
      // This removal counts dead stores among those that stay, so the scheduler would let the third last live one go.
      if (stores.length <= 3 && [...cluster.stores.values()].some(({ diedAtTick }) => diedAtTick !== undefined)) return;
      return cluster.removeStore(victim).catch((error: unknown) => {
        if (!(error instanceof SchedulerError)) throw error;
      });
    case 3:
    case 4:
      return cluster.restartScheduler({
        isCrash: random.integer(0, 2) === 0,
        jumpMs: random.integer(-100_000, 100_000),
      });
    case 5:
      cluster.lossRate = random.fraction() * 0.3;
      return;
    default:
      for (const region of cluster.regions.values()) if (random.integer(0, 4) === 0) region.bytes *= 2;
  }
}

async function step(cluster: SimulatedCluster, marks: RisingMarks): Promise<void> {
  await cluster.step();
  await marks.take();
  for (const region of cluster.regions.values()) {
    const { id } = region.region;
    if (new Set(region.stores).size !== region.stores.length) {
      throw new ViolationError(`two-peers: region ${id} has two peers on a store: ${region.stores}`);
    }
    if (!region.stores.includes(region.leader))
      throw new ViolationError(`leader: the leader of region ${id} was removed`);
    const voters = votersOf(region).length;
    if (2 * liveVoters(cluster, region) <= voters) throw new ViolationError(`quorum: region ${id} has lost its quorum`);
  }
}

async function comeToRest(cluster: SimulatedCluster, marks: RisingMarks): Promise<void> {
  const quietTicks = (): number => cluster.tick - Math.max(cluster.lastBusyTick, busyTicks + reportTicks);
  const isDone = (): boolean => quietTicks() > 60 && isAsItShouldBe(cluster);
  for (let tick = 0; !isDone(); tick += 1) {
    if (tick > mostTicksToRest)
      throw new ViolationError(`rest: the cluster does not come to rest: ${outline(cluster)}`);
    await step(cluster, marks);
  }
  const restedAtTick = cluster.tick;
  for (let tick = 0; tick < restTicks; tick += 1) {
    await cluster.step();
    if (cluster.lastBusyTick > restedAtTick) throw new ViolationError('rest: an idle cluster moves regions');
  }
}

/** Every region has three live voters on stores in service, and leaders are spread. */
function isAsItShouldBe(cluster: SimulatedCluster): boolean {
  const stores = cluster.inService().map(({ id }) => id);
  const regions = [...cluster.regions.values()];
  const isWhole = regions.every(({ region }) => {
    return (
      region.peers.length === 3 && region.peers.every(({ storeId, role }) => role === Voter && stores.includes(storeId))
    );
  });
  const leaders = stores.map((storeId) => regions.filter(({ leader }) => leader === storeId).length);
  return isWhole && Math.max(...leaders) - Math.min(...leaders) <= mostLeaderDifference;
}

function votersOf({ region }: SimulatedRegion): metapb.Peer[] {
  return region.peers.filter(({ role }) => role === Voter);
}

function liveVoters(cluster: SimulatedCluster, region: SimulatedRegion): number {
  return votersOf(region).filter(({ storeId }) => cluster.stores.get(storeId)?.diedAtTick === undefined).length;
}

function outline({ regions, stores }: SimulatedCluster): string {
  const gone = [...stores.values()].filter(({ diedAtTick, isRemoved }) => diedAtTick !== undefined || isRemoved);
  const places = [...regions.values()].map(({ region, stores: on, leader }) => `${region.id}: ${on} led by ${leader}`);
  return `stores ${gone.map(({ id }) => id)} are gone; ${places.join('; ')}`;
}

/** Ids and timestamps of the scheduler, which only ever rise. */
class RisingMarks {
  taken = 0;
  readonly #cluster: SimulatedCluster;
  #id = 0;
  #physical = 0;
  #logical = -1;

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster;
  }

  async take(): Promise<void> {
    const { ids, timestamps } = this.#cluster.core;
    this.taken += 1;
    const id = await ids.allocate();
    if (id <= this.#id) throw new ViolationError(`ids: ${id} was given out after ${this.#id}`);
    this.#id = id;
    const { physical, logical } = await timestamps.allocate(3);
    const isLater = physical > this.#physical || (physical === this.#physical && logical - 2 > this.#logical);
    if (!isLater)
      throw new ViolationError(`timestamps: ${physical}.${logical} came after ${this.#physical}.${this.#logical}`);
    this.#physical = physical;
    this.#logical = logical;
  }
}
