import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { connect, open } from 'flotilla';
import { startFlotilla } from '../cluster/flotilla-cluster.ts';
import { UsageError } from '../cluster/options.ts';
import { readMainThreadCpuSeconds, readProcessUsage } from '../cluster/process-usage.ts';
import { median } from '../cluster/statistics.ts';
import type { ClusterBenchParts } from '../cluster/system.ts';
import { runInWorkshop } from '../cluster/workshop-run.ts';
import { wholeNumbers } from '../whole-numbers.ts';
import { type Job, jobsOf, type Rows, rowsPerBatch } from './jobs.ts';

/** The options of the rows suite, for `--help`. */
export const rowsUsage = `options of the rows suite:
  --rows N,...     the sizes of the collection, each a multiple of ${rowsPerBatch} (default: 300000,3000000)
  --systems A,...  of open and nodes (default: both)
  --rounds N       rounds of each job that only reads (default: 3)
  --until TITLE    the last job, such as "read all" (default: all jobs)`;

interface Options {
  readonly sizes: readonly number[];
  readonly systems: readonly System[];
  readonly rounds: number;
  readonly until: string | undefined;
}

/** A database, and the processes of its stores. */
interface Opened extends AsyncDisposable {
  readonly db: Rows;
  readonly pids: readonly number[];
}

/** Starts each form of Flotilla. */
export const openers = { open: openEmbedded, nodes: openNodes };
type System = keyof typeof openers;

/** The stores are quiet when they have used less than this share of a core for `quietMs`. */
const quietShare = 0.15;
const quietMs = 500;
const maxQuietWaitMs = 60_000;

/**
 * Measures the jobs that pass many rows, under `open()` and on three nodes. Every answer is checked.
 *
 * @throws {UsageError} for arguments that it does not know.
 */
export async function runRowsSuite(print: (line: string) => void, args: readonly string[]): Promise<void> {
  const { rounds, sizes, systems, until } = optionsOf(args);
  for (const rows of sizes) {
    for (const system of systems) {
      await runInWorkshop(async (parts) => {
        await using opened = await openers[system](parts);
        for (const job of jobsOf(rows)) {
          print(`${system}, ${rows} rows, ${job.title}: ${await measure(job, opened, job.isRead ? rounds : 1)}`);
          if (job.title === until) return;
        }
      });
    }
  }
}

async function openEmbedded({ workshop }: ClusterBenchParts): Promise<Opened> {
  const db = await open(workshop.directoryOf('open'));
  return { db, pids: [process.pid], [Symbol.asyncDispose]: () => db.close() };
}

async function openNodes({ timers, workshop }: ClusterBenchParts): Promise<Opened> {
  const { addresses, processes } = await startFlotilla(workshop, timers, { profileDirectory: undefined });
  const db = await connect([...addresses]);
  return { db, pids: processes.flatMap(({ pid }) => pid ?? []), [Symbol.asyncDispose]: () => db.close() };
}

/** The median time, and the CPU time of the stores' processes with the share of their serving threads. */
async function measure({ answer, run, title }: Job, { db, pids }: Opened, rounds: number): Promise<string> {
  await untilQuiet(pids);
  const times: number[] = [];
  const before = cpuOf(pids);
  for (let round = 0; round < rounds; round += 1) {
    const beganMs = performance.now();
    const given = await run(db);
    times.push(performance.now() - beganMs);
    if (answer !== undefined && given !== answer) throw new Error(`${title}: the answer is ${given}, not ${answer}`);
  }
  const after = cpuOf(pids);
  const [allMs, servingMs] = [after.allMs - before.allMs, after.servingMs - before.servingMs];
  const time = `${Math.round(median(times))} ms`;
  if (allMs === 0) return time;
  return `${time}; ${Math.round(allMs / rounds)} ms of CPU, ${Math.round((100 * servingMs) / allMs)} % on the serving thread`;
}

/** Zeros where there is no `/proc`. */
function cpuOf(pids: readonly number[]): { readonly allMs: number; readonly servingMs: number } {
  const sumOf = (secondsOf: (pid: number) => number | undefined): number =>
    pids.reduce((sum, pid) => sum + 1_000 * (secondsOf(pid) ?? 0), 0);
  return { allMs: sumOf((pid) => readProcessUsage(pid)?.cpuSeconds), servingMs: sumOf(readMainThreadCpuSeconds) };
}

/** Lets the compactions of one job end before the next one is measured. */
export async function untilQuiet(pids: readonly number[]): Promise<void> {
  for (let waitedMs = 0; waitedMs < maxQuietWaitMs; waitedMs += quietMs) {
    const before = cpuOf(pids).allMs;
    await sleep(quietMs);
    if (cpuOf(pids).allMs - before < quietShare * quietMs * pids.length) return;
  }
}

function optionsOf(args: readonly string[]): Options {
  try {
    const text = { type: 'string' } as const;
    const { values } = parseArgs({
      args: [...args],
      options: { rows: text, systems: text, rounds: text, until: text },
    });
    const { rounds = 3, rows = '300000,3000000', systems = 'open,nodes', until } = values;
    const sizes = rows.split(',').map((size) => wholeNumbers({ rows: size }).rows);
    if (sizes.some((size) => size % rowsPerBatch !== 0)) throw new Error(`--rows needs multiples of ${rowsPerBatch}`);
    const named = systems.split(',');
    if (!named.every((name) => Object.hasOwn(openers, name))) throw new Error('--systems takes open and nodes');
    if (until !== undefined && !jobsOf(rowsPerBatch).some(({ title }) => title === until))
      throw new Error(`--until: there is no job "${until}"`);
    return { sizes, systems: named as System[], until, ...wholeNumbers({ rounds }) };
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}
