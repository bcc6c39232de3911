import { defaultRaftStoreConfig, type RaftStoreConfig } from '@flotilla/raftstore';
import { createSeededRandom, type Random } from '@flotilla/runtime';

/** The kinds of faults and of changes that a simulation may hold. */
export const disturbances = [
  'loss',
  'clientLoss',
  'partitions',
  'crashes',
  'powerCuts',
  'pauses',
  'slowDisk',
  'diskFailures',
  'clockJumps',
  'clockDrift',
  'schedulerOutages',
  'members',
  'transfers',
  'splits',
  'shortLogs',
  'leaseReads',
  'hibernation',
  'rivals',
  'smallMessages',
  'damage',
  'taskDeaths',
  'ambushes',
  'merges',
  'nonsense',
  'stops',
  'floods',
  'descriptors',
] as const;

/** One kind of fault or change. */
export type Disturbance = (typeof disturbances)[number];

/** The disturbances that each profile always has; the other kinds are drawn, each with its own chance for each seed. */
export const profiles: Readonly<Record<string, readonly Disturbance[]>> = {
  /** A random choice of disturbances. */
  swarm: [],
  /** All at once. */
  storm: disturbances,
  network: ['loss', 'clientLoss', 'partitions', 'rivals'],
  crash: ['crashes', 'powerCuts', 'diskFailures', 'slowDisk', 'rivals'],
  disks: ['crashes', 'damage', 'diskFailures', 'descriptors', 'members', 'shortLogs', 'taskDeaths', 'rivals'],
  regions: ['members', 'transfers', 'splits', 'merges', 'shortLogs', 'rivals'],
  /** Faults at the worst moment. */
  ambush: ['ambushes', 'rivals', 'smallMessages', 'slowDisk'],
  /** Ambushes while leaders serve lease reads. */
  leases: ['ambushes', 'rivals', 'leaseReads', 'transfers'],
  /** Ambushes while members come and go. */
  upheaval: ['ambushes', 'rivals', 'members', 'loss', 'crashes'],
  /** Many transactions, while their regions split, merge and move, leaders are lost and clocks are apart. */
  transactions: ['transfers', 'splits', 'merges', 'members', 'crashes', 'clockJumps', 'clockDrift', 'clientLoss'],
  /** Any subset of the features of collections, under one checker. Each seed has a few of these disturbances, or none. */
  everything: [
    ...([
      'loss',
      'clientLoss',
      'partitions',
      'crashes',
      'powerCuts',
      'pauses',
      'slowDisk',
      'schedulerOutages',
    ] as const),
    ...(['clockJumps', 'clockDrift', 'members', 'transfers', 'splits'] as const),
    ...(['shortLogs', 'leaseReads', 'hibernation', 'smallMessages'] as const),
  ],
  /** Many clients ask for several times what the stores can do: first without another fault, and then beside any. */
  overload: ['floods'],
  /** Collections with counters, expiry and watches. The profile also splits, merges and moves their regions by itself. */
  collections: ['transfers', 'crashes', 'partitions', 'clientLoss'],
  /** The same beside a user of another collection, who sends arbitrary values. */
  hostile: ['transfers'],
  /** Transfers under an archive whose target comes and goes. The profile also splits their regions by itself. */
  archive: ['transfers', 'crashes'],
  /** Reads with `maxStaleMs` beside writers, with wrong clocks. The profile also splits, merges and moves their regions by itself. */
  nearby: ['transfers', 'partitions'],
  /** A queue whose workers die, stand still and have wrong clocks, while its regions split, merge and move. */
  queues: ['transfers', 'crashes', 'partitions', 'clientLoss'],
  /** An application that adds, pages and watches entries, and whose processes migrate them, stand still and die. */
  application: ['transfers', 'clientLoss'],
  /** Faults of links and processors that freeze as they are, beside which a majority has to serve. */
  liveness: [],
  /** The scheduler with its balancing, over stores that are only as real as it sees them. It has faults of its own. */
  scheduling: [],
  /** Real stores under the real scheduler, which repairs, balances and merges. The profile draws a plan of its own. */
  balancing: [],
  /** The members that replicate a scheduler, with faults of their own. */
  schedulers: [],
  /** Clients that outlive every node that they first met. The profile draws a plan of its own. */
  turnover: [],
  /** Setbacks that may leave something stuck, at the pace of the defaults. The profile draws a plan of its own. */
  recovery: [],
  /** Situations that are arranged for rare planted bugs. The profile draws a plan of its own. */
  scenes: [],
  /** Replicas are damaged, and have to be found and rebuilt. The profile draws a plan of its own. */
  healing: [],
  /** An operator adds, removes, moves, recovers and restores nodes. The profile draws a plan of its own. */
  life: [],
  reads: ['leaseReads', 'hibernation', 'clockJumps', 'clockDrift', 'pauses', 'partitions', 'transfers', 'rivals'],
};

