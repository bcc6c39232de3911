import { writeFileSync } from 'node:fs';
import { CoverageReport } from './coverage-report.ts';
import { parseSimOptions, type SimOptions, SimOptionsError, usage } from './options.ts';
import { describeSeed, playSeed } from './play-seed.ts';
import { playSeeds } from './seed-pool.ts';
import type { SimulationOutcome } from './simulation.ts';

/** Runs the seeds until Ctrl-C, after which the verdict is on those that were played; answers the exit code. */
async function runSeeds(options: SimOptions): Promise<number> {
  const { from, seeds, profile } = options;
  const startedAt = performance.now();
  let virtualMs = 0;
  let operations = 0;
  const played = new Set<number>();
  const failed: number[] = [];
  const coverage = new CoverageReport();
  const interruption = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM'] as const) process.once(name, () => interruption.abort());
  await playSeeds(options, interruption.signal, (outcome) => {
    virtualMs += outcome.virtualMs;
    operations += outcome.operations;
    played.add(outcome.seed);
    coverage.add(outcome);
    if (outcome.failure !== undefined) {
      failed.push(outcome.seed);
      printFailure(outcome, profile);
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
async function lookInto({ from: seed, profile, printsTraceHash, historyFile }: SimOptions): Promise<number> {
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
  printFailure(outcome, profile);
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

function printFailure({ seed, failure, limits, traceHash }: SimulationOutcome, profile: string): void {
  if (failure === undefined) return;
  print(`seed ${seed} failed: ${describeSeed(seed, profile)}`);
  if (limits !== undefined) print(`limits that are not at their defaults: ${limits}`);
  for (const line of failure.tail) print(`  ${line}`);
  print(failure.message);
  print(`trace hash ${traceHash}; replay with: npm run sim -- --seed ${seed} --profile ${profile}`);
}

function speed(virtualMs: number, startedAt: number): string {
  const wallMs = performance.now() - startedAt;
  const seconds = Math.round(virtualMs / 1_000);
  return `${seconds} simulated seconds in ${(wallMs / 1_000).toFixed(1)} s: ${Math.round(virtualMs / wallMs)} × real time`;
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

try {
  const options = parseSimOptions(process.argv.slice(2));
  const isLookedInto = options.printsTraceHash || options.historyFile !== undefined;
  process.exitCode = await (isLookedInto ? lookInto(options) : runSeeds(options));
} catch (error) {
  if (!(error instanceof SimOptionsError)) throw error;
  process.stderr.write(`${error.message}\n${usage}\n`);
  process.exitCode = 64;
}
