import { parseArgs } from 'node:util';
import { collectionPrefix } from '@flotilla/region';
import { type Collection, connect, type Database } from 'flotilla';
import { ownProcess } from '../cluster/child.ts';
import { versionOfEtcd } from '../cluster/etcd-cluster.ts';
import { type FlotillaCluster, startFlotilla } from '../cluster/flotilla-cluster.ts';
import { measure } from '../cluster/measure.ts';
import { UsageError } from '../cluster/options.ts';
import { median } from '../cluster/statistics.ts';
import { type ClusterBenchParts, startSystems } from '../cluster/system.ts';
import { runInWorkshop } from '../cluster/workshop-run.ts';
import { wholeNumbers } from '../whole-numbers.ts';
import { deliveryLimitOf, rateOf, sweepOf, watchDelayOf, whileWatched } from './loads.ts';

const allParts = ['put', 'get', 'watchers', 'quiet', 'delay', 'expiry'] as const;
type Part = (typeof allParts)[number];

/** The suite's options, for `--help`. */
export const collectionsUsage = `options of the collections suite:
  --rounds N     rounds of each row (default: 5)
  --seconds S    length of a measurement (default: 3)
  --expiring N   keys that expire together (default: 1000000)
  --only LIST    parts to run, of ${allParts.join(', ')} (default: all)
  --profile DIR  have each storage node write a CPU profile there`;

interface Options {
  readonly rounds: number;
  readonly seconds: number;
  readonly expiring: number;
  readonly only: readonly Part[];
  readonly profileDirectory: string | undefined;
}

interface Stage extends Options {
  readonly db: Database;
  readonly items: Collection<Uint8Array>;
  readonly print: (line: string) => void;
}

const keys = 10_000;
const watchers = 1_000;
const quietWatches = 10_000;
const value = Buffer.alloc(256, 'x');
const keyAt = (at: number): string => `key/${String(at).padStart(5, '0')}`;
const anyKey = (): string => keyAt(Math.floor(Math.random() * keys));

/**
 * Measures a collection on three nodes, with raw keys and etcd in the same rounds.
 *
 * @throws {UsageError} for arguments that it does not know.
 */
export async function runCollectionsSuite(print: (line: string) => void, args: readonly string[]): Promise<void> {
  const options = optionsOf(args);
  const { only, profileDirectory } = options;
  await runInWorkshop(async (parts) => {
    const cluster = await startFlotilla(parts.workshop, parts.timers, { profileDirectory });
    await using db = await connect(cluster.addresses, { timeoutMs: 60_000 });
    const stage = { ...options, db, items: db.collection('bench', { values: 'bytes' }), print };
    for (let first = 0; first < keys; first += 500) {
      const some = Array.from({ length: 500 }, (_, at) => keyAt(first + at));
      await Promise.all(some.flatMap((key) => [db.put(key, value), stage.items.put(key, value)]));
    }
    if (only.includes('put') || only.includes('get')) await compareRates(stage, parts);
    if (only.includes('watchers')) await compareWatchers(stage, parts, cluster);
    if (only.includes('quiet')) await compareQuietWatches(stage);
    if (only.includes('delay')) await measureDelays(stage, 'in one region');
    if (only.includes('delay') || only.includes('expiry')) await splitCollection(cluster, 16);
    if (only.includes('delay')) await measureDelays(stage, 'over 16 regions');
    if (!only.includes('expiry')) return;
    const { before, during, seconds } = await sweepOf(stage.items, options.expiring, parts.note);
    print(
      `${options.expiring} keys that expire together: swept in ${seconds.toFixed(1)} s, longest get ${during.longestMs.toFixed(0)} ms`,
    );
    print(
      `p99 of those gets: ${during.p99Ms.toFixed(0)} ms; longest get just before the sweep: ${before.longestMs.toFixed(0)} ms`,
    );
  });
}

async function compareRates(
  { db, items, only, print, rounds, seconds }: Stage,
  parts: ClusterBenchParts,
): Promise<void> {
  const plan = {
    connections: 1,
    keys,
    valueBytes: value.length,
    warmUpMs: seconds * 250,
    measureMs: seconds * 1_000,
    operations: 0,
    seed: 1,
  };
  const [etcd] = await startSystems({ systems: ['etcd'], profileDirectory: undefined }, parts, {
    ...plan,
    operation: 'put',
    clients: 1,
  });
  if (parts.etcdCommand !== undefined) print(`etcd ${versionOfEtcd(parts.etcdCommand)} (${parts.etcdCommand})`);
  for (const clients of [100, 1_000]) {
    const etcdRate = (operation: 'put' | 'get') => async () => {
      const result = etcd && (await measure(etcd, { ...plan, operation, clients })).result;
      return result === undefined ? Number.NaN : result.operations / result.seconds;
    };
    const own = (call: () => Promise<unknown>) => () => rateOf(clients, seconds, call);
    if (only.includes('put')) {
      const [put, rawPut, etcdPut, increment] = await mediansOf(rounds, [
        own(() => items.put(anyKey(), value)),
        own(() => db.put(anyKey(), value)),
        etcdRate('put'),
        own(() => items.increment('counter')),
      ]);
      print(`${clients} clients, put: ${compared(put, rawPut, 'raw keys')}, ${compared(put, etcdPut, 'etcd')}`);
      print(`${clients} clients, increment of one key: ${compared(increment, put, 'put')}`);
    }
    if (only.includes('get')) {
      const [get, rawGet, etcdGet] = await mediansOf(rounds, [
        own(() => items.get(anyKey())),
        own(() => db.bytes.get(anyKey())),
        etcdRate('get'),
      ]);
      print(`${clients} clients, get: ${compared(get, rawGet, 'raw keys')}, ${compared(get, etcdGet, 'etcd')}`);
    }
  }
}

