import type { kvrpcpb } from '@flotilla/protocol';
import type { Clock } from '@flotilla/runtime';

/** An entry that is not renewed for this long belongs to a client that has gone. */
const entryLifeMs = 5_000;

interface Entry {
  /** The transaction that this one waits for; `undefined` if the entry only marks it as alive. */
  readonly holder: kvrpcpb.TxnName | undefined;
  readonly untilMs: number;
}

/**
 * The wait-for edges of transactions whose primary keys are led from this store, and live transactions that have no
 * records yet. Clients follow the entries from store to store to find deadlocks. Kept in memory only: a transaction
 * that still waits reports it again.
 */
export class WaitTable {
  readonly #clock: Clock;
  readonly #entries = new Map<bigint, Entry>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records which transaction `waiter` waits for; a holder without a start timestamp means none. */
  note(waiter: bigint, holder: kvrpcpb.TxnName): void {
    this.#set(waiter, holder.startVersion === 0n ? undefined : holder);
  }

  /** Notes that a transaction lives. */
  noteAlive(waiter: bigint): void {
    this.#set(waiter, this.#entries.get(waiter)?.holder);
  }

  holderOf(waiter: bigint): kvrpcpb.TxnName | undefined {
    return this.#get(waiter)?.holder;
  }

  isAlive(waiter: bigint): boolean {
    return this.#get(waiter) !== undefined;
  }

  #get(waiter: bigint): Entry | undefined {
    const entry = this.#entries.get(waiter);
    return entry !== undefined && entry.untilMs > this.#clock.monotonicMs() ? entry : undefined;
  }

  #set(waiter: bigint, holder: kvrpcpb.TxnName | undefined): void {
    // The oldest are first, as each entry is set anew.
    this.#entries.delete(waiter);
    const nowMs = this.#clock.monotonicMs();
    for (const [start, { untilMs }] of this.#entries) {
      if (untilMs > nowMs) break;
      this.#entries.delete(start);
    }
    this.#entries.set(waiter, { holder, untilMs: nowMs + entryLifeMs });
  }
}
