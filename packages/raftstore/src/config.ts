import { defaultScrubBytesPerSecond } from '@flotilla/engine';
import { ConfigError, checkConfig } from '@flotilla/runtime';

/** How a store behaves. Every interval is a multiple of `tickIntervalMs`, rounded up. */
export interface RaftStoreConfig {
  /** Milliseconds of one base tick: one raft tick of every peer. */
  readonly tickIntervalMs: number;
  /**
   * A follower that hears no leader campaigns after a time drawn from [1, 2) times this many ticks. `RaftStore.suspect`
   * counts this many ticks as already passed.
   */
  readonly electionTicks: number;
  /** Ticks between a leader's heartbeats. */
  readonly heartbeatTicks: number;
  /**
   * Whether a leader answers reads without asking a quorum while its lease lasts, which is a little shorter than
   * `electionTicks`; all stores of a cluster must have the same `electionTicks` and `tickIntervalMs`. Off by default:
   * the lease is as good as the monotonic clocks, and those of a virtual machine may stand still while it is suspended
   * or moved. With leases `RaftStore.suspect` does nothing.
   */
  readonly leaseReads: boolean;
  /** By how much the monotonic clocks of two stores may differ in speed; leases are shorter by as much. */
  readonly maxClockDriftPercent: number;
  /** How often a leader considers compacting its region's log. */
  readonly logGcIntervalMs: number;
  /** Applied entries that every replica holds are compacted once there are at least this many. */
  readonly logGcThreshold: number;
  /** Entries kept for a slow follower; past this it is left to a snapshot. More are kept while it catches up from that snapshot. */
  readonly logGcMaxEntries: number;
  /**
   * How often a leader considers measuring its region. It measures once an eighth of `regionSplitBytes` has been
   * written since the last measurement. While that much is written in every interval, it waits until the region may
   * have reached `regionMaxBytes`.
   */
  readonly splitCheckIntervalMs: number;
  /**
   * For a store that is alone, where sizes decide no balancing. A leader then takes an unknown size from the database's tables, and
   * reads its region only when that may have reached `regionMaxBytes`, or has lost half of its keys.
   */
  readonly measuresLazily?: boolean;
  /** The size, in bytes of keys and values, at which a region is split, unless the region may grow. */
  readonly regionMaxBytes: number;
  /**
   * While the scheduler says that a region can move nowhere, the region grows until it takes this many bytes in the database's tables.
   * With 0 on any store, no region of the cluster grows.
   */
  readonly grownRegionBytes?: number;
  /** The target size, in bytes, of the regions that a split makes. */
  readonly regionSplitBytes: number;
  /** The most keys at which a region is split in one go. */
  readonly maxSplitKeys: number;
  readonly regionHeartbeatIntervalMs: number;
  /**
   * A region that nobody has used for this long hibernates: its peers stop ticking and send no heartbeats until it is used
   * again; 0 keeps all awake. All stores of a cluster need the same `electionTicks` and `tickIntervalMs` for it.
   */
  readonly hibernateAfterMs: number;
  /** How often the leader of a region that hibernates tells the scheduler of it. */
  readonly idleRegionHeartbeatIntervalMs: number;
  readonly storeHeartbeatIntervalMs: number;
  /** Multiplies the costs that heartbeats report, so that a few simulated calls can stand for many; 0 reports no load. */
  readonly loadScale?: number;
  /** How often useless snapshot files are collected, and deletions of data that have failed are tried again. */
  readonly snapshotGcIntervalMs: number;
  /** The files of a snapshot that has not been sent or installed for this long are collected, although the log still reaches back to it. */
  readonly sentSnapshotMaxAgeMs: number;
  /** A snapshot transfer that takes longer than this is given up. */
  readonly snapshotTransferTimeoutMs: number;
  readonly maxSendingSnapshots: number;
  readonly maxReceivingSnapshots: number;
  /** How often a transfer is tried, with the same files, before the leader is told that it failed. */
  readonly maxSnapshotAttempts: number;
  /** The pause before a transfer is tried again; it doubles with each failure. */
  readonly snapshotRetryBackoffMs: number;
  /** Bytes of snapshots that a store generates in a second at most, and that it sends. */
  readonly maxSnapshotBytesPerSecond: number;
  /** Bytes of one chunk of a streamed snapshot. */
  readonly snapshotChunkBytes: number;
  /** The largest encoded command. */
  readonly maxEntryBytes: number;
  readonly maxKeyBytes: number;
  readonly maxValueBytes: number;
  /** The most operations of one command. */
  readonly maxBatchOperations: number;
  /** Messages that may wait for the raft worker, and for the store worker. */
  readonly mailboxCapacity: number;
  /** Messages handled before `Ready` is taken. */
  readonly maxMessagesPerLoop: number;
  /** Log bytes gathered behind the write under way before the raft worker waits for it. */
  readonly maxPendingLogBytes: number;
  /** Proposals of one region that may be under way. */
  readonly maxPendingProposals: number;
  /** Views of regions that readers may hold open at once, and for how long: each keeps old data from being compacted away. */
  readonly maxRegionSnapshots: number;
  readonly regionSnapshotMaxAgeMs: number;
  /**
   * If a leader's followers answer but accept no entries for this long, pending commands fail with `outcomeUnknown`,
   * and new ones are refused until the leader commits again.
   */
  readonly maxCommitWaitMs: number;
  /** Read commands of one region that may be under way. */
  readonly maxPendingReads: number;
  /** Reads that sole replicas answer at once in one turn of the event loop, and for how long. 0 sends all through the mailbox. */
  readonly soleReadsPerBurst?: number;
  readonly soleReadBurstMs?: number;
  /** Bytes of committed entries waiting for the apply worker above which no command is proposed. As many may be on their way to the kv database. */
  readonly maxApplyQueueBytes: number;
  /** Bytes after which the apply worker closes a write batch. */
  readonly maxApplyBatchBytes: number;
  /** Bytes applied after which the kv database is synced: at most about so much is applied again at the next start. */
  readonly applySyncBytes: number;
  /**
   * The most bytes of recent log entries cached for each region. Of applied entries only the last eight stay cached,
   * whatever this limit; entries that are not yet durable always stay.
   */
  readonly entryCacheBytes: number;
  readonly maxRaftMessageBytes: number;
  /** Append messages to one follower that may be unacknowledged. */
  readonly maxInflightMessages: number;
  /** A peer without a leader asks the scheduler at this interval whether it is still a member. */
  readonly maxLeaderMissingMs: number;
  /** A member that its leader has not heard of for so long is reported to the scheduler as down. */
  readonly maxPeerDownMs: number;
  /**
   * Leadership is not handed to a peer whose log ends further behind, or that has more entries yet to apply: calls would wait too long for it.
   * A peer with more entries to apply also campaigns last, and hands the leadership on if it is elected.
   */
  readonly maxTransferLagEntries: number;
  /**
   * Takes a change of membership although the voters it leaves may be no quorum; for an operator who knows better. Without
   * it such a change is refused.
   */
  readonly allowUnsafeMemberChanges: boolean;
  /** Bytes of log kept for a slow follower, roughly; past this it is left to a snapshot. By default 3/4 of a region. */
  readonly logGcMaxBytes: number;
  /** Free bytes on its disks below which a store takes no more writes; 0 turns that off. */
  readonly minFreeDiskBytes: number;
  readonly diskCheckIntervalMs: number;
  /** The rate at which the tables of the kv database are verified again and again; 0 turns that off. */
  readonly scrubBytesPerSecond?: number;
  /**
   * Lets a region with one voter add a second voter that has not caught up. If the new voter's store is dead, the
   * region is stuck, so this is only for tests whose scheduler adds voters directly.
   */
  readonly allowBlankSecondVoter: boolean;
  /**
   * How often each replica is compared with the others of its region; 0 is never. The first comparison comes thirty election timeouts
   * after a start, or after half this time if that is sooner.
   */
  readonly consistencyCheckIntervalMs: number;
  /** Bytes that a store hashes in a second for these comparisons, as leader and as follower together. */
  readonly consistencyCheckBytesPerSecond?: number;
  /** Comparisons that a store begins, or asks for, in a second at most, and one in a tick. Each wakes a region that hibernates. */
  readonly consistencyChecksPerSecond?: number;
  /** Regions of one store that may be hashed at once; each keeps a snapshot of the database. */
  readonly maxConsistencyChecks: number;
  /** Whether a store stops when a replica of its own is outvoted or, without a majority, differs from its leader's. */
  readonly stopOnInconsistency: boolean;
  /** A write to a database that takes longer than this is counted and warned of. */
  readonly slowWriteMs: number;
  /** At most one such warning for each database in this time. */
  readonly slowWriteWarningIntervalMs: number;
  /**
   * A disk is sick when writes of the raft log have hung for this long, or have each taken a fifth of it, while other stores' disks were ten
   * times as quick. Reads and writes of the data get twice this time. 0 turns the watch off.
   */
  readonly diskStallMs?: number;
  /** Snapshot, split and log-GC tasks that may wait for each worker. */
  readonly taskQueueCapacity: number;
  /** The longest that one snapshot, split or log-GC task may take. */
  readonly taskDeadlineMs: number;
}

