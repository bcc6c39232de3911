import { errorpb } from '@flotilla/protocol';
import { timestampAfter } from '@flotilla/txn-format';
import type { RegionSteps } from '../region-steps.ts';
import type { RegionView } from '../region-storage.ts';

/** A commit is computed only this far beyond its call; a read at a timestamp of the future would otherwise hide it for long. */
const maxComputedLead = timestampAfter(0n, 3_000);

/** Tells whether a commit may be computed from a timestamp and the max read timestamp as it is now. */
export function mayComputeIn({ knowledge, maxReadTs }: RegionSteps, view: RegionView): (from: bigint) => boolean {
  const knowsReads = knowledge.knowsReads(view);
  const readUpTo = maxReadTs.value;
  return (from) => knowsReads && readUpTo <= from + maxComputedLead;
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
