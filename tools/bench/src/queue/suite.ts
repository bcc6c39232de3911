import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { UsageError } from '../cluster/options.ts';
import { median } from '../cluster/statistics.ts';
import { runInWorkshop } from '../cluster/workshop-run.ts';
import { installPeers } from '../install-peers.ts';
import { wholeNumbers } from '../whole-numbers.ts';
import { type BenchQueue, connectOwn, maxWorkers, openOwn, startBullMq } from './systems.ts';

/** The options of the queue suite, for `--help`. */
export const queueUsage = `options of the queue suite:
  --rounds N     rounds of each row (default: 3)
  --jobs N       jobs of one round; a tenth where each job waits for a sync or a timer (default: 20000)
  --aged N       jobs that pass through one queue, to compare the last with the first (default: 1000000)
  --peers DIR    a project that has bullmq and ioredis, or "none" (default: npm installs them for the run)`;

interface Options {
  readonly rounds: number;
  readonly jobs: number;
  readonly aged: number;
  readonly peers: string | undefined;
}

interface Cost {
  /** Jobs a second. */
  readonly rate: number;
  /** CPU time of this process and the server for a job. */
  readonly cpuUs: number;
}

interface Row {
  readonly title: string;
  readonly isSlow?: boolean;
  readonly measure: (queue: BenchQueue, jobs: number) => Promise<Cost>;
}

const peerVersions = { bullmq: '6.9.14', ioredis: '6.2.0' };
const jobsPerCall = 1_000;
const ageSteps = 10;

const adding = (title: string, add: (queue: BenchQueue, jobs: number) => Promise<unknown>): Row => ({
  title,
  async measure(queue, jobs) {
    const cost = await costOf(queue, jobs, () => add(queue, jobs));
    await drain(queue, jobs, 1, 64);
    return cost;
  },
});

const working = (title: string, workers: number, concurrency: number, jobMs = 0, add = fill): Row => ({
  title,
  async measure(queue, jobs) {
    await add(queue, jobs);
    return costOf(queue, jobs, () => drain(queue, jobs, workers, concurrency, jobMs));
  },
});

const rows: readonly Row[] = [
  adding('addMany', fill),
  adding('add, 100 callers', (queue, jobs) => addEach(queue, jobs, 100)),
  { ...adding('add, 1 caller', addInTurn), isSlow: true },
  { ...working('1 worker, 1 job at once', 1, 1), isSlow: true },
  working('1 worker, 8 jobs at once', 1, 8),
  working('1 worker, 64 jobs at once', 1, 64),
  { ...working('1 worker, 64 jobs at once, added one by one', 1, 64, 0, addInTurn), isSlow: true },
  working(`${maxWorkers} workers, 8 jobs each`, maxWorkers, 8),
  { ...working(`${maxWorkers} workers, 8 jobs of 20 ms each`, maxWorkers, 8, 20), isSlow: true },
];

/**
 * Measures a queue under `open` and `connect` beside BullMQ, and then what a job costs as the queue ages.
 *
 * @throws {UsageError} for arguments that it does not know.
 */
export async function runQueueSuite(print: (line: string) => void, args: readonly string[]): Promise<void> {
  const options = optionsOf(args);
  await runInWorkshop(async (parts) => {
    const { note, workshop } = parts;
    const project = options.peers ?? installPeers(parts, peerVersions);
    const queues: BenchQueue[] = [];
    try {
      const peer = project === 'none' ? undefined : await startBullMq(workshop, resolve(project));
      if (peer !== undefined) queues.push(peer);
      else if (project !== 'none') note('BullMQ is left out, because redis-server is not on the PATH');
      queues.push(await openOwn(workshop, 'own'));
      queues.push(await connectOwn(workshop));
      for (const row of rows) print(await compare(row, queues, peer, options));
    } finally {
      for (const queue of queues) await queue.close();
    }
    const aging = await openOwn(workshop, 'aging');
    await age(aging, options, print).finally(() => aging.close());
  });
}

