import { type flotillapb, metapb, type schedulerpb } from '@flotilla/protocol';
import type { ProgressStatus } from '@flotilla/raft';
import { memberAddress } from '@flotilla/scheduler-client';
import { memberTiming } from './member-raft.ts';

/**
 * How long a member is silent before it counts as gone with its node. A member that restarts at the same address answers much
 * sooner.
 */
const departedAfterMs = 15_000;

/**
 * The members that ran in a node whose store is gone from the cluster, and have fallen silent: nobody will start them again. A member leaves
 * before its store does, but not under a leader of an earlier version. A member and the store of its node share an address.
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

/** Why the scheduler cannot do without the members at some addresses; `undefined` if it can. */
export function obstacleToLeaving(
  members: readonly flotillapb.MemberInfo[],
  addresses: readonly string[],
): string | undefined {
  const addressOf = ({ member }: flotillapb.MemberInfo): string =>
    (member && memberAddress(member)) ?? 'an unknown address';
  const voters = members.filter((info) => info.isVoter && !addresses.includes(addressOf(info)));
  const silent = voters.filter(({ isAlive }) => !isAlive);
  if (silent.length === 0 || 2 * silent.length < voters.length) return undefined;
  const places = silent.map(addressOf).join(' and ');
  return `the scheduler would have no majority without its member at ${places}; start or remove that node first`;
}
