import type { metapb } from '@flotilla/protocol';

/** Tracks the boundaries of state machines' ranges that lie inside a replica's region. */
export class BoundaryWatch {
  /** Whether a split at them is under way. */
  isUnderWay = false;
  #region: metapb.Region | undefined;
  #splitKeys: readonly Uint8Array[] = [];
  #pauseTicks = 0;

  /** Where the region is to be split; `find` is asked once for each state of the region. */
  splitKeysOf(region: metapb.Region, find: (region: metapb.Region) => readonly Uint8Array[]): readonly Uint8Array[] {
    if (region !== this.#region) {
      this.#region = region;
      this.#splitKeys = find(region);
    }
    return this.#splitKeys;
  }

  /** A split has failed: the next attempt is made `ticks` ticks later. */
  pause(ticks: number): void {
    this.#pauseTicks = ticks;
  }

  /** A tick has passed; says whether an attempt may be made. */
  tick(): boolean {
    if (this.#pauseTicks === 0) return true;
    this.#pauseTicks -= 1;
    return false;
  }
}
