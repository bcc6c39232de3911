import { types } from 'node:util';
import { errorpb } from '@flotilla/protocol';
import { laterOf, timestampAfter } from '@flotilla/txn-format';
import { commitTimestampOf } from '../commit-timestamp.ts';
import type { HeldKeys } from '../latches.ts';
import type { RegionSteps } from '../region-steps.ts';
import type { RegionView } from '../region-storage.ts';
import type { StepRows } from './step-rows.ts';

/** A commit is computed only this far beyond its call; a read at a timestamp of the future would otherwise hide it for long. */
const maxComputedLead = timestampAfter(0n, 3_000);

/** What the leader knows when it decides a round, or a page of a `clear`. */
export interface LeaderFacts {
  readonly nowMs: number;
  readonly maxReadTs: bigint;
  /** Whether the store has no scheduler. Every stored commit then counts as a timestamp that was given out. */
  readonly isAlone: boolean;
  /** Whether a commit may be computed from `maxReadTs` and this timestamp. */
  readonly mayCompute: (from: bigint) => boolean;
  /** Gives the planner of the step's rows, which is always the same. */
  readonly rows: () => StepRows;
}

/** The facts as they are now. `planner` is called at most once. */
export function leaderFactsOf(steps: RegionSteps, view: RegionView, planner: () => StepRows): LeaderFacts {
  const knowsReads = steps.knowledge.knowsReads(view);
  const readUpTo = steps.maxReadTs.value;
  const mayCompute = (from: bigint) => knowsReads && readUpTo <= from + maxComputedLead;
  let planned: StepRows | undefined;
  const rows = () => (planned ??= planner());
  return { nowMs: steps.nowMs(), maxReadTs: readUpTo, isAlone: steps.time === undefined, mayCompute, rows };
}

/** The refusal of a step that has got no timestamps. */
export const noTimestamps: errorpb.Error = errorpb.Error.create({
  message: 'the leader gets no timestamp from the scheduler',
  serverIsBusy: errorpb.ServerIsBusy.create({ reason: 'no timestamp' }),
});

/** The refusal of a write for which even a fetched timestamp is too early. */
export const commitAhead: errorpb.Error = errorpb.Error.create({
  message: 'the key has a commit that is later than the timestamp of this write',
  serverIsBusy: errorpb.ServerIsBusy.create({ reason: 'commit ahead' }),
});

/** What a commit and its keys say of its timestamp. */
export interface CommitBasis {
  /** The latest timestamp that the scheduler has given to the commit's caller. */
  readonly givenOut: bigint;
  /** A timestamp that was fetched while the keys were latched. */
  readonly fetchedTs: bigint | undefined;
  readonly newestCommit: bigint;
  /** Whether the leader has added rows of indexes, which it has latched only while it decided. */
  readonly hasRows: boolean;
  /** A read that the leader's `maxReadTs` may lack. */
  readonly readUpTo?: bigint;
}

/** The timestamp of a commit, which is also later than `after`; `undefined` if it needs a later timestamp of the scheduler for that. */
export function commitTimestampIn(
  { isAlone, maxReadTs }: LeaderFacts,
  { fetchedTs, givenOut: given, hasRows, newestCommit: newest, readUpTo: read = 0n }: CommitBasis,
  after = 0n,
): bigint | undefined {
  const newestCommit = laterOf(newest, after);
  const givenOut = fetchedTs === undefined ? given : laterOf(laterOf(fetchedTs, given), isAlone ? newestCommit : 0n);
  // Readers of the latched keys have waited since before the timestamp was fetched.
  const readUpTo = fetchedTs === undefined || hasRows ? laterOf(read, maxReadTs) : read;
  return commitTimestampOf({ givenOut, readUpTo, newestCommit });
}

/**
 * For `Change.whenLatched`: fetches consecutive timestamps for the commits of a step, and gives them to `take`. The list is empty if the
 * scheduler gives none in time.
 */
export function whenStamped(
  { maxReadTs, schedulerTime }: RegionSteps,
  held: HeldKeys,
  count: number,
  take: (timestamps: readonly bigint[]) => errorpb.Error | undefined,
): Promise<errorpb.Error | undefined> | errorpb.Error | undefined {
  // Readers wait from now on, since one that comes later may have a later timestamp than those that are fetched here.
  held.visibleFrom = 1n;
  if (schedulerTime === undefined) {
    // A store that is alone knows of every timestamp that was read.
    const first = maxReadTs.value + 1n;
    maxReadTs.raise(first + BigInt(count));
    return take(Array.from({ length: count }, (_, at) => first + BigInt(at)));
  }
  // The wait has to end even if the scheduler hangs, since reads of the latched keys wait with it.
  const fetched = schedulerTime.nextMany(count, schedulerTime.patienceMs);
  return types.isPromise(fetched) ? fetched.then((timestamps) => take(timestamps ?? [])) : take(fetched);
}
