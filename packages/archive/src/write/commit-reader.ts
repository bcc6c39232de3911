import type { Routing } from '@flotilla/client/routing';
import { flotillapb, type kvrpcpb, type metapb } from '@flotilla/protocol';
import { compareKeys, type KeyRange } from '@flotilla/region';
import { type Runtime, runBounded } from '@flotilla/runtime';
import {
  byTransaction,
  CallTime,
  isBadLock,
  LockResolver,
  type Locks,
  RegionRequests,
  type TimestampSource,
} from '@flotilla/txn-client';
import { clusterKeyOf, earlierOf, userKeyOf } from '@flotilla/txn-format';
import type { LogPositions } from './log-positions.ts';

/** The commits that a round reads, and who takes them. */
export interface CommitRound {
  readonly after: bigint;
  readonly upTo: bigint;
  /** For `after`. */
  readonly positions: LogPositions;
  readonly signal: AbortSignal;
  /** Takes commits as `packCommits` makes them. */
  take(packed: Uint8Array): Promise<void>;
}

/** The database has collected versions that the archive has not read. */
export class HistoryGoneError extends Error {}

const regionsAtOnce = 16;
/** The time for each request, and for the locks that it meets. */
const config = { timeoutMs: 10_000 };
/** The pause before a transaction that is about to commit is looked at again. */
const lockPauseMs = 10;
const noKey = new Uint8Array(0);

/**
 * Reads the commits of transactional keys from their regions. When a read has ended, no key of its ranges is locked by a transaction that
 * commits up to its timestamp.
 *
 * Invariant: a commit may be given twice. But once a read has ended, the last commit that it has given of a key up to any timestamp is the
 * newest up to there.
 */
export class CommitReader {
  readonly #requests: RegionRequests;
  readonly #resolver: LockResolver;
  readonly #runtime: Runtime;

  constructor({ caller, directory }: Routing, timestamps: TimestampSource, runtime: Runtime) {
    this.#requests = new RegionRequests(caller, directory);
    this.#resolver = new LockResolver(this.#requests, timestamps);
    this.#runtime = runtime;
  }

  /** `ranges` are of the cluster's keys. @throws {HistoryGoneError}, or what a request has failed with. */
  async read(ranges: readonly KeyRange[], round: CommitRound): Promise<void> {
    const choose = (failures: readonly unknown[]) =>
      failures.find((one) => one instanceof HistoryGoneError) ?? failures[0];
    await runBounded(this.#spansOf(ranges, round.signal), regionsAtOnce, (span) => this.#readSpan(span, round), choose);
  }

  /** Cuts ranges at the bounds of their regions, as far as those are known. */
  async *#spansOf(ranges: readonly KeyRange[], signal: AbortSignal): AsyncGenerator<KeyRange> {
    for (const range of ranges) {
      for (let startKey = range.startKey; compareKeys(startKey, range.endKey) < 0;) {
        const endKey = endWithin(await this.#requests.regionOf(startKey, signal), range);
        yield { startKey, endKey };
        startKey = endKey;
      }
    }
  }

  async #readSpan(span: KeyRange, round: CommitRound): Promise<void> {
    const passed = new Set<bigint>();
    let reached = round.after;
    do reached = await this.#readStep(span, reached, passed, round);
    while (reached < round.upTo);
  }

  /** Reads the earliest commits after `after`, and resolves with the timestamp up to which it has read them all. */
  async #readStep(span: KeyRange, after: bigint, passed: Set<bigint>, round: CommitRound): Promise<bigint> {
    const { positions, signal } = round;
    const { readCommits } = flotillapb.Commits;
    let reached = round.upTo;
    let firstAfter = 0n;
    let isResumed = false;
    let time = this.#time(signal);
    for (let from = span.startKey; compareKeys(from, span.endKey) < 0;) {
      // A region's bound need not stand for a user's key. The store reads no further than its region.
      const startKey = userKeyOf(from) ?? noKey;
      const endKey = userKeyOf(span.endKey) ?? noKey;
      // A leader that has to pass over its records does so once, for all steps.
      const upTo: bigint = isResumed ? reached : round.upTo;
      const build = (context: kvrpcpb.Context, region: metapb.Region): flotillapb.ReadCommitsRequest => {
        return { context, startKey, endKey, after, upTo, firstAfter, passLocks: [...passed], ...positions.of(region) };
      };
      const { region, response } = await this.#requests.byClusterKey('archive', from, readCommits, build, time.options);
      if (response.errors.length > 0) {
        await this.#settle(response.errors, round.upTo, passed, time);
        continue;
      }
      const { commits, resumeAfter, resumeKey } = response;
      if (commits.length > 0) await round.take(commits);
      time = this.#time(signal);
      reached = earlierOf(reached, response.upTo);
      firstAfter = resumeAfter;
      isResumed = commits.length > 0 && resumeKey.length > 0;
      from = resumeKey.length > 0 ? clusterKeyOf(resumeKey) : endWithin(region, span);
    }
    return reached;
  }

  /** Deals with the locks that may yet commit up to `upTo`, as any reader of that snapshot does. */
  async #settle(errors: readonly kvrpcpb.KeyError[], upTo: bigint, passed: Set<bigint>, time: CallTime): Promise<void> {
    if (errors.some(({ locked }) => locked === undefined)) throw new HistoryGoneError();
    if (time.remainingMs === 0) throw time.late('a transaction that is committing keeps the archive waiting');
    const transactions = byTransaction(errors.flatMap(({ locked }) => locked ?? []));
    await Promise.all(
      transactions.map(async (locks) => {
        if (await this.#mayPass(locks, upTo, time)) passed.add(locks[0].lockVersion);
      }),
    );
  }

  async #mayPass(locks: Locks, upTo: bigint, time: CallTime): Promise<boolean> {
    try {
      const fate = await this.#resolver.fateOf(locks[0], upTo, time);
      if (fate.type !== 'alive') await this.#resolver.resolve(locks, fate, time);
      else if (fate.mayPass) return true;
      else await this.#runtime.timers.sleep(lockPauseMs, time.options.signal);
      return false;
    } catch (error) {
      // Such a transaction can never commit.
      if (isBadLock(error)) return true;
      throw error;
    }
  }

  #time(signal: AbortSignal): CallTime {
    return new CallTime({ config, runtime: this.#runtime }, { signal });
  }
}

function endWithin(region: metapb.Region | undefined, { endKey }: KeyRange): Uint8Array {
  const endsEarlier = region !== undefined && region.endKey.length > 0 && compareKeys(region.endKey, endKey) < 0;
  return endsEarlier ? region.endKey : endKey;
}
