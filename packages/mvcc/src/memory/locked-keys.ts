import { keyText } from '@flotilla/region';
import { TransientMap } from '@flotilla/runtime';
import { pooledUserKeyOf } from '@flotilla/txn-format';
import type { TransactionLimits } from '../limits.ts';
import { isMarkKey } from '../records/expiry-mark.ts';
import { transactionalRange } from '../records/key-walk.ts';
import type { RecordChanges } from '../records/record-changes.ts';
import { RecordCursor } from '../records/record-cursor.ts';
import type { RecordSnapshot } from '../region-storage.ts';
import type { ShortcutHits } from '../transaction-figures.ts';

/** Tells which keys may be locked in a snapshot that is taken after the reading has begun. */
export interface LockReading {
  readonly mayBeLocked: (key: Uint8Array) => boolean;
  end(): void;
}

/**
 * The keys of one region that may be locked, by their `keyText`. Nearly all keys are not, and looking for a key's lock in the database
 * costs a scan as much as reading the key. The leader reads the region's locks once, and follows its own writes from then on.
 */
export class LockedKeys {
  readonly #limits: TransactionLimits;
  readonly #hits: ShortcutHits;
  /** Invariant: in the state `complete`, at least the keys that have a lock or may get one by a write under way. */
  readonly #names = new TransientMap<string, string>();
  /** For each reading, the keys that were unlocked since it began. Its snapshot may still have their locks. */
  readonly #readings = new Set<Set<string>>();
  /** A region with too many locks or marks is `givenUp` until its next leader. */
  #state: 'unknown' | 'loading' | 'complete' | 'givenUp' = 'unknown';
  #requests = 0;

  constructor(limits: TransactionLimits, hits: ShortcutHits) {
    this.#limits = limits;
    this.#hits = hits;
  }

  /** Counts a request, and returns true if the region is busy enough for `load`. */
  isDue(): boolean {
    if (this.#state !== 'unknown' || this.#limits.lockedKeys === 0) return false;
    this.#requests += 1;
    return this.#requests >= this.#limits.requestsBeforeLockedKeys;
  }

  /** Reads the region's locks. `open` must take its snapshot when all writes that are under way at its call have ended. */
  async load(open: () => Promise<RecordSnapshot | undefined>): Promise<void> {
    const unlocked = new Set<string>();
    this.#state = 'loading';
    this.#requests = 0;
    this.#readings.add(unlocked);
    let snapshot: RecordSnapshot | undefined;
    try {
      snapshot = await open();
      if (snapshot !== undefined) await this.#read(snapshot, unlocked);
    } finally {
      this.#readings.delete(unlocked);
      if (this.#state === 'loading') this.#forgetAll('unknown');
      await snapshot?.close();
    }
  }

  /** Whether the key may be locked in a view of the region as it is now. */
  mayHave(name: string): boolean {
    if (this.#state !== 'complete' || this.#names.has(name)) return true;
    this.#hits.lockedKeys += 1;
    return false;
  }

  /** The keys that may be locked now or by a write under way; `undefined` while the region's locks are not known. */
  names(): string[] | undefined {
    return this.#state === 'complete' ? this.#names.values() : undefined;
  }

  /** `undefined` while the region's locks are not known. */
  beginReading(): LockReading | undefined {
    if (this.#state !== 'complete') return undefined;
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
  noteProposed({ locked }: RecordChanges): readonly string[] {
    if (this.#state === 'unknown' || this.#state === 'givenUp') return [];
    const free = this.#state === 'complete' ? locked.filter((name) => !this.#names.has(name)) : [];
    for (const name of locked) this.#names.set(name, name);
    if (this.#names.size > this.#limits.lockedKeys) this.#forgetAll('givenUp');
    return free;
  }

  /** To be called when a write has certainly taken no effect, while its keys are still latched. */
  noteRefused(free: readonly string[]): void {
    for (const name of free) this.#names.delete(name);
  }

  /** To be called when a write has been applied. No write both locks and unlocks a key. */
  noteApplied({ unlocked }: RecordChanges): void {
    if (this.#state === 'unknown' || this.#state === 'givenUp') return;
    for (const name of unlocked) {
      this.#names.delete(name);
      for (const reading of this.#readings) reading.add(name);
    }
  }

  async #read(snapshot: RecordSnapshot, unlocked: ReadonlySet<string>): Promise<void> {
    const records = new RecordCursor(snapshot, 'lock', {
      ...transactionalRange(snapshot),
      isReverse: false,
      pagePairs: 256,
    });
    for (let passed = 0; this.#state === 'loading'; passed += 1, records.advance()) {
      if (records.needsLoad) await records.load();
      if (this.#state !== 'loading') return;
      const record = records.current;
      const key = record && !isMarkKey(record.key) ? pooledUserKeyOf(record.key) : undefined;
      if (key !== undefined && !unlocked.has(keyText(key))) this.#names.set(keyText(key), keyText(key));
      if (record === undefined) this.#state = 'complete';
      else if (passed >= this.#limits.lockedKeys) this.#forgetAll('givenUp');
    }
  }

  #forgetAll(state: 'unknown' | 'givenUp'): void {
    this.#state = state;
    this.#names.clear();
  }
}