const kib = 1024;
const mib = 1024 * kib;

/** The rates of background comparisons where a configuration names none. */
export const defaultConsistencyRates = Object.freeze({
  consistencyCheckBytesPerSecond: 8 * mib,
  consistencyChecksPerSecond: 2,
});

/**
 * The defaults. Elections take one to two seconds (etcd's figures): short enough for clients to wait through, and far above
 * the pauses that garbage collection and sync writes cause in a Node process. TiKV's ten seconds are meant for 30,000 regions.
 */
export const defaultRaftStoreConfig: RaftStoreConfig = Object.freeze({
  tickIntervalMs: 100,
  electionTicks: 10,
  heartbeatTicks: 2,
  leaseReads: false,
  maxClockDriftPercent: 10,
  logGcIntervalMs: 10_000,
  logGcThreshold: 50,
  logGcMaxEntries: 128_000,
  logGcMaxBytes: 72 * mib,
  splitCheckIntervalMs: 10_000,
  measuresLazily: false,
  regionMaxBytes: 144 * mib,
  regionSplitBytes: 96 * mib,
  grownRegionBytes: 0,
  maxSplitKeys: 10,
  regionHeartbeatIntervalMs: 10_000,
  hibernateAfterMs: 0,
  idleRegionHeartbeatIntervalMs: 60_000,
  storeHeartbeatIntervalMs: 10_000,
  loadScale: 1,
  snapshotGcIntervalMs: 10_000,
  sentSnapshotMaxAgeMs: 15_000,
  snapshotTransferTimeoutMs: 600_000,
  maxSendingSnapshots: 32,
  maxReceivingSnapshots: 32,
  maxSnapshotAttempts: 4,
  snapshotRetryBackoffMs: 500,
  maxSnapshotBytesPerSecond: 100 * mib,
  snapshotChunkBytes: mib,
  maxEntryBytes: 8 * mib,
  // A key of 8 KiB behind a client's prefix.
  maxKeyBytes: 8 * kib + 16,
  maxValueBytes: 6 * mib,
  maxBatchOperations: 1024,
  mailboxCapacity: 16_384,
  maxMessagesPerLoop: 1024,
  maxPendingLogBytes: 16 * mib,
  maxPendingProposals: 8192,
  maxCommitWaitMs: 10_000,
  maxRegionSnapshots: 1024,
  regionSnapshotMaxAgeMs: 300_000,
  maxPendingReads: 8192,
  soleReadsPerBurst: 256,
  soleReadBurstMs: 4,
  maxApplyQueueBytes: 64 * mib,
  maxApplyBatchBytes: 4 * mib,
  applySyncBytes: 32 * mib,
  entryCacheBytes: 8 * mib,
  maxRaftMessageBytes: mib,
  maxInflightMessages: 256,
  maxLeaderMissingMs: 10_000,
  maxPeerDownMs: 600_000,
  maxTransferLagEntries: 128,
  allowUnsafeMemberChanges: false,
  minFreeDiskBytes: 128 * mib,
  diskCheckIntervalMs: 1_000,
  scrubBytesPerSecond: defaultScrubBytesPerSecond,
  allowBlankSecondVoter: false,
  consistencyCheckIntervalMs: 6 * 3_600_000,
  ...defaultConsistencyRates,
  maxConsistencyChecks: 4,
  stopOnInconsistency: false,
  slowWriteMs: 1_000,
  slowWriteWarningIntervalMs: 10_000,
  diskStallMs: 1_000,
  taskQueueCapacity: 4096,
  taskDeadlineMs: 600_000,
});