/** Everything that a seed decides before the first event. */
export interface SimulationPlan {
  readonly seed: number;
  readonly stores: number;
  /** The stores that have a replica at first; all unless given. */
  readonly replicas?: number;
  readonly clients: number;
  /** Clients of transactions; some seeds have none. */
  readonly txnClients: number;
  /** Whether leaders remove expired keys of collections. */
  readonly sweepsExpiredKeys?: boolean | undefined;
  /** Whether the sizes of caches and pages stay as users have them; false unless given. */
  readonly hasDefaultLimits?: boolean | undefined;
  /** Whether each region gets a write of a foreign key after the last fault; true unless given. */
  readonly probesRegions?: boolean | undefined;
  /** How slow the cluster's own time is: ticks of 100 ms, elections of a second, and all else, times this. */
  readonly timeScale: number;
  /** Virtual time for which clients work and faults happen. */
  readonly busyMs: number;
  readonly meanPauseMs: number;
  readonly active: ReadonlySet<Disturbance>;
  /** The mean time between two faults of one kind. */
  readonly gapMs: number;
  readonly config: Partial<RaftStoreConfig>;
  readonly syncMs: { readonly min: number; readonly max: number };
}

/** A seed whose other draws were changed by one kind more would show something else. */
const withOwnStream: ReadonlySet<Disturbance> = new Set(['nonsense', 'stops', 'floods', 'descriptors']);

/** Draws a plan. A profile's own kinds are on, others with a chance that differs from seed to seed, unless it is `without` them. */
export function drawPlan(
  seed: number,
  profile: string,
  without: readonly Disturbance[] = [],
  givenTimeScale?: number,
): SimulationPlan {
  const always = profiles[profile];
  if (always === undefined) throw new Error(`there is no profile ${profile}`);
  const random = createSeededRandom(seed).fork('plan');
  const chance = profile === 'swarm' ? 0.2 + random.fraction() * 0.6 : 0.15;
  const isDrawn = (kind: Disturbance): boolean => {
    const { fraction } = withOwnStream.has(kind) ? createSeededRandom(seed).fork(kind) : random;
    return fraction() < chance;
  };
  const active = new Set(disturbances.filter((kind) => isDrawn(kind) || always.includes(kind)));
  for (const kind of without) active.delete(kind);
  const isSlow = active.has('slowDisk');
  // From the default tick of 100 ms to the whole second of clusters with many regions.
  const timeScale = givenTimeScale ?? [1, 5, 10, 10][random.integer(0, 4)] ?? 1;
  return {
    seed,
    stores: [3, 3, 4, 5, 5, 7][random.integer(0, 6)] ?? 3,
    clients: random.integer(2, 5),
    txnClients:
      profile === 'transactions' ? 4 : ([0, 2, 3][createSeededRandom(seed).fork('transactions').integer(0, 3)] ?? 0),
    timeScale,
    busyMs: random.integer(40_000, 80_000) * timeScale,
    meanPauseMs: random.integer(300, 1_500) * timeScale,
    active,
    gapMs: random.integer(3_000, 12_000) * timeScale,
    config: drawConfig(random, active, timeScale),
    syncMs: isSlow ? { min: 1, max: random.integer(20, 400) } : { min: 0.1, max: 4 },
  };
}

function drawConfig(random: Random, active: ReadonlySet<Disturbance>, timeScale: number): RaftStoreConfig {
  const splitBytes = random.integer(2_000, 8_000);
  const logLimit = random.integer(10, 60);
  const scaled = (ms: number): number => ms * timeScale;
  return {
    ...defaultRaftStoreConfig,
    // The profiles `liveness` and `life` have sick disks.
    diskStallMs: 0,
    tickIntervalMs: scaled(100),
    regionHeartbeatIntervalMs: scaled(1_000),
    storeHeartbeatIntervalMs: scaled(5_000),
    logGcIntervalMs: scaled(random.integer(500, 3_000)),
    snapshotGcIntervalMs: scaled(random.integer(1_000, 5_000)),
    sentSnapshotMaxAgeMs: scaled(3_000),
    snapshotTransferTimeoutMs: scaled(10_000),
    // The scheduler of the simulation adds voters at once.
    allowBlankSecondVoter: true,
    leaseReads: active.has('leaseReads'),
    hibernateAfterMs: active.has('hibernation') ? scaled(random.integer(2_000, 8_000)) : 0,
    idleRegionHeartbeatIntervalMs: scaled(4_000),
    maxLeaderMissingMs: scaled(defaultRaftStoreConfig.maxLeaderMissingMs),
    maxPeerDownMs: scaled(30_000),
    // Healing would hide a bug that makes replicas differ. The profile `healing` compares in the background.
    consistencyCheckIntervalMs: 0,
    ...(active.has('taskDeaths') ? { taskDeadlineMs: scaled(2_000) } : {}),
    ...(active.has('smallMessages')
      ? {
          maxRaftMessageBytes: random.integer(100, 1_000),
          maxInflightMessages: random.integer(2, 8),
          entryCacheBytes: 2_000,
        }
      : {}),
    ...(active.has('shortLogs') ? { logGcThreshold: Math.ceil(logLimit / 2), logGcMaxEntries: logLimit } : {}),
    ...(active.has('splits')
      ? {
          splitCheckIntervalMs: scaled(1_000),
          measuresLazily: random.fork('measuring').fraction() < 0.25,
          regionMaxBytes: splitBytes,
          regionSplitBytes: Math.ceil(splitBytes * 0.7),
        }
      : {}),
  };
}

/** A plan in one line, for people. */
export function describePlan({ stores, clients, busyMs, timeScale, active, config }: SimulationPlan): string {
  const length = `${Math.round(busyMs / 1_000)} s with ticks of ${timeScale * 100} ms`;
  const growth = (config.grownRegionBytes ?? 0) > 0 ? ', growing regions' : '';
  return `${stores} stores, ${clients} clients${growth}, ${length}: ${[...active].join(', ') || 'no faults'}`;
}
