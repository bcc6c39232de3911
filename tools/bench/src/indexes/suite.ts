import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { UsageError } from '../cluster/options.ts';
import { median } from '../cluster/statistics.ts';
import { runInWorkshop } from '../cluster/workshop-run.ts';
import { installPeers } from '../install-peers.ts';
import { wholeNumbers } from '../whole-numbers.ts';
import { type IndexedTable, openIndexedCollection, openIndexedSqlite, teams, userIndexes } from './indexed-tables.ts';

/** The options of the indexes suite, for `--help`. */
export const indexesUsage = `options of the indexes suite:
  --rounds N     rounds of each row; the builds have new stores in each (default: 5)
  --calls N      puts of one store in one round; there are five times as many gets and lookups, and half as many pages (default: 1000)
  --entries N    entries that are indexed and looked up, at least 2000 (default: 200000)
  --peers DIR    a project that has better-sqlite3, or "none" (default: npm installs it for the run)`;

interface Options {
  readonly rounds: number;
  readonly calls: number;
  readonly entries: number;
  readonly peers: string | undefined;
}

/** The CPU time of the whole process for one call, in microseconds, in each round. */
type Costs = readonly number[];
/** The costs of one round, by index and then by table. */
type BuildCosts = readonly (readonly number[])[];
type Print = (line: string) => void;

const entriesPerBatch = 500;
const entriesPerPage = 20;
/** Lets a store end its trailing writes before the next one is measured. */
const settleMs = 100;
/** The process is quiet when it has used less than this share of a core for `quietMs`. */
const quietShare = 0.1;
const quietMs = 300;
const builtIndexes = userIndexes.slice(0, 2);

/**
 * Measures what indexes cost under `open()`: beside the same calls without them, and beside SQLite.
 *
 * @throws {UsageError} for arguments that it does not know.
 */
export async function runIndexesSuite(print: Print, args: readonly string[]): Promise<void> {
  const options = optionsOf(args);
  await runInWorkshop(async (parts) => {
    const { directory } = parts.workshop;
    const project = options.peers ?? installPeers(parts, { 'better-sqlite3': '13.3.0' });
    let opened = 0;
    const nextPath = () => join(directory, `table-${opened++}`);
    const openOwn = () => openIndexedCollection(nextPath());
    const openers = project === 'none' ? [openOwn] : [openOwn, () => openIndexedSqlite(nextPath(), resolve(project))];
    await withTables([openOwn, openOwn], (tables) => comparePuts(print, tables, options));
    const builds: BuildCosts[] = [];
    for (let round = 1; round <= options.rounds; round += 1) {
      parts.note(`round ${round}/${options.rounds}: writing and indexing ${options.entries} entries`);
      await withTables(openers, async (tables) => {
        builds.push(await measureBuilds(tables, options.entries));
        if (round < options.rounds) return;
        printBuilds(print, builds, options.entries);
        await compareReads(print, tables, options);
      });
    }
  });
}

async function withTables(
  openers: readonly (() => IndexedTable | Promise<IndexedTable>)[],
  use: (tables: readonly IndexedTable[]) => Promise<void>,
): Promise<void> {
  const tables: IndexedTable[] = [];
  try {
    for (const open of openers) tables.push(await open());
    await use(tables);
  } finally {
    for (const table of tables) await table.close();
  }
}

async function comparePuts(print: Print, tables: readonly IndexedTable[], options: Options): Promise<void> {
  const [plain, indexed] = tables as [IndexedTable, IndexedTable];
  for (const index of userIndexes) await indexed.createIndex(index);
  const putsTo = (table: IndexedTable) => (id: number) => table.put(id);
  const [withIndexes, without] = await interleaved([putsTo(indexed), putsTo(plain)], options.calls, options.rounds);
  print(lineOf('a put with three indexes', withIndexes as Costs, 'a put without', without, 1.4));
}

/** Fills the tables, and builds their indexes. A build's cost includes the compactions that follow it, and none from before. */
async function measureBuilds(tables: readonly IndexedTable[], entries: number): Promise<BuildCosts> {
  for (const table of tables) {
    for (let first = 0; first < entries; first += entriesPerBatch)
      await table.batch(first, Math.min(entriesPerBatch, entries - first));
  }
  await costUntilQuiet();
  const costs = builtIndexes.map((): number[] => []);
  for (const [at, index] of builtIndexes.entries()) {
    for (const table of tables)
      costs[at]?.push((await costOf(() => table.createIndex(index), 0, 1)) + (await costUntilQuiet()));
  }
  return costs;
}

