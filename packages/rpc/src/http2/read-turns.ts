import { afterContinuations, type Clock, type Timers } from '@flotilla/runtime';

/** Takes a few of a connection's frames, and tells whether more wait. */
export type ReadStep = () => boolean;

/** The timers that turns of reading need. */
export type ReadTimers = Pick<Timers, 'after' | 'defer' | 'afterContinuations'>;

const restMs = 1;
/** The part of a rest that an idle thread spends too. */
const idleMs = 0.9;
/** Reading may take so many times as long as the thread's other work has taken since the last turn. */
const readingShare = 4;
const longestTurnMs = 50;

/**
 * Shares a thread between its other work and the connections whose frames come faster than they are taken.
 *
 * While the thread has little else to do, each such connection gets one step in a millisecond, so that a burst does not delay other clients.
 * On a busy thread the turns are rare, and have to be long: a request that waits in a socket cannot be refused, and is begun only after its
 * caller has given up. Without a clock, a turn is always one step for each connection.
 *
 * Invariant: while a connection waits, a turn is due or under way.
 */
export class ReadTurns {
  readonly #timers: ReadTimers;
  readonly #clock: Pick<Clock, 'monotonicMs'> | undefined;
  readonly #waiting = new Set<ReadStep>();
  #isDue = false;

  constructor(timers: ReadTimers, clock?: Pick<Clock, 'monotonicMs'>) {
    this.#timers = timers;
    this.#clock = clock;
  }

  /** Calls `step` in later turns, until it returns false. */
  add(step: ReadStep): void {
    this.#waiting.add(step);
    if (this.#isDue) return;
    this.#isDue = true;
    this.#rest();
  }

  get #nowMs(): number {
    return this.#clock?.monotonicMs() ?? 0;
  }

  #rest(): void {
    const sinceMs = this.#nowMs;
    this.#timers.after(restMs, () => this.#read(this.#nowMs - sinceMs - idleMs));
  }

  #read(otherWorkMs: number): void {
    const endMs = this.#nowMs + Math.min(longestTurnMs, readingShare * otherWorkMs);
    do {
      for (const step of [...this.#waiting]) {
        this.#waiting.delete(step);
        if (step()) this.#waiting.add(step);
      }
    } while (this.#waiting.size > 0 && this.#nowMs < endMs);
    this.#isDue = this.#waiting.size > 0;
    // What follows at once from the frames, such as refusals, is part of the reading, and must not lengthen the next turn.
    if (this.#isDue) afterContinuations(this.#timers, () => this.#rest());
  }
}
