import type { TestCluster } from '@flotilla/test-harness';
import { ViolationError } from '../violation-error.ts';
import type { RestartingOracle } from './restarting-oracle.ts';

/** A job that has not run this long after the last time is lost. */
const patienceMs = 30_000;

/**
 * Lets the timestamps leap as a restore does, between jobs with dates and delays. Each job has to run, and none before its time. A leap ends all
 * leases, so the trial comes last, in a calm cluster.
 *
 * @throws {ViolationError}
 */
export async function playLeapTrial(cluster: TestCluster, oracle: RestartingOracle): Promise<void> {
  const { clock, timers } = cluster.clock;
  const random = cluster.world.random.fork('leap trial');
  const client = cluster.createTransactionClient('client of the leap trial');
  const queue = client.queue<number>('leap');
  const dueMs: number[] = [];
  const ranMs = new Map<number, number>();
  for (let leaps = random.integer(1, 3); leaps >= 0; leaps -= 1) {
    for (const isDate of [true, false]) {
      const delayMs = random.integer(1_000, 5_000);
      const atMs = Math.floor(clock.wallMs()) + delayMs;
      await queue.add(dueMs.push(atMs) - 1, isDate ? { at: new Date(atMs) } : { delayMs });
    }
    if (leaps > 0) await oracle.leap(random.integer(1_000, 70_000));
  }
  const worker = queue.work(({ value }) => void ranMs.set(value, ranMs.get(value) ?? clock.wallMs()));
  while (ranMs.size < dueMs.length && clock.wallMs() < Math.max(...dueMs) + patienceMs) await timers.sleep(500);
  await worker.close();
  await client.close();
  for (const [job, atMs] of dueMs.entries()) {
    const earlyMs = atMs - (ranMs.get(job) ?? Number.NaN);
    if (Number.isNaN(earlyMs)) throw new ViolationError(`after a leap of the timestamps, job ${job} has not run`);
    if (earlyMs > 1) throw new ViolationError(`after a leap of the timestamps, job ${job} ran ${earlyMs} ms early`);
  }
}
