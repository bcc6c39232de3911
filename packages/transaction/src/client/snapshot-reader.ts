import { kvrpcpb, type metapb, tinykvpb } from '@flotilla/protocol';
import { compareKeys, isReservedKey, isReservedRange, keyBefore, successorOf } from '@flotilla/region';
import { clusterKeyOf, transactionKeyEnd, transactionKeyStart, userKeyOf } from '../key-encoding.ts';
import type { ClientParts } from './client-parts.ts';
import { byTransaction, isBadLock, type Locks } from './lock-resolver.ts';
import { asLockWait, awaitUnlock } from './lock-wait.ts';
import type { TimeBudget } from './time-budget.ts';
import { TransactionError } from './transaction-error.ts';

/** One pair as bytes. */
export interface BytePair {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** The timestamps of the write that made an entry of a collection. A transaction's own writes have none. */
  readonly commitTs?: bigint | undefined;
  readonly startTs?: bigint | undefined;
}

/** Which keys a scan passes; an absent bound is open. */
export interface ByteRange {
  readonly start: Uint8Array;
  /** Excluded. */
  readonly end: Uint8Array | undefined;
  readonly isReverse: boolean;
  /** Leaves the values out. */
  readonly keysOnly?: boolean | undefined;
  /** A key counts as present, without a value, if its lock is in the way for this long or cannot be asked about. */
  readonly maxLockWaitMs?: number | undefined;
}

const { TinyKv } = tinykvpb;

/**
 * Reads the cluster as it was at one timestamp, and passes the locks of transactions that do not concern it.
 *
 * A store passes locks by their start timestamp alone, and any user can lock their own keys under another transaction's. So what a get
 * or a scan has found out about a lock does not count for the next one.
 */
export class SnapshotReader {
  readonly version: bigint;
  readonly #parts: ClientParts;
  readonly #passLocks = new Set<bigint>();

  constructor(version: bigint, parts: ClientParts) {
    this.version = version;
    this.#parts = parts;
  }

  /** The value of a key; `undefined` when there is none. */
  async get(key: Uint8Array, budget: TimeBudget): Promise<Uint8Array | undefined> {
    return (await this.getPair(key, budget))?.value;
  }

  /** As `get`, with the timestamps of an entry. */
  async getPair(key: Uint8Array, budget: TimeBudget): Promise<BytePair | undefined> {
    if (isReservedKey(key)) await this.#parts.requireCollections(budget.signal);
    let passed: Set<bigint> | undefined;
    const build = (context: kvrpcpb.Context) => {
      return kvrpcpb.GetRequest.create({ context, key, version: this.version, passLocks: [...(passed ?? [])] });
    };
    while (true) {
      const answer = await this.#parts.requests.single('get', key, TinyKv.kvGet, build, budget.options);
      const { commitTs, error, notFound, startTs, value } = answer;
      if (error === undefined) return notFound ? undefined : { key, value, commitTs, startTs };
      passed ??= new Set();
      await this.settle([error], budget, passed);
    }
  }

