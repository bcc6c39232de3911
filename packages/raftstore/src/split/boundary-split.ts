import { isInitialized } from '@flotilla/region';
import type { Replica } from '../peer/replica.ts';
import { prepareSplit } from './split-preparation.ts';

/**
 * Splits a region, whatever its size, that spans a boundary of a state machine's range, unless such a split is under
 * way. Only a leader does this.
 */
export function splitAtBoundaries(peer: Replica): void {
  const { boundaries, context, region } = peer;
  if (!peer.isLeader || boundaries.isUnderWay || peer.isDestroying || !isInitialized(region)) return;
  const splitKeys = boundaries.splitKeysOf(region, (whole) => context.machines.kinds.boundariesIn(whole));
  if (splitKeys.length === 0) return;
  boundaries.isUnderWay = true;
  prepareSplit(peer, region.regionEpoch, splitKeys, ({ response }) => {
    boundaries.isUnderWay = false;
    const error = response.header?.error;
    if (error === undefined) return;
    boundaries.pause(context.config.electionTicks);
    peer.logger.debug('a region was not split where a machine begins or ends', { reason: error.message });
  });
}
