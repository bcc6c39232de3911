import type { RaftStoreConfig } from '../config.ts';
import { Countdown } from '../peer/countdown.ts';

/**
 * The in-memory state of a prepared merge at a replica of the source. It may be lost at any time: the next leader
 * collects the confirmations again, and commands are repeated until one has taken effect.
 */
export class MergeProgress {
  /** The prepare index of a merge that was rolled back without this replica hearing of it; 0 for none. */
  givenUpIndex = 0;
  readonly retry: Countdown;
  /** Ticks for which this replica, as leader, has been collecting confirmations. */
  gatheredTicks = 0;
  /** Ticks since the scheduler was asked whether the merge was committed elsewhere. */
  ticksSinceAsk = 0;
  /** Replicas, by peer id, that have applied the preparation. */
  readonly #ready = new Set<number>();
  #prepareIndex = 0;

  constructor(config: RaftStoreConfig) {
    this.retry = new Countdown(config.heartbeatTicks, 1);
  }

  /** Begins anew if the merge is another one than before; merges are told apart by the index of their preparation. */
  follow(prepareIndex: number): void {
    if (prepareIndex === this.#prepareIndex) return;
    this.#prepareIndex = prepareIndex;
    this.gatheredTicks = 0;
    this.#ready.clear();
  }

  /** A replica says that it has applied the preparation. */
  noteReady(peerId: number): void {
    this.#ready.add(peerId);
  }

  /** The peers that are not known to have applied the preparation, without `ownId`. */
  missing<P extends { readonly id: number }>(peers: readonly P[], ownId: number): P[] {
    return peers.filter(({ id }) => id !== ownId && !this.#ready.has(id));
  }
}