async function compareWatchers(
  { items, print, rounds, seconds }: Stage,
  { workshop }: ClusterBenchParts,
  { addresses }: FlotillaCluster,
): Promise<void> {
  let puts = 0;
  const write = () =>
    rateOf(100, seconds, () => {
      puts += 1;
      return items.put(anyKey(), value);
    });
  const watched = (rangeAt: (at: number) => Parameters<Collection['watch']>[0]) => () =>
    whileWatched(
      items,
      Array.from({ length: watchers }, (_, at) => rangeAt(at)),
      write,
    );
  const readShares: number[] = [];
  const watchedElsewhere = async (): Promise<number> => {
    const args = [addresses.join(','), items.name, String(watchers)];
    const child = workshop.start({ ...ownProcess('watchers', workshop.logPath('watchers'), args), name: 'watchers' });
    await child.reply('ready');
    puts = 0;
    const rate = await write();
    child.send({ type: 'state' });
    readShares.push((await child.reply('watched')).changes / watchers / puts);
    await child.stop();
    return rate;
  };
  const [alone, elsewhere, ofAll, ofOne, limit = 0] = await mediansOf(rounds, [
    write,
    watchedElsewhere,
    watched(() => ({})),
    watched((at) => ({ key: keyAt(at * 10) })),
    () => deliveryLimitOf(watchers),
  ]);
  const beside = '100 clients, put beside 1,000 watchers';
  const share = `the watchers have read ${(100 * median(readShares)).toFixed(0)} % by the end`;
  print(`${beside} of all keys in another process: ${compared(elsewhere, alone, 'none')}; ${share}`);
  print(`${beside} of all keys in the writers' process: ${compared(ofAll, alone, 'none')}`);
  print(`${beside} of one key each: ${compared(ofOne, alone, 'none')}`);
  print(`1,000 readers that only await, without a database, fill a core at ${Math.round(limit)} changes a second`);
}

/** The watches belong to the writers' client. Each has a key that nobody writes, between the written ones. */
async function compareQuietWatches({ items, print, rounds, seconds }: Stage): Promise<void> {
  const write = () => rateOf(100, seconds, () => items.put(anyKey(), value));
  const ranges = Array.from({ length: quietWatches }, (_, at) => ({ key: `${keyAt(at)}/quiet` }));
  const [alone, watched] = await mediansOf(rounds, [write, () => whileWatched(items, ranges, write)]);
  print(`100 clients, put beside 10,000 quiet watches: ${compared(watched, alone, 'none')}`);
}

async function measureDelays({ items, print, rounds, seconds }: Stage, where: string): Promise<void> {
  // A warm-up, in which the scheduler spreads the leaders of the new regions.
  await watchDelayOf(items, anyKey, rounds * seconds);
  const delays = [];
  for (let round = 0; round < rounds; round += 1) delays.push(await watchDelayOf(items, anyKey, seconds));
  for (const [moment, times] of [
    ['call', delays.map(({ fromCallMs }) => fromCallMs)],
    ['answer', delays.map(({ fromAnswerMs }) => fromAnswerMs)],
  ] as const) {
    print(`from the ${moment} of a put to its watcher, ${where}: p99 ${median(times).toFixed(1)} ms`);
  }
}

async function splitCollection(cluster: FlotillaCluster, regions: number): Promise<void> {
  for (let part = 1; part < regions; part += 1) {
    const key = Buffer.concat([collectionPrefix('bench'), Buffer.from(keyAt((part * keys) / regions))]);
    await cluster.splitAt(key);
  }
}

/** Runs all loads once in each round. */
async function mediansOf(rounds: number, loads: readonly (() => Promise<number>)[]): Promise<number[]> {
  const rates = loads.map((): number[] => []);
  for (let round = 0; round < rounds; round += 1)
    for (const [at, load] of loads.entries()) rates[at]?.push(await load());
  return rates.map(median);
}

function compared(rate = 0, other = 0, name = ''): string {
  return Number.isNaN(other)
    ? `no ${name}`
    : `${Math.round(rate)}/s is ${(rate / other).toFixed(2)} × ${name} (${Math.round(other)}/s)`;
}

function partOf(name: string): Part {
  const part = allParts.find((one) => one === name);
  if (part === undefined) throw new Error(`--only: "${name}" is none of ${allParts.join(', ')}`);
  return part;
}

function optionsOf(args: readonly string[]): Options {
  try {
    const text = { type: 'string' } as const;
    const options = { rounds: text, seconds: text, expiring: text, only: text, profile: text };
    const { values } = parseArgs({ args: [...args], options });
    const { expiring = 1_000_000, profile, rounds = 5, seconds = 3 } = values;
    const only = values.only?.split(',').map(partOf) ?? allParts;
    return { ...wholeNumbers({ rounds, seconds, expiring }), only, profileDirectory: profile };
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}
