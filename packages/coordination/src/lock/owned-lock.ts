import type { CloseOptions, Milliseconds } from '@flotilla/runtime';
import type { TransactionRequest, TransactionResult } from '../backend/transaction.ts';
import type { GuardedPutOptions, Lock, LockCallOptions, ReentrantLock } from './lock.ts';
import { NotHeldError } from './lock-error.ts';

/**
 * The result of one call of `acquireReentrant`.
 *
 * Invariant: an inner hold releases only the acquisitions that were made through it, so it never frees the outer one. The outermost hold
 * stands for the whole lock, and its `release` also counts for inner holds.
 */
export class OwnedLock implements ReentrantLock {
  readonly owner: string;
  readonly #lock: Lock;
  /** The acquisitions of all of the owner's calls. */
  readonly #total: { count: number };
  readonly #isOutermost: boolean;
  #count = 1;

  constructor(lock: Lock, owner: string, total = { count: 0 }) {
    this.#lock = lock;
    this.owner = owner;
    this.#total = total;
    this.#isOutermost = total.count === 0;
    total.count += 1;
  }

  get key(): string {
    return this.#lock.key;
  }

  get isHeld(): boolean {
    return this.#lock.isHeld;
  }

  get signal(): AbortSignal {
    return this.#lock.signal;
  }

  get fencingToken(): bigint {
    return this.#lock.fencingToken;
  }

  ttl(): number {
    return this.#lock.ttl();
  }

  acquire(): void {
    if (!this.isHeld) throw new NotHeldError(`the lock ${JSON.stringify(this.key)}`);
    this.#count += 1;
    this.#total.count += 1;
  }

  /** The hold for a further call of the owner; `undefined` if the lock was freed or lost. */
  reenter(): OwnedLock | undefined {
    return this.isHeld ? new OwnedLock(this.#lock, this.owner, this.#total) : undefined;
  }

  acquireCount(): number {
    return this.isHeld ? this.#total.count : 0;
  }

  renew(ttlMs?: Milliseconds, options?: LockCallOptions): Promise<void> {
    return this.#lock.renew(ttlMs, options);
  }

  async release(options?: CloseOptions): Promise<void> {
    if (this.#total.count > 0 && (this.#count > 0 || this.#isOutermost)) this.#total.count -= 1;
    if (this.#count > 0) this.#count -= 1;
    if (this.#total.count === 0) await this.#lock.release(options);
  }

  guardedPut(key: string | Uint8Array, value: string | Uint8Array, options?: GuardedPutOptions): Promise<bigint> {
    return this.#lock.guardedPut(key, value, options);
  }

  guardedTransact(request: TransactionRequest, options?: LockCallOptions): Promise<TransactionResult> {
    return this.#lock.guardedTransact(request, options);
  }

  /** The end of a block adds nothing to a `release` inside it. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#count > 0 || this.#total.count === 0) await this.release();
  }
}
