// A leader may serve a snapshot once a quorum has confirmed it after the snapshot's timestamp was given out: every later leader begins
// with a later timestamp, and commits beyond that. This stays true however much time passes, so it depends on no clock. One confirmation
// therefore serves the reads at all timestamps that the store had from the scheduler when the confirmation began, whenever those reads come.

import type { errorpb, kvrpcpb } from '@flotilla/protocol';
import { assert } from '@flotilla/runtime';
import { laterOf } from '@flotilla/txn-format';
import type { LeaderMemory } from '../memory/region-knowledge.ts';
import type { RegionSteps } from '../region-steps.ts';
import type { RegionView } from '../region-storage.ts';

type Confirmation = Promise<errorpb.Error | undefined>;

interface Confirmed {
  /** Invariant: the store had this timestamp from the scheduler before it began a confirmation that has succeeded. */
  upTo: bigint;
  /** The reads that may still pass. A caller in the store's process that reads in a loop would otherwise starve all I/O. */
  readsLeft: number;
  /** The latest confirmation, while it is under way, and what `upTo` will be if it succeeds. */
  underWay: { readonly upTo: bigint; readonly outcome: Confirmation } | undefined;
}

/** Remembers, for each term and version of a region, the snapshots for which its leader is confirmed. */
export class ConfirmedSnapshots {
  readonly #steps: RegionSteps;
  readonly #regions = new WeakMap<LeaderMemory, Confirmed>();

  constructor(steps: RegionSteps) {
    this.#steps = steps;
  }

  /** Counts a read at `version`, and returns true, if an earlier confirmation serves it. */
  admits(view: RegionView, version: bigint): boolean {
    const confirmed = this.#of(view);
    if (version > confirmed.upTo || confirmed.readsLeft === 0) return false;
    confirmed.readsLeft -= 1;
    this.#steps.hits.confirmedSnapshots += 1;
    return true;
  }

  /** Confirms the leader for reads up to `version`; `undefined` if that has been done. */
  confirm(context: kvrpcpb.Context, view: RegionView, version: bigint): Confirmation | undefined {
    const { hits, limits, schedulerTime, storage } = this.#steps;
    if (schedulerTime === undefined || limits.readsPerConfirmation === 0) return storage.confirm(context);
    if (this.admits(view, version)) return undefined;
    const confirmed = this.#of(view);
    if (confirmed.underWay !== undefined && version <= confirmed.underWay.upTo) {
      hits.confirmedSnapshots += 1;
      return confirmed.underWay.outcome;
    }
    // Only the scheduler's word counts. A made-up timestamp of the future would let a deposed leader serve other callers' snapshots.
    const upTo = schedulerTime.reached;
    if (upTo <= confirmed.upTo && upTo < version) return storage.confirm(context);
    confirmed.underWay = { upTo, outcome: this.#begin(context, confirmed, upTo) };
    return confirmed.underWay.outcome;
  }

  async #begin(context: kvrpcpb.Context, confirmed: Confirmed, upTo: bigint): Confirmation {
    const { limits, schedulerTime, storage } = this.#steps;
    assert(schedulerTime?.hasReached(upTo) === true, 'a confirmation counts only for timestamps given out before it');
    try {
      const error = await storage.confirm(context);
      if (error !== undefined) return error;
      confirmed.upTo = laterOf(confirmed.upTo, upTo);
      confirmed.readsLeft = limits.readsPerConfirmation;
      return undefined;
    } finally {
      if (confirmed.underWay?.upTo === upTo) confirmed.underWay = undefined;
    }
  }

  #of(view: RegionView): Confirmed {
    const memory = this.#steps.knowledge.memory(view);
    return this.#regions.getOrInsertComputed(memory, () => ({ upTo: 0n, readsLeft: 0, underWay: undefined }));
  }
}
