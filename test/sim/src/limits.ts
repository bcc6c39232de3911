// Each seed draws the sizes of caches and pages. At their defaults the few keys of a seed would never fill a cache or turn a page.
import { type CoordinationMachineConfig, createCoordinationMachine } from '@flotilla/coordination';
import type { EngineLimits } from '@flotilla/engine';
import type { RaftStoreConfig } from '@flotilla/raftstore';
import { createSeededRandom } from '@flotilla/runtime';
import { type Counts, TestCluster, type TestClusterOptions } from '@flotilla/test-harness';
import type { TransactionLimits } from '@flotilla/transaction/store';
import { admissionRulesOf } from './floods/admission.ts';

/** What a limit may be besides its default. */
interface Choices {
  /** The value that turns the cache off, if there is one. */
  readonly off?: number;
  readonly tiny: readonly number[];
  /** Whether a tiny value multiplies reads or syncs. Slow disks get the default, or no request would end in time. */
  readonly loadsDisk?: true;
  /** Whether most seeds keep the default, because other values keep the code behind the limit from running. */
  readonly isRare?: true;
}

const engine: Record<keyof EngineLimits, Choices> = {
  valueCacheBytes: { off: 0, tiny: [256, 1_024, 8_192] },
  pairsPerSlice: { tiny: [3, 16], loadsDisk: true },
  overwritesPerSeek: { off: Number.POSITIVE_INFINITY, tiny: [3, 8], loadsDisk: true, isRare: true },
  valuesKeptAtOnce: { tiny: [1, 3], loadsDisk: true },
  deletesPerBatch: { tiny: [4, 16], loadsDisk: true },
  keysPerSortedPage: { tiny: [1, 3] },
};

const raftstore: { readonly [Name in keyof RaftStoreConfig]?: Choices } = {
  soleReadsPerBurst: { off: 0, tiny: [2, 8] },
  // Long instead of tiny: the reads of a seed are too far apart to share the default's milliseconds.
  soleReadBurstMs: { tiny: [60_000] },
  maxTransferLagEntries: { tiny: [8, 16], isRare: true },
};

const transaction: {
  readonly [Name in keyof TransactionLimits]: Choices;
} = {
  rowBytes: { off: 0, tiny: [700, 5_000, 12_000] },
  rowsPerCommit: { tiny: [1, 2], isRare: true },
  rowsPerPage: { tiny: [2, 3, 6] },
  leastRowsPerLoad: { tiny: [1, 2] },
  rowsPerScan: { off: 0, tiny: [1, 4] },
  detoursPerScan: { tiny: [0, 1, 4] },
  // More instead of tiny: the default audits nothing.
  auditsRows: { tiny: [1], loadsDisk: true },
  lockedKeys: { off: 0, tiny: [4, 16] },
  requestsBeforeLockedKeys: { tiny: [1, 3] },
  savedDeadRanges: { off: 0, tiny: [1, 2] },
  minKeysPerSavedRange: { tiny: [1] },
  deadRanges: { off: 0, tiny: [2, 4] },
  minKeysPerDeadRange: { tiny: [1] },
  writesBesideScan: { tiny: [0, 2] },
  deletionsPerSurvey: { off: Number.POSITIVE_INFINITY, tiny: [1, 2] },
  walkedVersions: { tiny: [1, 3] },
  passedCommits: { off: 0, tiny: [6, 12] },
  firstPageRecords: { tiny: [1, 3], loadsDisk: true },
  pageBytes: { tiny: [100, 400], loadsDisk: true },
  keysPerScan: { tiny: [1, 4], loadsDisk: true },
  scanMs: { tiny: [0, 2], loadsDisk: true, isRare: true },
  valuesReadTogether: { off: 0, tiny: [1, 2], loadsDisk: true, isRare: true },
  bytesPerScan: { tiny: [1, 400], loadsDisk: true },
  columnBytes: { off: 0, tiny: [12_000, 40_000], isRare: true },
  rowsPerChunk: { tiny: [2, 5] },
  minRowsPerChunk: { tiny: [0, 1, 2] },
  changedKeysPerChunk: { tiny: [1, 4], isRare: true },
  foldedKeysPerChunk: { off: 0, tiny: [1, 3] },
  rowReadsPerChunk: { off: 0, tiny: [1, 3], isRare: true },
  cachedSliceMs: { tiny: [0] },
  followedRows: { off: 0, tiny: [1, 3], isRare: true },
  commitsPerBlock: { tiny: [1, 2, 6] },
  watchedCommitBytes: { off: 0, tiny: [200, 800] },
  unwatchedCommits: { tiny: [1, 3] },
  historyBytes: { tiny: [1, 600], loadsDisk: true },
  historyPageRecords: { tiny: [4, 12], loadsDisk: true },
  historyPagesPerStep: { tiny: [1, 3], loadsDisk: true },
  changesPerRead: { tiny: [1, 2, 4], loadsDisk: true },
  changeBytesPerRead: { tiny: [1, 300], loadsDisk: true },
  locksPerRead: { tiny: [1] },
  subscriptionBytes: { off: 0, tiny: [1_200, 3_000], isRare: true },
  feedBytes: { tiny: [100, 600] },
  allFeedBytes: { tiny: [1_000] },
  backlogRecords: { tiny: [2, 12] },
  backlogLogBytes: { off: 0, tiny: [2_000], isRare: true },
  readsPerConfirmation: { off: 0, tiny: [1, 2], isRare: true },
  // More instead of tiny: the default audits nothing.
  auditedRanges: { tiny: [16], loadsDisk: true },
  writesPerGroup: { tiny: [1, 2], loadsDisk: true },
  clearedPerRequest: { tiny: [1, 3], loadsDisk: true },
  keysPerHeadRead: { tiny: [1, 2] },
  probedRows: { tiny: [1, 2] },
  removedPerRequest: { tiny: [1, 3], loadsDisk: true },
  rowBytesPerStep: { off: 0, tiny: [3_000, 8_000], isRare: true },
  scheduledExpiries: { tiny: [2, 4] },
  expiryMarksPerPage: { tiny: [1, 2], loadsDisk: true },
  resolvedKeysPerStep: { tiny: [1, 2], loadsDisk: true },
  collectedKeysPerStep: { tiny: [1, 3], loadsDisk: true },
  collectedRecordsPerWrite: { tiny: [2, 8], loadsDisk: true },
  recordsPerStretch: { tiny: [4, 16], loadsDisk: true },
  garbageBytes: { off: 0, tiny: [2_000, 8_000], isRare: true },
  garbageBlockBytes: { tiny: [100, 400], loadsDisk: true },
};

