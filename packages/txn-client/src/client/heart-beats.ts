import { type TimerHandle, type Timers, TransientMap } from '@flotilla/runtime';

interface Beating {
  beat(): Promise<void>;
}

/**
 * The one timer for the heart-beats of a client's transactions, most of which end long before their first beat. A transaction beats at
 * every second tick, which is three times in the life of a lock.
 */
export class HeartBeats {
  readonly #timers: Timers;
  readonly #tickMs: number;
  /** The transactions that beat at the next tick, and those that beat at the tick after it. */
  #next = new TransientMap<Beating, Beating>();
  #later = new TransientMap<Beating, Beating>();
  #timer: TimerHandle | undefined;
  #isClosed = false;

  constructor(timers: Timers, lockTtlMs: number) {
    this.#timers = timers;
    this.#tickMs = lockTtlMs / 6;
  }

  add(transaction: Beating): void {
    if (this.#isClosed) return;
    this.#later.set(transaction, transaction);
    this.#timer ??= this.#timers.every(this.#tickMs, () => this.#tick());
    this.#timer.keepAlive?.(false);
  }

  delete(transaction: Beating): void {
    if (!this.#later.delete(transaction)) this.#next.delete(transaction);
  }

  close(): void {
    this.#isClosed = true;
    this.#stop();
  }

  #stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #tick(): void {
    [this.#next, this.#later] = [this.#later, this.#next];
    for (const transaction of this.#later.values()) void transaction.beat();
    if (this.#next.size + this.#later.size === 0) this.#stop();
  }
}
