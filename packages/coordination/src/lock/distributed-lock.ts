import { assert, type CloseOptions, type Milliseconds, onceAborted, untilAborted } from '@flotilla/runtime';
import type { KeyValue } from '../backend/key-value.ts';
import type { ScopeOptions } from '../call-scope.ts';
import { optionCheck, ValidationError } from '../coordination-error.ts';
import { HeldLock } from './held-lock.ts';
import { HoldTracker, type Wanted } from './hold-tracker.ts';
import type { PlaceKind } from './line-layout.ts';
import { type LineOptions, lineName } from './line-options.ts';
import type { Lock, ReentrantLock } from './lock.ts';
import { NotHeldError } from './lock-error.ts';
import { LockHolders } from './lock-holders.ts';
import { MultiLock } from './multi-lock.ts';
import { OwnedLock } from './owned-lock.ts';
import { programName } from './program-name.ts';

/** The dependencies of locks. */
export interface DistributedLockOptions extends LineOptions {
  /** Whether locks may be acquired again by their owners; true unless given. */
  readonly enableReentrant?: boolean | undefined;
}

/** How a lock is acquired. */
export interface AcquireOptions extends ScopeOptions {
  /** The longest that the lock outlasts its holder's process, at least 1; the default of these locks unless given. */
  readonly ttlMs?: Milliseconds | undefined;
  /**
   * The owner of the lock, which is stored with it for people to read; the program's name and `host:pid` unless given. A given owner also
   * identifies the caller, to `acquireReentrant` and between a read lock and a write lock.
   */
  readonly owner?: string | undefined;
}

const known = { ttlMs: true, owner: true, signal: true, timeoutMs: true } as const;
const advice = { forFunction: 'To run a function under a lock, call locks.withLock(name, fn).' };
const checkOptionsOf = {
  acquire: optionCheck<AcquireOptions>('locks.acquire', known, advice),
  tryAcquire: optionCheck<AcquireOptions>('locks.tryAcquire', known, advice),
  acquireReadLock: optionCheck<AcquireOptions>('locks.acquireReadLock', known, advice),
  acquireWriteLock: optionCheck<AcquireOptions>('locks.acquireWriteLock', known, advice),
  acquireReentrant: optionCheck<AcquireOptions>('locks.acquireReentrant', known, advice),
  acquireAll: optionCheck<AcquireOptions>('locks.acquireAll', known, advice),
  withLock: optionCheck<AcquireOptions>('locks.withLock', known),
};

/**
 * Locks that exclude each other across processes. Acquisitions are served in the order of their arrival, whoever makes them: two of
 * one key exclude each other in one process too, and a re-entrant lock knows its owner by name alone.
 *
 * `etcdctl lock` and these locks exclude each other on one etcd, by the name with its prefix.
 */
export class DistributedLock implements AsyncDisposable {
  readonly #options: DistributedLockOptions;
  readonly #tracker: HoldTracker;
  readonly #holders = new LockHolders();
  readonly #owned = new Map<string, Promise<OwnedLock>>();

  constructor(options: DistributedLockOptions) {
    this.#options = options;
    this.#tracker = new HoldTracker('the locks were', options);
  }

  /**
   * Acquires an exclusive lock, waiting behind earlier requests.
   *
   * @throws {TimeoutError} when its time was over, {CancelledError} when the signal aborted; nothing is left behind.
   * @throws {ValidationError} if the caller would wait for itself, {ConflictError} if callbacks of `withLock` would wait for each other.
   */
  async acquire(key: string, given: AcquireOptions = {}): Promise<Lock> {
    const options = checkOptionsOf.acquire(given);
    return await this.#acquire(key, 'exclusive', options);
  }

