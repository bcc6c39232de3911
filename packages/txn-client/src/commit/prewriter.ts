import { DamagedDataError } from '@flotilla/client';
import { kvrpcpb, type metapb, tinykvpb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import { assert, isOverloaded } from '@flotilla/runtime';
import { laterOf, leaderTimestamp, mayMeanAbsence, timestampAfter } from '@flotilla/txn-format';
import { maxBatchItems } from '../client/batching.ts';
import type { ClientDependencies } from '../client/client-dependencies.ts';
import { byTransaction, type Locks } from '../client/lock-resolver.ts';
import { type GroupAnswer, type Routable, without } from '../client/region-requests.ts';
import type { ReservedKey } from '../client/shared-lock-waits.ts';
import { eachBatch } from '../client/side-by-side.ts';
import { lostTo } from '../contention/contention-errors.ts';
import { KeyTurn } from '../contention/key-turn.ts';
import { yieldTo } from '../contention/lock-wait.ts';
import type { Reservation } from '../contention/reservation.ts';
import { reservationIn, yieldToReservation } from '../contention/reservation-wait.ts';
import { IndexMismatchError, TransactionError, toTransactionError } from '../input/transaction-error.ts';
import type { CallTime } from '../time/call-time.ts';
import { liesIn } from './checked-reads.ts';
import { PatchesLeftError } from './patches-left.ts';
import { PreconditionError } from './preconditions.ts';

/** A mutation with its key in the cluster. */
export interface RoutableMutation extends Routable {
  readonly mutation: kvrpcpb.Mutation;
}

/** The bytes of a mutation in a request. */
export function sizeOf({ clusterKey, mutation }: RoutableMutation): number {
  return clusterKey.length + mutation.value.length;
}

/** What a commit has to know of its transaction's patches. */
export interface PlannedPatches {
  /** Whether the mutations have patches. Such a transaction commits in one request, or takes no lock. */
  readonly areSent: boolean;
  /** Whether the transaction waits for whoever has this key, in the place of giving way. */
  waitsAt(key: Uint8Array): boolean;
  errorOf(refusal: kvrpcpb.PatchRefusal): TransactionError | undefined;
}

/** The writes that are to be committed. */
export interface CommitPlan {
  readonly start: bigint;
  readonly primary: Uint8Array;
  readonly mutations: readonly RoutableMutation[];
  /**
   * What the writes rest on.
   *
   * - `snapshot`: what the transaction has read.
   * - `freshSnapshot`: the same, for a transaction that began and commits within one call, without waiting.
   * - `preconditions`: a snapshot, and the assumed states of some written keys.
   * - `noSnapshot`: at most preconditions. The start only names the transaction.
   */
  readonly restsOn: 'snapshot' | 'freshSnapshot' | 'preconditions' | 'noSnapshot';
  /** All reads that have to be unchanged at the commit, if there is such a check and one request can carry them. */
  readonly reads?: kvrpcpb.CheckedReads | undefined;
  /** Set for a transaction with patches. */
  readonly patches?: PlannedPatches | undefined;
  /** Whether a conflict is followed by another run. Then the transaction does not wait for one that goes first. */
  readonly givesWay: boolean;
  /** Whether the call still has the time for that run. If not, the transaction waits for a reservation as any writer does. */
  readonly hasTimeToGiveWay: () => boolean;
  /** The locks that may be there already. An earlier try of the commit may have `prewritten` any of the keys. */
  readonly earlierLocks: 'none' | 'forUpdate' | 'prewritten';
  /** Whether an earlier try has sent a request that got no answer, and that may have committed the transaction, or may yet. */
  readonly followsLostAnswer: boolean;
  /** The reservation under which the transaction runs again, if it does. */
  readonly reservation: Reservation | undefined;
  /** How long the transaction is to live from its start, as of now, in milliseconds. */
  readonly ttlMs: () => number;
  /** Begins the heart-beats. */
  readonly keepAlive: () => void;
}

/** The shortcuts of the commit protocol that a prewrite may take. */
export interface PrewriteMode {
  /** Committed once all keys are locked. */
  readonly isAsync: boolean;
  /** Committed by this very request, if it holds all keys and the plan's `reads`. */
  readonly mayCommitAtOnce: boolean;
  /** The earliest commit: later than every snapshot that was handed out, where nobody asks for a timestamp afterwards. Or `leaderTimestamp`. */
  readonly minCommitTs: bigint;
}

/** The outcome of prewriting all keys: they are locked, and where nothing more was needed the transaction is committed. */
export interface PrewriteResult {
  readonly committedAt: bigint | undefined;
  readonly hasLocks: boolean;
}

/**
 * What a conflict has left of a transaction. A store locks all keys of a request or none, and a late copy meets the same conflict: so
 * `nothing` is left where one request had all keys, and none was locked before.
 */
export type LeftByConflict = 'nothing' | 'locks';

/** The keys of a batch that are not locked yet, and the locks or the reservation of others that were in their way. */
interface Blocked {
  readonly open: readonly RoutableMutation[];
  readonly locks: readonly Locks[];
  readonly reserved?: ReservedKey;
  readonly mayHaveLocks: boolean;
}

/**
 * Prewrites a transaction: locks its keys, with their mutations, in all regions at once.
 *
 * Invariant: the transaction waits for one lock at a time, and only when all its requests are answered. A store records one wait for each
 * transaction, so a second would hide a deadlock. And no wait keeps the locks of a transaction that has lost in another region.
 */
export class Prewriter {
  /** `undefined` while no request has met a conflict, or a refusal that is as final. */
  leftByConflict: LeftByConflict | undefined;
  /** Whether the answer to a prewrite was lost. That prewrite may have locked or committed its keys, or may yet. */
  hasLostAnswer = false;
  /** The time of the next batch. A large transaction may outlast the default time while its batches succeed. */
  time: CallTime;
  readonly #plan: CommitPlan;
  readonly #mode: PrewriteMode;
  readonly #deps: ClientDependencies;
  #minCommitTs: bigint;
  /** The batches that stores have confirmed. */
  readonly #locked: (readonly RoutableMutation[])[] = [];
  /** Only for patches that are sent by a transaction which holds neither a lock nor a reservation. */
  readonly #turn: KeyTurn | undefined;
  #givesWay: boolean;
  #overrules: true | undefined;
  #latest = 0n;
  #isAllAsync = true;
  #committedAt: bigint | undefined;

  constructor(plan: CommitPlan, mode: PrewriteMode, deps: ClientDependencies, time: CallTime) {
    this.time = time;
    this.#plan = plan;
    this.#givesWay = plan.givesWay;
    this.#mode = mode;
    this.#minCommitTs = mode.minCommitTs;
    this.#deps = deps;
    const takesTurns = plan.patches?.areSent && plan.earlierLocks === 'none' && plan.reservation === undefined;
    this.#turn = takesTurns ? new KeyTurn(plan.start, deps) : undefined;
  }

  /** @throws {TransactionError} with code `conflict`, `deadlock`, `lockTimeout` or `snapshotExpired`; or what a request failed of. */
  async run(groups: readonly (readonly RoutableMutation[])[]): Promise<void> {
    try {
      await this.#lockAll(groups);
    } catch (error) {
      // A refused batch is never locked, and all others have been answered. Rollbacks pass admission, so needless ones would keep out
      // the work for which the refusal was to make room.
      if (isOverloaded(error) && !this.hasLostAnswer && this.#plan.earlierLocks === 'none')
        this.leftByConflict = this.#locked.length > 0 ? 'locks' : 'nothing';
      throw error;
    } finally {
      this.#turn?.end();
    }
  }

  async #lockAll(groups: readonly (readonly RoutableMutation[])[]): Promise<void> {
    const { primary, start } = this.#plan;
    for (let open = groups; open.length > 0;) {
      const blocked: Blocked[] = [];
      const note = (rest: Blocked | undefined): void => {
        if (rest !== undefined) blocked.push(rest);
        else if (groups.length > 1) this.time = this.time.renewed();
      };
      if (open.length === 1) note(await this.#prewrite(open[0] as readonly RoutableMutation[]));
      else await eachBatch(open, (group) => this.#prewrite(group).then(note), { choose: mostCertain, sizeOf });
      const [first] = blocked;
      for (const locks of first?.locks ?? []) {
        const waiter = { start, primary: first?.mayHaveLocks ? primary : undefined };
        const turn = locks.length === 1 && waiter.primary === undefined ? this.#turn : undefined;
        await (turn?.behind(locks[0], this.time) ?? yieldTo(locks, waiter, this.#deps, this.time));
      }
      if (first?.reserved !== undefined)
        this.#overrules = await yieldToReservation(first.reserved, this.#deps, this.time, first);
      open = blocked.map((batch) => batch.open);
    }
  }

  /** The outcome, once `run` has resolved. */
  get result(): PrewriteResult {
    if (this.#committedAt !== undefined) return { committedAt: this.#committedAt, hasLocks: false };
    const isCommitted = this.#mode.isAsync && this.#isAllAsync;
    return { committedAt: isCommitted ? this.#latest : undefined, hasLocks: true };
  }

  /** After a conflict, the only keys that have locks; `undefined` if any key may have one. */
  get lockedKeys(): Uint8Array[] | undefined {
    if (this.leftByConflict === undefined || this.hasLostAnswer || this.#plan.earlierLocks !== 'none') return undefined;
    return this.#locked.flat().map(({ mutation }) => mutation.key);
  }

  /** Resolves with `undefined` once all keys of the batch are locked. */
  async #prewrite(group: readonly RoutableMutation[]): Promise<Blocked | undefined> {
    const { time } = this;
    const { reservation, start } = this.#plan;
    const { requests, resolver } = this.#deps;
    const { kvPrewrite: method } = tinykvpb.TinyKv;
    let regionId = 0;
    const build = (items: readonly RoutableMutation[], context: kvrpcpb.Context, region: metapb.Region) => {
      ({ regionId } = context);
      return this.#request(items, context, region, time);
    };
    const onUnknownOutcome = (): void => {
      this.hasLostAnswer = true;
    };
    const bytes = group.reduce((sum, item) => sum + sizeOf(item), 0);
    const request = { name: 'prewrite', method, build, bytes, onUnknownOutcome };
    let open = group;
    while (open.length > 0) {
      let answer: GroupAnswer<RoutableMutation, kvrpcpb.PrewriteResponse>;
      try {
        answer = await requests.group(open, request, time.options);
      } catch (error) {
        const reserved = reservationIn(error);
        if (reserved !== undefined) return this.#blockedBy(reserved, open);
        if (!(error instanceof DamagedDataError) || this.hasLostAnswer) throw error;
        // As after a conflict, one key can never be locked, so that the transaction is certainly not committed.
        this.leftByConflict = 'locks';
        throw toTransactionError(error);
      }
      const { items, response } = answer;
      if (response.lacksTimestamp === true) {
        await this.#doWithoutLeader(open, time);
        continue;
      }
      if (response.errors.length > 0) {
        const mayHaveLocks = this.#mayHaveLocksBeside(items);
        const [{ refusedPatch }] = response.errors as readonly [kvrpcpb.KeyError];
        const refusal =
          response.needsLocks || mayMeanAbsence(refusedPatch)
            ? new PatchesLeftError()
            : refusedPatch && this.#plan.patches?.errorOf(refusedPatch);
        if (refusal !== undefined) throw this.#giveUp(refusal, mayHaveLocks);
        const locks = this.#locksIn(response.errors, mayHaveLocks);
        if (!locks.every(([{ lockVersion }]) => resolver.hasEnded(lockVersion))) return { open, locks, mayHaveLocks };
        // The locks of a transaction that has ended are only removed, which the batches of a large prewrite do side by side.
        for (const ended of locks) await yieldTo(ended, { start, primary: undefined }, this.#deps, time);
        continue;
      }
      this.#locked.push(items);
      if (this.#endsClaim) reservation?.noteEnded(regionId);
      if (response.onePcCommitTs > 0n) this.#committedAt = response.onePcCommitTs;
      else if (response.minCommitTs > 0n) this.#latest = laterOf(this.#latest, response.minCommitTs);
      else this.#isAllAsync = false;
      open = without(open, items);
    }
    return undefined;
  }

  /** A transaction that can run again does not wait for a long reservation, since others would wait as long for its locks. */
  #blockedBy(reserved: ReservedKey, open: readonly RoutableMutation[]): Blocked {
    const mayHaveLocks = this.#mayHaveLocksBeside(open);
    // The other reservation's transaction may be waiting for this one's reservation.
    const waits = this.#plan.reservation === undefined && this.#plan.patches?.waitsAt(reserved.key) === true;
    if (this.#givesWay && !waits && this.#plan.hasTimeToGiveWay())
      throw this.#giveUp(lostTo(reserved.key), mayHaveLocks);
    return { open, locks: [], reserved, mayHaveLocks };
  }

  /** Whether a region's locks take the place of the reservation there. The first of several batches would end the reservation for all of them. */
  get #endsClaim(): boolean {
    const { reservation, mutations } = this.#plan;
    return reservation?.endsWithLocks === true && mutations.length <= maxBatchItems;
  }

  /** Fetches the timestamp that a leader has not. */
  async #doWithoutLeader(items: readonly RoutableMutation[], time: CallTime): Promise<void> {
    const { restsOn } = this.#plan;
    if (restsOn === 'preconditions' || restsOn === 'noSnapshot')
      throw this.#giveUp(new PreconditionError(), this.#mayHaveLocksBeside(items));
    try {
      this.#minCommitTs = await time.timestamp(this.#deps.timestamps);
    } catch (error) {
      // An earlier try may have locked this batch and this try all others, so that the outcome is as open as after a lost answer.
      this.hasLostAnswer ||= this.#plan.earlierLocks === 'prewritten';
      throw error;
    }
  }

  #mayHaveLocksBeside(items: readonly RoutableMutation[]): boolean {
    return this.#plan.earlierLocks !== 'none' || items.length < this.#plan.mutations.length;
  }

  /**
   * Ends the prewrite after a refusal that another copy of the request need not meet, and that proves nothing of an earlier try. So the
   * refusal is certain only if every request of the transaction was answered, in its only try.
   */
  #giveUp(error: TransactionError, mayHaveLocks: boolean): TransactionError {
    this.hasLostAnswer ||= this.#plan.earlierLocks === 'prewritten';
    if (!this.hasLostAnswer) this.leftByConflict = mayHaveLocks ? 'locks' : 'nothing';
    return error;
  }

  #request(
    items: readonly RoutableMutation[],
    context: kvrpcpb.Context,
    region: metapb.Region,
    time: CallTime,
  ): kvrpcpb.PrewriteRequest {
    const { reservation, givesWay, mutations, primary, reads, restsOn, start, ttlMs } = this.#plan;
    const hasSnapshot = restsOn !== 'noSnapshot';
    const { isAsync, mayCommitAtOnce } = this.#mode;
    const sent = items.map(({ mutation }) => mutation);
    assert(
      this.#minCommitTs === leaderTimestamp || (hasSnapshot && sent.every(({ presumed }) => presumed === undefined)),
      'a prewrite with preconditions, or without a snapshot, leaves its timestamp to the leader',
    );
    const isWhole = mayCommitAtOnce && items.length === mutations.length;
    const hasPrimary = (): boolean => sent.some(({ key }) => compareKeys(key, primary) === 0);
    const secondaries: Uint8Array[] = [];
    if (isAsync && hasPrimary()) {
      for (const { mutation } of mutations)
        if (compareKeys(mutation.key, primary) !== 0) secondaries.push(mutation.key);
    }
    const lockTtl = ttlMs();
    return kvrpcpb.PrewriteRequest.create({
      context,
      mutations: sent,
      primaryLock: primary,
      startVersion: start,
      lockTtl,
      minCommitTs: this.#minCommitTs,
      // A store that was read at a timestamp of the future would compute a commit that no snapshot sees until then.
      maxCommitTs: timestampAfter(start, lockTtl),
      useAsyncCommit: isAsync,
      secondaries,
      // A request with reads commits by their check alone.
      tryOnePc: isWhole && reads === undefined,
      reads: isWhole && liesIn(reads, region) ? reads : undefined,
      // A wait until the deadline would leave the outcome unknown.
      waitMs:
        restsOn === 'freshSnapshot' || givesWay ? Math.floor(Math.min(this.#deps.maxWaitMs, time.waitLeftMs / 2)) : 0,
      extent: !(isWhole || isAsync) && hasPrimary() ? extentOf(this.#plan) : undefined,
      hasNoSnapshot: hasSnapshot ? undefined : true,
      isRepeated: hasSnapshot ? undefined : this.hasLostAnswer,
      claimId: reservation?.id ?? this.#turn?.claimId,
      endsClaim: this.#endsClaim || undefined,
      givesWay: this.#givesWay || undefined,
      overrules: this.#overrules,
    });
  }

  /** The locks that block a prewrite. Throws if there is another error, which waiting would not clear. */
  #locksIn(errors: readonly kvrpcpb.KeyError[], mayHaveLocks: boolean): Locks[] {
    const { givesWay, patches, restsOn, start } = this.#plan;
    const { leaderTimestamps, resolver } = this.#deps;
    const misfit = errors.find(({ isNotAsPresumed }) => isNotAsPresumed === true)?.conflict;
    const lost = errors.find(({ conflict, isNotAsPresumed }) => conflict !== undefined && isNotAsPresumed !== true);
    const taken = errors.find(({ locked, takenKey }) => {
      if (locked !== undefined && (resolver.hasEnded(locked.lockVersion) || patches?.waitsAt(locked.key))) return false;
      return takenKey !== undefined || (givesWay && locked !== undefined && locked.lockVersion > start);
    });
    const takenError = taken && lostTo((taken.takenKey ?? taken.locked?.key) as Uint8Array, taken.locked?.lockVersion);
    const [{ indexedCollection }] = errors as readonly [kvrpcpb.KeyError];
    // Without a snapshot the transaction waits for nobody. Its caller goes on with one that has.
    if (restsOn === 'noSnapshot' && !indexedCollection) {
      if (errors.some(({ abort }) => abort !== '')) leaderTimestamps.dropWriteIds();
      throw this.#giveUp(takenError ?? (lost ? refusalOf(lost) : new PreconditionError(misfit?.key)), mayHaveLocks);
    }
    // Unlike a write conflict, a change of what was read need not meet a late copy of the request: that may only lock.
    if (lost !== undefined && this.#mode.mayCommitAtOnce && this.#plan.reads !== undefined)
      throw this.#giveUp(refusalOf(lost), mayHaveLocks);
    if (lost !== undefined) {
      this.leftByConflict = mayHaveLocks ? 'locks' : 'nothing';
      throw refusalOf(lost);
    }
    if (misfit !== undefined) throw this.#giveUp(takenError ?? new PreconditionError(misfit.key), mayHaveLocks);
    for (const error of errors) {
      if (error.retryable !== '') throw new LockLostError(error.retryable);
      if (error.locked === undefined && error.takenKey === undefined) throw refusalOf(error);
    }
    if (taken !== undefined && taken.locked === undefined && !this.#plan.hasTimeToGiveWay()) this.#givesWay = false;
    else if (takenError !== undefined) throw this.#giveUp(takenError, mayHaveLocks);
    return byTransaction(errors.flatMap(({ locked }) => locked ?? []));
  }
}

/**
 * The keys that one region would need for a commit in one request. From them the scheduler learns which region boundaries are not worth
 * their two phases. A large transaction has none, as it needs several requests in any case.
 */
function extentOf({ mutations, primary, reads }: CommitPlan): kvrpcpb.CommitExtent | undefined {
  if (mutations.length > maxBatchItems) return undefined;
  const written = mutations.map(({ mutation }) => mutation.key);
  const read = reads === undefined ? [] : [...reads.keys, ...reads.ranges.map(({ startKey }) => startKey)];
  let [firstKey, lastKey] = [primary, primary];
  for (const key of [...written, ...read]) {
    if (compareKeys(key, firstKey) < 0) firstKey = key;
    else if (compareKeys(key, lastKey) > 0) lastKey = key;
  }
  return { firstKey, lastKey, writes: written.length };
}

/** Picks the failure to report: a refusal says more than a timeout or a missing answer. */
function mostCertain(failures: readonly unknown[]): unknown {
  return failures.find((error) => error instanceof TransactionError && error.code !== 'lockTimeout') ?? failures[0];
}

/**
 * A pessimistic lock is gone: other clients have rolled the transaction back, or an earlier request, whose answer was
 * lost, has committed it.
 */
export class LockLostError extends Error {}

/** Why a key can no longer be written by its transaction. */
export function refusalOf({ abort, conflict, indexedCollection, retryable }: kvrpcpb.KeyError): TransactionError {
  if (indexedCollection) return new IndexMismatchError(indexedCollection);
  if (conflict !== undefined) {
    const { conflictTs: other, key, startTs } = conflict;
    if (other !== startTs) return lostTo(key, other);
    return new TransactionError('conflict', 'others have undone this transaction', { key, other });
  }
  if (abort !== '') return new TransactionError('snapshotExpired', abort);
  return new TransactionError('conflict', retryable || 'others have undone this transaction');
}
