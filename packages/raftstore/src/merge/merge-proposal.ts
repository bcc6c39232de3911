import type { errorpb, metapb, raft_cmdpb } from '@flotilla/protocol';
import { epochOf, findPeer, isSameEpoch } from '@flotilla/region';
import type { Replica } from '../peer/replica.ts';
import { epochNotMatch, invalidRequest, serverIsBusy } from '../region-error.ts';
import { mergedRegion, preparationRefusal } from './merge-plan.ts';

/** Why the leader of a region does not propose this step of a merge. */
export function mergeProposalRefusal(
  peer: Replica,
  epoch: metapb.RegionEpoch,
  admin: raft_cmdpb.AdminRequest,
): errorpb.Error | undefined {
  const { commitMerge, prepareMerge } = admin;
  if (prepareMerge?.target !== undefined) return beginRefusal(peer, epoch, prepareMerge.target);
  if (commitMerge === undefined) return undefined;
  return peer.merge === undefined ? undefined : serverIsBusy('the neighbour is being merged itself');
}

/**
 * Checks what only the leader can know: the neighbour as it is on this store, and whether every replica will soon have applied
 * the preparation. Until then the region takes no reads and no writes, so a merge that could not be finished is not begun.
 */
function beginRefusal(peer: Replica, epoch: metapb.RegionEpoch, target: metapb.Region): errorpb.Error | undefined {
  const { context, region } = peer;
  const known = context.regions.getById(target.id)?.region;
  if (known === undefined) return invalidRequest('adminRequest.prepareMerge.target', 'is not on this store');
  if (!isSameEpoch(epochOf(known), epochOf(target))) return epochNotMatch([known]);
  const refusal = preparationRefusal(region, peer.merge, epoch, known);
  if (refusal !== undefined) return refusal;
  const { kinds } = context.machines;
  const merged = mergedRegion(known, region);
  if (kinds.overlaps(region) || kinds.overlaps(known) || kinds.boundariesIn(merged).length > 0) {
    return invalidRequest('adminRequest.prepareMerge', 'the keys of a machine stay in a region of their own');
  }
  if (peer.node.hasPendingConfChange) return serverIsBusy('a membership change is under way');
  const { electionTicks, maxTransferLagEntries } = context.config;
  const { progress } = peer.node.status();
  // A region that merges generates no snapshot, so the log has to reach every replica.
  const leastMatch = Math.max(peer.storage.truncated.index, peer.node.lastIndex - maxTransferLagEntries);
  const laggard = progress.find(
    ({ id, inactiveTicks, match, state }) =>
      id !== peer.meta.id &&
      findPeer(region, id) !== undefined &&
      (inactiveTicks > electionTicks || state === 'snapshot' || match < leastMatch),
  );
  return laggard === undefined ? undefined : serverIsBusy(`peer ${laggard.id} is down or behind`);
}
