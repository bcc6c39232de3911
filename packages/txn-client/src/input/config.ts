import { type RawClientConfig, resolveRawClientConfig } from '@flotilla/client';
import { ConfigError, checkConfig, wholeNumberViolations } from '@flotilla/runtime';

/** How transactions behave. Sizes are in bytes, times in milliseconds. */
export interface TransactionConfig {
  /** The time of a call that brings none of its own. `transaction` goes on trying for this long, and each of its steps has as much. */
  readonly timeoutMs: number;
  /** The time of each request that follows a call's end: to find out the outcome of a commit, or to remove locks. */
  readonly requestTimeoutMs: number;
  /** How often the closure of `transaction` is run at most. */
  readonly maxAttempts: number;
  /**
   * The pause before the third run, unless that run reserves further keys; doubles with each further run, and is shortened by up to half by
   * chance.
   */
  readonly retryInitialMs: number;
  readonly retryMaxMs: number;
  /** After this many lost runs, a closure waits in line for the keys that it has used, and has them to itself in its next run. */
  readonly lockAheadAfter: number;
  /** How long a transaction is taken for alive without a sign of its client. Others wait for a client that has died this long. */
  readonly lockTtlMs: number;
  readonly maxKeyBytes: number;
  readonly maxValueBytes: number;
  /** Keys and values of all writes of one transaction. */
  readonly maxTransactionBytes: number;
  /** Keys that one transaction writes or locks. */
  readonly maxTransactionKeys: number;
  /** Up to this many keys a transaction is committed once all its keys are locked; larger ones take another round. */
  readonly maxAsyncCommitKeys: number;
  /** Up to this many bytes of keys, likewise. */
  readonly maxAsyncCommitBytes: number;
  /** Whether a transaction within one region may be committed by a single request. */
  readonly onePhaseCommit: boolean;
  /** Whether leaders fetch timestamps in the client's place, which saves calls a round trip; true unless given. */
  readonly leaderTimestamps?: boolean | undefined;
  /** Pairs that one request of a scan asks for. */
  readonly scanPagePairs: number;
  /** Once its caller has taken this many pairs, a scan reads one page ahead; 1,024 unless given. */
  readonly scanAheadAfterPairs?: number | undefined;
  /** A transaction that lives longer than this registers a hold, which keeps its snapshot from garbage collection. */
  readonly holdAfterMs: number;
}

/** Values for a cluster on one network. */
export const defaultTransactionConfig: TransactionConfig = Object.freeze({
  timeoutMs: 10_000,
  requestTimeoutMs: 5_000,
  maxAttempts: 100,
  retryInitialMs: 2,
  retryMaxMs: 500,
  lockAheadAfter: 1,
  lockTtlMs: 3_000,
  maxKeyBytes: 8 * 1024,
  maxValueBytes: 6 * 1024 * 1024,
  maxTransactionBytes: 100 * 1024 * 1024,
  maxTransactionKeys: 300_000,
  maxAsyncCommitKeys: 256,
  maxAsyncCommitBytes: 4 * 1024,
  onePhaseCommit: true,
  scanPagePairs: 1_024,
  holdAfterMs: 4_000,
});

/** A configuration that cannot be used, with every reason at once. */
export class TransactionConfigError extends ConfigError {
  constructor(violations: readonly string[]) {
    super('invalid transaction configuration', violations);
    this.name = 'TransactionConfigError';
  }
}

/**
 * Completes a configuration with the defaults and freezes it.
 *
 * @throws {TransactionConfigError} with code `invalidConfig` that names every violation.
 */
export function resolveTransactionConfig(partial: Partial<TransactionConfig> = {}): TransactionConfig {
  return checkConfig({ ...defaultTransactionConfig, ...partial }, { violationsOf, refuse });
}

/** Requests of transactions may be sent again, whatever became of them. */
export function routingConfigOf(partial: Partial<RawClientConfig> = {}): RawClientConfig {
  // A leader that is cut off may keep a request waiting for a timestamp or a latch. After two election timeouts there is another leader.
  const attemptTimeoutMs = 2_000;
  return resolveRawClientConfig({ attemptTimeoutMs, ...partial, readPreference: 'leader', retryUnknownWrites: false });
}

const refuse = (violations: readonly string[]) => new TransactionConfigError(violations);

function violationsOf(config: TransactionConfig): string[] {
  const { leaderTimestamps = true, maxAsyncCommitKeys, onePhaseCommit, ...numbers } = config;
  const violations = wholeNumberViolations({
    ...numbers,
    scanAheadAfterPairs: numbers.scanAheadAfterPairs ?? 1,
  });
  if (typeof onePhaseCommit !== 'boolean') violations.push('onePhaseCommit: must be true or false');
  if (typeof leaderTimestamps !== 'boolean') violations.push('leaderTimestamps: must be true or false');
  if (!Number.isSafeInteger(maxAsyncCommitKeys) || maxAsyncCommitKeys < 0) {
    violations.push('maxAsyncCommitKeys: must be a whole number of at least 0');
  }
  if (numbers.retryMaxMs < numbers.retryInitialMs) violations.push('retryMaxMs: must be at least retryInitialMs');
  return violations;
}
