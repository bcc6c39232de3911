import type { Random } from '@flotilla/runtime';
import { calmNetwork, cancelOrders, type TestCluster } from '@flotilla/test-harness';
import type { TransactionClient } from '@flotilla/transaction';
import { CollectionRegions } from '../collections/collection-regions.ts';
import { drawCollectionsPlan } from '../collections/collection-simulation.ts';
import type { FaultContext } from '../fault-context.ts';
import { drawPlan, type SimulationPlan } from '../plan.ts';
import { type SimulationExtension, type SimulationOutcome, simulate } from '../simulation.ts';
import { TxnAnswers } from '../txn-answers.ts';
import { Life } from '../txn-life.ts';
import { ViolationError } from '../violation-error.ts';
import { ApplicationWorkload, itemsName, itemsOf, leaseMs } from './application-workload.ts';
import { PreviousWatcher } from './previous-watcher.ts';

type Client = TransactionClient<Uint8Array>;

const limitMs = 60_000;
/** A migration has no deadline, and takes minutes on the worst networks. So the network is calmed this long after the last fault. */
const lossyEndMs = 30_000;

/** The plan of a seed of the profile `application`. */
export function drawApplicationPlan(seed: number): SimulationPlan {
  return { ...drawCollectionsPlan(seed, drawPlan(seed, 'application', [], 1)), meanPauseMs: 200 };
}

/** Plays one seed of the profile `application`. */
export async function simulateApplication(seed: number): Promise<SimulationOutcome> {
  const users = new ApplicationUsers();
  const outcome = await simulate(drawApplicationPlan(seed), { extension: users });
  return { ...outcome, counts: users.counts };
}

/** Two writers, a reader of pages, a watcher, and three processes that keep starting, migrating, standing still and dying. */
class ApplicationUsers implements SimulationExtension {
  counts: Record<string, number> = {};
  readonly #answers = new TxnAnswers();
  readonly #lives = new Map<string, Life>();
  readonly #workload = new ApplicationWorkload();
  readonly #watcher = new PreviousWatcher();
  readonly #ending = new AbortController();
  #clients: Client[] = [];
  #regions!: CollectionRegions;
  #watching!: Promise<void>;
  #births = 0;
  #pauses = 0;

  async prepare(context: FaultContext): Promise<void> {
    const { cluster } = context;
    const options = { config: { timeoutMs: 3_000, requestTimeoutMs: 2_000 }, routing: { retryMaxMs: 500 } };
    this.#clients = [1, 2].map((number) => cluster.createTransactionClient(`application ${number}`, options));
    await cluster.run(this.#workload.fill(this.#first), limitMs);
    this.#regions = new CollectionRegions(context, itemsName);
    const random = cluster.world.random.fork('watcher');
    this.#watching = this.#watcher.run(this.#clients, cluster.clock.timers, random, this.#ending.signal);
    this.#watching.catch(() => {});
  }

  async disturb({ cluster, isOver, plan }: FaultContext): Promise<void> {
    const workload = this.#workload;
    const repeat = async (who: string, meanPauseMs: number, step: (random: Random) => unknown): Promise<void> => {
      const random = cluster.world.random.fork(who);
      while (!isOver() && this.#violation === undefined) {
        await step(random);
        await cluster.clock.timers.sleep(random.fraction() * 2 * meanPauseMs);
      }
    };
    const loops = [
      ...this.#clients.map((client, at) =>
        repeat(`writer ${at}`, plan.meanPauseMs, (random) => workload.write(client, random)),
      ),
      ...[1, 2, 3].map((at) => repeat(`process ${at}`, 600, (random) => this.#start(cluster, `process ${at}`, random))),
      repeat('reader', 700, (random) => workload.walk(this.#first, random)),
      repeat('developer', 1_500, () => (workload.release += 1)),
      repeat('operator', 700, () => this.#regions.reshape()),
      // Nobody waits for a garbage collection, which waits for every region.
      repeat('collector', 4_000, () => void this.#first.collect(1_000, this.#ending.signal).catch(() => {})),
    ];
    const calming = cluster.clock.timers.after(plan.busyMs + lossyEndMs, () => calmNetwork(cluster));
    await Promise.race([Promise.all(loops), this.#watching]).finally(() => calming.cancel());
  }

  async settle({ cluster }: FaultContext): Promise<void> {
    cancelOrders(cluster);
    if (this.#violation === undefined)
      await cluster.run(Promise.race([this.#finish(cluster), this.#watching]), 4 * limitMs);
    this.#ending.abort();
    this.counts = {
      ...this.#workload.counts,
      ...this.#watcher.counts,
      ...this.#regions.counts,
      'paused steps': this.#pauses,
      'dead clients': this.#births - this.#lives.size,
    };
    if (this.#violation !== undefined) throw new ViolationError(this.#violation);
    const lives = [...this.#lives.values()].map((life) => Promise.race([life.client.close(), life.died]));
    await cluster.run(Promise.all([this.#watching, ...this.#clients.map((one) => one.close()), ...lives]), limitMs);
  }

  get #first(): Client {
    return this.#clients[0] as Client;
  }

  get #violation(): string | undefined {
    return this.#workload.violation ?? this.#watcher.violation ?? this.#answers.violation;
  }

  async #finish(cluster: TestCluster): Promise<void> {
    const patient = cluster.createTransactionClient('last process', { config: { timeoutMs: limitMs } });
    await this.#workload.finish(patient);
    const version = await itemsOf(patient).put('last', '"last"');
    while (!this.#watcher.hasReached(version)) await cluster.clock.timers.sleep(100);
    await patient.close();
  }

  /** One start of a program, which may die at any message, or stand still in a step until others have gone on. */
  async #start(cluster: TestCluster, who: string, random: Random): Promise<void> {
    const life = this.#lives.get(who) ?? this.#beginLife(cluster, who);
    if (random.fraction() < 0.2) life.dieAfter(random.integer(1, 80));
    const hesitate = async (): Promise<void> => {
      if (random.fraction() > 0.35) return;
      this.#pauses += 1;
      life.runtime.pause();
      cluster.clock.timers.after(leaseMs * random.integer(1, 8), () => life.runtime.resume());
      await life.runtime.timers.sleep(1);
    };
    const migrating = this.#workload.migrate(life.client, hesitate);
    if (await Promise.race([migrating.then(() => false), life.died.then(() => true)])) this.#lives.delete(who);
  }

  #beginLife(cluster: TestCluster, who: string): Life {
    this.#births += 1;
    const life = new Life(`${who}, life ${this.#births}`, { cluster, timeScale: 0.25, answers: this.#answers });
    this.#lives.set(who, life);
    return life;
  }
}
