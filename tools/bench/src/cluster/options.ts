import { parseArgs } from 'node:util';

/** The systems that can be measured, in the order of a round. */
export const systems = ['etcd', 'grpc', 'embedded'] as const;
/** The systems of the cluster suite. */
const clusterSystems = ['etcd', 'grpc', 'tls', 'embedded'] as const;
/**
 * The system under test: etcd, the cluster over the network, another cluster over encrypted connections, the cluster
 * with the client in the leader's process, the cluster driven by etcd's client, or a collection of the cluster.
 */
export type SystemName = (typeof clusterSystems)[number] | 'etcdClient' | 'collection';

/** A size that no region of a benchmark reaches. */
export const unreachedRegionBytes = 1e12;

/** The operations that clients can run. */
export const operations = ['put', 'get'] as const;
/**
 * Transactions of 1, 4 or 16 keys: `write` puts keys with hardly any contention; `count` reads and increments counters,
 * out of a hundred that all clients share.
 */
const transactionOperations = ['write1', 'write4', 'write16', 'count1', 'count4', 'count16'] as const;
/** A put, a linearizable get, or a transaction. */
export type OperationName = (typeof operations)[number] | (typeof transactionOperations)[number];

/** The available measurements: operations, and how long a cluster answers nothing once its leader is killed. */
const measures = [...operations, 'failover'] as const;

/** The options of the cluster benchmark. */
export interface ClusterBenchOptions {
  /** Measurements of each system in each setting; the median counts. */
  readonly rounds: number;
  /** Length of a measurement. */
  readonly seconds: number;
  /** Load before each measurement that is not counted. */
  readonly warmUpSeconds: number;
  /** Concurrent clients, one setting each. */
  readonly clients: readonly number[];
  readonly systems: readonly SystemName[];
  readonly operations: readonly OperationName[];
  /** Whether leaders are killed at the end. */
  readonly hasFailover: boolean;
  /** Connections that the clients of the load generator share. */
  readonly connections: number;
  readonly valueBytes: number;
  /** Different keys, all of which exist before the first measurement. */
  readonly keys: number;
  /** The regions over which the keys of transactions are spread; with 0, regions split by size. */
  readonly regions: number;
  readonly isJson: boolean;
  /** Where each storage node writes a CPU profile when it ends; none unless given. */
  readonly profileDirectory: string | undefined;
  /** A project with another release, which the overview suite measures too. */
  readonly otherProject?: string | undefined;
}

/** Arguments that cannot be used; `message` is for the user. */
export class UsageError extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'UsageError';
  }
}

/** The usage text. */
export const clusterUsage = `npm run bench -- [cluster] [options]

  --rounds N          measurements of each system in each setting; medians count (5)
  --seconds S         length of a measurement (3)
  --warm-up S         load before each measurement (1)
  --clients N,N,…     concurrent clients (1,100,1000)
  --only NAME,NAME,…  systems etcd, grpc, tls, embedded and operations put, get, failover (all)
  --connections N     connections that the load generator's clients share (4)
  --value-bytes N     size of a value (256)
  --keys N            different keys (10000)
  --regions N         regions for the keys that transactions write; 0 lets regions split by size (4 and then 1 for transactions, else 0)
  --profile DIR       have each storage node write a CPU profile there
  --json              print everything that was measured as JSON

npm run bench -- overview takes those from --rounds to --keys but --only, and has 300000 keys;
  with --beside DIR it also measures the release of flotilla that the project DIR has installed;
npm run bench -- transactions takes all of them, with --only etcd, grpc, embedded, put, write1, write4, write16, count1, count4, count16`;

/**
 * Reads the arguments after the suite's name.
 *
 * @throws {UsageError} naming the argument.
 */
export function parseClusterOptions(args: readonly string[]): ClusterBenchOptions {
  return parseOptions(args, { systems: clusterSystems, measures });
}

