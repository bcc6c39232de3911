import { metapb, type schedulerpb } from '@flotilla/protocol';
import type { ProgressStatus } from '@flotilla/raft';
import { memberAddress } from '@flotilla/scheduler-client';
import { memberTiming } from './member-raft.ts';

/**
 * How long a member is silent before it counts as gone with its node. A member that restarts at the same address answers much
 * sooner.
 */
const departedAfterMs = 15_000;

/**
 * The members that ran in a node whose store was removed from the cluster, and have fallen silent: nobody will start them again. A member
 * and the store of its node share an address.
 */
export function departedMembers(
  members: readonly schedulerpb.Member[],
  progress: readonly ProgressStatus[],
  stores: readonly metapb.Store[],
): number[] {
  const isSilent = (memberId: number): boolean => {
    const known = progress.find(({ id }) => id === memberId);
    return known !== undefined && known.inactiveTicks * memberTiming.tickIntervalMs >= departedAfterMs;
  };
  const hasGone = (address: string | undefined): boolean => {
    const there = stores.filter((store) => store.address === address);
    return there.length > 0 && there.every(({ state }) => state === metapb.StoreState.Tombstone);
  };
  return members
    .filter((member) => isSilent(member.memberId) && hasGone(memberAddress(member)))
    .map(({ memberId }) => memberId);
}
