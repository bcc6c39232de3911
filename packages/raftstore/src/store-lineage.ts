import { type Engine, putStoreIdent } from '@flotilla/engine';
import type { metapb, raft_serverpb } from '@flotilla/protocol';
import type { Random, Runtime } from '@flotilla/runtime';
import { lineageNumbersPerMs } from '@flotilla/scheduler-client';

/** The dependencies of a store's lineage. */
export interface StoreLineageOptions {
  readonly kvEngine: Engine;
  readonly runtime: Pick<Runtime, 'clock' | 'random'>;
  readonly ident: raft_serverpb.StoreIdent;
}

/**
 * Tells this store's directory from copies of it, so that no two processes are one store.
 *
 * Each start and each heartbeat draws a number, writes it to the directory and only then tells the scheduler, together with the
 * numbers of before. The scheduler remembers the last one. A copy, however it was made, stands still while the store goes on; so
 * it does not know the number that the scheduler remembers, and is refused. Of two processes that go on from the same state, as a
 * virtual machine and its clone do, the second to send a heartbeat is refused.
 */
export class StoreLineage {
  readonly #options: StoreLineageOptions;
  readonly #random: Random;
  /**
   * The numbers that the scheduler may have stored, in rising order. It has acknowledged the first; a first number of 0
   * means none yet.
   */
  #numbers: readonly number[];
  /** Told, and not acknowledged yet. */
  #told: metapb.StoreLineage | undefined;

  constructor(options: StoreLineageOptions) {
    this.#options = options;
    this.#random = options.runtime.random.fork('lineage');
    const { lineage } = options.ident;
    this.#numbers = lineage === undefined ? [0] : [...lineage.earlier, lineage.latest];
  }

  /**
   * The lineage to send to the scheduler next: a new number, which is on disk when this resolves, or the last number
   * again while that is unacknowledged. Without `mayWrite`, no new number is drawn.
   */
  async advance(mayWrite: boolean): Promise<metapb.StoreLineage> {
    if (this.#told !== undefined) return this.#told;
    const last = this.#numbers.at(-1) ?? 0;
    // The acknowledged number always comes first, because a new leader of the scheduler may remember only one from before it.
    if (!mayWrite) return { latest: last, earlier: this.#numbers.slice(0, Math.max(1, this.#numbers.length - 1)) };
    const { kvEngine, ident, runtime } = this.#options;
    // The clock is in it because a cloned machine goes on with the same chance.
    const drawn =
      Math.floor(runtime.clock.wallMs()) * lineageNumbersPerMs + this.#random.integer(0, lineageNumbersPerMs);
    const told = { latest: Math.max(drawn, last + 1), earlier: this.#numbers };
    const batch = kvEngine.batch();
    putStoreIdent(batch, { ...ident, lineage: told });
    await kvEngine.write(batch, { sync: true });
    this.#told = told;
    return told;
  }

  /** Notes that the scheduler has taken in what `advance` gave last. */
  acknowledge({ latest }: metapb.StoreLineage): void {
    this.#numbers = [latest];
    this.#told = undefined;
  }
}
