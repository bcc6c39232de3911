import type { CloseOptions, Milliseconds } from '@flotilla/runtime';
import type { PutRequest, TransactionRequest, TransactionResult } from '../backend/transaction.ts';

/** The options of every call on a lock. */
export interface LockCallOptions {
  /** Gives the call up. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * A lock that was acquired. It is kept until it is released or lost.
 *
 * Invariant: `isHeld` turns false before anyone else can enter, by the monotonic clock of this process, and stays false.
 */
export interface Lock extends AsyncDisposable {
  /** The name it was acquired by. */
  readonly key: string;
  /** Whether the lock can be relied on now; computed from the clock, so that it is right even after the process stood still. */
  readonly isHeld: boolean;
  /** Aborts when the lock is lost, with a `SessionLostError` or a `NotHeldError`, and plainly when it is released. */
  readonly signal: AbortSignal;
  /**
   * Grows from holder to holder of an exclusive lock. A store that remembers the highest it has seen, and refuses lower ones, is safe from
   * holders that do not know yet that they have lost the lock (see `TokenFence`). It is the create revision of the lock's key; a read
   * lock that a writer has asked for has the writer's token.
   */
  readonly fencingToken: bigint;
  /** Milliseconds for which the lock is certainly held, unless renewed, which happens by itself; 0 once released or lost. */
  ttl(): number;
  /**
   * Renews now, so that the whole ttl lies ahead; with `ttlMs`, of that length from now on, and the token stays.
   *
   * @throws {NotHeldError} when there is nothing to renew, with the loss as its cause.
   */
  renew(ttlMs?: Milliseconds, options?: LockCallOptions): Promise<void>;
  /**
   * Frees the lock; idempotent, and nothing to do for a lost one. Resolves when the next in line can go on, or with a warning when the wait
   * is given up, and rejects with a `CancelledError` when `signal` aborts. The lock is then freed in the background, or by its ttl.
   */
  release(options?: CloseOptions): Promise<void>;
  /**
   * Puts a key in the same store, in one transaction with the check that this lock is held.
   *
   * @throws {NotHeldError} when it is not; nothing was written.
   * @throws {OutcomeUnknownError} when nobody knows whether it was written.
   */
  guardedPut(key: string | Uint8Array, value: string | Uint8Array, options?: GuardedPutOptions): Promise<bigint>;
  /** Runs a whole transaction under the same check as `guardedPut`. */
  guardedTransact(request: TransactionRequest, options?: LockCallOptions): Promise<TransactionResult>;
}

/** How a guarded put is done. */
export type GuardedPutOptions = LockCallOptions & Pick<PutRequest, 'leaseId'>;

/**
 * A lock that its owner may acquire again, and that is free when it was released as often. A further call of `acquireReentrant` returns an
 * object of its own, whose `release` gives back only what that call and its `acquire` have taken.
 */
export interface ReentrantLock extends Lock {
  readonly owner: string;
  /** Acquires it once more, at once; no server is asked. @throws {NotHeldError} when it was freed or lost. */
  acquire(): void;
  /** How many releases it takes to free it; 0 once freed or lost. */
  acquireCount(): number;
}
