// A seed draws a subset of everything. With all features and kinds of call at once, most races would be too rare to happen.
import { createSeededRandom } from '@flotilla/runtime';
import { oneOf, someOf } from '../draws.ts';

/** The kinds of call that write. */
export const writeKinds = [
  ...([
    'put',
    'mortal put',
    'conditional put',
    'delete',
    'update',
    'increment',
    'touch',
    'add',
    'batch',
    'clear',
  ] as const),
  ...(['transaction', 'serializable transaction', 'locking transaction', 'manual transaction'] as const),
];

/** The kinds of call that only read. */
export const readKinds = [
  ...(['get', 'getMany', 'scan', 'count', 'page', 'lookup'] as const),
  ...(['snapshot', 'past snapshot', 'reading transaction'] as const),
];

/** The kinds of call that need the feature `queue`. */
export const queueKinds = ['job', 'job in a transaction', 'look at jobs'] as const;

/** A kind of call. */
export type CallKind = (typeof writeKinds | typeof readKinds | typeof queueKinds)[number];

/** The share of the seeds that have each feature. */
const featureShares = {
  indexes: 0.6,
  builds: 0.2,
  watch: 0.6,
  nearby: 0.4,
  queue: 0.2,
  archive: 0.12,
  onlooker: 0.3,
  tenants: 0.15,
  conditions: 0.5,
  patches: 0.4,
  feed: 0.3,
};

/** With `indexes` the items have indexes from the start, and with `builds` indexes come and go. An `onlooker` is a client that only reads. With `conditions`, calls on ranges have `where`, and some add up. With `patches`, half of the puts and increments are patches, and transactions patch counters too. A `feed` follows several ranges with `changes`. */
export type Feature = keyof typeof featureShares;

/** What wall clocks do. */
export type Clocks = 'true' | 'standing still' | 'stepping back' | 'jumping ahead';

/** Every third seed has the next of these. */
const blockades = ['lock', 'region', 'scheduler', 'majority'] as const;

/** What a crowd of one client's calls gets stuck on. */
export type Blockade = (typeof blockades)[number];

/** What a seed does, on any stage. */
export interface EverythingPlan {
  readonly seed: number;
  readonly features: ReadonlySet<Feature>;
  /** The first kind is the commonest. */
  readonly kinds: readonly CallKind[];
  readonly callers: number;
  /** Callers take the clients in turn. */
  readonly clients: number;
  /** The most calls that a caller makes at once. */
  readonly callsAtOnce: number;
  readonly keys: readonly string[];
  readonly clocks: Clocks;
  readonly blockade: Blockade | undefined;
  /** Whether the stage adds faults of its own, such as crashes. */
  readonly hasFaults: boolean;
}

/** Draws the plan of a seed. */
export function drawEverythingPlan(seed: number): EverythingPlan {
  const random = createSeededRandom(seed).fork('everything');
  const has = (name: string, share: number): boolean => random.fork(name).fraction() < share;
  const features = new Set((Object.keys(featureShares) as Feature[]).filter((one) => has(one, featureShares[one])));
  const isIndexed = features.has('indexes') || features.has('builds');
  const count = oneOf(random, [1, 1, 2, 2, 4, writeKinds.length]);
  const reads = readKinds.filter((kind) => kind !== 'lookup' || isIndexed);
  // Most of what applications write are puts, and most shortcuts serve them.
  const writes = has('puts', 0.6)
    ? ['put', ...someOf(random, writeKinds, count - 1)]
    : someOf(random, writeKinds, count);
  const jobs = features.has('queue') ? queueKinds.slice(0, random.integer(1, queueKinds.length + 1)) : [];
  const callers = oneOf(random, [1, 2, 3, 5]);
  const blockade = seed % 3 === 0 ? blockades[(seed / 3) % blockades.length] : undefined;
  const keyCount = oneOf(random, [1, 2, 4, 12]);
  return {
    seed,
    features,
    kinds: [...new Set([...(writes as CallKind[]), ...someOf(random, reads, count), ...jobs])],
    callers,
    clients: random.integer(1, Math.min(callers, 3) + 1),
    callsAtOnce: oneOf(random, [1, 6, 12, 12]),
    // Spread like the keys at which `CollectionRegions` splits.
    keys: Array.from({ length: keyCount }, (_, at) => (0x180 + Math.floor((at * 0xe00) / keyCount)).toString(16)),
    clocks: oneOf(random, [
      'true',
      'true',
      'true',
      'standing still',
      'standing still',
      'stepping back',
      'jumping ahead',
    ]),
    blockade,
    // A fault excuses every wait, so few blockades have one beside them.
    hasFaults: blockade === undefined ? has('faults', 0.55) : seed % 60 >= 48,
  };
}

/** How many times in a row a caller acts in one rush. */
export const actsPerRush = 4;

/** The time from one rush to the next with which all callers together make about `calls` calls in `busyMs`. */
export function rushPeriodOf({ callers, callsAtOnce }: EverythingPlan, busyMs: number, calls: number): number {
  const callsPerRush = (actsPerRush * callers * (callsAtOnce + 1)) / 2;
  return busyMs / Math.max(1, Math.round(calls / callsPerRush));
}

/** A plan in one line, for people. */
export function describeEverythingPlan(plan: EverythingPlan): string {
  const { blockade, callers, callsAtOnce, clients, clocks, features, keys, kinds } = plan;
  return [
    `${callers} callers in ${clients} clients, up to ${callsAtOnce} calls at once on ${keys.length} keys`,
    kinds.join(', '),
    `features: ${[...features].join(', ') || 'none'}`,
    `clocks: ${clocks}`,
    `blockade: ${blockade ?? 'none'}`,
  ].join('; ');
}
