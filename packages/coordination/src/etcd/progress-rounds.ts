/**
 * Requests that one round sends at once. A member answers them beside the events that it has ready, in no order between the two
 * (etcd before 3.4.25 and 3.5.8), so that one answer proves nothing about events that wait; with each answer that goes before a
 * waiting event the chance halves.
 */
export const requestsPerRound = 16;
/** How long a stream has to be quiet before a round: members bring watches that start in the past up to date every 100 ms. */
const settleMs = 250;
/**
 * After so long without an answer a round is given up for a new one: members from 3.4.25, 3.5.8 and 3.5.22 on drop requests while a
 * watch of the stream is not up to date.
 */
const giveUpMs = 500;

/**
 * Finds out up to which revision the watches of a stream have seen everything. A member keeps one queue for all events of a stream, so
 * an event of any watch may have others behind it, and spoils the round for all.
 */
export class ProgressRounds {
  #answersLeft = 0;
  #candidate = 0n;
  #disturbed = false;
  #quietSinceMs: number;
  /** When the round under way began, or was last answered. */
  #answeredAtMs = 0;

  constructor(nowMs: number) {
    this.#quietSinceMs = nowMs;
  }

  /** When the next round may start, also after one that is not answered. */
  get dueAtMs(): number {
    return Math.max(this.#quietSinceMs + settleMs, this.#answersLeft > 0 ? this.#answeredAtMs + giveUpMs : 0);
  }

  /** A round has begun: `requestsPerRound` requests are on their way. */
  begin(nowMs: number): void {
    this.#answeredAtMs = nowMs;
    this.#answersLeft = requestsPerRound;
    this.#disturbed = false;
  }

  /** An answer with the member's revision; the revision that everything was seen up to, once the round says so. */
  answered(revision: bigint, nowMs: number): bigint | undefined {
    if (this.#answersLeft === 0) return undefined;
    if (this.#answersLeft === requestsPerRound) this.#candidate = revision;
    this.#answersLeft -= 1;
    this.#answeredAtMs = nowMs;
    if (this.#answersLeft > 0) return undefined;
    // A member that lags behind the wanted revision is not asked again at once.
    this.#quietSinceMs = Math.max(this.#quietSinceMs, nowMs - settleMs / 2);
    return this.#disturbed ? undefined : this.#candidate;
  }

  /** The stream has brought events, or has got a new watch. */
  disturb(nowMs: number): void {
    this.#quietSinceMs = nowMs;
    this.#disturbed = true;
  }
}
