import { types } from 'node:util';
import { RegionRefusalError } from '@flotilla/client';
import { isBusyBy, kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import { textOfRepetitionFailure } from '@flotilla/runtime';
import { describedKey, leaderTimestamp, type TransactionFate } from '@flotilla/txn-format';
import { batchLimitOf } from '../client/batching.ts';
import type { ClientDependencies } from '../client/client-dependencies.ts';
import { type GroupRequest, without } from '../client/region-requests.ts';
import type { CommittedKey } from '../client/secondary-commits.ts';
import { IndexMismatchError, TransactionError, toTransactionError } from '../input/transaction-error.ts';
import { CallTime } from '../time/call-time.ts';
import { liesIn } from './checked-reads.ts';
import { commitProtocolOf, type ReadChecker } from './commit-protocol.ts';
import { PatchesLeftError } from './patches-left.ts';
import { PreconditionError } from './preconditions.ts';
import {
  type CommitPlan,
  type LeftByConflict,
  LockLostError,
  Prewriter,
  type RoutableMutation,
  refusalOf,
  sizeOf,
} from './prewriter.ts';

/** Checks, as of a commit timestamp, what the transaction has read. */
export type Validation = (commit: bigint, time: CallTime) => Promise<void>;

/** The mutations of a transaction, in batches that each fit into a request. */
type Groups = readonly (readonly RoutableMutation[])[];

const { TinyKv } = tinykvpb;

/**
 * Commits a transaction, in as few waits as its keys allow: with one request where one region holds them all; once all are locked
 * where they are few; and else by the commit of the primary key, after which others can tell that the rest is committed too.
 */
export class Committer {
  /** `undefined` unless a prewrite has met a conflict. */
  leftByConflict: LeftByConflict | undefined;
  /** After a conflict, the only keys that have locks; `undefined` if any key may have one. */
  lockedKeys: Uint8Array[] | undefined;
  /** Whether `run` has failed although a request that got no answer may have committed the transaction, or may yet. */
  isInDoubt = false;
  /** The commit timestamp, once `run` or `findOut` has resolved. */
  committedAt = 0n;
  readonly #plan: CommitPlan;
  readonly #deps: ClientDependencies;
  readonly #validate: Validation | undefined;
  #groups: Groups = [];

  constructor(plan: CommitPlan, deps: ClientDependencies, validate: Validation | undefined) {
    this.#plan = plan;
    this.#deps = deps;
    this.#validate = validate;
  }

  /**
   * Resolves once the transaction is committed for good.
   *
   * @throws {TransactionError} with code `outcomeUnknown` when nobody could tell; with any other, nothing of it is written, or ever
   *   will be. After `lockTimeout` it may be run again, and else has to be rolled back. With `isInDoubt` nothing is promised: the caller
   *   goes on with another try, and has to `findOut` unless that commits.
   */
  async run(time: CallTime): Promise<void> {
    const { requests, timestamps } = this.#deps;
    const { earlierLocks, mutations, start } = this.#plan;
    const maxItems = batchLimitOf(mutations);
    const batching = requests.batchByRegion(mutations, sizeOf, time, maxItems);
    const groups = types.isPromise(batching) ? await batching : batching;
    this.#groups = groups;
    const facts = { checker: this.#checkerOf(groups), requests: groups.length };
    const { after, isAsync, mayCommitAtOnce } = commitProtocolOf(this.#plan, facts, this.#deps);
    if (this.#plan.patches?.areSent && !mayCommitAtOnce) throw new PatchesLeftError();
    const isComputed = isAsync || mayCommitAtOnce;
    this.#plan.keepAlive();
    const minCommitTs =
      after === 'clientTimestamp'
        ? await time.timestamp(timestamps)
        : { leaderTimestamp, start: start + 1n, nothing: 0n }[after];
    const prewriter = new Prewriter(this.#plan, { isAsync, mayCommitAtOnce, minCommitTs }, this.#deps, time);
    try {
      await prewriter.run(groups);
    } catch (error) {
      this.leftByConflict = prewriter.leftByConflict;
      this.lockedKeys = prewriter.lockedKeys;
      // After a lost answer, another's lock proves nothing: it may have been taken after this transaction's commit.
      // Without a lost answer, the request that has failed has left a key unlocked, unless an earlier try had locked that key.
      const isCertain =
        error instanceof TransactionError
          ? this.leftByConflict !== undefined || !prewriter.hasLostAnswer
          : !(prewriter.hasLostAnswer || earlierLocks === 'prewritten' || error instanceof LockLostError);
      if (!isCertain && isComputed) {
        // These refusals only ask for another commit protocol. To find out would undo a transaction that cannot run again.
        this.isInDoubt = !this.#plan.givesWay && asksForAnotherTry(error);
        if (this.isInDoubt) throw error;
        return this.findOut(error, prewriter.time);
      }
      if (!(error instanceof LockLostError)) throw time.explain(error);
      throw new TransactionError('conflict', 'others have undone this transaction', { cause: error });
    }
    const { result } = prewriter;
    this.committedAt = result.committedAt ?? 0n;
    const mayBeCommitted = (isComputed && prewriter.hasLostAnswer) || this.#plan.followsLostAnswer;
    if (result.committedAt === undefined) await this.#commitPrimary(groups, prewriter.time.renewed(), mayBeCommitted);
    else if (result.hasLocks) this.#commitRest(groups, result.committedAt);
  }

  #checkerOf([first]: Groups): ReadChecker {
    if (this.#validate === undefined) return 'nobody';
    const region = first?.[0] && this.#deps.requests.knownRegionOf(first[0].clusterKey);
    return region !== undefined && liesIn(this.#plan.reads, region) ? 'leader' : 'client';
  }

  /**
   * Commits the batch with the primary key, which decides, and then the others in the background. With `mayBeCommitted`, a prewrite whose
   * answer was lost may have done so at another timestamp, which the answer to a commit does not tell.
   */
  async #commitPrimary(groups: Groups, time: CallTime, mayBeCommitted: boolean): Promise<void> {
    const { requests, timestamps } = this.#deps;
    const { givesWay, primary, start } = this.#plan;
    const isPrimary = ({ mutation }: RoutableMutation) => compareKeys(mutation.key, primary) === 0;
    const first = groups.find((group) => group.some(isPrimary)) as readonly RoutableMutation[];
    const ordered = [...first.filter(isPrimary), ...first.filter((one) => !isPrimary(one))];
    let hasLostAnswer = false;
    const onUnknownOutcome = (): void => {
      hasLostAnswer = true;
    };
    try {
      while (true) {
        const commit = await time.timestamp(timestamps);
        await this.#validate?.(commit, time);
        const request = { ...this.#commitRequest(commit), onUnknownOutcome };
        const { items, response } = await requests.group(ordered, request, time.renewed().options);
        if (response.error === undefined) {
          if (mayBeCommitted) return this.findOut(undefined, time);
          this.#commitRest([without(ordered, items), ...without(groups, [first])], commit);
          return;
        }
        if (response.error.commitTsExpired === undefined) throw refusalOf(response.error);
        // A reader has pushed the transaction ahead of its snapshot, so that no earlier copy of the commit can succeed either.
        hasLostAnswer = false;
        const text = `readers of ${describedKey(primary)} kept pushing the commit timestamp ahead`;
        if (givesWay && this.#validate !== undefined) throw new TransactionError('conflict', text, { key: primary });
        const pushed = new TransactionError('lockTimeout', text, { other: start });
        time.heldUpBy(() => pushed);
        if (time.waitLeftMs === 0 || time.isTooLateToAsk) throw time.named(pushed);
      }
    } catch (error) {
      if (!hasLostAnswer && !mayBeCommitted) throw time.explain(error);
      await this.findOut(error, time);
    }
  }

  #commitRequest(commitVersion: bigint): GroupRequest<RoutableMutation, kvrpcpb.CommitRequest, kvrpcpb.CommitResponse> {
    const { start: startVersion } = this.#plan;
    const build = (items: readonly RoutableMutation[], context: kvrpcpb.Context) => {
      const keys = items.map(({ mutation }) => mutation.key);
      return kvrpcpb.CommitRequest.create({ context, startVersion, keys, commitVersion });
    };
    return { name: 'commit', method: TinyKv.kvCommit, build };
  }

  /**
   * The transaction is committed: commits the secondary keys in the background. A client that meets their locks first
   * resolves them.
   */
  #commitRest(groups: Groups, commit: bigint): void {
    const { inBackground, secondaries } = this.#deps;
    const { start } = this.#plan;
    this.committedAt = commit;
    const keys: CommittedKey[] = [];
    for (const group of groups) {
      for (const { clusterKey, mutation } of group) keys.push({ key: mutation.key, clusterKey, start, commit });
    }
    if (keys.length > 0) inBackground(() => secondaries.commit(keys));
  }

  /**
   * Finds out the outcome after a request that may have committed the transaction got no answer. If the transaction was
   * not committed, this rolls it back. A later try may have given the transaction another of these keys as its `primary`.
   *
   * @throws {TransactionError} with code `outcomeUnknown` when nobody could be asked or the record of the commit may have been collected;
   * with any other when it certainly was not committed.
   */
  async findOut(cause: unknown, time: CallTime, primary = this.#plan.primary): Promise<void> {
    // A refused precondition may be the answer to a repetition, and tells a caller nothing.
    const reason =
      Error.isError(cause) && !(cause instanceof PreconditionError) ? ` (${textOfRepetitionFailure(cause)})` : '';
    let fate: TransactionFate;
    try {
      fate = await this.#askForFate(primary, time);
    } catch {
      const text = `the commit was sent and no answer came; it may or may not have been applied${reason}`;
      throw new TransactionError('outcomeUnknown', text, { cause });
    }
    if (fate.type === 'committed') {
      this.#commitRest(this.#groups, fate.commit);
      return;
    }
    const error = toTransactionError(cause);
    // Running the transaction again helps nothing on a full disk, and the refusal says what does.
    const isDiskFull = cause instanceof RegionRefusalError && isBusyBy(cause.regionError, 'diskFull');
    if (error.code === 'cancelled' || error.reason !== undefined || isDiskFull || holdsOnceUndone(cause)) throw error;
    if (cause instanceof LockLostError)
      throw new TransactionError('conflict', 'others have undone this transaction', { cause });
    const text = `the commit got no answer, and the transaction was undone${reason}`;
    // A conflict has a closure run again at once. Any other caller is told of one only if another transaction was in the way.
    const runsAgain = this.#plan.givesWay && !(error.code === 'unavailable' && time.isTooLateToAsk);
    throw new TransactionError(runsAgain || error.code === 'lockTimeout' ? 'conflict' : 'unavailable', text, { cause });
  }

  /** Asks once even after the call has ended, and again for as long as the call has time. */
  async #askForFate(primary: Uint8Array, callTime: CallTime): Promise<TransactionFate> {
    const { config, resolver } = this.#deps;
    const { start } = this.#plan;
    while (true) {
      const time = new CallTime(this.#deps, { timeoutMs: config.requestTimeoutMs });
      try {
        const fate = await resolver.finish(start, primary, time);
        // Below the safe point the record of a commit may have been collected; a read there is refused.
        if (fate.type !== 'committed') await this.#checkNotCollected(primary, time);
        return fate;
      } catch (error) {
        if (!time.isTooLateToAsk || callTime.ended !== undefined) throw error;
      }
    }
  }

  async #checkNotCollected(key: Uint8Array, time: CallTime): Promise<void> {
    const { start: version } = this.#plan;
    const build = (context: kvrpcpb.Context) => kvrpcpb.GetRequest.create({ context, key, version });
    const { error } = await this.#deps.requests.single('get', key, TinyKv.kvGet, build, time.options);
    if (error !== undefined && error.abort !== '') throw refusalOf(error);
  }
}

function asksForAnotherTry(error: unknown): boolean {
  return error instanceof IndexMismatchError || error instanceof PatchesLeftError;
}

/** Whether a failure is still the right answer for a transaction that was rolled back after it, as it would be without the lost answer. */
function holdsOnceUndone(cause: unknown): boolean {
  if (!(cause instanceof TransactionError) || cause instanceof PreconditionError || asksForAnotherTry(cause))
    return false;
  return !['lockTimeout', 'unavailable', 'outcomeUnknown'].includes(cause.code);
}
