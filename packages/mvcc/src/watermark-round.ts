// A leader establishes a watermark in the way in which a snapshot is read:
//
//   1. It takes a timestamp from the scheduler, and raises the max read timestamp to it. Later writes commit beyond that timestamp.
//   2. It waits for the writes under way that may commit up to there, and meanwhile for a quorum to confirm that the store still leads.
//
// From then on the region's data have each commit up to the timestamp, or a lock in its place. Watches and nearby reads both rest on this.
import { errorpb, type kvrpcpb } from '@flotilla/protocol';
import type { RegionSteps } from './region-steps.ts';
import type { RegionOutcome } from './region-storage.ts';

/** The refusal of a leader that the scheduler does not answer. */
export const noTimestamp: errorpb.Error = errorpb.Error.create({
  message: 'no timestamp',
  serverIsBusy: errorpb.ServerIsBusy.create({ reason: 'no timestamp' }),
});

/**
 * Resolves with a watermark that is later than the call. `range` has the users' keys of the region that it is to hold for.
 *
 * With `needsIndex`, the applied index of a later view covers the watermark too. That index trails the answer to a write, and only a confirmation
 * that begins after the writes have ended waits for it.
 */
export async function establishWatermark(
  steps: RegionSteps,
  context: kvrpcpb.Context,
  range: kvrpcpb.ReadRange,
  needsIndex = false,
): Promise<RegionOutcome<bigint>> {
  const upTo = await steps.time?.timestamp().catch(() => undefined);
  if (upTo === undefined) return { type: 'refused', error: noTimestamp };
  steps.maxReadTs.raise(upTo);
  const confirming = needsIndex ? undefined : steps.storage.confirm(context);
  await steps.maxReadTs.beforeRange(range.startKey, range.endKey, upTo);
  const refusal = await (confirming ?? steps.storage.confirm(context));
  return refusal === undefined ? { type: 'done', value: upTo } : { type: 'refused', error: refusal };
}
