import type { StoreChannels } from '@flotilla/client';
import { eraftpb, flotillapb, type metapb } from '@flotilla/protocol';
import { collectionPrefix, indexRowsPrefix } from '@flotilla/region';
import type { Random, SimulatedRuntime } from '@flotilla/runtime';
import { cancelOrders, type TestCluster } from '@flotilla/test-harness';
import { clusterKeyOf } from '@flotilla/transaction';
import { withAttempts } from '../attempts.ts';
import { CollectionRegions } from '../collections/collection-regions.ts';
import { drawCollectionsPlan } from '../collections/collection-simulation.ts';
import { oneOf } from '../draws.ts';
import type { FaultContext } from '../fault-context.ts';
import { drawPlan, type SimulationPlan } from '../plan.ts';
import { type SimulationExtension, type SimulationOutcome, simulate } from '../simulation.ts';
import { TxnAnswers } from '../txn-answers.ts';
import { Life } from '../txn-life.ts';
import { ViolationError } from '../violation-error.ts';
import { countersName, type NamedClient, NearbyWorkload } from './nearby-workload.ts';

const limitMs = 60_000;
const { kvReadNearby } = flotillapb.Transactions;

/**
 * The plan of a seed of the profile `nearby`. The bound rests on one of a process's two clocks running at nine tenths of true time or faster.
 * So a seed has wall clocks that jump, or monotonic clocks of any rate, or neither.
 */
export function drawNearbyPlan(seed: number): SimulationPlan {
  const plan = drawCollectionsPlan(seed, drawPlan(seed, 'nearby', ['clockJumps', 'clockDrift'], 1));
  const clocks = ([[], ['clockJumps'], ['clockDrift']] as const)[seed % 3] ?? [];
  // Stale reads show only beside writes, which dense faults would prevent.
  return { ...plan, active: new Set([...plan.active, ...clocks]), busyMs: plan.busyMs - 4_000, gapMs: 2 * plan.gapMs };
}

/** Plays one seed of the profile `nearby`. */
export async function simulateNearby(seed: number): Promise<SimulationOutcome> {
  const users = new NearbyUsers();
  const outcome = await simulate(drawNearbyPlan(seed), { extension: users });
  return { ...outcome, counts: users.counts };
}

/** Two clients that read and write, one that only reads, and a writer that keeps dying. New clients, which know nothing yet, read too. */
class NearbyUsers implements SimulationExtension {
  counts: Record<string, number> = {};
  readonly #answers = new TxnAnswers();
  readonly #clients: (NamedClient & { readonly runtime: SimulatedRuntime })[] = [];
  #workload!: NearbyWorkload;
  #regions!: CollectionRegions;
  #life: (Life & NamedClient) | undefined;
  #lives = 0;
  /** The replica that gets no entries just now, although it hears its leader and gets watermarks. */
  #laggard: metapb.Peer | undefined;

