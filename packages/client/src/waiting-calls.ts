import type { Runtime, TimerHandle } from '@flotilla/runtime';

/** A call's link in the list of waiting calls. */
export interface WaitingPlace<Call> {
  /** `undefined` once the call waits no more. */
  call: Call | undefined;
  older: WaitingPlace<Call> | undefined;
  newer: WaitingPlace<Call> | undefined;
}

/**
 * Calls that all wait equally long, under one timer. The oldest comes first, so only that one is looked at.
 *
 * A linked list, which needs no hashing and, unlike a `Set`, keeps no answered call alive (see `TransientMap`).
 */
export class WaitingCalls<Call extends { readonly startMs: number }> {
  readonly timeoutMs: number;
  readonly #onEnd: (call: Call) => void;
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  #oldest: WaitingPlace<Call> | undefined;
  #newest: WaitingPlace<Call> | undefined;
  #timer: TimerHandle | undefined;

  /** `onEnd` gets each call that has waited for `timeoutMs`, or still waits at `close`. */
  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>, timeoutMs: number, onEnd: (call: Call) => void) {
    this.#runtime = runtime;
    this.timeoutMs = timeoutMs;
    this.#onEnd = onEnd;
  }

  /** Adds a call; returns the place that `delete` takes. */
  add(call: Call): WaitingPlace<Call> {
    const place: WaitingPlace<Call> = { call, older: this.#newest, newer: undefined };
    if (this.#newest === undefined) {
      this.#oldest = place;
      this.#timer?.keepAlive?.(true);
    } else this.#newest.newer = place;
    this.#newest = place;
    this.#timer ??= this.#runtime.timers.after(this.timeoutMs, () => this.#expire());
    return place;
  }

  /** Takes out a call, unless it is out already. */
  delete(place: WaitingPlace<Call>): void {
    const { call, newer, older } = place;
    if (call === undefined) return;
    if (older === undefined) this.#oldest = newer;
    else older.newer = newer;
    if (newer === undefined) this.#newest = older;
    else newer.older = older;
    place.call = undefined;
    place.older = undefined;
    place.newer = undefined;
    // The timer stays for the next call, and must not delay the end of a script.
    if (this.#oldest === undefined) this.#timer?.keepAlive?.(false);
  }

  close(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    while (this.#oldest !== undefined) this.#end(this.#oldest);
  }

  #expire(): void {
    this.#timer = undefined;
    const nowMs = this.#runtime.clock.monotonicMs();
    while (this.#oldest?.call !== undefined) {
      const leftMs = this.#oldest.call.startMs + this.timeoutMs - nowMs;
      if (leftMs > 0) {
        this.#timer = this.#runtime.timers.after(leftMs, () => this.#expire());
        return;
      }
      this.#end(this.#oldest);
    }
  }

  #end(place: WaitingPlace<Call>): void {
    const call = place.call as Call;
    this.delete(place);
    this.#onEnd(call);
  }
}
