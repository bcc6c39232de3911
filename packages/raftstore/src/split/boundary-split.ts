import { compareKeys, isInitialized, isKeyInRegion } from '@flotilla/region';
import type { RegionMachineKind } from '../machine/region-machine.ts';
import type { Replica } from '../peer/replica.ts';
import { prepareSplit } from './split-preparation.ts';

/**
 * Splits a region, whatever its size, that spans a boundary of a state machine's range, unless such a split is under
 * way. Only a leader does this. The boundaries of a family's kind count once that kind is `called`.
 */
export function splitAtBoundaries(peer: Replica, called?: RegionMachineKind): void {
  const { boundaries, context, region } = peer;
  if (!peer.isLeader || boundaries.isUnderWay || peer.isDestroying || !isInitialized(region)) return;
  const { kinds } = context.machines;
  const splitKeys =
    called !== undefined && kinds.isOfFamily(called)
      ? [called.range.start, called.range.end].filter(
          (key) => isKeyInRegion(key, region) && compareKeys(key, region.startKey) > 0,
        )
      : boundaries.splitKeysOf(region, (whole) => kinds.boundariesIn(whole));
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