/** The same for the README's table, whose keys do not fit into the caches. */
export function parseOverviewOptions(args: readonly string[]): ClusterBenchOptions {
  const fixed = args.find((arg) => /^--(only|regions|profile|json)\b/.test(arg));
  if (fixed !== undefined) throw new UsageError(`${fixed}: this suite always prints the same table`);
  return parseOptions(['--keys', '300000', ...args], { systems: [], measures: [], comparesReleases: true });
}

/** The same for transactions. */
export function parseTransactionOptions(args: readonly string[]): ClusterBenchOptions {
  // Of an option that is given twice, the last counts.
  return parseOptions(['--clients', '1,64,512', '--regions', '4', ...args], {
    systems,
    measures: ['put', ...transactionOperations],
  });
}

/** The choices that a suite offers. */
interface Choice {
  readonly systems: readonly SystemName[];
  readonly measures: readonly (OperationName | 'failover')[];
  readonly comparesReleases?: boolean;
}

function parseOptions(args: readonly string[], { systems, measures, comparesReleases }: Choice): ClusterBenchOptions {
  const values = valuesOf(args);
  if (values.beside !== undefined && !comparesReleases)
    throw new UsageError('--beside: this suite measures one release');
  const only = listOf(values.only);
  const known: readonly string[] = [...systems, ...measures];
  for (const name of only) {
    if (!known.includes(name)) throw new UsageError(`--only: ${name} is none of ${known.join(', ')}`);
  }
  const wanted = chosen(measures, only);
  return {
    rounds: wholeNumber('--rounds', values.rounds, 1, 1_000),
    seconds: seconds('--seconds', values.seconds, 0.1),
    warmUpSeconds: seconds('--warm-up', values['warm-up'], 0),
    clients: listOf(values.clients).map((text) => wholeNumber('--clients', text, 1, 100_000)),
    systems: chosen(systems, only),
    operations: [...operations, ...transactionOperations].filter((name) => wanted.includes(name)),
    hasFailover: wanted.includes('failover'),
    connections: wholeNumber('--connections', values.connections, 1, 1_000),
    valueBytes: wholeNumber('--value-bytes', values['value-bytes'], 0, 1024 * 1024),
    keys: wholeNumber('--keys', values.keys, 1, 10_000_000),
    regions: wholeNumber('--regions', values.regions, 0, Math.min(16, Number(values.keys))),
    isJson: values.json,
    profileDirectory: values.profile,
    otherProject: values.beside,
  };
}

function valuesOf(args: readonly string[]) {
  const text = (otherwise: string) => ({ type: 'string', default: otherwise }) as const;
  try {
    return parseArgs({
      args: [...args],
      options: {
        rounds: text('5'),
        seconds: text('3'),
        'warm-up': text('1'),
        clients: text('1,100,1000'),
        only: text(''),
        connections: text('4'),
        'value-bytes': text('256'),
        keys: text('10000'),
        profile: { type: 'string' },
        beside: { type: 'string' },
        regions: text('0'),
        json: { type: 'boolean', default: false },
      },
    }).values;
  } catch (error) {
    throw new UsageError(error instanceof Error ? error.message : String(error));
  }
}

/** Those of `all` that are named, or all of them when none is. */
export function chosen<Name extends string>(all: readonly Name[], names: readonly string[]): readonly Name[] {
  const named = all.filter((name) => names.includes(name));
  return named.length === 0 ? all : named;
}

/** The parts of a text between its commas. */
export function listOf(text: string): string[] {
  return text.split(',').filter((part) => part !== '');
}

/** The value of the option `name`. @throws {UsageError} unless it is a whole number within the bounds. */
export function wholeNumber(name: string, text: string, least: number, most: number): number {
  const value = Number(text);
  if (!/^\d+$/.test(text) || value < least || value > most) {
    throw new UsageError(`${name}: ${text} is no whole number from ${least} to ${most}`);
  }
  return value;
}

/** The value of the option `name`. @throws {UsageError} unless it is a number of seconds from `least` to an hour. */
export function seconds(name: string, text: string, least: number): number {
  const value = Number(text);
  if (!/^\d+(\.\d+)?$/.test(text) || value < least || value > 3_600) {
    throw new UsageError(`${name}: ${text} is no number of seconds from ${least} to 3600`);
  }
  return value;
}