  /**
   * Runs `body` under an exclusive lock, and releases the lock however `body` ends. The options bound the wait for the lock, not `body`.
   * Nothing interrupts `body` when the lock is lost: long work follows `lock.signal`.
   *
   * @throws what `acquire` or `body` throws; {NotHeldError} when `body` has succeeded but the lock was lost meanwhile.
   */
  async withLock<Result>(
    key: string,
    body: (lock: Lock) => Result | Promise<Result>,
    given: AcquireOptions = {},
  ): Promise<Result> {
    const options = checkOptionsOf.withLock(given);
    if (typeof body !== 'function') throw new ValidationError(`body must be a function, not ${typeof body}`);
    const lock = await this.#acquire(key, 'exclusive', options);
    try {
      const result = await this.#holders.runUnder(this.#nameOf(key), lock, options.owner, () => body(lock));
      // A lock that was released on purpose aborts with a `DOMException`.
      if (lock.isHeld || lock.signal.reason instanceof DOMException) return result;
      throw new NotHeldError(`the lock ${JSON.stringify(key)}`, { cause: lock.signal.reason });
    } finally {
      // A release that fails must not hide the outcome of `body`; the lock then ends with its ttl.
      await lock.release().catch(() => {});
    }
  }

  /** Acquires a lock if it is free and nobody waits for it; otherwise `undefined`, at once. */
  async tryAcquire(key: string, given: AcquireOptions = {}): Promise<Lock | undefined> {
    const options = checkOptionsOf.tryAcquire(given);
    return await this.#stand(key, 'exclusive', options, { onlyIfFree: true });
  }

