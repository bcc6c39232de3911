import { compareKeys, keyText } from '@flotilla/region';
import { assert, TransientMap } from '@flotilla/runtime';
import { userKeyOf } from '@flotilla/txn-format';
import type { NameRange } from '../commits/earliest-changes.ts';
import type { Latches } from '../latches.ts';
import type { TransactionLimits } from '../limits.ts';
import { isMarkKey } from '../records/expiry-mark.ts';
import type { RecordChanges } from '../records/record-changes.ts';
import type { ShortcutHits } from '../transaction-stats.ts';

/** Tells which keys may be locked in a snapshot that is taken after the reading has begun. */
export interface LockReading {
  readonly mayBeLocked: (key: Uint8Array) => boolean;
  end(): void;
}

/** Keys of the cluster; the end is excluded. */
export interface Stretch {
  readonly start: Uint8Array;
  readonly end: Uint8Array;
}

/** Tells the leader what a reader finds in the lock family, in a snapshot that is taken after the pass has begun. */
export interface LockPass {
  /** Takes in the key of a lock's or a mark's record. */
  noteRecord(recordKey: Uint8Array): void;
  /** Tells, once, that the records which were noted are all those of a stretch. */
  noteRead(stretch: Stretch): void;
  end(): void;
}

const idlePass: LockPass = { noteRecord: () => {}, noteRead: () => {}, end: () => {} };

/** One attempt to learn a region's locks. */
interface Learning {
  /** The key of the cluster before which all locks are known; `undefined` while writes from before the attempt may be under way. */
  upTo: Uint8Array | undefined;
}

/** Among more locks than this, reading a short range is cheaper than a look at each of them. */
const maxComparedLocks = 256;

/**
 * The keys of one region that may be locked, by their `keyText`. Nearly all keys are not. Looking for a key's lock in the database costs a
 * scan as much as reading the key, and looking for a region's locks there means passing the marks of all its entries that expire.
 *
 * So the leader follows its own writes, and learns the earlier locks from the start of the region on. Whoever reads the lock family
 * where that knowledge ends extends it, for whatever purpose the reader has come. On the way the leader learns between which keys
 * the marks lie.
 */
export class LockedKeys {
  readonly #range: Stretch;
  readonly #latches: Latches;
  readonly #limits: TransactionLimits;
  readonly #hits: ShortcutHits;
  /** Invariant: before `#learning.upTo`, at least the keys that have a lock or may get one by a write under way. */
  readonly #names = new TransientMap<string, string>();
  /** For each reading and each pass, the keys that were unlocked since it began. Its snapshot may still have their locks. */
  readonly #readings = new Set<Set<string>>();
  /** Writes are followed while there is one. Too many locks end an attempt, and the next pass begins another. */
  #learning: Learning | undefined;
  /** Invariant: before `#learning.upTo`, every entry that expires lies from the first to the last of these. They never move inwards. */
  #expiring: { first: string; last: string } | undefined;
  #isComplete = false;
  #requests = 0;

  /** `range` is the part of the region in which users' keys lie. */
  constructor(range: Stretch, latches: Latches, limits: TransactionLimits, hits: ShortcutHits) {
    this.#range = range;
    this.#latches = latches;
    this.#limits = limits;
    this.#hits = hits;
  }

