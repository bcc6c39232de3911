// Trials of promises that faults would excuse. Each runs in a calm cluster, on a queue of its own.
import type { Random } from '@flotilla/runtime';
import type { TestCluster } from '@flotilla/test-harness';
import { type Job, queueCollectionPrefix } from '@flotilla/transaction';
import { ViolationError } from '../violation-error.ts';

const queueName = 'trial';
const leaseMs = 2_000;
/** A worker that has just begun has taken over the jobs of a silent one within this time. */
const takeOverMs = 2 * leaseMs;
/** The bytes of leases that a job may rewrite. A lease that lists all jobs of the trial has twice as many. */
const maxLeaseBytes = 3_000;
const never = () => new Promise<never>(() => {});

/** Plays the short trials, and one of the three long ones. @throws {ViolationError} */
export async function playTrial(cluster: TestCluster): Promise<void> {
  const trial = new Trial(cluster);
  await trial.play();
  await trial.end();
}

class Trial {
  readonly #cluster: TestCluster;
  readonly #random: Random;
  readonly #first;
  readonly #second;

  constructor(cluster: TestCluster) {
    const processOf = (name: string) => {
      const runtime = cluster.world.createRuntime(name);
      const client = cluster.createTransactionClient(name, { runtime });
      return { runtime, client, queue: client.queue<number>(queueName) };
    };
    this.#cluster = cluster;
    this.#random = cluster.world.random.fork('trial');
    this.#first = processOf('first of the trial');
    this.#second = processOf('second of the trial');
  }

  async play(): Promise<void> {
    await this.#handlerReplacesAndCloses();
    await this.#idleWorkersShareNoJob();
    const dice = this.#random.integer(0, 3);
    if (dice === 0) return this.#prefetchedJobsKeepAttempts();
    return dice === 1 ? this.#returnedJobsFillSlots() : this.#longJobsCostOthersNothing();
  }

  async end(): Promise<void> {
    this.#first.runtime.resume();
    await Promise.all([this.#first.client.close(), this.#second.client.close()]);
  }

  /** A job replaces itself, and its second run awaits the close of its worker. */
  async #handlerReplacesAndCloses(): Promise<void> {
    const { queue } = this.#first;
    const options = { id: 'row', ifExists: 'replace' } as const;
    const ended: number[] = [];
    await queue.add(1, options);
    const worker = queue.work(async ({ value }) => {
      await (value === 1 ? queue.add(2, options) : worker.close());
      ended.push(value);
    });
    for (let waits = 0; waits < 40 && ended.length < 2; waits += 1) await this.#sleep(100);
    if (ended.length < 2)
      throw new ViolationError('a job that replaces an active one and closes its worker does not end');
    await worker.close();
    if ((await queue.get('row'))?.state !== 'done')
      throw new ViolationError('a closed worker has given up a finished job');
  }

  /** Both workers hear of each job at the same moment, and try to take it without a read. */
  async #idleWorkersShareNoJob(): Promise<void> {
    const runs: number[] = [];
    const queues = [this.#first, this.#second].map(({ client }) =>
      client.queue<number>(`${queueName} of idle workers`),
    );
    const workers = queues.map((queue) => queue.work(({ value }) => runs.push(value)));
    for (let value = 0; value < 4; value += 1) {
      await this.#sleep(300);
      await queues[0]?.add(value);
    }
    await this.#sleep(300);
    await Promise.all(workers.map((worker) => worker.close()));
    if (new Set(runs).size < runs.length) throw new ViolationError(`idle workers have run the jobs ${runs}`);
  }

  async #prefetchedJobsKeepAttempts(): Promise<void> {
    const last = this.#random.integer(3, 10);
    await this.#add(20);
    await new Promise<void>((resolve) => {
      const handler = ({ value }: Job<number>): unknown => {
        if (value < last) return undefined;
        this.#first.runtime.pause();
        resolve();
        return never();
      };
      this.#first.queue.work(handler, { leaseMs, onError() {} });
    });
    const charged: number[] = [];
    this.#second.queue.work(({ attempt, value }) => value > last && attempt > 1 && charged.push(value));
    await this.#sleep(takeOverMs);
    if (charged.length > 0) throw new ViolationError(`${charged.length} jobs have lost an attempt without a call`);
  }

  async #returnedJobsFillSlots(): Promise<void> {
    const jobs = this.#random.integer(4, 24);
    const options = { concurrency: jobs, attempts: this.#random.integer(1, 3), leaseMs, onError() {} };
    await this.#add(jobs);
    await new Promise<void>((resolve) => {
      this.#first.queue.work(() => {
        resolve();
        return never();
      }, options);
    });
    this.#first.runtime.pause();
    let begun = 0;
    this.#second.queue.work(() => {
      begun += 1;
      return this.#sleep(takeOverMs);
    }, options);
    await this.#sleep(takeOverMs);
    if (begun < jobs) throw new ViolationError(`after one silent worker, ${begun} of ${jobs} slots are in use`);
  }

  async #longJobsCostOthersNothing(): Promise<void> {
    const { client, queue } = this.#first;
    const records = client.collection(queueCollectionPrefix + queueName, { values: 'text' });
    const readLeases = async (): Promise<Map<string, number>> => {
      const sizes = new Map<string, number>();
      for await (const { key, value, version } of records.scan({ prefix: 'lease/' }))
        sizes.set(key + version, value.length);
      return sizes;
    };
    await this.#add(96);
    let isMeasured = false;
    const runLong = async (): Promise<void> => {
      await this.#sleep(3 * leaseMs);
      while (!isMeasured) await this.#sleep(leaseMs);
    };
    queue.work(({ value }) => value < 0 || runLong(), { concurrency: 97, leaseMs, onError() {} });
    await this.#sleep(2 * leaseMs);
    let before = await readLeases();
    // Long jobs move to pages after some writes of their lease, which takes longer on slow disks.
    for (let waits = 0; waits < 5 && before.size < 2; waits += 1) {
      await this.#sleep(leaseMs);
      before = await readLeases();
    }
    await queue.add(-1);
    await this.#sleep(leaseMs / 4);
    let bytes = 0;
    for (const [write, size] of await readLeases()) if (!before.has(write)) bytes += size;
    isMeasured = true;
    if (bytes > maxLeaseBytes)
      throw new ViolationError(`a short job beside long ones rewrites ${bytes} bytes of leases`);
  }

  #add(jobs: number): Promise<string[]> {
    return this.#first.queue.addMany(Array.from({ length: jobs }, (_, value) => ({ value })));
  }

  #sleep(ms: number): Promise<void> {
    return this.#cluster.clock.timers.sleep(ms);
  }
}
