import { cancelOrders, type TestCluster } from '@flotilla/test-harness';
import { type QueueWorker, queueCollectionPrefix, type RunningJob, type WorkOptions } from '@flotilla/transaction';
import { CollectionRegions } from '../collections/collection-regions.ts';
import { drawCollectionsPlan } from '../collections/collection-simulation.ts';
import type { FaultContext } from '../fault-context.ts';
import { drawPlan, type SimulationPlan } from '../plan.ts';
import { type SimulationExtension, type SimulationOutcome, simulate } from '../simulation.ts';
import { TxnAnswers } from '../txn-answers.ts';
import { Life } from '../txn-life.ts';
import { ViolationError } from '../violation-error.ts';
import { backoffMs, farMs, JobLedger, type Task, timeoutMs } from './job-ledger.ts';
import { JobProducer, queueName } from './job-producer.ts';
import { playLeapTrial } from './leap-trial.ts';
import { playTrial } from './queue-trials.ts';
import { RestartingOracle } from './restarting-oracle.ts';
import { TaskWorker, tickCron, tickTask } from './task-worker.ts';

const collectionName = queueCollectionPrefix + queueName;
/** Workers race for so many occurrences by a lock. */
const crowdOfSchedules = ['tick', 'tack', 'teck', 'tock', 'tuck', 'tyck'];
const limitMs = 240_000;
/** Workers go on standing still for this long after the other faults. Where scans take a request for each key, that keeps costing them their leases. */
const standstillsMs = 15_000;
/** Two workers that race for a job may lock, undo and commit with this many syncs in a row. Some seeds have slow disks to their end. */
const syncsOfRace = 10;

/** The plan of a seed of the profile `queues`. */
export function drawQueuesPlan(seed: number): SimulationPlan {
  return drawCollectionsPlan(seed, drawPlan(seed, 'queues', [], 1));
}

/** Plays one seed of the profile `queues`. */
export async function simulateQueues(seed: number): Promise<SimulationOutcome> {
  const users = new QueueUsers();
  return { ...(await simulate(drawQueuesPlan(seed), { extension: users })), counts: users.counts };
}

/** Two producers, and three workers with wrong clocks that die, stand still, close, and are blocked and killed by jobs. */
class QueueUsers implements SimulationExtension {
  counts: Record<string, number> = {};
  readonly #answers = new TxnAnswers();
  readonly #workers = new Map<Life, QueueWorker>();
  readonly #closed = new Set<Life>();
  #cluster!: TestCluster;
  #ledger!: JobLedger;
  #producers!: readonly [JobProducer, JobProducer];
  #regions!: CollectionRegions;
  #oracle!: RestartingOracle;
  #settings!: WorkOptions<Task> & { readonly attempts: number };
  #schedules: readonly string[] = [];
  #beganMs = 0;
  #lives = 0;
  #isEnding = false;

