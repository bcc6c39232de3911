import { defaultSeedSeconds } from './options.ts';
import { describeSeed } from './play-seed.ts';
import type { PoolOptions } from './seed-pool.ts';
import type { SeedTask } from './seed-thread.ts';
import type { SimulationOutcome } from './simulation.ts';

/** The command that plays a seed again, under the same limit of time. */
export function replayCommand({ seed, profile }: SeedTask, { seedSeconds }: PoolOptions): string {
  const limit = seedSeconds === defaultSeedSeconds ? '' : ` --seed-seconds ${seedSeconds}`;
  return `npm run sim -- --seed ${seed} --profile ${profile}${limit}`;
}

/** Prints the plan of a seed that has failed, the end of its trace, the violated check, and the command that replays it. */
export function printFailure(outcome: SimulationOutcome, task: SeedTask, options: PoolOptions): void {
  const { failure, limits, traceHash } = outcome;
  if (failure === undefined) return;
  print(`seed ${task.seed} failed: ${planOf(task)}`);
  if (limits !== undefined) print(`limits that are not at their defaults: ${limits}`);
  for (const line of failure.tail) print(`  ${line}`);
  print(failure.message);
  print(`trace hash ${traceHash}; replay with: ${replayCommand(task, options)}`);
}

/** Drawing the plan may be what the seed has crashed in. */
function planOf({ seed, profile }: SeedTask): string {
  try {
    return describeSeed(seed, profile);
  } catch {
    return 'its plan cannot be drawn';
  }
}

/** Writes a line to the standard output. */
export function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
