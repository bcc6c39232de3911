// A collection that has outgrown the caches, new and after overwrites, beside SQLite.
import { mkdirSync, rmSync } from 'node:fs';
import { readProcessUsage } from '../cluster/process-usage.ts';
import { median } from '../cluster/statistics.ts';
import { openCollectionTable, openLevelTable, openSqliteTable, type UserTable } from './user-tables.ts';

interface Row {
  readonly title: string;
  /** The goal, as a part of SQLite's rate. */
  readonly goal: number;
  readonly reopens?: boolean;
  /** Returns the number of keys or calls. */
  run(table: UserTable, keys: number): Promise<number>;
}

/** The cost of one key or call. */
interface Cost {
  readonly wallUs: number;
  readonly cpuUs: number;
}

/** One pass through all rows. */
interface Round {
  readonly own: Map<Row, Cost>;
  readonly sqlite: Map<Row, Cost>;
  anonymousBytes: number;
}

type OpenTable = (directory: string) => Promise<UserTable>;

/** A size gets no more rounds than fit into this many keys, and at least one. */
const keysOfAllRounds = 1_000_000;
const keysPerBatch = 500;
const keysPerPage = 20;
const maxGrowth = 2;
const maxMemoryMib = 500;

const rows: readonly Row[] = [
  { title: 'batches of 500, new keys', goal: 0.4, run: writeAll },
  { title: 'full scan, new keys', goal: 0.5, run: async (table, keys) => checked(await table.scan(), keys) },
  { title: 'batches of 500, overwriting', goal: 0.4, run: writeAll },
  { title: 'full scan, overwritten keys', goal: 0.5, run: async (table, keys) => checked(await table.scan(), keys) },
  {
    title: 'random gets after reopening',
    goal: 0.5,
    reopens: true,
    run: (table, keys) => atRandom(Math.min(keys, 20_000), keys, (id) => table.get(id)),
  },
  {
    title: 'pages of 20',
    goal: 0.25,
    run: (table, keys) =>
      atRandom(Math.min(keys, 2_000), keys, async (first) =>
        checked(await table.scan({ first, limit: keysPerPage }), Math.min(keysPerPage, keys - first)),
      ),
  },
  { title: 'count, keys', goal: 0.1, run: async (table, keys) => checked(await table.count(), keys) },
];

/** The options of the comparison. */
export interface LargeComparison {
  /** Is made for each round, and removed after it. */
  readonly directory: string;
  readonly sizes: readonly number[];
  readonly rounds: number;
  /** A project that has better-sqlite3; without it the collection is measured alone. */
  readonly project: string | undefined;
}

/** Measures a collection at each size, the smallest first, and then classic-level alone at the smallest. */
export async function compareLargeCollections(
  print: (line: string) => void,
  { directory, project, rounds, sizes }: LargeComparison,
): Promise<void> {
  const measure = async (open: OpenTable, keys: number): Promise<Round[]> => {
    const measured: Round[] = [];
    do measured.push(await roundOf(open, directory, keys, project));
    while (measured.length < rounds && (measured.length + 1) * keys <= keysOfAllRounds);
    return measured;
  };
  const ascending = [...new Set(sizes)].sort((left, right) => left - right);
  let smallest: Round[] | undefined;
  for (const keys of ascending) {
    print(`a collection of ${keys} keys`);
    const measured = await measure(openCollectionTable, keys);
    for (const row of rows) for (const line of linesOf(row, 'collection', measured, smallest)) print(line);
    print(memoryLineOf(measured));
    smallest ??= measured;
  }
  for (const keys of project === undefined ? [] : ascending.slice(0, 1)) {
    print(`classic-level alone, with ${keys} keys`);
    const measured = await measure(openLevelTable, keys);
    for (const row of rows) for (const line of linesOf(row, 'classic-level', measured)) print(line);
  }
}

