import { join, resolve } from 'node:path';
import { isDeepStrictEqual, parseArgs } from 'node:util';
import { UsageError } from '../cluster/options.ts';
import { median } from '../cluster/statistics.ts';
import type { ClusterBenchParts } from '../cluster/system.ts';
import { runInWorkshop } from '../cluster/workshop-run.ts';
import { installPeers } from '../install-peers.ts';
import { findPostgres, startPostgres } from '../orders/postgres-servers.ts';
import { connectPostgres, openSqlite, sqlLibraries } from '../orders/sql-connections.ts';
import { wholeNumbers } from '../whole-numbers.ts';
import { flotillaLists, type ListSystem, listTitles, orderOf, sqlLists } from './list-queries.ts';
import { openers, untilQuiet } from './suite.ts';

/** The options of the lists suite, for `--help`. */
export const listsUsage = `options of the lists suite:
  --rows N         the size of the table (default: 200000)
  --systems A,...  of sqlite, postgres, open and nodes (default: all)
  --values KIND    json or structured (default: json)
  --rounds N       rounds of "again" and of "written" (default: 5)
  --peers DIR      a project that has pg and better-sqlite3, or "none" (default: npm installs them for the run)`;

type Options = ReturnType<typeof optionsOf>;

const systemNames = ['sqlite', 'postgres', 'open', 'nodes'];
const rowsPerWrite = 1_000;
const changesPerRound = 100;

/**
 * Measures lists and reports: the first run of a query, runs with other arguments, and runs after writes. The systems take turns, and
 * have to give the same answers.
 *
 * @throws {UsageError} for arguments that it does not know.
 */
export async function runListsSuite(print: (line: string) => void, args: readonly string[]): Promise<void> {
  const options = optionsOf(args);
  const { rounds, rows } = options;
  await runInWorkshop(async (parts) => {
    await using stack = new AsyncDisposableStack();
    const { pids, systems } = await startSystems(options, parts, stack);
    for (let first = 0; first < rows; first += rowsPerWrite) {
      const orders = Array.from({ length: Math.min(rowsPerWrite, rows - first) }, (_, at) => orderOf(first + at, 0));
      await Promise.all(systems.values().map((system) => system.write(orders)));
    }
    for (const system of systems.values()) await system.prepare?.();
    await untilQuiet(pids);
    print(`| milliseconds, ${rows} rows | ${[...systems.keys()].join(' | ')} |`);
    print(`| --- |${' ---: |'.repeat(systems.size)}`);
    let turn = 0;
    for (const title of listTitles) {
      for (const phase of ['first', 'again', 'written']) {
        const times = new Map(systems.keys().map((name) => [name, [] as number[]]));
        for (let round = 0; round < (phase === 'first' ? 1 : rounds); round += 1) {
          turn += 1;
          if (phase === 'written') for (const system of systems.values()) await system.write(changesOf(turn, rows));
          const like = orderOf(turn, -1);
          let agreed: number[] | undefined;
          for (const [name, system] of systems) {
            const beganMs = performance.now();
            const answer = await system[title](like);
            times.get(name)?.push(performance.now() - beganMs);
            agreed ??= answer;
            if (!isDeepStrictEqual(answer, agreed))
              throw new Error(`${title}: ${name} answers ${answer}, not ${agreed}`);
          }
        }
        print(`| ${title}, ${phase} | ${Array.from(times.values(), (some) => median(some).toFixed(1)).join(' | ')} |`);
      }
    }
  });
}

/** New values for rows all over the table. */
function changesOf(turn: number, rows: number) {
  const ids = Array.from({ length: changesPerRound }, (_, at) => orderOf(at, turn).placed % rows);
  return Array.from(new Set(ids), (id) => orderOf(id, turn));
}

/** A system whose programs are missing is left out. `pids` are the processes of Flotilla's stores. */
async function startSystems(options: Options, parts: ClusterBenchParts, stack: AsyncDisposableStack) {
  const { note, workshop } = parts;
  const systems = new Map<string, ListSystem>();
  const pids: number[] = [];
  const programs = findPostgres();
  let project = options.peers;
  for (const name of options.systems) {
    if (name === 'open' || name === 'nodes') {
      const opened = stack.use(await openers[name](parts));
      systems.set(name, flotillaLists(opened.db, options.values));
      pids.push(...opened.pids);
      continue;
    }
    project ??= installPeers(parts, sqlLibraries);
    if (project === 'none') note(`${name} is left out, for want of its library`);
    else if (name === 'sqlite')
      systems.set(name, await sqlLists(openSqlite(resolve(project), join(workshop.directoryOf(name), 'lists'))));
    else if (programs === undefined) note(`${name} is left out, for want of its programs`);
    else {
      const { login, servers } = await startPostgres(workshop, programs, name, 0);
      // A PostgreSQL that is killed leaves its shared memory behind.
      for (const server of servers) stack.defer(async () => void (await server.stop()));
      systems.set(name, await sqlLists(stack.use(connectPostgres(resolve(project), login))));
    }
  }
  return { pids, systems };
}

function optionsOf(args: readonly string[]) {
  try {
    const text = { type: 'string' } as const;
    const { values: given } = parseArgs({
      args: [...args],
      options: { rows: text, systems: text, values: text, rounds: text, peers: text },
    });
    const { peers, rounds = 5, rows = 200_000, values = 'json' } = given;
    const systems = given.systems?.split(',') ?? systemNames;
    if (!systems.every((name) => systemNames.includes(name)))
      throw new Error(`--systems takes ${systemNames.join(', ')}`);
    if (values !== 'json' && values !== 'structured') throw new Error('--values takes json or structured');
    return { peers, systems, values, ...wholeNumbers({ rounds, rows }) } as const;
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}
