// Replaces every node of a cluster under clients that were there from its first minute. The other profiles keep a known replica within
// reach of each client, so they cannot show a client that never reloads what it has cached.

import type { metapb } from '@flotilla/protocol';
import { defaultRaftStoreConfig, type RaftStoreConfig } from '@flotilla/raftstore';
import { createSeededRandom, type Random } from '@flotilla/runtime';
import type { TestNode } from '@flotilla/test-harness';
import { EventTrace } from '../event-trace.ts';
import { DrawnCluster } from '../limits.ts';
import type { SimulationOutcome } from '../simulation.ts';
import { describeFailure, ViolationError } from '../violation-error.ts';
import { LongLivedClient, type WorkKind, workKinds } from './long-lived-client.ts';

const replicas = 3;
/** No round of the clients' work takes more virtual time than this. */
const roundLimitMs = 3_600_000;

/** Slow ticks make the clients' timeouts cheap to wait out. The scheduler of the simulation adds voters at once. */
const config: RaftStoreConfig = {
  ...defaultRaftStoreConfig,
  tickIntervalMs: 400,
  heartbeatTicks: 3,
  regionHeartbeatIntervalMs: 1_000,
  allowBlankSecondVoter: true,
};

/**
 * How a node leaves.
 *
 * - `dies`: it refuses connections from one moment to the next, and its replicas are removed afterwards.
 * - `hangs`: it takes requests and never answers again, and its replicas are removed afterwards.
 * - `is cut off`: clients still reach it, but other stores do not, so it never hears that its replicas were removed.
 * - `is emptied`: its replicas are removed, and it keeps running without any.
 */
const departures = ['dies', 'hangs', 'is cut off', 'is emptied'] as const;

type Departure = (typeof departures)[number];

/** What a seed of the profile `turnover` decides before the first event. */
interface TurnoverPlan {
  /** The nodes that the cluster has when the clients connect. */
  readonly firstNodes: number;
  /** How each of the first three nodes leaves, in the order in which they joined. */
  readonly departures: readonly Departure[];
}

function drawTurnoverPlan(seed: number): TurnoverPlan {
  const random = createSeededRandom(seed).fork('turnover plan');
  return {
    firstNodes: [1, 1, 2, 3][random.integer(0, 4)] ?? 1,
    departures: Array.from({ length: replicas }, () => departures[random.integer(0, departures.length)] ?? 'dies'),
  };
}

/** The plan of a seed of the profile `turnover` in one line, for people. */
export function describeTurnover(seed: number): string {
  const plan = drawTurnoverPlan(seed);
  const fates = plan.departures.map((departure, position) => `node ${position + 1} ${departure}`);
  return `clients connect to ${plan.firstNodes} of ${replicas} nodes; ${fates.join(', ')}`;
}

/** Plays one seed of the profile `turnover`. A violation becomes part of the outcome; the promise does not reject. */
export async function simulateTurnover(seed: number): Promise<SimulationOutcome> {
  const simulation = new TurnoverSimulation(seed);
  try {
    await simulation.play();
    return simulation.outcome(undefined);
  } catch (error) {
    return simulation.outcome(describeFailure(error));
  }
}

class TurnoverSimulation {
  readonly #seed: number;
  readonly #cluster: DrawnCluster;
  readonly #trace: EventTrace;
  readonly #random: Random;
  /** Works after every change of the cluster. */
  readonly #busy: LongLivedClient;
  /** Works after some of the changes. */
  readonly #occasional: LongLivedClient;
  /** Works at the beginning, and then not until every store that it knows is gone. */
  readonly #idle: LongLivedClient;
  readonly #cutOff = new Set<number>();

  constructor(seed: number) {
    this.#seed = seed;
    const cluster = new DrawnCluster({
      seed,
      config,
      coordinates: true,
      syncMs: { min: 0.1, max: 4 },
    });
    const trace = new EventTrace(() => cluster.world.nowMs);
    this.#cluster = cluster;
    this.#trace = trace;
    this.#random = cluster.world.random.fork('turnover');
    cluster.network.filter = (message, from) => {
      if (message.regionId !== 0) trace.message(message, from);
      return !this.#cutOff.has(from) && !this.#cutOff.has(message.toPeer?.storeId ?? 0);
    };
    this.#busy = new LongLivedClient('busy', cluster, trace);
    this.#occasional = new LongLivedClient('occasional', cluster, trace);
    this.#idle = new LongLivedClient('idle', cluster, trace);
  }

