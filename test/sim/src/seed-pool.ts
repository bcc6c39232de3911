import { Worker } from 'node:worker_threads';
import type { SeedTask } from './seed-thread.ts';
import type { SimulationOutcome } from './simulation.ts';

/** Which seeds to play, and how many at a time. */
export interface SeedRange {
  readonly from: number;
  readonly seeds: number;
  readonly profile: string;
  readonly jobs: number;
}

/**
 * Plays seeds on threads, each thread one at a time; hears of outcomes as they come. Once `signal` aborts, those under way are
 * given up. @throws what a thread dies of.
 */
export async function playSeeds(
  { from, seeds, profile, jobs }: SeedRange,
  signal: AbortSignal,
  onOutcome: (outcome: SimulationOutcome) => void,
): Promise<void> {
  let next = from;
  const takeNext = (): SeedTask | undefined => {
    if (next >= from + seeds) return undefined;
    next += 1;
    return { seed: next - 1, profile };
  };
  const threads = Array.from({ length: Math.min(jobs, seeds) }, () => runThread(takeNext, signal, onOutcome));
  await Promise.all(threads);
}

async function runThread(
  takeNext: () => SeedTask | undefined,
  signal: AbortSignal,
  onOutcome: (outcome: SimulationOutcome) => void,
): Promise<void> {
  const worker = new Worker(new URL('./seed-thread.js', import.meta.url), { execArgv: [] });
  try {
    await new Promise<void>((resolve, reject) => {
      let task: SeedTask | undefined;
      const goOn = (): void => {
        task = takeNext();
        if (task === undefined) resolve();
        else worker.postMessage(task);
      };
      signal.addEventListener('abort', () => resolve(), { once: true });
      worker.on('error', reject);
      worker.on('exit', () => reject(new Error(`seed ${task?.seed} waits for ever while simulated time stands still`)));
      worker.on('message', (outcome: SimulationOutcome) => {
        onOutcome(outcome);
        goOn();
      });
      goOn();
    });
  } finally {
    await worker.terminate();
  }
}
