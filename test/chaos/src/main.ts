import { setMaxListeners } from 'node:events';
import { mkdirSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { createSystemRuntime, type Runtime, silentLogger } from '@flotilla/runtime';
import { pairEvents, parseHistory } from '@flotilla/test-harness';
import { archiveUsage, parseArchiveOptions } from './archive/archive-options.ts';
import { runArchive } from './archive/archive-run.ts';
import { runBusy } from './availability/busy-run.ts';
import { busyUsage, parseBusyOptions, parsePartitionsOptions, partitionsUsage } from './availability/options.ts';
import { runPartitions } from './availability/partitions-run.ts';
import { ChaosRun } from './chaos-run.ts';
import { commitSeed } from './commit-seed.ts';
import { everythingUsage, parseEverythingOptions } from './everything/everything-options.ts';
import { runEverything } from './everything/everything-run.ts';
import { reportRun } from './judge/report.ts';
import {
  largeRequestsUsage,
  parseLargeRequestsOptions,
  runLargeRequests,
} from './large-requests/large-requests-run.ts';
import { lifeUsage, parseLifeOptions, runLife } from './life/life-run.ts';
import { type ChaosOptions, parseOptions, usage } from './options.ts';
import { parseSlowStoreOptions, slowStoreUsage } from './slow-store/slow-store-options.ts';
import { runSlowStore } from './slow-store/slow-store-run.ts';
import { findIsolation, isInside, runInside } from './world/isolation.ts';
import { World } from './world/world.ts';

// This process runs everything, or, where the machine lets it, another of this program that is isolated from the machine.

// Nobody has to read what is said: the verdict is the exit code too.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code !== 'EPIPE') throw error;
});

const say = (line: string): void => {
  process.stdout.write(`${line}\n`);
};

const [first, ...others] = process.argv.slice(2);
if (first === 'slow-store') await subcommand(parseSlowStoreOptions(others), slowStoreUsage, runSlowStore);
else if (first === 'partitions') await partitions(others);
else if (first === 'busy') await subcommand(parseBusyOptions(others), busyUsage, runBusy);
else if (first === 'archive') await subcommand(parseArchiveOptions(others), archiveUsage, runArchive);
else if (first === 'everything') await subcommand(parseEverythingOptions(others), everythingUsage, runEverything);
else if (first === 'life') await subcommand(parseLifeOptions(others), lifeUsage, runLife);
else if (first === 'large-requests')
  await subcommand(parseLargeRequestsOptions(others), largeRequestsUsage, runLargeRequests);
else await chaos(process.argv.slice(2));

async function chaos(args: readonly string[]): Promise<void> {
  const parsed = parseOptions(args, {
    seed: commitSeed,
    historyPathOf: (seed) => join(tmpdir(), `flotilla-chaos-${seed}.ndjson`),
  });
  if (parsed.type === 'help') process.stdout.write(usage);
  else if (parsed.type === 'invalid') refuse(parsed.complaints);
  else await start(parsed.options);
}

async function partitions(args: readonly string[]): Promise<void> {
  const options = parsePartitionsOptions(args);
  if (options === 'help' || 'complaint' in options || isInside()) {
    if (isInside()) process.on('message', () => process.exit(130)).on('disconnect', () => process.exit(130));
    await subcommand(options, partitionsUsage, runPartitions);
    // The channel to the process outside would keep this one alive.
    if (isInside()) process.exit();
    return;
  }
  const isolation = findIsolation();
  if ('launcher' in isolation) return runIsolated(isolation.launcher);
  say(`skipped: partitions need network namespaces, and so root: ${isolation.problem}`);
  process.exitCode = 69;
}

/** Runs a subcommand, which has options of its own. */
async function subcommand<Options extends object>(
  options: Options | 'help' | { readonly complaint: string },
  help: string,
  run: (options: Options, runtime: Runtime, say: (line: string) => void) => Promise<boolean>,
): Promise<void> {
  if (options === 'help') {
    process.stdout.write(help);
    return;
  }
  if ('complaint' in options) {
    refuse([options.complaint]);
    return;
  }
  const runtime = createSystemRuntime({ logger: silentLogger });
  // Its end takes the cluster along.
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => process.exit(130));
  process.exitCode = (await run(options, runtime, say)) ? 0 : 1;
}

function refuse(complaints: readonly string[]): void {
  for (const complaint of complaints) process.stderr.write(`chaos: ${complaint}\n`);
  process.stderr.write('(--help lists the options)\n');
  process.exitCode = 64;
}

async function start(options: ChaosOptions): Promise<void> {
  if (isInside()) return runHere(options, undefined);
  const isolation = findIsolation();
  if ('problem' in isolation) return runHere(options, isolation.problem);
  return runIsolated(isolation.launcher);
}

async function runIsolated(launcher: readonly string[]): Promise<void> {
  const child = runInside(launcher);
  // A terminal tells the process inside itself; a signal to this one alone has to be passed on.
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => child.send('stop', () => {}));
  process.exitCode = await new Promise<number>((done) => {
    child.once('error', () => done(70));
    child.once('close', (code) => done(code ?? 70));
  });
}

async function runHere(options: ChaosOptions, isolationProblem: string | undefined): Promise<void> {
  const stopping = new AbortController();
  setMaxListeners(0, stopping.signal);
  const stop = (): void => stopping.abort(new Error('the run was stopped before it had begun'));
  let forcedAfterMs = Number.POSITIVE_INFINITY;
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.on(signal, () => {
      if (performance.now() > forcedAfterMs) process.exit(130);
      forcedAfterMs = Math.min(forcedAfterMs, performance.now() + 1_000);
      stop();
    });
  }
  process.on('message', stop);
  // The process that was to get the verdict is gone.
  process.on('disconnect', () => process.exit(130));
  const world = new World(options.nodes, isolationProblem);
  let isKept = true;
  try {
    const historyPath = resolve(options.historyPath);
    mkdirSync(dirname(historyPath), { recursive: true });
    say(`seed ${options.seed}: the same plan again with --seed ${options.seed} --nodes ${options.nodes}`);
    for (const notice of world.notices) say(`note: ${notice}`);
    const runtime = createSystemRuntime({ logger: silentLogger, seed: options.seed });
    const record = await new ChaosRun({ ...options, historyPath }, runtime, world, stopping.signal, say).run();
    const report = reportRun(record, pairEvents(parseHistory(readFileSync(historyPath, 'utf8'))));
    isKept = options.isKept || report.failed > 0;
    if (isKept) await world.keep();
    for (const line of report.lines) say(line);
    process.exitCode = report.failed === 0 ? 0 : 1;
  } catch (error) {
    isKept = options.isKept || !stopping.signal.aborted;
    say(`the run failed: ${error instanceof Error ? error.stack : String(error)}`);
    say('0 passed, 1 failed');
    process.exitCode = 70;
  } finally {
    world.close(isKept);
    if (isKept) process.stderr.write(`logs and data are kept in ${world.directory}\n`);
    // The channel to the process outside would keep this one alive.
    process.exit();
  }
}