  outcome(message: string | undefined): SimulationOutcome {
    return {
      ...this.#cluster.coverage,
      seed: this.#seed,
      traceHash: this.#trace.hash,
      virtualMs: this.#cluster.world.nowMs,
      operations: this.#clients.reduce((sum, { operations }) => sum + operations, 0),
      regions: this.#regions.length,
      failure: message === undefined ? undefined : { message, tail: this.#trace.tail() },
      history: undefined,
      elleHistory: undefined,
    };
  }

  async play(): Promise<void> {
    const cluster = this.#cluster;
    const plan = drawTurnoverPlan(this.#seed);
    await cluster.grow(plan.firstNodes);
    await this.#work(this.#clients, 'in the new cluster');
    await cluster.grow(replicas - plan.firstNodes);
    if (this.#random.fraction() < 0.5) await cluster.orders.split('rm');
    const originals = [...cluster.nodes];
    for (const [position, node] of originals.entries()) await this.#replace(node, plan.departures[position] ?? 'dies');
    await this.#work(this.#clients, 'after every original node has gone');
    await this.#loseLeaderWithoutScheduler();
    const stopped = cluster.nodes.find(({ fatal }) => fatal !== undefined);
    if (stopped !== undefined) throw new ViolationError(`${stopped.name} stopped: ${stopped.fatal?.message}`);
    await cluster.run(Promise.all(this.#clients.map((client) => client.close())), roundLimitMs);
    await cluster.close();
  }

  get #clients(): readonly LongLivedClient[] {
    return [this.#busy, this.#occasional, this.#idle];
  }

  get #regions(): readonly metapb.Region[] {
    const noKey = new Uint8Array(0);
    return this.#cluster.scheduler.scanRegions(noKey, noKey, 1_000).map(({ region }) => region);
  }

  /** Takes a node out, and gives its replicas to a new one. */
  async #replace(node: TestNode, departure: Departure): Promise<void> {
    const cluster = this.#cluster;
    const when = `after ${node.name} ${departure}`;
    this.#trace.note(`${node.name}, store ${node.storeId}, ${departure}`);
    if (departure === 'dies') cluster.crash(node);
    if (departure === 'hangs') cluster.pause(node);
    if (departure === 'is cut off') this.#cutOff.add(node.storeId);
    await this.#work([this.#busy], when);
    const successor = await cluster.addNode();
    for (const { id } of this.#regions) {
      // A leader refuses a fourth voter while one of three is missing, since the new one is not yet part of a majority.
      await cluster.orders.removePeer(id, node);
      await cluster.orders.addPeer(id, successor);
    }
    await this.#work(this.#random.fraction() < 0.4 ? [this.#busy, this.#occasional] : [this.#busy], when);
  }

  /** The idle client has just reloaded its regions, and they have to serve it without the scheduler. Transactions need timestamps. */
  async #loseLeaderWithoutScheduler(): Promise<void> {
    const cluster = this.#cluster;
    const { id } = cluster.scheduler.mustRegion(Buffer.from('r'));
    const leader = cluster.nodeOf(cluster.scheduler.mustLeader(id).storeId);
    if (leader === undefined) throw new ViolationError(`region ${id} is led by an unknown store`);
    this.#trace.note(`the scheduler is unavailable, and ${leader.name} dies`);
    cluster.scheduler.available = false;
    cluster.crash(leader);
    const kinds = workKinds.filter((kind) => kind !== 'transactions');
    await this.#work([this.#idle], 'while the scheduler is unavailable', kinds);
    cluster.scheduler.available = true;
  }

  async #work(clients: readonly LongLivedClient[], when: string, kinds?: readonly WorkKind[]): Promise<void> {
    await this.#cluster.run(Promise.all(clients.map((client) => client.work(when, kinds))), roundLimitMs);
  }
}