/** Short intervals, for tests on a simulated clock. */
export const testRaftStoreConfig: RaftStoreConfig = Object.freeze({
  ...defaultRaftStoreConfig,
  tickIntervalMs: 50,
  logGcIntervalMs: 50,
  splitCheckIntervalMs: 100,
  regionHeartbeatIntervalMs: 100,
  storeHeartbeatIntervalMs: 500,
  allowBlankSecondVoter: true,
  consistencyCheckIntervalMs: 0,
  diskStallMs: 0,
});

/** A configuration that breaks its limits; `violations` names every field at once. */
export class RaftStoreConfigError extends ConfigError {
  constructor(violations: readonly string[]) {
    super('raftstore configuration', violations);
    this.name = 'RaftStoreConfigError';
  }
}

/**
 * Completes a partial configuration with the defaults, checks and freezes it.
 *
 * @throws {RaftStoreConfigError} with code `invalidConfig`.
 */
export function resolveRaftStoreConfig(partial: Partial<RaftStoreConfig> = {}): RaftStoreConfig {
  return checkConfig({ ...defaultRaftStoreConfig, ...partial }, { violationsOf, refuse });
}

const refuse = (violations: readonly string[]) => new RaftStoreConfigError(violations);

/** Settings of which 0 means never. */
const mayBeZero: ReadonlySet<string> = new Set<keyof RaftStoreConfig>([
  'consistencyCheckIntervalMs',
  'diskStallMs',
  'minFreeDiskBytes',
  'scrubBytesPerSecond',
  'hibernateAfterMs',
  'soleReadsPerBurst',
  'loadScale',
  'grownRegionBytes',
]);