  async prepare(context: FaultContext): Promise<void> {
    const { cluster, plan } = context;
    const random = cluster.world.random.fork('nearby');
    this.#workload = new NearbyWorkload(() => cluster.world.nowMs, !plan.active.has('clockJumps'), plan.seed % 4 >= 2);
    if (plan.seed % 2 === 0) {
      await cluster.orders.split(clusterKeyOf(Buffer.concat([collectionPrefix(countersName), Buffer.from('8')])));
    }
    if (plan.seed % 4 === 2) await cluster.orders.split(clusterKeyOf(indexRowsPrefix(countersName)));
    await cluster.run(this.#workload.fill(this.#connect(cluster), random), limitMs);
    this.#connect(cluster);
    this.#connect(cluster);
    this.#regions = new CollectionRegions(context, countersName);
    const { filter } = cluster.network;
    cluster.network.filter = (message, from) =>
      !(message.toPeer?.id === this.#laggard?.id && message.message?.msgType === eraftpb.MessageType.MsgAppend) &&
      (filter?.(message, from) ?? true);
  }

  async disturb(context: FaultContext): Promise<void> {
    const { cluster, isOver } = context;
    const workload = this.#workload;
    const [first, second, onlooker] = this.#clients as unknown as readonly [NamedClient, NamedClient, NamedClient];
    const calls: unknown[] = [];
    const repeat = async (who: string, meanPauseMs: number, step: (random: Random) => unknown): Promise<void> => {
      const random = cluster.world.random.fork(who);
      while (!isOver() && workload.ledger.violation === undefined) {
        // A call that hangs at a leader without a majority must not keep the others from reading at the replicas there.
        const call = step(random);
        calls.push(call);
        await Promise.race([call, cluster.clock.timers.sleep(4 * meanPauseMs)]);
        await cluster.clock.timers.sleep(random.fraction() * 2 * meanPauseMs);
      }
    };
    const writeAndRead = async (client: NamedClient, random: Random): Promise<void> => {
      await (random.fraction() < 0.8 ? workload.write(client, random) : workload.read(client, random, 0));
      await workload.read(client, random);
    };
    await Promise.all([
      ...[first, second].map((one) => repeat(`${one.name} writing`, 150, (random) => writeAndRead(one, random))),
      ...[first, onlooker].map((one) => repeat(`${one.name} reading`, 80, (random) => workload.read(one, random))),
      repeat('newcomer', 200, (random) => workload.readFirst(this.#connect(cluster), random)),
      repeat('mortal writer', 300, (random) => this.#writeOrDie(cluster, random)),
      repeat('collector', 1_500, (random) => this.#collect(cluster, second, random.integer(0, 500))),
      repeat('laggard', 600, (random) => this.#lag(context, random)),
      repeat('clockmaker', 1_000, (random) => this.#setClocks(context, random)),
      repeat('operator', 700, () => this.#regions.reshape()),
    ]);
    await Promise.all(calls);
  }

  /** Without faults, and once the dead writer's locks have run out, every kind of read has to succeed. */
  async settle({ cluster }: FaultContext): Promise<void> {
    cancelOrders(cluster);
    this.#life?.die();
    const workload = this.#workload;
    const random = cluster.world.random.fork('last reads');
    const reader = this.#connect(cluster, limitMs);
    for (let reads = 0; reads < 10 && workload.ledger.violation === undefined; reads += 1) {
      await cluster.run(workload.readOrFail(reader, random, 1_000), 2 * limitMs);
    }
    this.counts = { ...workload.counts, ...this.#regions.counts, 'dead clients': this.#lives };
    const complaint = workload.ledger.violation ?? this.#answers.violation;
    if (complaint !== undefined) throw new ViolationError(complaint);
    await cluster.run(Promise.all(this.#clients.map(({ client }) => client.close())), limitMs);
  }

  #connect(cluster: TestCluster, timeoutMs = 2_000): NamedClient {
    const name = `nearby user ${this.#clients.length + 1}`;
    const runtime = cluster.world.createRuntime(name);
    const config = { timeoutMs, requestTimeoutMs: 2_000, scanPagePairs: 4, lockTtlMs: 750 };
    const through = this.#clients.length < 2 ? undefined : withAttempts((inner) => this.#besideLaggard(inner));
    const client = cluster.createTransactionClient(name, { runtime, config, routing: { retryMaxMs: 500 }, through });
    this.#clients.push({ name, client, runtime });
    return { name, client };
  }

  async #writeOrDie(cluster: TestCluster, random: Random): Promise<void> {
    if (this.#life === undefined) {
      this.#lives += 1;
      const name = `mortal writer ${this.#lives}`;
      this.#life = Object.assign(new Life(name, { cluster, timeScale: 0.25, answers: this.#answers }), { name });
    }
    const life = this.#life;
    if (random.fraction() < 0.3) life.dieAfter(random.integer(1, 10));
    const writing = this.#workload.write(life, random).then(() => false);
    if ((await Promise.race([writing, life.died.then(() => true)])) && this.#life === life) this.#life = undefined;
  }

  async #collect({ clock }: TestCluster, { client }: NamedClient, lifetimeMs: number): Promise<void> {
    const patience = new AbortController();
    const timer = clock.timers.after(2_000, () => patience.abort());
    await client.collect(lifetimeMs, patience.signal).catch(() => {});
    timer.cancel();
  }

  /** A clock that fails just when its replica falls behind is the one that matters. */
  async #lag({ cluster, plan }: FaultContext, random: Random): Promise<void> {
    const { leader, region } = oneOf(random, cluster.scheduler.regions());
    const followers = region.peers.filter(({ id }) => id !== leader?.id);
    if (followers.length === 0) return;
    this.#laggard = oneOf(random, followers);
    const node = cluster.nodeOf(this.#laggard?.storeId);
    if (node !== undefined && plan.active.has('clockJumps')) node.runtime.clock.jumpWall(-60_000);
    if (node !== undefined && hasWildClocks(plan)) node.clockRate = 0.1;
    await cluster.clock.timers.sleep(random.integer(300, 1_500));
    this.#laggard = undefined;
    if (node !== undefined && hasWildClocks(plan)) node.clockRate = 1;
  }

  /** A client whose nearby reads reach only the laggard's store, while there is one. Most clients would soon avoid that store. */
  #besideLaggard(inner: StoreChannels): StoreChannels['attempt'] {
    return async (storeId, method, ...rest) => {
      const isElsewhere = storeId !== (this.#laggard?.storeId ?? storeId);
      if (!isElsewhere || method.path !== kvReadNearby.path) return inner.attempt(storeId, method, ...rest);
      return { type: 'notSent', cause: new Error('the link is cut') };
    };
  }

  /** Beside the plan's jumps: the wall clocks of clients jump too, while the monotonic clocks of nodes run up to 9 % slow. */
  #setClocks({ cluster, plan }: FaultContext, random: Random): void {
    if (!plan.active.has('clockJumps')) return;
    this.#clients[random.integer(0, 3)]?.runtime.clock.jumpWall((random.fraction() - 0.5) * 20_000);
    if (!plan.active.has('leaseReads')) oneOf(random, cluster.nodes).clockRate = 0.91 + random.fraction() * 0.2;
  }
}

/** The leases of leaders need monotonic clocks that run nearly right. */
function hasWildClocks({ active }: SimulationPlan): boolean {
  return active.has('clockDrift') && !active.has('leaseReads');
}
