import { indexRowsPrefix } from '@flotilla/region';
import type { Random } from '@flotilla/runtime';
import { cancelOrders, type TestCluster } from '@flotilla/test-harness';
import { clusterKeyOf, type IndexingClient } from '@flotilla/transaction';
import { CollectionRegions } from '../collections/collection-regions.ts';
import { drawCollectionsPlan } from '../collections/collection-simulation.ts';
import type { FaultContext } from '../fault-context.ts';
import { drawPlan, type SimulationPlan } from '../plan.ts';
import { type SimulationExtension, type SimulationOutcome, simulate } from '../simulation.ts';
import { TxnAnswers } from '../txn-answers.ts';
import { Life } from '../txn-life.ts';
import { ViolationError } from '../violation-error.ts';
import { indexModelsOf } from './index-models.ts';
import { IndexWorkload, usersName } from './index-workload.ts';

type Client = IndexingClient<Uint8Array>;

const limitMs = 60_000;

/** The plan of a seed of the profile `indexes`. */
export function drawIndexesPlan(seed: number): SimulationPlan {
  // Races need many writes, which heavy faults would prevent. So each seed has only the further faults that it draws.
  return { ...drawCollectionsPlan(seed, drawPlan(seed, 'indexes', [], 1)), meanPauseMs: 150 };
}

/** Plays one seed of the profile `indexes`. */
export async function simulateIndexes(seed: number): Promise<SimulationOutcome> {
  const users = new IndexUsers();
  const outcome = await simulate(drawIndexesPlan(seed), { extension: users });
  return { ...outcome, counts: users.counts };
}

/** Whether one region holds the entries and the rows for the first half of the seed, so that its leader writes the rows of single writes. */
function beginsWhole({ seed }: SimulationPlan): boolean {
  return seed % 4 === 0;
}

/** Two writers that live on, two that keep dying and so know of no index, one who builds and drops and dies too, and one who compares. */
class IndexUsers implements SimulationExtension {
  counts: Record<string, number> = {};
  readonly #answers = new TxnAnswers();
  readonly #lives = new Map<string, Life>();
  #clients: Client[] = [];
  #workload!: IndexWorkload;
  #regions!: CollectionRegions;
  #births = 0;
  #hasTrueClocks = true;

  async prepare(context: FaultContext): Promise<void> {
    const { cluster, plan } = context;
    const options = { config: { timeoutMs: 3_000, requestTimeoutMs: 2_000 }, routing: { retryMaxMs: 500 } };
    this.#clients = [1, 2, 3].map((number) => cluster.createTransactionClient(`index user ${number}`, options));
    this.#hasTrueClocks = !plan.active.has('clockJumps') && !plan.active.has('clockDrift');
    this.#workload = new IndexWorkload(indexModelsOf(plan.seed), this.#hasTrueClocks);
    if (!beginsWhole(plan)) await cluster.orders.split(clusterKeyOf(indexRowsPrefix(usersName)));
    await cluster.run(this.#workload.fill(this.#clients[0] as Client), limitMs);
    this.#regions = new CollectionRegions(context, usersName);
  }

  async disturb({ cluster, isOver, plan }: FaultContext): Promise<void> {
    const workload = this.#workload;
    // The third client never writes, so it learns late that an index was dropped.
    const [first, second, onlooker] = this.#clients as [Client, Client, Client];
    const repeat = async (who: string, meanPauseMs: number, step: (random: Random) => unknown): Promise<void> => {
      const random = cluster.world.random.fork(who);
      while (!isOver() && workload.violation === undefined) {
        await step(random);
        await cluster.clock.timers.sleep(random.fraction() * 2 * meanPauseMs);
      }
    };
    const mortal = (who: string, meanPauseMs: number, act: (client: Client, random: Random) => Promise<void>) =>
      repeat(who, meanPauseMs, (random) => this.#actOrDie(cluster, who, random, act));
    await Promise.all([
      ...[first, second].map((client, at) =>
        repeat(`writer ${at}`, plan.meanPauseMs, (random) => workload.write(client, random)),
      ),
      ...[1, 2].map((at) =>
        mortal(`mortal writer ${at}`, plan.meanPauseMs, (client, random) => workload.write(client, random)),
      ),
      mortal('builder', 200, (client, random) => workload.manage(client, random)),
      repeat('checker', 300, (random) =>
        workload.compare(first, () => cluster.clock.timers.sleep(random.integer(0, 200))),
      ),
      repeat('looker', 400, () => workload.lookUp(second, onlooker)),
      cluster.clock.timers
        .sleep(beginsWhole(plan) ? plan.busyMs / 2 : 0)
        .then(() => repeat('operator', 1_000, () => this.#regions.reshape())),
    ]);
  }

  /** The stores have to finish what the dead builders have left. Then every index is compared once more, and has to pass its own check. */
  async settle({ cluster }: FaultContext): Promise<void> {
    cancelOrders(cluster);
    const client = this.#clients[0] as Client;
    const users = client.collection(usersName, { values: 'bytes' });
    const patience = { timeoutMs: limitMs };
    const finish = async (): Promise<string | undefined> => {
      const endMs = cluster.world.nowMs + limitMs;
      while ((await users.indexes(patience)).some(({ state }) => state === 'building')) {
        if (cluster.world.nowMs > endMs) return `a build is unfinished ${limitMs / 1_000} s after its caller has gone`;
        await cluster.clock.timers.sleep(500);
      }
      await this.#workload.compare(client);
      for (const { name } of await users.indexes(patience)) {
        const { faults } = await users.checkIndex(name, patience);
        for (const fault of faults) {
          // A leader whose clock is far ahead lets the rows of an entry expire before the entry does.
          const mayBeEarly = !this.#hasTrueClocks && fault.type === 'missing';
          const entry = mayBeEarly ? await users.getEntry(fault.key, patience) : undefined;
          if (mayBeEarly && (entry === undefined || entry.expiresAt !== undefined)) continue;
          return `the check of index ${name} finds ${JSON.stringify(faults)}`;
        }
      }
      return undefined;
    };
    const last = this.#workload.violation ?? (await cluster.run(finish(), 4 * limitMs));
    this.counts = {
      ...this.#workload.counts,
      ...this.#regions.counts,
      'dead clients': this.#births - this.#lives.size,
    };
    const complaint = this.#workload.violation ?? last ?? this.#answers.violation;
    if (complaint !== undefined) throw new ViolationError(complaint);
    const lives = [...this.#lives.values()].map((life) => Promise.race([life.client.close(), life.died]));
    await cluster.run(Promise.all([...this.#clients.map((one) => one.close()), ...lives]), limitMs);
  }

  async #actOrDie(
    cluster: TestCluster,
    who: string,
    random: Random,
    act: (client: Client, random: Random) => Promise<void>,
  ): Promise<void> {
    let life = this.#lives.get(who);
    if (life === undefined) {
      this.#births += 1;
      life = new Life(`${who}, life ${this.#births}`, { cluster, timeScale: 0.25, answers: this.#answers });
      this.#lives.set(who, life);
    }
    if (random.fraction() < 0.15) life.dieAfter(random.integer(1, who === 'builder' ? 60 : 12));
    if (await Promise.race([act(life.client, random).then(() => false), life.died.then(() => true)]))
      this.#lives.delete(who);
  }
}
