import { writeFileSync } from 'node:fs';
import { CoverageReport } from './coverage-report.ts';
import { explore } from './exploration.ts';
import {
  exploreUsage,
  parseExploreOptions,
  parseSimOptions,
  type SimOptions,
  SimOptionsError,
  usage,
} from './options.ts';
import { playSeed } from './play-seed.ts';
import { playSeeds } from './seed-pool.ts';
import { print, printFailure } from './seed-report.ts';
import type { SeedTask } from './seed-thread.ts';

/** Aborts at Ctrl-C. The listeners stay, because npm passes on the signal that the terminal has already sent to both. */
function interruption(): AbortSignal {
  const controller = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM'] as const) process.on(name, () => controller.abort());
  return controller.signal;
}

function* seedsInRange({ from, seeds, profile }: SimOptions): Generator<SeedTask> {
  for (let seed = from; seed < from + seeds; seed += 1) yield { seed, profile };
}

/** Runs the seeds until Ctrl-C, after which the verdict is on those that were played; answers the exit code. */
async function runSeeds(options: SimOptions): Promise<number> {
  const { from, seeds } = options;
  const startedAt = performance.now();
  let virtualMs = 0;
  let operations = 0;
  const played = new Set<number>();
  const failed: number[] = [];
  const coverage = new CoverageReport();
  await playSeeds(seedsInRange(options), options, interruption(), (outcome, task) => {
    virtualMs += outcome.virtualMs;
    operations += outcome.operations;
    played.add(outcome.seed);
    coverage.add(outcome);
    if (outcome.failure !== undefined) {
      failed.push(outcome.seed);
      printFailure(outcome, task, options);
    }
    if (played.size % 25 === 0)
      print(`${played.size} of ${seeds} seeds, ${failed.length} failed, ${speed(virtualMs, startedAt)}`);
  });
  coverage.lines.forEach(print);
  print(`${operations} operations, ${speed(virtualMs, startedAt)}`);
  if (failed.length > 1) print(`failed: ${failed.sort((a, b) => a - b).join(', ')}`);
  const isInterrupted = played.size < seeds;
  if (isInterrupted) print(`interrupted: go on with --from ${firstMissing(played, from)}`);
  print(`${played.size - failed.length} passed, ${failed.length} failed`);
  if (isInterrupted) return 130;
  return failed.length === 0 ? 0 : 1;
}

/** Plays one seed, of which more than the verdict is wanted; answers the exit code. */
async function lookInto(options: SimOptions): Promise<number> {
  const { from: seed, profile, printsTraceHash, historyFile } = options;
  // Whether it can be written is known before the seed is played.
  if (historyFile !== undefined) writeHistory(historyFile, '');
  const outcome = await playSeed(seed, profile, historyFile !== undefined);
  if (printsTraceHash) print(outcome.traceHash);
  if (historyFile !== undefined) {
    writeHistory(historyFile, outcome.history ?? '');
    writeHistory(`${historyFile}.edn`, outcome.elleHistory ?? '');
    print(`what clients did and saw is in ${historyFile}; transactions as Elle reads them in ${historyFile}.edn`);
  }
  if (outcome.failure === undefined) return 0;
  printFailure(outcome, { seed, profile }, options);
  return 1;
}

function writeHistory(file: string, history: string): void {
  try {
    writeFileSync(file, history);
  } catch (error) {
    throw new SimOptionsError(`--history: ${(error as Error).message}`);
  }
}

function firstMissing(played: ReadonlySet<number>, from: number): number {
  let seed = from;
  while (played.has(seed)) seed += 1;
  return seed;
}

function speed(virtualMs: number, startedAt: number): string {
  const wallMs = performance.now() - startedAt;
  const seconds = Math.round(virtualMs / 1_000);
  return `${seconds} simulated seconds in ${(wallMs / 1_000).toFixed(1)} s: ${Math.round(virtualMs / wallMs)} × real time`;
}

function simulate(args: readonly string[]): Promise<number> {
  const options = parseSimOptions(args);
  const isLookedInto = options.printsTraceHash || options.historyFile !== undefined;
  return isLookedInto ? lookInto(options) : runSeeds(options);
}

/** Runs a command, and answers its exit code. */
async function obey(args: readonly string[], help: string, run: () => Promise<number>): Promise<number> {
  try {
    if (!args.includes('--help') && !args.includes('-h')) return await run();
    print(help);
    return 0;
  } catch (error) {
    if (!(error instanceof SimOptionsError)) throw error;
    process.stderr.write(`${error.message}\n${help}\n`);
    return 64;
  }
}

/** `npm run sim`; answers the exit code. */
export function simCommand(args: readonly string[]): Promise<number> {
  return obey(args, usage, () => simulate(args));
}

/** `npm run explore`; answers the exit code. */
export function exploreCommand(args: readonly string[]): Promise<number> {
  return obey(args, exploreUsage, () => explore(parseExploreOptions(args), interruption()));
}