function fieldViolation(name: string, value: unknown): string | undefined {
  if (!(name in defaultRaftStoreConfig)) return `${name} is not a setting`;
  if (typeof defaultRaftStoreConfig[name as keyof RaftStoreConfig] === 'boolean') {
    return typeof value === 'boolean' ? undefined : `${name} must be true or false, not ${String(value)}`;
  }
  const least = mayBeZero.has(name) ? 0 : 1;
  if (Number.isSafeInteger(value) && (value as number) >= least) return undefined;
  return `${name} must be a whole number of at least ${least}, not ${String(value)}`;
}

function violationsOf(config: RaftStoreConfig): string[] {
  const violations: string[] = [];
  for (const [name, value] of Object.entries(config) as [string, unknown][]) {
    const violation = fieldViolation(name, value);
    if (violation !== undefined) violations.push(violation);
  }
  if (config.electionTicks <= config.heartbeatTicks) {
    violations.push(`electionTicks (${config.electionTicks}) must exceed heartbeatTicks (${config.heartbeatTicks})`);
  }
  if (config.maxClockDriftPercent > 50) {
    violations.push(`maxClockDriftPercent (${config.maxClockDriftPercent}) must be at most 50`);
  }
  if (config.logGcMaxEntries < config.logGcThreshold) {
    violations.push(
      `logGcMaxEntries (${config.logGcMaxEntries}) must be at least logGcThreshold (${config.logGcThreshold})`,
    );
  }
  if (config.regionSplitBytes > config.regionMaxBytes) {
    violations.push(
      `regionSplitBytes (${config.regionSplitBytes}) must not exceed regionMaxBytes (${config.regionMaxBytes})`,
    );
  }
  const { grownRegionBytes = 0 } = config;
  if (grownRegionBytes > 0 && grownRegionBytes < 2 * config.regionMaxBytes) {
    violations.push(
      `grownRegionBytes (${grownRegionBytes}) must be 0, or at least twice regionMaxBytes (${config.regionMaxBytes})`,
    );
  }
  if (config.maxKeyBytes + config.maxValueBytes > config.maxEntryBytes) {
    violations.push(`maxEntryBytes (${config.maxEntryBytes}) must hold a key and a value of the largest size`);
  }
  return violations;
}

/** Whole ticks, at least one, that cover `intervalMs`. */
export function ticksOf(config: RaftStoreConfig, intervalMs: number): number {
  return Math.max(1, Math.ceil(intervalMs / config.tickIntervalMs));
}