/** The first round has a line of its own, because V8 optimizes the code of a build during that round. */
function printBuilds(print: Print, rounds: readonly BuildCosts[], entries: number): void {
  for (const [at, { on }] of builtIndexes.entries()) {
    const [own = [], sqlite] = (rounds[0]?.[at] ?? []).map((_, table) =>
      rounds.map((round) => round[at]?.[table] as number),
    );
    print(lineOf(`createIndex on ${on.join(' and ')}, ${entries} entries`, own, 'SQLite', sqlite, 15));
    if (rounds.length > 1) print(lineOf('  its first round', own.slice(0, 1), 'SQLite', sqlite?.slice(0, 1), 15));
  }
}

async function compareReads(print: Print, tables: readonly IndexedTable[], { calls, entries, rounds }: Options) {
  const own = tables[0] as IndexedTable;
  // The two calls take different entries, so that neither finds the other's in a cache.
  const readsBy = (call: 'find' | 'get', offset: number) => async (number: number) => {
    const id = (number * 7_919 + offset) % entries;
    if ((await own[call](id))?.joined !== id) throw new Error(`entry ${id} was not found`);
  };
  const [lookups, gets] = await interleaved([readsBy('find', 0), readsBy('get', entries >> 1)], 5 * calls, rounds);
  print(lineOf('a unique lookup', lookups as Costs, 'a get', gets, 2));
  const pagesOf = (table: IndexedTable) => async (number: number) => {
    if ((await table.page(number % teams, entriesPerPage)) !== entriesPerPage) throw new Error('a page is not full');
  };
  const [pages, pagesOfSqlite] = await interleaved(tables.map(pagesOf), Math.ceil(calls / 2), rounds);
  print(lineOf(`a page of ${entriesPerPage} by an index`, pages as Costs, 'SQLite', pagesOfSqlite, 8));
}

/** Measures each call in each round, after a round that warms up. No call is given a number twice. */
async function interleaved(
  calls: readonly ((number: number) => unknown)[],
  count: number,
  rounds: number,
): Promise<Costs[]> {
  const costs = calls.map((): number[] => []);
  for (let round = 0; round <= rounds; round += 1) {
    for (const [at, call] of calls.entries()) costs[at]?.push(await costOf(call, round * count, count));
  }
  return costs.map((all) => all.slice(1));
}

async function costOf(call: (number: number) => unknown, first: number, count: number): Promise<number> {
  await sleep(settleMs);
  const before = process.cpuUsage();
  for (let number = first; number < first + count; number += 1) await call(number);
  const { system, user } = process.cpuUsage(before);
  return (system + user) / count;
}

/** Waits for a pause in the work of the background, and returns the CPU time up to that pause. */
async function costUntilQuiet(): Promise<number> {
  for (let total = 0; ;) {
    const before = process.cpuUsage();
    await sleep(quietMs);
    const { system, user } = process.cpuUsage(before);
    if (system + user < quietShare * quietMs * 1_000) return total;
    total += system + user;
  }
}

function lineOf(title: string, costs: Costs, baseTitle: string, base: Costs | undefined, goal: number): string {
  const shown = (us: number) => (us < 10_000 ? `${us.toFixed(1)} µs` : `${Math.round(us / 1_000)} ms`);
  const own = `${title}: ${shown(median(costs))} of CPU`;
  if (base === undefined) return own;
  const ratio = median(costs.map((cost, round) => cost / (base[round] as number)));
  const verdict = ratio <= goal ? 'met' : 'missed';
  return `${own}, ${ratio.toFixed(2)} × ${baseTitle} (${shown(median(base))}); the goal of ${goal} is ${verdict}`;
}

function optionsOf(args: readonly string[]): Options {
  try {
    const text = { type: 'string' } as const;
    const { values } = parseArgs({
      args: [...args],
      options: { rounds: text, calls: text, entries: text, peers: text },
    });
    const { calls = 1_000, entries = 200_000, peers, rounds = 5 } = values;
    const numbers = wholeNumbers({ rounds, calls, entries });
    if (numbers.entries < teams * entriesPerPage) throw new Error(`--entries needs at least ${teams * entriesPerPage}`);
    return { ...numbers, peers };
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}