/** Fills a new table and SQLite's, and runs each row on one after the other. */
async function roundOf(open: OpenTable, directory: string, keys: number, project: string | undefined): Promise<Round> {
  const round: Round = { own: new Map(), sqlite: new Map(), anonymousBytes: 0 };
  const watch = setInterval(() => {
    round.anonymousBytes = Math.max(round.anonymousBytes, readProcessUsage(process.pid)?.anonymousBytes ?? 0);
  }, 250);
  let own: UserTable | undefined;
  let sqlite: UserTable | undefined;
  try {
    mkdirSync(directory);
    own = await open(directory);
    sqlite = project === undefined ? undefined : openSqliteTable(directory, project);
    for (const row of rows) {
      if (row.reopens === true) {
        await own.close();
        own = await open(directory);
      }
      round.own.set(row, await costOf(row, own, keys));
      if (sqlite !== undefined) round.sqlite.set(row, await costOf(row, sqlite, keys));
    }
    return round;
  } finally {
    clearInterval(watch);
    await own?.close();
    sqlite?.close();
    rmSync(directory, { recursive: true, force: true });
  }
}

function linesOf(row: Row, name: string, measured: readonly Round[], smallest?: readonly Round[]): string[] {
  const figureOf = (of: readonly Round[], side: 'own' | 'sqlite', time: keyof Cost) =>
    median(of.map((round) => (round[side].get(row) as Cost)[time]));
  const shown = (side: 'own' | 'sqlite') =>
    `${Math.round(1e6 / figureOf(measured, side, 'wallUs'))}/s at ${figureOf(measured, side, 'cpuUs').toFixed(1)} µs of CPU`;
  const hasSqlite = measured[0]?.sqlite.has(row) === true;
  const lines = [`  ${row.title}: ${name} ${shown('own')}${hasSqlite ? `, SQLite ${shown('sqlite')}` : ''}`];
  if (hasSqlite) {
    const ratio = median(measured.map((one) => figureOf([one], 'sqlite', 'wallUs') / figureOf([one], 'own', 'wallUs')));
    lines.push(`    ${ratio.toFixed(2)} × SQLite; the goal of ${row.goal} is ${verdictOf(ratio >= row.goal)}`);
  }
  if (smallest !== undefined) {
    const growth = figureOf(measured, 'own', 'cpuUs') / figureOf(smallest, 'own', 'cpuUs');
    lines.push(
      `    ${growth.toFixed(2)} × the CPU at the smallest size; the goal of ${maxGrowth} is ${verdictOf(growth <= maxGrowth)}`,
    );
  }
  return lines;
}

/** The resident memory includes the tables that LevelDB has mapped, which the system takes back when it needs the room. */
function memoryLineOf(measured: readonly Round[]): string {
  const mib = Math.round(process.resourceUsage().maxRSS / 1024);
  const anonymousMib = Math.round(Math.max(...measured.map(({ anonymousBytes }) => anonymousBytes)) / 2 ** 20);
  const part = anonymousMib > 0 ? `, and ${anonymousMib} MiB without mapped files` : '';
  return `  memory: ${mib} MiB resident at most${part}; the goal of ${maxMemoryMib} is ${verdictOf(mib < maxMemoryMib)}`;
}

async function costOf(row: Row, table: UserTable, keys: number): Promise<Cost> {
  const [beganMs, before] = [performance.now(), process.cpuUsage()];
  const count = await row.run(table, keys);
  const { system, user } = process.cpuUsage(before);
  return { wallUs: (1_000 * (performance.now() - beganMs)) / count, cpuUs: (user + system) / count };
}

async function writeAll(table: UserTable, keys: number): Promise<number> {
  for (let first = 0; first < keys; first += keysPerBatch)
    await table.batch(first, Math.min(keysPerBatch, keys - first));
  return keys;
}

async function atRandom(calls: number, keys: number, call: (id: number) => unknown): Promise<number> {
  for (let done = 0; done < calls; done += 1) await call(Math.floor(Math.random() * keys));
  return calls;
}

function checked(found: number, wanted: number): number {
  if (found !== wanted) throw new Error(`${found} keys were read instead of ${wanted}`);
  return found;
}

function verdictOf(isMet: boolean): string {
  return isMet ? 'met' : 'missed';
}
