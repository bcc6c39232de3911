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
  --rounds N     rounds of each row but the builds (default: 5)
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
type Print = (line: string) => void;

/** better-sqlite3 13 brings its binaries along, and crashes an older Node. */
const sqliteNodeVersion = 22;
const entriesPerBatch = 500;
const entriesPerPage = 20;
/** Lets a store end its trailing writes before the next one is measured. */
const settleMs = 100;

/**
 * Measures what indexes cost under `open()`: beside the same calls without them, and beside SQLite.
 *
 * @throws {UsageError} for arguments that it does not know.
 */
export async function runIndexesSuite(print: Print, args: readonly string[]): Promise<void> {
  const options = optionsOf(args);
  await runInWorkshop(async (parts) => {
    const { directory } = parts.workshop;
    const canRunSqlite = Number.parseInt(process.versions.node, 10) >= sqliteNodeVersion;
    if (!canRunSqlite) parts.note(`SQLite is left out, because it needs Node ${sqliteNodeVersion}`);
    const project = canRunSqlite ? (options.peers ?? installPeers(parts, { 'better-sqlite3': '13.2.0' })) : 'none';
    const opened: IndexedTable[] = [];
    const openTable = async (isSqlite: boolean): Promise<IndexedTable> => {
      const path = join(directory, `table-${opened.length}`);
      const table = isSqlite ? openIndexedSqlite(path, resolve(project)) : await openIndexedCollection(path);
      opened.push(table);
      return table;
    };
    try {
      await comparePuts(print, await openTable(false), await openTable(false), options);
      parts.note(`writing ${options.entries} entries`);
      await compareReads(
        print,
        await openTable(false),
        project === 'none' ? undefined : await openTable(true),
        options,
      );
    } finally {
      for (const table of opened) await table.close();
    }
  });
}

async function comparePuts(print: Print, plain: IndexedTable, indexed: IndexedTable, options: Options): Promise<void> {
  for (const index of userIndexes) await indexed.createIndex(index);
  const putsTo = (table: IndexedTable) => (id: number) => table.put(id);
  const [withIndexes, without] = await interleaved([putsTo(indexed), putsTo(plain)], options.calls, options.rounds);
  print(lineOf('a put with three indexes', withIndexes as Costs, 'a put without', without, 1.4));
}

async function compareReads(print: Print, own: IndexedTable, sqlite: IndexedTable | undefined, options: Options) {
  const { calls, entries, rounds } = options;
  const tables = sqlite === undefined ? [own] : [own, sqlite];
  for (const table of tables) {
    for (let first = 0; first < entries; first += entriesPerBatch)
      await table.batch(first, Math.min(entriesPerBatch, entries - first));
  }
  for (const index of userIndexes.slice(0, 2)) {
    const builds: Costs[] = [];
    for (const table of tables) builds.push([await costOf(() => table.createIndex(index), 0, 1)]);
    print(
      lineOf(
        `createIndex on ${index.on.join(' and ')}, ${entries} entries`,
        builds[0] as Costs,
        'SQLite',
        builds[1],
        15,
      ),
    );
  }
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

function lineOf(title: string, costs: Costs, baseTitle: string, base: Costs | undefined, goal: number): string {
  const shown = (us: number) => (us < 10_000 ? `${us.toFixed(1)} µs` : `${Math.round(us / 1_000)} ms`);
  const own = `${title}: ${shown(median(costs))} of CPU`;
  if (base === undefined) return own;
  const ratio = median(costs.map((cost, round) => cost / (base[round] as number)));
  const verdict = ratio <= 1.1 * goal ? 'met' : 'missed';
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
