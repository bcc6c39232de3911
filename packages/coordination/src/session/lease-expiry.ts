import type { Clock } from '@flotilla/runtime';

/** A moment by both clocks of a process. */
export interface Moment {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

/** The present moment. */
export function momentOf(clock: Clock): Moment {
  return { monotonicMs: clock.monotonicMs(), wallMs: clock.wallMs() };
}

/** The wall clock tells whole milliseconds: so much later may it be for the same moment. */
const wallStepMs = 1;

/**
 * The time until which a lease can be trusted, in memory that two threads share: the renewer writes it, the session reads it, with no
 * message between them.
 *
 * It counts by the monotonic clock and by the wall clock, whichever has come further: the first stands still while the machine is
 * suspended, and the second may be set back. A wall clock that is set forward ends a lease early, which is the safe mistake.
 */
export class LeaseExpiry {
  /** Goes to another thread as it is: two signed numbers of microseconds, by the monotonic clock and by the wall clock. */
  readonly memory: SharedArrayBuffer;
  readonly #cells: BigInt64Array;

  /** Over the memory of another thread's deadline, or over memory of its own. */
  constructor(memory: SharedArrayBuffer = new SharedArrayBuffer(2 * BigInt64Array.BYTES_PER_ELEMENT)) {
    this.memory = memory;
    this.#cells = new BigInt64Array(memory);
  }

  /** By the monotonic clock. */
  get atMs(): number {
    return this.#read(0);
  }

  /** Sets it to `afterMs` after a moment. Rounded down: a deadline is never later than it was set. */
  set(from: Moment, afterMs: number): void {
    // The wall's first: a reader between the two sees the earlier of them.
    Atomics.store(this.#cells, 1, microseconds(from.wallMs + afterMs + wallStepMs));
    Atomics.store(this.#cells, 0, microseconds(from.monotonicMs + afterMs));
  }

  /** The time left until the deadline; 0 or less once the deadline has passed. The clock is one that all threads read alike. */
  leftMs(clock: Clock): number {
    return Math.min(this.#read(0) - clock.monotonicMs(), this.#read(1) - clock.wallMs());
  }

  #read(cell: number): number {
    return Number(Atomics.load(this.#cells, cell)) / 1_000;
  }
}

function microseconds(ms: number): bigint {
  return BigInt(Math.floor(ms * 1_000));
}
