// Who holds which lock in this process. Two calls in one process are independent callers, unless the program shows that they are one: a call
// is made inside the callback of `withLock`, or names the same `owner`. Only the first shows that a wait keeps the holder from releasing.
// A call that names another owner than the enclosing `withLock` is independent of it, as for work that the callback starts and does not await.
import { AsyncLocalStorage } from 'node:async_hooks';
import { whenAborted } from '@flotilla/runtime';
import { ConflictError, ValidationError } from '../coordination-error.ts';
import type { HeldLock } from './held-lock.ts';
import type { PlaceKind } from './line-layout.ts';

/** A callback of `withLock`. It counts for as long as its lock is held. */
interface Section {
  readonly lock: HeldLock;
  readonly owner: string | undefined;
  /** The names of the locks that calls inside it wait for. */
  readonly waits: Set<{ readonly name: string }>;
}

const enclosing = new AsyncLocalStorage<readonly Section[]>();

/** The holders among the callers of one `DistributedLock`. All names are those of lines. */
export class LockHolders {
  readonly #sections = new Map<string, Section>();
  readonly #owned = new Map<string, Set<HeldLock>>();

  /** Runs the callback of `withLock`. The caller releases the lock afterwards. */
  runUnder<Result>(name: string, lock: HeldLock, owner: string | undefined, callback: () => Result): Result {
    const section = { lock, owner, waits: new Set<{ readonly name: string }>() };
    this.#sections.set(name, section);
    whenAborted(lock.signal, () => {
      if (this.#sections.get(name) === section) this.#sections.delete(name);
    });
    return enclosing.run([...enclosingSections(owner), section], callback);
  }

  /** Remembers a lock that was acquired with an `owner`, until it ends. */
  noteOwner(name: string, kind: PlaceKind, owner: string, lock: HeldLock): void {
    const id = JSON.stringify([name, kind, owner]);
    const locks = this.#owned.getOrInsertComputed(id, () => new Set()).add(lock);
    whenAborted(lock.signal, () => {
      if (locks.delete(lock) && locks.size === 0) this.#owned.delete(id);
    });
  }

  /** The exclusive lock of this name, if the caller holds it. */
  writeLockOf(name: string, owner: string | undefined): HeldLock | undefined {
    const section = this.#sections.get(name);
    if (section !== undefined && enclosingSections(owner).includes(section)) return section.lock;
    return this.#ownedLock(name, 'exclusive', owner);
  }

  /** @throws {ValidationError} if the owner holds the read lock, for which its own write lock would wait. */
  refuseUpgrade(name: string, owner: string | undefined): void {
    const reading = this.#ownedLock(name, 'shared', owner);
    if (reading === undefined) return;
    const holds = `the owner ${JSON.stringify(owner)} holds the read lock ${JSON.stringify(reading.key)}`;
    throw new ValidationError(`${holds}, and would wait for itself; release it before asking for the write lock`);
  }

  /**
   * Notes that the caller waits for a lock, until the result is disposed of.
   *
   * @throws {ValidationError} inside `withLock` of the same name.
   * @throws {ConflictError} if callbacks of `withLock` would wait for each other in a circle.
   */
  wait(name: string, owner: string | undefined): Disposable | undefined {
    const sections = enclosingSections(owner);
    if (sections.length === 0) return undefined;
    const holder = this.#sections.get(name);
    if (holder !== undefined) this.#refuseCircle(holder, sections);
    const wait = { name };
    for (const { waits } of sections) waits.add(wait);
    return {
      [Symbol.dispose]: () => {
        for (const { waits } of sections) waits.delete(wait);
      },
    };
  }

  #refuseCircle(holder: Section, own: readonly Section[]): void {
    const wanted = `the lock ${JSON.stringify(holder.lock.key)}`;
    if (own.includes(holder)) {
      const advice = 'pass the lock on, or give both calls different owners if the callback does not await this one';
      throw new ValidationError(`${wanted} is asked for inside its own withLock, and would wait for itself; ${advice}`);
    }
    // A set's iteration also visits what is added meanwhile.
    const awaited = new Set([holder]);
    for (const section of awaited) {
      if (own.includes(section)) {
        const held = `the lock ${JSON.stringify(section.lock.key)}`;
        const text = `deadlock: the holder of ${wanted} waits for ${held}, which this caller holds`;
        throw new ConflictError(`${text}; take both with acquireAll, or always in the same order`);
      }
      for (const { name } of section.waits) {
        const next = this.#sections.get(name);
        if (next !== undefined) awaited.add(next);
      }
    }
  }

  #ownedLock(name: string, kind: PlaceKind, owner: string | undefined): HeldLock | undefined {
    if (owner === undefined) return undefined;
    for (const lock of this.#owned.get(JSON.stringify([name, kind, owner])) ?? []) if (lock.isHeld) return lock;
    return undefined;
  }
}

/** The running callbacks of `withLock` of which a call by this owner is a part. */
function enclosingSections(owner: string | undefined): readonly Section[] {
  const isOther = (other: string | undefined) => owner !== undefined && other !== undefined && other !== owner;
  return enclosing.getStore()?.filter((section) => section.lock.isHeld && !isOther(section.owner)) ?? [];
}
