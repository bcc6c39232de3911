/** How a coordination machine behaves. Nothing of it changes what a command does: replicas may differ. */
export interface CoordinationMachineConfig {
  /** Seconds of the shortest lease; the leader's is logged, and holds for all. At least 1. */
  readonly minLeaseTtlSeconds: number;
  /** A gap between two ticks of a leader that counts as a pause, during which leases do not age. Longer than two ticks. */
  readonly standstillMs: number;
  /** The most leases that one command expires, and roughly the most keys attached to them. */
  readonly expireBatch: number;
  /** The most records that one command purges. */
  readonly purgeBatch: number;
  /** The leader compacts what is older than this many revisions, and than `retainedMs`; 0 leaves compaction to callers. */
  readonly retainedRevisions: number;
  /** How long a revision stays readable after the next one was written. Ten minutes by default, and 0 where `retainedRevisions` is given. */
  readonly retainedMs?: number;
  /** While keys and their changes need more memory than this, the oldest history goes before `retainedMs` has passed. */
  readonly retainedHeapBytes?: number;
  /** Bytes of the latest changes that are kept in memory for watches and reads, about. */
  readonly recentBytes: number;
  /** A replica writes a new image of its index once a load would have to read more bytes of records than these. */
  readonly imageAfterBytes?: number;
  /** Bytes of a watch's piece, about; a revision that is larger is a piece by itself unless it may be cut. */
  readonly pieceBytes: number;
  /** The interval of progress notifications on an idle watch. */
  readonly progressIntervalMs: number;
}

/** The defaults: etcd's, where etcd has them. */
export const defaultCoordinationMachineConfig: Required<CoordinationMachineConfig> = {
  minLeaseTtlSeconds: 2,
  standstillMs: 1_000,
  expireBatch: 250,
  purgeBatch: 1_000,
  retainedRevisions: 100_000,
  retainedMs: 600_000,
  retainedHeapBytes: 512 * 1024 * 1024,
  recentBytes: 16 * 1024 * 1024,
  imageAfterBytes: 32 * 1024 * 1024,
  pieceBytes: 1024 * 1024,
  progressIntervalMs: 5_000,
};

/** Completes a configuration with the defaults. */
export function completeMachineConfig(config: Partial<CoordinationMachineConfig>): Required<CoordinationMachineConfig> {
  const byCountAlone = config.retainedRevisions === undefined ? {} : { retainedMs: 0 };
  return { ...defaultCoordinationMachineConfig, ...byCountAlone, ...config };
}