  /** Pairs of a range in order, in arrays as the regions answer. `firstPairs` is what the first request asks for. */
  async *scan(range: ByteRange, budget: () => TimeBudget, firstPairs: number): AsyncGenerator<readonly BytePair[]> {
    const isOfCollections = range.end !== undefined && isReservedRange(range.start, range.end);
    if (isOfCollections) await this.#parts.requireCollections(budget().signal);
    let start = clusterKeyOf(range.start);
    if (range.start.length === 0) start = transactionKeyStart;
    let end = range.end === undefined ? transactionKeyEnd : clusterKeyOf(range.end);
    let limit = Math.min(firstPairs, this.#parts.config.scanPagePairs);
    const passed = new Set<bigint>();
    while (compareKeys(start, end) < 0) {
      const { pairs, region, last } = await this.#scanRegion(start, end, { ...range, limit, passed }, budget());
      if (pairs.length > 0) yield pairs;
      if (last === undefined) {
        const bound = range.isReverse ? region.startKey : region.endKey;
        if (bound.length === 0) return;
        if (range.isReverse) end = bound;
        else start = bound;
      } else if (range.isReverse) {
        end = clusterKeyOf(last);
      } else {
        start = clusterKeyOf(successorOf(last));
      }
      limit = Math.min(limit * 2, this.#parts.config.scanPagePairs);
    }
  }

  /**
   * Deals with what was in the way of a read: afterwards it may be tried again.
   *
   * @throws {TransactionError} with code `snapshotExpired`, or `lockTimeout` when the time to wait is over.
   */
  async settle(
    errors: readonly kvrpcpb.KeyError[],
    budget: TimeBudget,
    passed: Set<bigint> = this.#passLocks,
  ): Promise<void> {
    budget.check();
    const refusal = errors.find(({ locked }) => locked === undefined);
    if (refusal !== undefined) {
      throw new TransactionError('snapshotExpired', refusal.abort || 'a store refuses to read the snapshot');
    }
    const locks = errors.flatMap(({ locked }) => locked ?? []);
    await Promise.all(
      byTransaction(locks).map((own) => asLockWait(own[0], this.#parts, budget, this.#pass(own, budget, passed))),
    );
  }

  /** The locks that do not block, for requests that read in other ways. */
  get passLocks(): readonly bigint[] {
    return [...this.#passLocks];
  }

  async #pass(locks: Locks, budget: TimeBudget, passed: Set<bigint>): Promise<void> {
    const [lock] = locks;
    const { inBackground, resolver } = this.#parts;
    const { key, lockVersion: other } = lock;
    const fate = await resolver.fateOf(lock, this.version, budget.options);
    if (fate.type === 'alive') {
      if (fate.mayPass) passed.add(other);
      else if (budget.remainingMs > 0) await awaitUnlock(lock, this.#parts, budget);
      else throw new TransactionError('lockTimeout', 'a transaction is being committed for too long', { key, other });
      return;
    }
    if (fate.type === 'committed' && fate.commit <= this.version) {
      await resolver.resolve(locks, fate, budget.options);
      return;
    }
    passed.add(other);
    inBackground(() => resolver.resolve(locks, fate, {}));
  }

  /** `last` is the last key that the store has passed, unless it has reached the end of the range or of its region. */
  async #scanRegion(
    start: Uint8Array,
    end: Uint8Array,
    range: ByteRange & { readonly limit: number; readonly passed: Set<bigint> },
    budget: TimeBudget,
  ): Promise<{
    readonly pairs: readonly BytePair[];
    readonly region: metapb.Region;
    readonly last: Uint8Array | undefined;
  }> {
    const { isReverse: reverse, limit, maxLockWaitMs, passed } = range;
    const lockBudget =
      maxLockWaitMs === undefined ? budget : budget.waitingFor(Math.min(maxLockWaitMs, budget.remainingMs / 2));
    const isSettled = (errors: readonly kvrpcpb.KeyError[]): Promise<boolean> =>
      this.settle(errors, lockBudget, passed).then(
        () => true,
        (error: unknown) => {
          const isLocked = isBadLock(error) || (error instanceof TransactionError && error.code === 'lockTimeout');
          if (maxLockWaitMs === undefined || !isLocked) throw error;
          return false;
        },
      );
    let routed = reverse ? keyBefore(end) : start;
    const build = (context: kvrpcpb.Context) => {
      return kvrpcpb.ScanRequest.create({
        context,
        // Bounds of regions are keys of the cluster, and need not stand for a user's key. The store reads no further than its region.
        startKey: userKeyOf(start) ?? range.start,
        endKey: userKeyOf(end) ?? range.end ?? noKey,
        limit,
        version: this.version,
        passLocks: [...passed],
        reverse,
        mayStop: true,
        keysOnly: range.keysOnly === true,
      });
    };
    while (true) {
      const { requests } = this.#parts;
      const { region, response } = await requests.byClusterKey('scan', routed, TinyKv.kvScan, build, budget.options);
      if (reverse && region.endKey.length > 0 && compareKeys(region.endKey, end) < 0) {
        routed = region.endKey;
        continue;
      }
      const errors = response.pairs.flatMap(({ error }) => error ?? []);
      if (errors.length === 0 || !(await isSettled(errors))) {
        const { isCut, pairs, resumeKey } = response;
        if (resumeKey.length > 0) return { pairs, region, last: resumeKey };
        return { pairs, region, last: pairs.length < limit && !isCut ? undefined : pairs.at(-1)?.key };
      }
    }
  }
}

const noKey = new Uint8Array(0);
