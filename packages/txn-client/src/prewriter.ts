import { DamagedDataError, InvalidArgumentError } from '@flotilla/client';
import { kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import { assert } from '@flotilla/runtime';
import { isShortlyBefore, laterOf, leaderTimestamp, timestampAfter } from '@flotilla/txn-format';
import { BatchWaits } from './batch-waits.ts';
import { maxWideItems } from './batching.ts';
import type { CallTime } from './call-time.ts';
import type { ClientDependencies } from './client-dependencies.ts';
import { byTransaction } from './lock-resolver.ts';
import { PresumptionError } from './presumptions.ts';
import { type GroupAnswer, type Routable, without } from './region-requests.ts';
import type { Reservation } from './reservation.ts';
import { eachBatch } from './side-by-side.ts';
import { IndexMismatchError, TransactionError, toTransactionError } from './transaction-error.ts';

/** A mutation with its key in the cluster. */
export interface RoutableMutation extends Routable {
  readonly mutation: kvrpcpb.Mutation;
}

/** The bytes of a mutation in a request. */
export function sizeOf({ clusterKey, mutation }: RoutableMutation): number {
  return clusterKey.length + mutation.value.length;
}

/** The writes that are to be committed. */
export interface CommitPlan {
  readonly start: bigint;
  readonly primary: Uint8Array;
  readonly mutations: readonly RoutableMutation[];
  /** Whether the transaction began and commits within one call, without waiting: then it may commit as of its start. */
  readonly commitsAtStart: boolean;
  /** False if the start only names the transaction. */
  readonly hasSnapshot: boolean;
  /** Whether mutations presume the states of their keys. */
  readonly isPresuming: boolean;
  /** Whether the transaction is run again after a conflict. */
  readonly isRepeatable: boolean;
  /** Whether keys may be locked already: for update, or by an earlier try of the commit. */
  readonly mayHaveLocks: boolean;
  /** Whether the commit was tried before. That try may have prewritten any of the keys. */
  readonly isSecondTry: boolean;
  /** That of the call which runs the transaction, if there is one. */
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
  /** Committed by this very request, if it holds all keys. */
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

/** Prewrites a transaction: locks its keys, with their mutations, in all regions at once. */
export class Prewriter {
  /** `undefined` while no request has met a conflict. */
  leftByConflict: LeftByConflict | undefined;
  /** Whether the answer to a prewrite was lost. That prewrite may have locked or committed its keys, or may yet. */
  hasLostAnswer = false;
  /** The time of the next batch. A large transaction may outlast the default time while its batches succeed. */
  time: CallTime;
  readonly #plan: CommitPlan;
  readonly #mode: PrewriteMode;
  readonly #deps: ClientDependencies;
  readonly #waits: BatchWaits;
  #minCommitTs: bigint;
  #latest = 0n;
  #isAllAsync = true;
  #committedAt: bigint | undefined;

  constructor(plan: CommitPlan, mode: PrewriteMode, deps: ClientDependencies, time: CallTime) {
    this.time = time;
    this.#plan = plan;
    this.#mode = mode;
    this.#minCommitTs = mode.minCommitTs;
    this.#deps = deps;
    this.#waits = new BatchWaits(deps);
  }

  /** @throws {TransactionError} with code `conflict`, `deadlock`, `lockTimeout` or `snapshotExpired`; or what a request failed of. */
  run(groups: readonly (readonly RoutableMutation[])[]): Promise<void> {
    if (groups.length === 1) return this.#prewrite(groups[0] as readonly RoutableMutation[]);
    const prewriteBatch = async (group: readonly RoutableMutation[]): Promise<void> => {
      await this.#prewrite(group);
      this.time = this.time.renewed();
    };
    return eachBatch(groups, prewriteBatch, { choose: mostCertain, sizeOf });
  }

  /** The outcome, once `run` has resolved. */
  get result(): PrewriteResult {
    if (this.#committedAt !== undefined) return { committedAt: this.#committedAt, hasLocks: false };
    const isCommitted = this.#mode.isAsync && this.#isAllAsync;
    return { committedAt: isCommitted ? this.#latest : undefined, hasLocks: true };
  }

  async #prewrite(group: readonly RoutableMutation[]): Promise<void> {
    const { time } = this;
    const { requests } = this.#deps;
    const { kvPrewrite: method } = tinykvpb.TinyKv;
    const build = (items: readonly RoutableMutation[], context: kvrpcpb.Context) => this.#request(items, context, time);
    const onUnknownOutcome = (): void => {
      this.hasLostAnswer = true;
    };
    const bytes = group.reduce((sum, item) => sum + sizeOf(item), 0);
    const request = { name: 'prewrite', method, build, bytes, onUnknownOutcome };
    let open = group;
    let maxItems = group.length;
    while (open.length > 0) {
      let answer: GroupAnswer<RoutableMutation, kvrpcpb.WholePrewriteResponse>;
      try {
        answer = await requests.group(open.length > maxItems ? open.slice(0, maxItems) : open, request, time.options);
      } catch (error) {
        if (this.#mode.minCommitTs === leaderTimestamp && this.#deps.leaderTimestamps.noteRefusal(error)) {
          await this.#doWithoutLeader(open, time);
          continue;
        }
        // The node may have gone back to a release without `widerCommits` since the keys were batched. The commit goes on as after a split.
        if (error instanceof InvalidArgumentError && maxItems > maxWideItems) {
          maxItems = maxWideItems;
          continue;
        }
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
        await this.#makeWay(response.errors, this.#mayHaveLocksBeside(items), time);
        continue;
      }
      if (response.onePcCommitTs > 0n) this.#committedAt = response.onePcCommitTs;
      else if (response.minCommitTs > 0n) this.#latest = laterOf(this.#latest, response.minCommitTs);
      else this.#isAllAsync = false;
      open = without(open, items);
    }
  }

  /** Fetches the timestamp that a leader has not. */
  async #doWithoutLeader(items: readonly RoutableMutation[], time: CallTime): Promise<void> {
    const { hasSnapshot, isPresuming } = this.#plan;
    if (isPresuming || !hasSnapshot) throw this.#giveUp(new PresumptionError(), this.#mayHaveLocksBeside(items));
    try {
      this.#minCommitTs = await time.timestamp(this.#deps.timestamps);
    } catch (error) {
      // An earlier try may have locked this batch and this try all others, so that the outcome is as open as after a lost answer.
      this.hasLostAnswer ||= this.#plan.isSecondTry;
      throw error;
    }
  }

  #mayHaveLocksBeside(items: readonly RoutableMutation[]): boolean {
    return this.#plan.mayHaveLocks || items.length < this.#plan.mutations.length;
  }

  /**
   * Ends the prewrite after a refusal that another copy of the request need not meet, and that proves nothing of an earlier try. So the
   * refusal is certain only if every request of the transaction was answered, in its only try.
   */
  #giveUp(error: TransactionError, mayHaveLocks: boolean): TransactionError {
    this.hasLostAnswer ||= this.#plan.isSecondTry;
    if (!this.hasLostAnswer) this.leftByConflict = mayHaveLocks ? 'locks' : 'nothing';
    return this.#waits.lose(error);
  }

  #request(items: readonly RoutableMutation[], context: kvrpcpb.Context, time: CallTime): kvrpcpb.PrewriteRequest {
    const { commitsAtStart, hasSnapshot, mutations, primary, start, ttlMs } = this.#plan;
    const { isAsync, mayCommitAtOnce } = this.#mode;
    const sent: kvrpcpb.Mutation[] = [];
    for (const { mutation } of items) sent.push(mutation);
    assert(
      this.#minCommitTs === leaderTimestamp || (hasSnapshot && sent.every(({ presumed }) => presumed === undefined)),
      'a prewrite with presumptions, or without a snapshot, leaves its timestamp to the leader',
    );
    const secondaries: Uint8Array[] = [];
    if (isAsync && sent.some(({ key }) => compareKeys(key, primary) === 0)) {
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
      tryOnePc: mayCommitAtOnce && items.length === mutations.length,
      // A wait until the deadline would leave the outcome unknown.
      waitMs: commitsAtStart || !hasSnapshot ? Math.floor(Math.min(this.#deps.maxWaitMs, time.waitLeftMs / 2)) : 0,
      hasNoSnapshot: hasSnapshot ? undefined : true,
      isRepeated: hasSnapshot ? undefined : this.hasLostAnswer,
    });
  }

  /** Waits for the locks that block the prewrite, unless there is another error, which waiting would not clear. */
  async #makeWay(errors: readonly kvrpcpb.KeyError[], mayHaveLocks: boolean, time: CallTime): Promise<void> {
    const misfit = errors.find(({ isNotAsPresumed }) => isNotAsPresumed === true)?.conflict;
    const [{ indexedCollection }] = errors as readonly [kvrpcpb.KeyError];
    // Without a snapshot the transaction waits for nobody. Its caller goes on with one that has.
    if (!this.#plan.hasSnapshot && !indexedCollection) {
      if (errors.some(({ abort }) => abort !== '')) this.#deps.leaderTimestamps.dropWriteIds();
      throw this.#giveUp(new PresumptionError(misfit?.key), mayHaveLocks);
    }
    const lost = errors.find(({ conflict, isNotAsPresumed }) => conflict !== undefined && isNotAsPresumed !== true);
    if (lost === undefined && misfit !== undefined) throw this.#giveUp(new PresumptionError(misfit.key), mayHaveLocks);
    if (lost !== undefined) {
      this.leftByConflict = mayHaveLocks ? 'locks' : 'nothing';
      throw this.#waits.lose(refusalOf(lost));
    }
    for (const error of errors) {
      if (error.retryable !== '') throw new LockLostError(error.retryable);
      if (error.locked === undefined) throw refusalOf(error);
    }
    const { commitsAtStart, isRepeatable, primary, reservation, start } = this.#plan;
    // The commit of a later transaction will be a conflict. Waiting for it would only keep others from this transaction's keys.
    // Under contention such waits form long chains, so a transaction also gives way to an earlier one, and waits with its next reservation.
    const mayReserve = reservation?.isWanted === true && !this.#plan.mayHaveLocks;
    const goesFirst = (other: bigint) => other > start || (mayReserve && isShortlyBefore(other, start));
    const first = errors.find(({ locked }) => locked !== undefined && goesFirst(locked.lockVersion))?.locked;
    if (first !== undefined && mayHaveLocks && commitsAtStart && isRepeatable && !this.hasLostAnswer) {
      const { key, lockVersion: other } = first;
      this.leftByConflict = 'locks';
      throw this.#waits.lose(
        new TransactionError('conflict', 'another transaction was first with a key', { key, other }),
      );
    }
    const waiter = { start, primary: mayHaveLocks ? primary : undefined };
    for (const locks of byTransaction(errors.flatMap(({ locked }) => locked ?? []))) {
      await this.#waits.yieldTo(locks, waiter, time);
    }
  }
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
  if (indexedCollection) return new IndexMismatchError(indexedCollection, abort);
  if (conflict !== undefined) {
    const { conflictTs: other, key, startTs } = conflict;
    const text = other === startTs ? 'others have undone this transaction' : 'another transaction was first with a key';
    return new TransactionError('conflict', text, { key, other });
  }
  if (abort !== '') return new TransactionError('snapshotExpired', abort);
  return new TransactionError('conflict', retryable || 'others have undone this transaction');
}
