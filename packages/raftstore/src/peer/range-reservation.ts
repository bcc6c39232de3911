import type { eraftpb, metapb } from '@flotilla/protocol';
import { endsAfter, epochOf, findPeer, overlap } from '@flotilla/region';
import { covers } from '../merge/merge-plan.ts';
import { readSnapshotContent } from '../snapshot/snapshot-content.ts';
import type { Replica } from './replica.ts';

/**
 * Whether the snapshot may be taken: its files are here, it names this peer, and nothing else on this store has or reserves a
 * part of its range. Then the range is reserved until the snapshot has been taken in or refused.
 */
export function reserveRange(peer: Replica, message: eraftpb.Message): boolean {
  const { context, regionId } = peer;
  const content = readSnapshotContent(message);
  if (content === undefined || content.region.id !== regionId) return false;
  const { region } = content;
  if (findPeer(region, peer.meta.id) === undefined || peer.install?.needsNewFiles === false) return false;
  const others = context.regions.overlapping(region.startKey, region.endKey).map((entry) => entry.region);
  if (others.some((other) => other.id !== regionId && !hasTakenIn(region, other, peer))) return false;
  for (const reserved of context.reservedRegions.values()) {
    if (reserved.id !== regionId && overlap(reserved, region)) return false;
  }
  const { term = 0, index = 0 } = message.snapshot?.metadata ?? {};
  if (!context.snapshots.isReceived({ direction: 'rev', regionId, term, index })) return false;
  holdRange(peer, region);
  return true;
}

/** Reserves a snapshot's range up to the peer's former end. What lies beyond the new end is deleted last, and must be nobody's until then. */
export function holdRange(peer: Replica, region: metapb.Region): void {
  const isShorter = peer.isInitialized && region.endKey.length > 0 && endsAfter(peer.region, region.endKey);
  peer.context.reservedRegions.set(peer.regionId, isShorter ? { ...region, endKey: peer.region.endKey } : region);
}

/**
 * Whether the snapshot shows that `other`, which is being merged on this store, has become part of the region. A later split may have left the
 * region only some of those keys. If this peer has been a member all along, no other merge can have brought them: that would have needed this store too.
 */
function hasTakenIn(region: metapb.Region, other: metapb.Region, { context, meta }: Replica): boolean {
  const target = context.mergeTargetOf(other.id);
  if (target?.id !== region.id || epochOf(region).version <= epochOf(other).version) return false;
  return covers(region, other) || findPeer(target, meta.id) !== undefined;
}