  /**
   * Acquires a lock together with other readers; waits for writers that came before, so that none of them starves. The holder of the write
   * lock gets it at once, inside its `withLock` or by the same `owner`, and may then release the write lock.
   */
  async acquireReadLock(key: string, given: AcquireOptions = {}): Promise<Lock> {
    const options = checkOptionsOf.acquireReadLock(given);
    const writer = this.#holders.writeLockOf(this.#nameOf(key), options.owner);
    return await (writer === undefined ? this.#acquire(key, 'shared', options) : this.#downgrade(key, writer, options));
  }

  /** Acquires an exclusive lock, waiting for readers and writers that came before: the same as `acquire`. */
  async acquireWriteLock(key: string, given: AcquireOptions = {}): Promise<Lock> {
    const options = checkOptionsOf.acquireWriteLock(given);
    return await this.#acquire(key, 'exclusive', options);
  }

  /**
   * Acquires a lock for `owner`, which gets it at once when it holds it here already; it is free when released as often. Owners are
   * known by name, so that tasks of one process exclude each other under different names.
   *
   * @throws {ValidationError} without an owner, or where re-entrant locks are switched off.
   */
  async acquireReentrant(
    key: string,
    givenOptions: AcquireOptions & { readonly owner: string },
  ): Promise<ReentrantLock> {
    const options = checkOptionsOf.acquireReentrant(givenOptions);
    const { owner } = options;
    if (this.#options.enableReentrant === false) throw new ValidationError('re-entrant locks are switched off');
    if (owner === undefined || owner === '') throw new ValidationError('owner must be given, and not empty');
    const what = `the lock ${JSON.stringify(key)}`;
    using scope = this.#tracker.scope(`acquiring ${what}`, options);
    using _wait = this.#holders.wait(this.#nameOf(key), owner);
    const ownership = JSON.stringify([key, owner]);
    const inner = { ...options, signal: scope.signal };
    for (;;) {
      const present = this.#owned.get(ownership);
      if (present === undefined) return await this.#acquireOwned(ownership, key, inner);
      // Another call of the same owner is first; what it comes to serves both, and if it fails this one tries itself.
      const lock = await untilAborted(
        present.catch(() => undefined),
        scope.signal,
      );
      const again = lock?.reenter();
      if (again !== undefined) return again;
      if (this.#owned.get(ownership) === present) this.#owned.delete(ownership);
    }
  }

  /**
   * Acquires several locks, all or none. They are acquired in the order of their names, so that two callers that want the same locks never
   * deadlock.
   */
  async acquireAll(keys: readonly string[], given: AcquireOptions = {}): Promise<MultiLock> {
    const options = checkOptionsOf.acquireAll(given);
    const sorted = [...new Set(keys)].sort();
    if (sorted.length === 0) throw new ValidationError('keys must not be empty');
    using scope = this.#tracker.scope('acquiring locks', options);
    const locks: Lock[] = [];
    try {
      for (const key of sorted) {
        locks.push(await this.#acquire(key, 'exclusive', { ...options, signal: scope.signal }));
      }
      return new MultiLock(locks);
    } catch (error) {
      await Promise.allSettled(locks.map((lock) => lock.release()));
      throw error;
    }
  }

  /** Ends all waits with a `ClosedError` and releases all locks that were acquired here; idempotent. */
  close(options?: CloseOptions): Promise<void> {
    return this.#tracker.close(options);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #acquire(key: string, kind: PlaceKind, options: AcquireOptions): Promise<HeldLock> {
    const name = this.#nameOf(key);
    if (kind === 'exclusive') this.#holders.refuseUpgrade(name, options.owner);
    using _wait = this.#holders.wait(name, options.owner);
    const lock = await this.#stand(key, kind, options);
    assert(lock !== undefined, 'a wait ends with the lock or with an error');
    return lock;
  }

  /**
   * Acquires the read lock for the holder of the write lock. Writers that are in line already do not wait for the new place, so the read lock
   * then rests on the key of the write lock.
   */
  async #downgrade(key: string, writer: HeldLock, options: AcquireOptions): Promise<Lock> {
    using scope = this.#tracker.scope(`acquiring the lock ${JSON.stringify(key)}`, options);
    const bounded = { ...options, signal: scope.signal };
    const { fencingToken } = writer;
    let passesOthers = false;
    const mayPass = (ahead: KeyValue): boolean => {
      passesOthers = ahead.createRevision !== fencingToken;
      return true;
    };
    const lock = await this.#stand(key, 'shared', bounded, { mayPass, fencingToken });
    assert(lock !== undefined, 'a wait ends with the lock or with an error');
    if (writer.isHeld) {
      if (passesOthers && lock.isHeld) lock.restOn(writer);
      return lock;
    }
    // The write lock has ended meanwhile, so the caller is a reader like any other.
    await lock.release();
    return await this.#acquire(key, 'shared', bounded);
  }

  async #acquireOwned(
    ownership: string,
    key: string,
    options: AcquireOptions & { readonly owner: string },
  ): Promise<ReentrantLock> {
    const forget = (): void => {
      if (this.#owned.get(ownership) === owned) this.#owned.delete(ownership);
    };
    const owned = this.#acquire(key, 'exclusive', options).then((lock) => {
      // Told at the moment it is freed or lost, before it can be anyone else's.
      onceAborted(lock.signal, forget);
      return new OwnedLock(lock, options.owner);
    });
    this.#owned.set(ownership, owned);
    owned.catch(forget);
    return owned;
  }

  async #stand(
    key: string,
    kind: PlaceKind,
    options: AcquireOptions,
    { fencingToken, ...manner }: Pick<Wanted, 'onlyIfFree' | 'mayPass'> & { readonly fencingToken?: bigint } = {},
  ): Promise<HeldLock | undefined> {
    const { owner = programName(this.#options.runtime), ...bounds } = options;
    const name = this.#nameOf(key);
    const place = { name, kind, value: Buffer.from(owner) };
    const wanted = { ...bounds, what: `the lock ${JSON.stringify(key)}`, place, ...manner };
    const lock = await this.#tracker.acquire(wanted, (hold) => new HeldLock(key, { ...hold, fencingToken }));
    if (lock !== undefined && options.owner !== undefined) this.#holders.noteOwner(name, kind, owner, lock);
    return lock;
  }

  #nameOf(key: string): string {
    return lineName(this.#options.keyPrefix ?? '/locks', key);
  }
}
