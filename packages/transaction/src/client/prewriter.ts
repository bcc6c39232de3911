import { kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import { laterOf } from '../timestamp.ts';
import type { ClientParts } from './client-parts.ts';
import { yieldTo } from './lock-wait.ts';
import type { Patience } from './patience.ts';
import type { Placed } from './region-requests.ts';
import { TransactionError } from './transaction-error.ts';

/** A mutation with its place in the cluster. */
export interface PlacedMutation extends Placed {
  readonly mutation: kvrpcpb.Mutation;
}

/** The writes that are to be committed. */
export interface CommitPlan {
  readonly start: bigint;
  readonly primary: Uint8Array;
  readonly mutations: readonly PlacedMutation[];
  /** Whether the transaction began and commits within one call, without waiting: then it may commit as of its start. */
  readonly isOneGo: boolean;
  /** How long the transaction is to live from its start, as of now, in milliseconds. */
  readonly ttlMs: () => number;
}

/** The shortcuts of the commit protocol that a prewrite may take. */
export interface PrewriteMode {
  /** Committed once all keys are locked. */
  readonly isAsync: boolean;
  /** Committed by this very request, if it holds all keys. */
  readonly mayCommitAtOnce: boolean;
  /** The earliest commit: later than every snapshot that was handed out, where nobody asks for a timestamp afterwards. */
  readonly minCommitTs: bigint;
}

/** The outcome of prewriting all keys: they are locked, and where nothing more was needed the transaction is committed. */
export interface PrewriteResult {
  readonly committedAt: bigint | undefined;
  readonly hasLocks: boolean;
}

/** Prewrites a transaction: locks its keys, with their mutations, in all regions at once. */
export class Prewriter {
  /** Whether one request with all keys has met a conflict. A store locks all keys of a request or none, and a late copy meets the same conflict. */
  isRefusedWhole = false;
  readonly #plan: CommitPlan;
  readonly #mode: PrewriteMode;
  readonly #parts: ClientParts;
  #latest = 0n;
  #isAllAsync = true;
  #committedAt: bigint | undefined;

  constructor(plan: CommitPlan, mode: PrewriteMode, parts: ClientParts) {
    this.#plan = plan;
    this.#mode = mode;
    this.#parts = parts;
  }

  /** @throws {TransactionError} with code `conflict`, `deadlock`, `lockTimeout` or `snapshotExpired`; or what a request failed of. */
  run(groups: readonly (readonly PlacedMutation[])[], patience: Patience): Promise<void> {
    const prewrites = groups.map((group) => this.#prewrite(group, patience));
    return prewrites.length === 1 ? (prewrites[0] as Promise<void>) : allEnded(prewrites);
  }

  /** The outcome, once `run` has resolved. */
  get result(): PrewriteResult {
    if (this.#committedAt !== undefined) return { committedAt: this.#committedAt, hasLocks: false };
    const isCommitted = this.#mode.isAsync && this.#isAllAsync;
    return { committedAt: isCommitted ? this.#latest : undefined, hasLocks: true };
  }

  async #prewrite(group: readonly PlacedMutation[], patience: Patience): Promise<void> {
    const { requests } = this.#parts;
    const { kvPrewrite: method } = tinykvpb.TinyKv;
    const build = (items: readonly PlacedMutation[], context: kvrpcpb.Context) => this.#request(items, context);
    let open = group;
    while (open.length > 0) {
      const { items, response } = await requests.group(open, { name: 'prewrite', method, build }, patience.options);
      if (response.errors.length > 0) {
        this.isRefusedWhole =
          items.length === this.#plan.mutations.length &&
          response.errors.some(({ conflict }) => conflict !== undefined);
        await this.#makeWay(response.errors, patience);
        continue;
      }
      if (response.onePcCommitTs > 0n) this.#committedAt = response.onePcCommitTs;
      else if (response.minCommitTs > 0n) this.#latest = laterOf(this.#latest, response.minCommitTs);
      else this.#isAllAsync = false;
      if (items.length === open.length) return;
      const done = new Set(items);
      open = open.filter((one) => !done.has(one));
    }
  }

  #request(items: readonly PlacedMutation[], context: kvrpcpb.Context): kvrpcpb.PrewriteRequest {
    const { mutations, primary, start, ttlMs } = this.#plan;
    const { isAsync, mayCommitAtOnce, minCommitTs } = this.#mode;
    const hasPrimary = isAsync && items.some(({ mutation }) => compareKeys(mutation.key, primary) === 0);
    const others = hasPrimary ? mutations.filter(({ mutation }) => compareKeys(mutation.key, primary) !== 0) : [];
    return kvrpcpb.PrewriteRequest.create({
      context,
      mutations: items.map(({ mutation }) => mutation),
      primaryLock: primary,
      startVersion: start,
      lockTtl: ttlMs(),
      minCommitTs,
      useAsyncCommit: isAsync,
      secondaries: others.map(({ mutation }) => mutation.key),
      tryOnePc: mayCommitAtOnce && items.length === mutations.length,
    });
  }

  /** Waits for the locks that block the prewrite, unless there is another error, which waiting would not clear. */
  async #makeWay(errors: readonly kvrpcpb.KeyError[], patience: Patience): Promise<void> {
    for (const error of errors) {
      if (error.retryable !== '') throw new LockLostError(error.retryable);
      if (error.locked === undefined) throw refusalOf(error);
    }
    const { primary, start } = this.#plan;
    for (const { locked } of errors) {
      if (locked !== undefined) await yieldTo(locked, { start, primary }, this.#parts, patience);
    }
  }
}

/** Waits for all prewrites. Of several failures, one that certainly keeps the transaction from being committed is thrown. */
async function allEnded(prewrites: readonly Promise<void>[]): Promise<void> {
  const outcomes = await Promise.allSettled(prewrites);
  const failures = outcomes.flatMap((one) => (one.status === 'rejected' ? [one.reason as unknown] : []));
  const certain = failures.find((error) => error instanceof TransactionError && error.code !== 'lockTimeout');
  if (failures.length > 0) throw certain ?? failures[0];
}

/**
 * A pessimistic lock is gone: other clients have rolled the transaction back, or an earlier request, whose answer was
 * lost, has committed it.
 */
export class LockLostError extends Error {}

/** Why a key can no longer be written by its transaction. */
export function refusalOf({ abort, conflict, retryable }: kvrpcpb.KeyError): TransactionError {
  if (conflict !== undefined) {
    const { conflictTs: other, key, startTs } = conflict;
    const text = other === startTs ? 'others have undone this transaction' : 'another transaction was first with a key';
    return new TransactionError('conflict', text, { key, other });
  }
  if (abort !== '') return new TransactionError('snapshotExpired', abort);
  return new TransactionError('conflict', retryable || 'others have undone this transaction');
}
