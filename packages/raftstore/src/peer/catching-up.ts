import type { ProgressStatus } from '@flotilla/raft';
import type { Replica } from './replica.ts';

/**
 * Notes which members of a leader's region catch up from a snapshot: from when it is generated until they are close behind the
 * leader. Returns the least index after which they need the log. A full disk keeps no log for them.
 */
export function followCatchingUp(peer: Replica, progress: readonly ProgressStatus[]): number | undefined {
  const ids: number[] = [];
  let least: number | undefined;
  for (const member of progress) {
    const index = member.id === peer.meta.id ? undefined : catchUpIndexOf(peer, member);
    if (index === undefined) continue;
    ids.push(member.id);
    least = Math.min(least ?? index, index);
  }
  peer.snapshotSource.catchingUp = ids;
  return peer.context.disk.isFull ? undefined : least;
}

/** `undefined` for a member that does not catch up, has fallen silent, or whose store does not take the snapshot. */
function catchUpIndexOf(peer: Replica, { id, inactiveTicks, match, next, state }: ProgressStatus): number | undefined {
  const { appliedIndex, context, regionId, snapshotSource, storage } = peer;
  const { electionTicks, logGcThreshold } = context.config;
  if (state === 'snapshot') return context.snapshots.isSendingPaused(regionId, id) ? undefined : next - 1;
  if (inactiveTicks > 3 * electionTicks) return undefined;
  const truncatedIndex = storage.truncated.index;
  const isNoted = snapshotSource.catchingUp.includes(id);
  if (match >= truncatedIndex) return isNoted && appliedIndex - match >= logGcThreshold ? match : undefined;
  // While a member installs its snapshot, only `next` tells where that ends.
  if (next > truncatedIndex) return isNoted && state === 'probe' ? next - 1 : undefined;
  return snapshotSource.isGenerating || snapshotSource.index >= truncatedIndex ? truncatedIndex : undefined;
}
