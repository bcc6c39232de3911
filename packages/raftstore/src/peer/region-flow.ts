import { schedulerpb } from '@flotilla/protocol';
import { ReplicaCost } from '../load/replica-cost.ts';

/**
 * Counts what a region's leader has written and read since its last report, so that the scheduler can tell busy regions from idle ones.
 *
 * Invariant: a report holds nothing from before its leader's election. That was reported by the leader of that time.
 */
export class RegionFlow {
  /** Reported with the store's heartbeats, which followers have too. */
  readonly cost: ReplicaCost;
  #bytesWritten = 0;
  #keysWritten = 0;
  #bytesRead = 0;
  #keysRead = 0;
  #sinceMs: number;

  /** Begins to count at `nowMs` of the monotonic clock. */
  constructor(nowMs: number, loadScale?: number) {
    this.cost = new ReplicaCost(loadScale);
    this.#sinceMs = nowMs;
  }

  /** Entries of earlier terms, which a new leader applies after a backlog or a restart, cost the store time but are no traffic. */
  noteWritten(bytes: number, keys: number, isOfOwnTerm: boolean): void {
    this.cost.noteApplied(bytes, keys);
    if (!isOfOwnTerm) return;
    this.#bytesWritten += bytes;
    this.#keysWritten += keys;
  }

  noteRead(bytes: number, keys: number): void {
    this.#bytesRead += bytes;
    this.#keysRead += keys;
    this.cost.notePassed(bytes, keys);
  }

  /** Returns the counts since the last call, and begins anew. */
  take(nowMs: number): schedulerpb.RegionFlow {
    const flow = schedulerpb.RegionFlow.create({
      bytesWritten: this.#bytesWritten,
      keysWritten: this.#keysWritten,
      bytesRead: this.#bytesRead,
      keysRead: this.#keysRead,
      intervalMs: Math.round(nowMs - this.#sinceMs),
    });
    this.restart(nowMs);
    return flow;
  }

  /** Drops the counts, and begins anew. */
  restart(nowMs: number): void {
    this.#bytesWritten = 0;
    this.#keysWritten = 0;
    this.#bytesRead = 0;
    this.#keysRead = 0;
    this.#sinceMs = nowMs;
  }
}
