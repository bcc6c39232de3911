import { setTimeout as sleep } from 'node:timers/promises';
import { createSeededRandom } from '@flotilla/runtime';
import type { TerminalsPlan, TerminalsResult } from '../cluster/message.ts';
import { percentile, Samples } from '../cluster/statistics.ts';
import type { Job } from './job.ts';

/** Each terminal begins its next transaction when the last has ended. The times are those of all transactions, failed ones too. */
export async function runTerminals(
  job: Job,
  { rate, seconds, seed, terminals }: TerminalsPlan,
): Promise<TerminalsResult> {
  const [beganMs, runsBefore] = [performance.now(), job.runs];
  const times = new Samples();
  const failures: string[] = [];
  let begun = 0;
  const work = async (terminal: number): Promise<void> => {
    const random = createSeededRandom(seed).fork(`terminal ${terminal}`);
    while (performance.now() < beganMs + 1_000 * seconds) {
      if (rate !== undefined) await sleep(Math.max(0, beganMs + (1_000 * begun++) / rate - performance.now()));
      const askedMs = performance.now();
      const failure = await job.transact(random, terminal);
      times.add(performance.now() - askedMs);
      if (failure !== undefined) failures.push(failure);
    }
  };
  await Promise.all(Array.from({ length: terminals }, (_, terminal) => work(terminal)));
  const sorted = times.sorted();
  return {
    commits: times.count - failures.length,
    seconds: (performance.now() - beganMs) / 1_000,
    runs: job.runs - runsBefore,
    p50Ms: percentile(sorted, 0.5),
    p99Ms: percentile(sorted, 0.99),
    failures,
  };
}