const coordination: { readonly [Name in keyof CoordinationMachineConfig]?: Choices } = {
  recentBytes: { off: 0, tiny: [300, 1_000] },
  pieceBytes: { tiny: [1, 200] },
};

/** A client of a seed has only a few callers. */
const client: Record<'callsAtOnce', Choices> = {
  callsAtOnce: { tiny: [1], isRare: true },
};

const admission: Record<'doorLimit', Choices> = {
  // The name seeds the draw, so another name would change every seed.
  doorLimit: { tiny: [2, 4, 8], loadsDisk: true, isRare: true },
};

/** Users never turn the clients' fast path off, so few seeds do. */
const fastPaths = ['off', 'connected', 'connected', 'embedded', 'embedded'] as const;

/** A disk whose syncs may take longer than this counts as slow. */
const quickSyncMs = 4;

/** What a seed has drawn, and what its cluster has done with it. */
export interface Coverage {
  /** The limits that are not at their defaults, and the clients' fast path, in one line. */
  readonly limits: string;
  /** How often each cache and fast path was used. */
  readonly shortcuts: Counts;
  /** How often the things happened that a profile is there for. */
  readonly counts: Counts;
}

/** The options of a {@link DrawnCluster}. */
export interface DrawnClusterOptions extends TestClusterOptions {
  readonly seed: number;
  /** Whether no limit is drawn. With dozens of limits, chance would never leave all of them at their defaults. */
  readonly hasDefaultLimits?: boolean | undefined;
  /** Whether the cluster runs the machine of coordination. */
  readonly coordinates?: boolean;
  /** Whether several callers share a client, and may wait for each other. */
  readonly sharesClients?: boolean;
  /** Whether floods come. To fill a work queue of the default size, they would need more calls than a seed can afford. */
  readonly isFlooded?: boolean;
}

/** A cluster with the limits that its seed draws: each is off, tiny or at its default, mostly with equal chances. */
export class DrawnCluster extends TestCluster {
  readonly #limits: string;

  constructor({ coordinates = false, isFlooded = false, sharesClients = false, ...options }: DrawnClusterOptions) {
    const isDiskSlow = (options.syncMs?.max ?? 0) > quickSyncMs;
    const draw = (table: Readonly<Record<string, Choices>>) =>
      options.hasDefaultLimits ? {} : drawLimits(options.seed, table, isDiskSlow);
    const [engineLimits, config] = [draw(engine), draw(raftstore)];
    // Users' ranges are large enough to be cached, and those of a seed are not. So a seed with default limits caches any range.
    const transactionLimits = options.hasDefaultLimits ? { minRowsPerChunk: 0 } : draw(transaction);
    const machineConfig = coordinates ? draw(coordination) : {};
    const clientLimits = sharesClients ? draw(client) : {};
    const floodedLimit = createSeededRandom(options.seed).fork('flooded door').integer(2, 9) * (isDiskSlow ? 4 : 1);
    const admissionLimits = isFlooded ? { doorLimit: floodedLimit } : draw(admission);
    const machines = coordinates ? [createCoordinationMachine(machineConfig)] : [];
    const fastPath = fastPaths[createSeededRandom(options.seed).fork('fast path').integer(0, fastPaths.length)];
    super({
      ...options,
      ...clientLimits,
      fastPath,
      admissionRules: admissionRulesOf(admissionLimits['doorLimit']),
      engineLimits,
      transactionLimits,
      machines,
      config: { ...options.config, ...config },
    });
    const drawn = Object.entries({
      ...engineLimits,
      ...config,
      ...transactionLimits,
      ...machineConfig,
      ...clientLimits,
      ...admissionLimits,
      fastPath,
    });
    this.#limits = drawn.map(([name, value]) => `${name} ${value}`).join(', ');
  }

  get coverage(): Coverage {
    return { limits: this.#limits, shortcuts: this.shortcuts.sums, counts: this.upkeep.sums };
  }
}

/** Each limit has a stream of its own, so that a new limit changes no other draw. */
function drawLimits(
  seed: number,
  table: Readonly<Record<string, Choices>>,
  isDiskSlow: boolean,
): Record<string, number> {
  const drawn: Record<string, number> = {};
  for (const [name, { isRare, loadsDisk, off, tiny }] of Object.entries(table)) {
    const random = createSeededRandom(seed).fork(`limit ${name}`);
    const kinds = [undefined, tiny[random.integer(0, tiny.length)], ...(off === undefined ? [] : [off])];
    const value = kinds[random.integer(0, isRare ? 3 * kinds.length : kinds.length)];
    if (value !== undefined && !(loadsDisk && isDiskSlow)) drawn[name] = value;
  }
  return drawn;
}
