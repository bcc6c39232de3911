import { awaitsSplit } from '../split/split-before-copy.ts';
import type { Replica } from './replica.ts';

/** Whether a replica may have a snapshot generated now. Whoever needs the snapshot asks again. */
export function mayGenerateSnapshot(peer: Replica): boolean {
  const { context, regionId, sizeEstimate, snapshotSource } = peer;
  if (context.disk.isFull || awaitsSplit(peer)) return false;
  const isSmall = (sizeEstimate.size?.bytes ?? 0) * 8 < context.config.regionMaxBytes;
  // Raft does not show when a rebuilt replica has its data, so that one snapshot takes no slot.
  if (sizeEstimate.growth === undefined || isSmall || !hasReceiver(peer)) return true;
  const discard = (): void => {
    const { index, term } = snapshotSource;
    snapshotSource.forget();
    if (index > 0) context.snapshots.collect([{ direction: 'gen', regionId, index, term }]);
  };
  return context.copySlots.take(
    regionId,
    { isNeeded: () => hasReceiver(peer), discard },
    context.runtime.clock.monotonicMs(),
  );
}

/** Whether a leader has a member that answers, and that its log does not reach. */
function hasReceiver({ context, isDestroying, isLeader, node, storage }: Replica): boolean {
  if (!isLeader || isDestroying) return false;
  return node.status().progress.some(({ inactiveTicks, match }) => {
    return match < storage.truncated.index && inactiveTicks <= 3 * context.config.electionTicks;
  });
}
