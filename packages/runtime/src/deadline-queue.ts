import type { Runtime } from './runtime.ts';
import type { TimerHandle } from './timers.ts';

/** A call's place in a {@link DeadlineQueue}. */
export interface QueuedDeadline<Call> {
  readonly call: Call;
  /** By the monotonic clock. */
  readonly endMs: number;
  /** Orders the calls that end together. */
  readonly number: number;
  /** In the heap; -1 once the call has left. */
  position: number;
}

/**
 * The deadlines of many calls under one timer, for calls that are too many, or too cheap, for a `Deadline` each. A call costs one small
 * object. Calls that end together end in the order in which they came.
 *
 * Invariant: while a call with a finite end waits, the timer is armed for that end or earlier.
 */
export class DeadlineQueue<Call> {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #onEnd: (call: Call) => void;
  /** A binary heap, the earliest end first. */
  readonly #heap: QueuedDeadline<Call>[] = [];
  #added = 0;
  #timer: TimerHandle | undefined;
  #timerEndMs = Number.POSITIVE_INFINITY;

  /** `onEnd` gets each call that still waits at its end, or at `close`. */
  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>, onEnd: (call: Call) => void) {
    this.#runtime = runtime;
    this.#onEnd = onEnd;
  }

  /** Returns the place that `delete` takes. */
  add(call: Call, endMs: number): QueuedDeadline<Call> {
    this.#added += 1;
    const place = { call, endMs, number: this.#added, position: this.#heap.length };
    this.#heap.push(place);
    this.#settle(place);
    if (endMs < this.#timerEndMs) this.#arm(endMs);
    else if (this.#heap.length === 1) this.#timer?.keepAlive?.(true);
    return place;
  }

  /** Takes a call out, unless it is out already. */
  delete(place: QueuedDeadline<Call>): void {
    if (place.position < 0) return;
    const last = this.#heap.pop() as QueuedDeadline<Call>;
    if (last !== place) {
      last.position = place.position;
      this.#settle(last);
    }
    place.position = -1;
    // The timer stays for the next call, and must not delay the end of a script.
    if (this.#heap.length === 0) this.#timer?.keepAlive?.(false);
  }

  /** Ends all calls now. */
  close(): void {
    this.#endUpTo(Number.POSITIVE_INFINITY);
  }

  #arm(endMs: number): void {
    const { clock, timers } = this.#runtime;
    this.#timer?.cancel();
    this.#timerEndMs = endMs;
    this.#timer = Number.isFinite(endMs)
      ? timers.after(Math.max(0, endMs - clock.monotonicMs()), () =>
          this.#endUpTo(Math.max(endMs, clock.monotonicMs())),
        )
      : undefined;
  }

  #endUpTo(nowMs: number): void {
    for (let first = this.#heap[0]; first !== undefined && first.endMs <= nowMs; first = this.#heap[0]) {
      this.delete(first);
      this.#onEnd(first.call);
    }
    this.#arm(this.#heap[0]?.endMs ?? Number.POSITIVE_INFINITY);
  }

  /** Moves a place from its `position` up or down to where it belongs. */
  #settle(place: QueuedDeadline<Call>): void {
    const heap = this.#heap;
    let at = place.position;
    while (true) {
      const parent = (at - 1) >> 1;
      const left = 2 * at + 1;
      const child = left + 1 < heap.length && isBefore(heap[left + 1], heap[left]) ? left + 1 : left;
      const rises = at > 0 && isBefore(place, heap[parent]);
      if (!rises && !(child < heap.length && isBefore(heap[child], place))) break;
      const next = rises ? parent : child;
      const other = heap[next] as QueuedDeadline<Call>;
      heap[at] = other;
      heap[next] = place;
      other.position = at;
      at = next;
    }
    heap[at] = place;
    place.position = at;
  }
}

function isBefore<Call>(one: QueuedDeadline<Call> | undefined, other: QueuedDeadline<Call> | undefined): boolean {
  if (one === undefined || other === undefined) return false;
  return one.endMs < other.endMs || (one.endMs === other.endMs && one.number < other.number);
}
