import { errorpb } from '@flotilla/protocol';
import { timestampAfter } from '@flotilla/txn-format';
import type { RegionSteps } from '../region-steps.ts';
import type { RegionView } from '../region-storage.ts';
import type { StepRows } from './step-rows.ts';

/** A commit is computed only this far beyond its call; a read at a timestamp of the future would otherwise hide it for long. */
const maxComputedLead = timestampAfter(0n, 3_000);

/** What the leader knows when it decides a group's step, whatever the kind of its writes. */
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

/** Fresh timestamps for the commits of a step whose keys are latched. */
export async function fetchTimestamps(
  { maxReadTs, schedulerTime }: RegionSteps,
  count: number,
): Promise<readonly bigint[] | undefined> {
  // The wait has to end even if the scheduler hangs, since reads of the latched keys wait with it.
  if (schedulerTime !== undefined) return schedulerTime.nextMany(count, schedulerTime.patienceMs);
  // A store that is alone knows of every timestamp that was read.
  const first = maxReadTs.value + 1n;
  maxReadTs.raise(first + BigInt(count));
  return Array.from({ length: count }, (_, at) => first + BigInt(at));
}
