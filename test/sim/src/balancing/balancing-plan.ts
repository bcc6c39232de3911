import { defaultRaftStoreConfig, type RaftStoreConfig } from '@flotilla/raftstore';
import { createSeededRandom, type Random } from '@flotilla/runtime';
import type { PlacementSettings, SchedulerConfig } from '@flotilla/scheduler';
import type { Disturbance, SimulationPlan } from '../plan.ts';

/** The voters that every region has to have. */
export const replicas = 3;

/** The bytes of each key that clients write, and of each value. */
export const keyBytes = 50;

/** Ticks last six seconds, which makes the hour of rest cheap. */
const timeScale = 60;

/** When the stores remove the files of snapshots. */
export const snapshotGc: Pick<RaftStoreConfig, 'snapshotGcIntervalMs' | 'sentSnapshotMaxAgeMs'> = {
  snapshotGcIntervalMs: defaultRaftStoreConfig.snapshotGcIntervalMs * timeScale,
  sentSnapshotMaxAgeMs: defaultRaftStoreConfig.sentSnapshotMaxAgeMs * timeScale,
};

/** The faults of the other profiles that need no mock scheduler. */
const faultKinds: readonly Disturbance[] = [
  'loss',
  'clientLoss',
  'partitions',
  'crashes',
  'powerCuts',
  'pauses',
  'diskFailures',
];

/** Everything that a seed of the profile `balancing` decides before the first event. */
export interface BalancingPlan extends SimulationPlan {
  readonly schedulerConfig: Partial<SchedulerConfig>;
  readonly settings: Partial<PlacementSettings>;
  /** Whether a crowd of readers keeps the stores busy, so that the scheduler balances by load. */
  readonly hasCrowd: boolean;
}

/** Draws a plan whose regions split at about ten keys and merge at three. In some plans they grow to forty keys while there are three stores. */
export function drawBalancingPlan(seed: number): BalancingPlan {
  const random = createSeededRandom(seed).fork('balancing plan');
  const isDiskSlow = random.fraction() < 0.5;
  const hasCrowd = seed % 3 === 2;
  const stores = random.integer(3, 6);
  const grows = stores === replicas && seed % 2 === 0;
  return {
    seed,
    hasCrowd,
    stores,
    clients: 2,
    txnClients: 0,
    timeScale,
    busyMs: random.integer(1_300_000, 2_000_000),
    meanPauseMs: 30_000,
    active: new Set<Disturbance>([
      ...faultKinds.filter((kind) => kind === 'crashes' || random.fraction() < 0.4),
      ...(random.fork('stops').fraction() < 0.4 ? (['stops'] as const) : []),
    ]),
    gapMs: random.integer(180_000, 540_000),
    // The crowd's two reads a second then count as a fifth of a core.
    config: {
      ...drawStoreConfig(random),
      loadScale: hasCrowd ? 1_500 : 1,
      grownRegionBytes: grows ? 40 * 2 * keyBytes : 0,
    },
    syncMs: isDiskSlow ? { min: 1, max: random.integer(100, 2_000) } : { min: 0.1, max: 4 },
    schedulerConfig: {
      idBatchSize: 50,
      storeDisconnectedAfterMs: 135_000,
      storeUnhealthyAfterMs: 270_000,
      storeDownAfterMs: 360_000,
      peerOperatorTimeoutMs: 540_000,
      leaderOperatorTimeoutMs: 120_000,
    },
    settings: {
      ...(grows ? {} : { maxMergeRegionKeys: 3 }),
      splitMergeIntervalSec: random.integer(30, 180),
      tolerantSizeRatio: 1,
      loadWindowSec: 120,
    },
  };
}

function drawStoreConfig(random: Random): RaftStoreConfig {
  const logLimit = random.integer(10, 60);
  return {
    ...defaultRaftStoreConfig,
    // The profiles `liveness` and `life` have sick disks.
    diskStallMs: 0,
    // Healing would hide a bug that makes replicas differ.
    consistencyCheckIntervalMs: 0,
    tickIntervalMs: 100 * timeScale,
    heartbeatTicks: 4,
    hibernateAfterMs: random.integer(60_000, 180_000),
    regionHeartbeatIntervalMs: 30_000,
    storeHeartbeatIntervalMs: 60_000,
    splitCheckIntervalMs: 30_000,
    logGcIntervalMs: 30_000,
    diskCheckIntervalMs: 1_800_000,
    ...snapshotGc,
    snapshotTransferTimeoutMs: 300_000,
    maxCommitWaitMs: 300_000,
    maxLeaderMissingMs: 600_000,
    maxPeerDownMs: 180_000,
    logGcThreshold: Math.ceil(logLimit / 2),
    logGcMaxEntries: logLimit,
    // Both parts of a split have to be too large to merge, or regions would split and merge for ever.
    regionMaxBytes: 10 * 2 * keyBytes,
    regionSplitBytes: 6 * 2 * keyBytes,
  };
}
