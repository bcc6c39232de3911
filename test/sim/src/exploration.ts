import type { ExploreOptions } from './options.ts';
import { lowerPriority } from './priority.ts';
import { playSeeds } from './seed-pool.ts';
import { print, printFailure, replayCommand } from './seed-report.ts';
import type { SeedTask } from './seed-thread.ts';

const progressEveryMs = 15_000;

/** One seed of each profile, then the next seed of each, for as long as `hasTime` says so. */
export function* seedsInRounds(profiles: readonly string[], from: number, hasTime: () => boolean): Generator<SeedTask> {
  for (let seed = from; ; seed += 1) {
    for (const profile of profiles) {
      yield { seed, profile };
      if (!hasTime()) return;
    }
  }
}

/**
 * Plays seeds of the profiles in turn until the time is over or `signal` aborts; answers the exit code. The seeds that are under way
 * when the time is over are played to their end, so that one which hangs is still reported.
 */
export async function explore(options: ExploreOptions, signal: AbortSignal): Promise<number> {
  const { profiles, from, minutes, seeds, jobs, nice } = options;
  lowerPriority(nice);
  const startedAt = performance.now();
  const elapsedMs = (): number => performance.now() - startedAt;
  const totalMs = minutes * 60_000;
  const played = new Map(profiles.map((profile) => [profile, 0]));
  const failed: SeedTask[] = [];
  let passed = 0;
  const extent = seeds === undefined ? clock(totalMs) : `${seeds} rounds`;
  print(`exploring for ${extent} from seed ${from}; profiles: ${profiles.length}, threads: ${jobs}`);
  const progress = setInterval(
    () => print(`${clock(elapsedMs())} of ${extent}: ${passed + failed.length} seeds, ${failed.length} failed`),
    progressEveryMs,
  );
  const tasks = seedsInRounds(profiles, from, () => seeds !== undefined || elapsedMs() < totalMs).take(
    (seeds ?? Number.POSITIVE_INFINITY) * profiles.length,
  );
  await playSeeds(tasks, options, signal, (outcome, task) => {
    played.set(task.profile, (played.get(task.profile) ?? 0) + 1);
    if (outcome.failure === undefined) passed += 1;
    else failed.push(task);
    printFailure(outcome, task, options);
  }).finally(() => clearInterval(progress));

  if (signal.aborted) print(`interrupted after ${clock(elapsedMs())}`);
  print(`seeds played: ${[...played].map(([profile, seeds]) => `${profile} ${seeds}`).join(', ')}`);
  if (failed.length > 0) print('repeat the failures with:');
  for (const task of failed) print(`  ${replayCommand(task, options)}`);
  print(`${passed} passed, ${failed.length} failed`);
  if (failed.length > 0) return 1;
  return signal.aborted ? 130 : 0;
}

/** Minutes and seconds, such as `2:05`. */
function clock(ms: number): string {
  const seconds = Math.round(ms / 1_000);
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`;
}
