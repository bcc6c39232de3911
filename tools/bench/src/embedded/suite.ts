import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { UsageError } from '../cluster/options.ts';
import { median } from '../cluster/statistics.ts';
import { runInWorkshop } from '../cluster/workshop-run.ts';
import { installPeers } from '../install-peers.ts';
import { wholeNumbers } from '../whole-numbers.ts';
import type { LargeComparison } from './large-collection.ts';
import { type EmbeddedStore, openLevel, openOwnStores, openPeers } from './stores.ts';

/** The options of the embedded suite, for `--help`. */
export const embeddedUsage = `options of the embedded suite:
  --rounds N     rounds of each row (default: 5)
  --ms N         time of one store in one round (default: 1000)
  --keys N       keys in each store (default: 20000)
  --sizes N,N    keys of the large collections beside SQLite, or "none" (default: 200000,2000000)
  --peers DIR    a project that has lmdb, @deno/kv and better-sqlite3, or "none" (default: npm installs them for the run)`;

interface Options {
  readonly rounds: number;
  readonly ms: number;
  readonly keys: number;
  readonly sizes: readonly number[];
  readonly peers: string | undefined;
}

interface Row {
  readonly title: string;
  readonly operation: 'put' | 'get' | 'update' | 'scan';
  readonly callers: number;
  /** The goal is `factor` times the rate of `peer`, or of the fastest peer. */
  readonly factor: number;
  readonly peer?: string;
}

const rows: readonly Row[] = [
  { title: 'put, 1 caller', operation: 'put', callers: 1, factor: 1 },
  { title: 'put, 100 callers', operation: 'put', callers: 100, factor: 3 },
  { title: 'get, 1 caller', operation: 'get', callers: 1, factor: 5, peer: 'classic-level' },
  { title: 'read-modify-write, 1 caller', operation: 'update', callers: 1, factor: 1 },
  { title: 'read-modify-write, 100 callers', operation: 'update', callers: 100, factor: 1, peer: 'lmdb' },
  { title: 'scan, pairs', operation: 'scan', callers: 1, factor: 1, peer: 'classic-level' },
];
/** The part of each goal that collections are to reach. */
const collectionShare = 0.7;
const peerVersions = { lmdb: '3.5.12', '@deno/kv': '0.14.2', 'better-sqlite3': '13.3.0' };
/** Lets a store end its trailing writes before the next one is measured. */
const settleMs = 100;

/**
 * Measures `open()` beside the stores that a Node program would pick instead.
 *
 * @throws {UsageError} for arguments that it does not know.
 */
export async function runEmbeddedSuite(print: (line: string) => void, args: readonly string[]): Promise<void> {
  const options = optionsOf(args);
  await runInWorkshop(async (parts) => {
    const { directory } = parts.workshop;
    const project = options.peers ?? installPeers(parts, peerVersions);
    const hasSqlite = project !== 'none';
    const large = {
      ...options,
      directory: join(directory, 'users'),
      project: hasSqlite ? resolve(project) : undefined,
    };
    await compareInProcess(print, large);
    const others = project === 'none' ? [] : await openPeers(directory, resolve(project));
    const peers = [await openLevel(directory), ...others];
    const own = await openOwnStores(directory);
    try {
      for (const store of [...own, ...peers]) {
        parts.note(`filling ${store.name}`);
        for (let first = 0; first < options.keys; first += 500) {
          await Promise.all(Array.from({ length: 500 }, (_, at) => store.put(keyOf(first + at, options))));
        }
      }
      for (const row of rows) for (const line of await compare(row, own, peers, options)) print(line);
    } finally {
      for (const store of [...own, ...peers]) await store.close();
    }
  });
}

async function compareInProcess(print: (line: string) => void, options: LargeComparison): Promise<void> {
  const entry = fileURLToPath(new URL('../../dist/embedded/large-process.js', import.meta.url));
  const child = spawn(process.execPath, [entry, JSON.stringify(options)], { stdio: ['ignore', 'pipe', 'inherit'] });
  const stop = () => child.kill('SIGKILL');
  process.once('exit', stop);
  createInterface({ input: child.stdout }).on('line', print);
  const [code] = await once(child, 'close').finally(() => process.off('exit', stop));
  if (code !== 0) throw new Error('the large collections could not be measured');
}

async function compare(row: Row, own: EmbeddedStore[], peers: EmbeddedStore[], options: Options): Promise<string[]> {
  const able = [...own, ...peers].filter((store) => store[row.operation] !== undefined);
  const results = able.map((store) => ({ store, rates: [] as number[] }));
  for (let round = 0; round < options.rounds; round += 1) {
    for (const { rates, store } of results) rates.push(await rateOf(store, row, options));
  }
  const figures = results.map(({ rates, store }) => `${store.name} ${Math.round(median(rates))}/s`);
  const lines = [`${row.title}: ${figures.join(', ')}`];
  const [rival] = results
    .filter(({ store }) => peers.includes(store) && store.name === (row.peer ?? store.name))
    .sort((left, right) => median(right.rates) - median(left.rates));
  if (rival === undefined) return lines;
  for (const { rates, store } of results.slice(0, own.length)) {
    const ratio = median(rates.map((rate, round) => rate / (rival.rates[round] as number)));
    const goal = row.factor * (store.name === 'collection' ? collectionShare : 1);
    const verdict = ratio >= goal ? 'met' : 'missed';
    lines.push(
      `  ${store.name}: ${ratio.toFixed(2)} × ${rival.store.name}; the goal of ${goal.toFixed(1)} is ${verdict}`,
    );
  }
  return lines;
}

async function rateOf(store: EmbeddedStore, { callers, operation }: Row, options: Options): Promise<number> {
  await sleep(settleMs);
  const beganMs = performance.now();
  let [calls, pairs] = [0, 0];
  const work = async (): Promise<void> => {
    do {
      calls += 1;
      if (operation === 'scan') pairs += await store.scan();
      else await store[operation]?.(keyOf(calls, options));
    } while (performance.now() - beganMs < options.ms);
  };
  await Promise.all(Array.from({ length: callers }, work));
  return (1_000 * (operation === 'scan' ? pairs : calls)) / (performance.now() - beganMs);
}

/** Consecutive numbers are scattered over all keys. */
function keyOf(position: number, { keys }: Options): string {
  return `k${String((position * 7919) % keys).padStart(8, '0')}`;
}

function optionsOf(args: readonly string[]): Options {
  try {
    const text = { type: 'string' } as const;
    const { values } = parseArgs({
      args: [...args],
      options: { rounds: text, ms: text, keys: text, sizes: text, peers: text },
    });
    const { keys = 20_000, ms = 1_000, peers, rounds = 5, sizes = '200000,2000000' } = values;
    const counts = sizes === 'none' ? [] : sizes.split(',').map((size) => wholeNumbers({ sizes: size }).sizes);
    return { ...wholeNumbers({ rounds, ms, keys }), sizes: counts, peers };
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}
