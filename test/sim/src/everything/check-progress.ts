// Contention makes progress: without faults some transaction always commits, each one does in the end, and a rush of N costs about N runs
// more. The check sees only what a program sees: the runs of its closures, and the ends of its calls.
import { collectionPrefix, indexRowsPrefix } from '@flotilla/region';
import type { TestCluster } from '@flotilla/test-harness';
import { clusterKeyOf } from '@flotilla/transaction';
import { oneOf, someOf } from '../draws.ts';
import { ViolationError } from '../violation-error.ts';
import type { Database } from './caller.ts';
import { type RushScene, rushCollection, rushes, rushKeys } from './rushes.ts';
import type { SimulatedStage } from './simulated-stage.ts';
import { streams } from './streams.ts';

/** The default time of a call. */
const patience = { timeoutMs: 10_000 };
/** Less than the lifetime of a lock, and than the longest wait at a store. So a wait that only a timer ends is a violation. */
const longestGapMs = 450;
const limitMs = 120_000;

const plays = { ...rushes, ...streams };

/** Two runs for each transaction, and a few for claims that a split or a late first run has cost. */
function mostRunsOf(transactions: number): number {
  return 2 * transactions + 2 + Math.floor(transactions / 10);
}

/** Plays the rush that the seed draws, in a cluster without faults. Returns what it has counted. @throws {ViolationError} */
export async function checkProgress(cluster: TestCluster, stage: SimulatedStage): Promise<Record<string, number>> {
  const random = cluster.world.random.fork('rush');
  const name = oneOf(random, Object.keys(plays) as (keyof typeof plays)[]);
  const cuts = someOf(random, rushKeys.slice(1), oneOf(random, name === 'keys in any order' ? [1, 2] : [0, 0, 1, 2]));
  const bounds = cuts.map((key): Uint8Array => Buffer.concat([collectionPrefix(rushCollection), Buffer.from(key)]));
  if (name === 'check an index and insert' && random.fraction() < 0.5) bounds.push(indexRowsPrefix(rushCollection));
  for (const bound of bounds) await cluster.orders.split(clusterKeyOf(bound));
  const databases: Database[] = [];
  for (let left = oneOf(random, [1, 2, 3, 3]); left > 0; left -= 1) {
    const { database } = await stage.connect(`rushing client ${left}`);
    // The client learns its routes, and the regions wake.
    await cluster.run(database.collection(rushCollection).count({}, patience), limitMs);
    databases.push(database);
  }
  const busy = await stage.connect('busy client');
  const progress = new Progress(() => stage.nowMs());
  const regions = (): number => cluster.scheduler.regions().length;
  const regionsBefore = regions();
  const scene: RushScene = {
    random,
    timers: stage.timers,
    nowMs: () => stage.nowMs(),
    splits: () => Math.max(0, regions() - regionsBefore),
    busy: { database: busy.database, compute: (forMs) => stage.keepBusy(busy, forMs) },
    callers: oneOf(random, [4, 8, 8, 12, 12, 30]),
    databaseOf: (caller) => databases[caller % databases.length] as Database,
    transact(caller, isolation, body) {
      progress.transactions += 1;
      const counted: typeof body = (tx) => {
        progress.runs += 1;
        return body(tx);
      };
      return progress.follow(scene.databaseOf(caller).transaction(counted, { isolation, ...patience }));
    },
    write: async (call) => void (await progress.follow(call(patience))),
  };
  try {
    await cluster.run(plays[name](scene), limitMs);
    progress.judge();
  } catch (error) {
    const setting = `${progress.transactions} transactions of ${databases.length} clients, ${bounds.length} splits`;
    throw new ViolationError(`progress: in the rush "${name}" (${setting}): ${(error as Error).message}`);
  }
  return { 'transactions in a rush': progress.transactions, 'runs in a rush': progress.runs };
}

/** The runs and the commits of a rush. */
class Progress {
  transactions = 0;
  runs = 0;
  readonly #nowMs: () => number;
  #lastMs: number | undefined;
  #gapMs = 0;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Notes the commit of a call that has just begun. */
  async follow<Result>(call: Promise<Result>): Promise<Result> {
    this.#lastMs ??= this.#nowMs();
    const result = await call;
    this.#gapMs = Math.max(this.#gapMs, this.#nowMs() - this.#lastMs);
    this.#lastMs = this.#nowMs();
    return result;
  }

  /** @throws {ViolationError} */
  judge(): void {
    if (this.#gapMs > longestGapMs) throw new ViolationError(`nothing has committed for ${Math.round(this.#gapMs)} ms`);
    const most = mostRunsOf(this.transactions);
    if (this.runs > most)
      throw new ViolationError(`the transactions have run ${this.runs} times, and ${most} are enough`);
  }
}
