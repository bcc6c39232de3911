import { assert, type Runtime, type TimerHandle } from '@flotilla/runtime';
import type { Chunk } from './chunk.ts';

/** A chunk in the budget. */
interface Holding {
  readonly chunk: Chunk;
  readonly account: Account;
  /** Takes the chunk out of its region, which then calls `remove`. */
  readonly evict: () => void;
  bytes: number;
  usedAtMs: number;
}

/** The chunks of one collection, or of its indexes, in all regions of the store. */
interface Account {
  readonly owner: string;
  /** The one that was used longest ago comes first. */
  readonly holdings: Set<Holding>;
  bytes: number;
}

/** A chunk that no query has used for this long gives way to another of its collection. */
const staleMs = 60_000;
/** A chunk that no query has used for this long is dropped, so that neither memory nor writes pay for a single query. */
const idleMs = 15 * 60_000;
/** New chunks fill this part of the budget. The rest is for changed keys and new rows. */
const admittedShare = 7 / 8;
/** A load is worthwhile if this part of the budget is free. */
const worthwhileShare = 1 / 64;

/**
 * Bounds the memory of all chunks of a store.
 *
 * A new chunk never displaces one that is in use, unless that one's collection has the larger share. So a range that is larger than the budget
 * keeps the part that fits, instead of pushing out its own beginning, and takes no more than an equal share from other collections.
 */
export class ColumnBudget {
  readonly #limit: number;
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #holdings = new Map<Chunk, Holding>();
  readonly #accounts = new Map<string, Account>();
  /** Invariant: at most `#limit`. */
  #bytes = 0;
  /** Runs while there are chunks. */
  #sweeping: TimerHandle | undefined;

  constructor(limit: number, runtime: Pick<Runtime, 'clock' | 'timers'>) {
    this.#limit = limit;
    this.#runtime = runtime;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Whether a collection can expect that its new chunks are kept. */
  hasRoomFor(owner: string): boolean {
    const bytes = this.#limit * worthwhileShare;
    return this.#limit > 0 && (this.#fits(bytes) || this.#victimFor(owner, bytes) !== undefined);
  }

  /** Returns false if there is no room. */
  add(chunk: Chunk, owner: string, evict: () => void): boolean {
    const { bytes } = chunk;
    if (bytes > this.#limit * admittedShare) return false;
    while (!this.#fits(bytes)) {
      const victim = this.#victimFor(owner, bytes);
      if (victim === undefined) return false;
      victim.evict();
      assert(!this.#holdings.has(victim.chunk), 'an evicted chunk leaves the budget');
    }
    const account = this.#accounts.getOrInsertComputed(owner, () => ({ owner, holdings: new Set(), bytes: 0 }));
    const holding = { chunk, account, evict, bytes: 0, usedAtMs: this.#runtime.clock.monotonicMs() };
    this.#holdings.set(chunk, holding);
    account.holdings.add(holding);
    this.#charge(holding, bytes);
    if (this.#sweeping === undefined) {
      this.#sweeping = this.#runtime.timers.every(staleMs, () => this.#dropIdle());
      this.#sweeping.keepAlive?.(false);
    }
    return true;
  }

  has(chunk: Chunk): boolean {
    return this.#holdings.has(chunk);
  }

  noteUsed(chunk: Chunk): void {
    const holding = this.#holdings.get(chunk);
    if (holding === undefined) return;
    holding.usedAtMs = this.#runtime.clock.monotonicMs();
    holding.account.holdings.delete(holding);
    holding.account.holdings.add(holding);
  }

  /** Takes in a chunk's new size. One that has outgrown the budget is evicted. */
  noteResized(chunk: Chunk): void {
    const holding = this.#holdings.get(chunk);
    if (holding === undefined) return;
    const { bytes } = chunk;
    if (this.#bytes - holding.bytes + bytes > this.#limit) holding.evict();
    else this.#charge(holding, bytes);
  }

  remove(chunk: Chunk): void {
    const holding = this.#holdings.get(chunk);
    assert(holding !== undefined, 'a chunk leaves the budget once');
    const { account } = holding;
    this.#charge(holding, 0);
    this.#holdings.delete(chunk);
    account.holdings.delete(holding);
    if (account.holdings.size === 0) this.#accounts.delete(account.owner);
    if (this.#holdings.size > 0) return;
    this.#sweeping?.cancel();
    this.#sweeping = undefined;
  }

  #fits(bytes: number): boolean {
    return this.#bytes + bytes <= this.#limit * admittedShare;
  }

  #charge(holding: Holding, bytes: number): void {
    this.#bytes += bytes - holding.bytes;
    holding.account.bytes += bytes - holding.bytes;
    holding.bytes = bytes;
    assert(this.#bytes <= this.#limit, 'the chunks keep their budget');
  }

  #victimFor(owner: string, bytes: number): Holding | undefined {
    const own = this.#accounts.get(owner);
    const [oldestOwn] = own?.holdings ?? [];
    if (oldestOwn !== undefined && this.#runtime.clock.monotonicMs() - oldestOwn.usedAtMs >= staleMs) return oldestOwn;
    let largest: Account | undefined;
    for (const account of this.#accounts.values()) if (account.bytes > (largest?.bytes ?? 0)) largest = account;
    const [oldest] = largest?.holdings ?? [];
    const isLarger = oldest !== undefined && oldest.account.bytes - oldest.bytes >= (own?.bytes ?? 0) + bytes;
    return isLarger ? oldest : undefined;
  }

  #dropIdle(): void {
    const nowMs = this.#runtime.clock.monotonicMs();
    for (const { evict, usedAtMs } of this.#holdings.values()) if (nowMs - usedAtMs >= idleMs) evict();
  }
}
