import { errorpb } from '@flotilla/protocol';
import type { RegionSteps } from '../region-steps.ts';

/** The refusal of a step that has got no timestamps. */
export const noTimestamps: errorpb.Error = errorpb.Error.create({
  message: 'the leader gets no timestamp from the scheduler',
  serverIsBusy: { reason: 'no timestamp' },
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
