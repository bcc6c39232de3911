/** A store counts as busy from this many reads and written keys a second. */
const busyOperationsPerSecond = 100;
/** A store stays busy for this long, since a hash that begins between two bursts of load runs on into the second. */
const staysBusyMs = 30_000;
/** A busy store rests this many times as long as it has hashed. */
const restFactor = 15;
/** The longest rest, however long the store has hashed while it was quiet. */
const maxRestMs = 300_000;

/**
 * Spaces out the comparisons of a store that serves clients, since hashing competes with them for the processor. A lower
 * rate would not do: each hash would keep its engine snapshot for longer, and every write to the region pays for that.
 */
export class HashDuty {
  readonly #tickMs: number;
  #operations = 0;
  /** An average over about a second. */
  #operationsPerSecond = 0;
  #restMs = 0;
  #quietMs = staysBusyMs;

  constructor(tickMs: number) {
    this.#tickMs = tickMs;
  }

  /** A tick has passed. `operations` counts from the store's start. Returns whether a comparison may begin. */
  tick(isHashing: boolean, operations: number): boolean {
    const rate = ((operations - this.#operations) * 1_000) / this.#tickMs;
    this.#operations = operations;
    this.#operationsPerSecond += (rate - this.#operationsPerSecond) * Math.min(1, this.#tickMs / 1_000);
    const restMs = this.#restMs + (isHashing ? restFactor : -1) * this.#tickMs;
    this.#restMs = Math.min(maxRestMs, Math.max(0, restMs));
    this.#quietMs = this.#operationsPerSecond < busyOperationsPerSecond ? this.#quietMs + this.#tickMs : 0;
    return !isHashing && (this.#restMs === 0 || this.#quietMs >= staysBusyMs);
  }
}