  async prepare(context: FaultContext): Promise<void> {
    const { cluster } = context;
    const { world } = cluster;
    const options = { config: { timeoutMs: 3_000, requestTimeoutMs: 2_000 }, routing: { retryMaxMs: 500 } };
    const producer = (name: string) =>
      new JobProducer(
        name,
        cluster.createTransactionClient(name, options),
        this.#ledger,
        world.random.fork(name),
        cluster.clock.clock,
      );
    const random = world.random.fork('settings of the queue');
    const rate = random.fraction() < 0.3 ? { jobs: 30, perMs: 500 } : undefined;
    this.#settings = { attempts: random.integer(1, 4), leaseMs: 2_000, backoffMs, timeoutMs, rate };
    this.#oracle = await cluster.run(RestartingOracle.takeOver(context));
    this.#cluster = cluster;
    this.#beganMs = world.nowMs;
    this.#regions = new CollectionRegions(context, collectionName);
    this.#ledger = new JobLedger(() => world.nowMs, rate);
    this.#producers = [producer('shop'), producer('office')];
    this.#schedules = random.fraction() < 0.25 ? crowdOfSchedules : ['tick'];
    for (const name of this.#schedules)
      await cluster.run(this.#producers[0].queue.schedule(name, { cron: tickCron }, { ...tickTask, padding: name }));
    for (let count = 0; count < 3; count += 1) this.#beginLife();
  }

  async disturb({ cluster, isOver, plan }: FaultContext): Promise<void> {
    const random = cluster.world.random.fork('queue users');
    const repeat = async (meanPauseMs: number, step: () => unknown): Promise<void> => {
      while (!isOver()) {
        await step();
        await cluster.clock.timers.sleep(random.fraction() * 2 * meanPauseMs);
      }
    };
    await Promise.all([
      ...this.#producers.map((producer) => repeat(plan.meanPauseMs, () => producer.act())),
      repeat(3_000, () => this.#oracle.restartRapidly()),
      repeat(4_000, () => void this.#close([...this.#workers.keys()][random.integer(0, 3)])),
      repeat(600, () => this.#regions.reshape()),
      repeat(2_500, () => [...this.#workers.keys()][random.integer(0, 3)]?.dieAfter(random.integer(1, 12))),
    ]);
  }

  async settle({ cluster, plan }: FaultContext): Promise<void> {
    cancelOrders(cluster);
    await cluster.run(this.#finish(plan), 3 * limitMs);
    this.counts = {
      ...this.#ledger.counts,
      'dead workers': this.#lives - 3,
      'restarts of the oracle': this.#oracle.restarts,
      ...this.#regions.counts,
    };
  }

  async #finish(plan: SimulationPlan): Promise<void> {
    const [producer, other] = this.#producers;
    for (const name of this.#schedules) await this.#stopSchedule(name);
    await this.#untilDrained();
    this.#isEnding = true;
    await Promise.all([...this.#workers].map(([life, worker]) => Promise.race([worker.close(), life.died])));
    await this.#tryCalmWorkers(Math.max(2_000, syncsOfRace * plan.syncMs.max));
    this.#ledger.judge(await producer.queue.failed(), this.#settings.attempts, this.#beganMs);
    await this.#checkRecords();
    this.#throwComplaint();
    await playTrial(this.#cluster);
    await Promise.all([producer.client.close(), other.client.close()]);
    await playLeapTrial(this.#cluster, this.#oracle);
  }

  /** Without faults, idle workers begin a new job at once, and a job that outlasts many leases runs once. */
  async #tryCalmWorkers(wakeMs: number): Promise<void> {
    const { timers } = this.#cluster.clock;
    const runs: RunningJob<Task>[] = [];
    const workers = this.#producers.map(({ queue }) => {
      const tasks = new TaskWorker(this.#ledger, timers);
      const handler = (job: RunningJob<Task>): Promise<void> => {
        runs.push(job);
        return tasks.handle(job);
      };
      return queue.work(handler, { ...this.#settings, leaseMs: 5_000, timeoutMs: undefined, onError: tasks.hear });
    });
    await timers.sleep(3_000);
    const id = await this.#producers[0].addPlain(7_000);
    await timers.sleep(wakeMs);
    if (!runs.some((job) => job.id === id))
      throw new ViolationError(`idle workers have not begun a new job within ${wakeMs} ms`);
    await this.#untilDrained();
    await Promise.all(workers.map((worker) => worker.close()));
    if (runs.some((job) => job.id === id && job.attempt > 1))
      throw new ViolationError('a living worker has lost its lease');
  }

  /** The schedule has to add a job once the faults are over. A dead worker's locks may still fail a call. */
  async #stopSchedule(name: string): Promise<void> {
    const { clock, world } = this.#cluster;
    const ticks = this.#ledger.occurrencesOf(name);
    for (const endMs = world.nowMs + limitMs; world.nowMs < endMs; await clock.timers.sleep(1_000)) {
      this.#throwComplaint();
      if (world.nowMs > endMs - limitMs + standstillsMs)
        for (const life of this.#workers.keys()) life.mayStandStill = false;
      if (this.#ledger.occurrencesOf(name) === ticks) continue;
      if ((await this.#producers[0].queue.unschedule(name).catch(() => undefined)) !== undefined) return;
    }
    throw new ViolationError('the schedule adds no more jobs');
  }

  /** Goes by the records, since the counts are under test. */
  async #untilDrained(): Promise<void> {
    const { clock, world } = this.#cluster;
    for (const endMs = world.nowMs + limitMs; ; await clock.timers.sleep(1_000)) {
      this.#throwComplaint();
      if (world.nowMs > endMs - limitMs + standstillsMs)
        for (const life of this.#workers.keys()) life.mayStandStill = false;
      const keys = await this.#keys().catch(() => undefined);
      const soon = `due/${(BigInt(clock.clock.wallMs() + farMs / 2) << 18n).toString(16).padStart(16, '0')}`;
      const left = keys?.filter((key) => key.startsWith('lease/') || (key.startsWith('due/') && key < soon));
      if (left?.length === 0) return;
      if (world.nowMs > endMs) throw new ViolationError(`the workers do not finish the queue: ${left?.slice(0, 3)}`);
    }
  }

  /** The counts agree with the records, and jobs that are gone have left no values behind. */
  async #checkRecords(): Promise<void> {
    const [keys, counts] = [await this.#keys(), await this.#producers[0].queue.counts()];
    const idsIn = (...kinds: string[]) =>
      keys.filter((key) => kinds.includes(key.split('/')[0] as string)).map((key) => key.split('/').at(-1));
    const expected = { waiting: 0, delayed: idsIn('due').length, active: 0, failed: idsIn('failed').length };
    if (JSON.stringify(counts) !== JSON.stringify(expected)) {
      throw new ViolationError(`the counts are ${JSON.stringify(counts)}, the records ${JSON.stringify(expected)}`);
    }
    const orphan = idsIn('job', 'bundle').find((id) => !idsIn('due', 'failed').includes(id));
    if (orphan !== undefined) throw new ViolationError(`the value of job ${orphan} was left behind`);
  }

  async #keys(): Promise<string[]> {
    const keys: string[] = [];
    for await (const key of this.#producers[0].client.collection(collectionName).keys()) keys.push(key);
    return keys;
  }

  #throwComplaint(): void {
    const complaint = this.#ledger.complaints[0] ?? this.#answers.violation;
    if (complaint !== undefined) throw new ViolationError(complaint);
  }

  #beginLife(): void {
    this.#lives += 1;
    const name = `worker ${this.#lives}`;
    const random = this.#cluster.world.random.fork(`settings of ${name}`);
    const life = new Life(name, { cluster: this.#cluster, timeScale: 1, answers: this.#answers });
    life.runtime.clock.jumpWall(random.integer(-2 * farMs, 2 * farMs));
    const tasks = new TaskWorker(this.#ledger, life.runtime.timers, {
      runtime: life.runtime,
      worldTimers: this.#cluster.clock.timers,
      die: () => life.die(),
      close: () => this.#close(life),
      isDead: () => life.isDead && !this.#closed.has(life),
    });
    const concurrency = random.fraction() < 0.4 ? 40 : random.integer(1, 9);
    const options = { ...this.#settings, concurrency, onError: tasks.hear };
    this.#workers.set(
      life,
      life.client.queue<Task>(queueName).work((job) => tasks.handle(job), options),
    );
    void life.died.then(() => {
      this.#workers.delete(life);
      if (!this.#isEnding) this.#beginLife();
    });
  }

  /** Closes a worker and its client, whose last step reports unrecorded jobs, and then ends the process. A handler may await the call. */
  #close(life: Life | undefined): Promise<void> {
    const worker = life && this.#workers.get(life);
    if (life === undefined || worker === undefined) return Promise.resolve();
    void life.client.close().then(() => {
      if (!life.isDead) this.#closed.add(life);
      life.die();
    });
    return Promise.race([worker.close(), life.died]);
  }
}
