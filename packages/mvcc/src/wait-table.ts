import type { kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import type { Clock } from '@flotilla/runtime';

/** An entry that is not renewed for this long belongs to a client that has gone. */
const entryLifeMs = 5_000;
/** Beyond this, the oldest entries go early. An entry counts as its two keys and this much besides. */
const maxBytes = 16 * 1024 * 1024;
const entryBytes = 256;

interface Entry {
  /** The transaction that this one waits for; `undefined` if the entry only marks it as alive. */
  readonly holder: kvrpcpb.TxnName | undefined;
  readonly untilMs: number;
  readonly bytes: number;
}

/**
 * The wait-for edges of transactions whose primary keys are led from this store, and live transactions that have no
 * records yet. Clients follow the entries from store to store to find deadlocks. Kept in memory only: a transaction
 * that still waits reports it again.
 */
export class WaitTable {
  readonly #clock: Clock;
  readonly #entries = new Map<string, Entry>();
  #bytes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records which transaction `waiter` waits for; a holder without a start timestamp means none. */
  note(waiter: kvrpcpb.TxnName, { primaryLock, startVersion }: kvrpcpb.TxnName): void {
    // The key is copied, because a view would keep its whole request in memory.
    this.#set(waiter, startVersion === 0n ? undefined : { startVersion, primaryLock: new Uint8Array(primaryLock) });
  }

  /** Notes that a transaction lives. */
  noteAlive(waiter: kvrpcpb.TxnName): void {
    this.#set(waiter, this.#entries.get(nameOf(waiter))?.holder);
  }

  holderOf(waiter: kvrpcpb.TxnName): kvrpcpb.TxnName | undefined {
    return this.#get(waiter)?.holder;
  }

  isAlive(waiter: kvrpcpb.TxnName): boolean {
    return this.#get(waiter) !== undefined;
  }

  #get(waiter: kvrpcpb.TxnName): Entry | undefined {
    const entry = this.#entries.get(nameOf(waiter));
    return entry !== undefined && entry.untilMs > this.#clock.monotonicMs() ? entry : undefined;
  }

  #set(waiter: kvrpcpb.TxnName, holder: kvrpcpb.TxnName | undefined): void {
    const name = nameOf(waiter);
    // The oldest are first, as each entry is set anew.
    this.#delete(name);
    const nowMs = this.#clock.monotonicMs();
    for (const [oldest, { untilMs }] of this.#entries) {
      if (untilMs > nowMs && this.#bytes < maxBytes) break;
      this.#delete(oldest);
    }
    const bytes = entryBytes + name.length + (holder?.primaryLock.length ?? 0);
    this.#entries.set(name, { holder, untilMs: nowMs + entryLifeMs, bytes });
    this.#bytes += bytes;
  }

  #delete(name: string): void {
    this.#bytes -= this.#entries.get(name)?.bytes ?? 0;
    this.#entries.delete(name);
  }
}

/** The primary key is part of the name, since any user can speak of a key of their own under another transaction's start. */
function nameOf({ primaryLock, startVersion }: kvrpcpb.TxnName): string {
  return `${startVersion} ${keyText(primaryLock)}`;
}