  /** Counts a request, and returns true at the one that shows the region to be busy enough for a pass of its own. */
  isDue(): boolean {
    if (this.#isComplete || this.#limits.lockedKeys === 0) return false;
    this.#requests += 1;
    return this.#requests === this.#limits.requestsBeforeLockedKeys;
  }

  /** Has `isDue` count from the beginning, after a pass that has failed. */
  postpone(): void {
    this.#requests = 0;
  }

  /** Follows the writes from now on. Passes count once those who hold latches now have released them. */
  follow(): void {
    if (this.#learning !== undefined || this.#limits.lockedKeys === 0) return;
    const learning: Learning = { upTo: undefined };
    this.#learning = learning;
    const begin = (): void => {
      learning.upTo = this.#range.start;
    };
    if (this.#latches.size === 0) begin();
    else void this.#latches.allReleased().then(begin);
  }

  beginPass(): LockPass {
    this.follow();
    const learning = this.#learning;
    if (learning?.upTo === undefined || this.#isComplete) return idlePass;
    const names: string[] = [];
    const unlocked = new Set<string>();
    this.#readings.add(unlocked);
    return {
      noteRecord: (recordKey) => {
        const key = userKeyOf(recordKey);
        if (key === undefined) return;
        if (isMarkKey(recordKey)) this.#noteExpiring(keyText(key));
        else names.push(keyText(key));
      },
      noteRead: (stretch) => {
        assert(this.#readings.has(unlocked), 'a pass tells what it has read before it ends');
        const found = names.filter((name) => !unlocked.has(name));
        if (learning === this.#learning) this.#extend(learning, stretch, found);
      },
      end: () => this.#readings.delete(unlocked),
    };
  }

  /** Whether the key may be locked in a view of the region as it is now. */
  mayHave(name: string): boolean {
    if (!this.#isComplete || this.#names.has(name)) return true;
    this.#hits.lockedKeys += 1;
    return false;
  }

  /** False for a range that certainly has no lock and no entry that expires, and gets none by a write under way. */
  mayHaveLockOrExpiryIn({ from, to }: NameRange): boolean {
    if (!this.#isComplete || this.#names.size > maxComparedLocks) return true;
    if (this.#expiring !== undefined && this.#expiring.first < to && this.#expiring.last >= from) return true;
    return this.#names.values().some((name) => from <= name && name < to);
  }

  /** The keys that may be locked now or by a write under way; `undefined` while the region's locks are not known. */
  names(): string[] | undefined {
    return this.#isComplete ? this.#names.values() : undefined;
  }

  /** `undefined` while the region's locks are not known. */
  beginReading(): LockReading | undefined {
    if (!this.#isComplete) return undefined;
    const unlocked = new Set<string>();
    this.#readings.add(unlocked);
    return {
      mayBeLocked: (key) => {
        const name = this.#names.size + unlocked.size === 0 ? '' : keyText(key);
        return unlocked.has(name) || this.mayHave(name);
      },
      end: () => this.#readings.delete(unlocked),
    };
  }

  /** To be called before a write is proposed. Returns the keys that are known to have had no lock, for `noteRefused`. */
  noteProposed({ entries, locked }: RecordChanges): readonly string[] {
    if (this.#learning === undefined) return [];
    for (const event of entries)
      if (event.type === 'changed' && event.expiresAtMs !== undefined) this.#noteExpiring(event.name);
    const free = this.#isComplete ? locked.filter((name) => !this.#names.has(name)) : [];
    this.#add(locked);
    return free;
  }

  /** To be called when a write has certainly taken no effect, while its keys are still latched. */
  noteRefused(free: readonly string[]): void {
    for (const name of free) this.#names.delete(name);
  }

  /** To be called when a write has been applied. No write both locks and unlocks a key. */
  noteApplied({ unlocked }: RecordChanges): void {
    if (this.#learning === undefined && this.#readings.size === 0) return;
    for (const name of unlocked) {
      this.#names.delete(name);
      for (const reading of this.#readings) reading.add(name);
    }
  }

  #extend(learning: Learning, { end, start }: Stretch, names: readonly string[]): void {
    const upTo = learning.upTo as Uint8Array;
    if (compareKeys(start, upTo) > 0 || compareKeys(end, upTo) < 0) return;
    learning.upTo = end;
    this.#isComplete = compareKeys(end, this.#range.end) >= 0;
    this.#add(names);
  }

  #noteExpiring(name: string): void {
    this.#expiring ??= { first: name, last: name };
    if (name < this.#expiring.first) this.#expiring.first = name;
    if (name > this.#expiring.last) this.#expiring.last = name;
  }

  #add(names: readonly string[]): void {
    for (const name of names) this.#names.set(name, name);
    if (this.#names.size <= this.#limits.lockedKeys) return;
    this.#learning = undefined;
    this.#isComplete = false;
    this.#names.clear();
  }
}
