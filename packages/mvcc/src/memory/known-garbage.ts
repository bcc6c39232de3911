import type { TransactionLimits } from '../limits.ts';
import { type Garbage, irregular } from '../records/garbage.ts';
import type { RecordChanges } from '../records/record-changes.ts';
import { type DueGarbage, GarbageList } from './garbage-list.ts';

/**
 * The garbage that one region has or will have. The leader learns it by one pass over the history, and follows its own writes from then on.
 *
 * Invariant, in the state `complete`: each record that a later safe point makes needless has an entry, and an entry of type `deleted`
 * comes after those for all older versions of its key. An entry may be there twice, or outlast its record.
 */
export class KnownGarbage {
  readonly #limits: TransactionLimits;
  /** Those of the store's regions that hold memory. They share `garbageBytes`. */
  readonly #sharers: Set<KnownGarbage>;
  readonly #list: GarbageList;
  /** The garbage of the writes beside the pass, which belongs behind all that the pass finds. */
  readonly #beside: GarbageList;
  #state: 'unknown' | 'learning' | 'complete' = 'unknown';

  constructor(limits: TransactionLimits, sharers: Set<KnownGarbage>) {
    this.#limits = limits;
    this.#sharers = sharers;
    this.#list = new GarbageList(limits);
    this.#beside = new GarbageList(limits);
  }

  get state(): 'unknown' | 'learning' | 'complete' {
    return this.#state;
  }

  get bytes(): number {
    return this.#list.bytes + this.#beside.bytes;
  }

  /** To be called before the pass takes its first snapshot. */
  beginLearning(): void {
    this.forget();
    if (this.#limits.garbageBytes === 0) return;
    this.#state = 'learning';
    this.#sharers.add(this);
  }

  noteFound(entry: Garbage): void {
    if (this.#state !== 'learning') return;
    const before = this.bytes;
    this.#list.add(entry);
    if (this.bytes > before) this.#keepToLimit();
  }

  /** To be called when the pass has seen the whole region. */
  endLearning(): void {
    if (this.#state !== 'learning') return;
    this.#list.takeOver(this.#beside);
    this.#state = 'complete';
  }

  /**
   * Notes a write that was applied or may have been, while its keys are still latched. The commits after `began` are this leader's, which
   * would have noticed the former layout; 0 if that time is unknown.
   */
  noteWritten({ garbage, isOutOfOrder }: RecordChanges, isCertain: boolean, began: bigint): void {
    if (isOutOfOrder) this.forget();
    if (garbage === undefined || this.#state === 'unknown') return;
    const list = this.#state === 'learning' ? this.#beside : this.#list;
    const before = this.bytes;
    for (const entry of garbage) {
      if (isCertain) list.add(entry, began > 0n && entry.at > began ? 0n : entry.previous);
      else list.add(irregular(entry.clusterKey, entry.due));
    }
    if (this.bytes > before) this.#keepToLimit();
  }

  due(safePoint: bigint): Iterable<DueGarbage> {
    return this.#list.due(safePoint);
  }

  /** Has the next collection pass the history. */
  forget(): void {
    this.#state = 'unknown';
    this.#list.clear();
    this.#beside.clear();
    this.#sharers.delete(this);
  }

  #keepToLimit(): void {
    let largest: KnownGarbage = this;
    let bytes = 0;
    for (const one of this.#sharers) {
      bytes += one.bytes;
      if (one.bytes > largest.bytes) largest = one;
    }
    if (bytes > this.#limits.garbageBytes) largest.forget();
  }
}