async function compare(
  row: Row,
  queues: BenchQueue[],
  peer: BenchQueue | undefined,
  options: Options,
): Promise<string> {
  const jobs = row.isSlow === true ? Math.ceil(options.jobs / 10) : options.jobs;
  const costs = new Map(queues.map((queue) => [queue, [] as Cost[]]));
  for (let round = 0; round < options.rounds; round += 1) {
    for (const [queue, own] of costs) own.push(await row.measure(queue, jobs));
  }
  const rivals = peer && costs.get(peer);
  const figures = [...costs].map(([{ name }, own]) => {
    const [rate, cpuUs] = [median(own.map((one) => one.rate)), median(own.map((one) => one.cpuUs))];
    const ratios = rivals === own ? undefined : rivals?.map((rival, round) => (own[round] as Cost).rate / rival.rate);
    const ratio = ratios === undefined ? '' : `, ${median(ratios).toFixed(2)} ×`;
    return `${name} ${Math.round(rate)}/s (${Math.round(cpuUs)} µs${ratio})`;
  });
  return `${row.title}: ${figures.join(', ')}`;
}

async function age(queue: BenchQueue, options: Options, print: (line: string) => void): Promise<void> {
  const jobs = Math.ceil(options.aged / ageSteps);
  for (let step = 1; step <= ageSteps; step += 1) {
    let countsMs = 0;
    const { cpuUs, rate } = await costOf(queue, jobs, async () => {
      await fill(queue, jobs);
      const beganMs = performance.now();
      await queue.counts();
      countsMs = performance.now() - beganMs;
      await drain(queue, jobs, 1, 8);
    });
    const cost = `${Math.round(rate)}/s (${Math.round(cpuUs)} µs), counts() in ${countsMs.toFixed(1)} ms`;
    print(`added and done, up to job ${step * jobs}: ${cost}`);
  }
}

async function costOf({ server }: BenchQueue, jobs: number, work: () => Promise<unknown>): Promise<Cost> {
  const cpuUs = (): number => {
    const { system, user } = process.cpuUsage();
    return system + user + 1e6 * (server?.usage?.cpuSeconds ?? 0);
  };
  const [beganMs, beganUs] = [performance.now(), cpuUs()];
  await work();
  return { rate: (1_000 * jobs) / (performance.now() - beganMs), cpuUs: (cpuUs() - beganUs) / jobs };
}

async function fill(queue: BenchQueue, jobs: number): Promise<void> {
  for (let left = jobs; left > 0; left -= jobsPerCall) await queue.addMany(Math.min(left, jobsPerCall));
}

async function addInTurn(queue: BenchQueue, jobs: number): Promise<void> {
  await addEach(queue, jobs, 1);
}

function addEach(queue: BenchQueue, jobs: number, callers: number): Promise<unknown> {
  let left = jobs;
  const call = async (): Promise<void> => {
    while (left-- > 0) await queue.add();
  };
  return Promise.all(Array.from({ length: callers }, call));
}

/** Resolves when the workers have run so many jobs, and have recorded that. */
async function drain(queue: BenchQueue, jobs: number, workers: number, concurrency: number, jobMs = 0): Promise<void> {
  let left = jobs;
  let end = (): void => {};
  const ended = new Promise<void>((done) => {
    end = done;
  });
  const handler = async (): Promise<void> => {
    if (jobMs > 0) await sleep(jobMs);
    if (--left === 0) end();
  };
  const running = Array.from({ length: workers }, (_, number) => queue.work(handler, concurrency, number));
  await ended;
  await Promise.all(running.map((worker) => worker.close()));
  if (left < 0) throw new Error(`${queue.name} has run ${-left} jobs twice`);
}

function optionsOf(args: readonly string[]): Options {
  try {
    const text = { type: 'string' } as const;
    const { values } = parseArgs({ args: [...args], options: { rounds: text, jobs: text, aged: text, peers: text } });
    const { aged = 1_000_000, jobs = 20_000, peers, rounds = 3 } = values;
    return { ...wholeNumbers({ rounds, jobs, aged }), peers };
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}
