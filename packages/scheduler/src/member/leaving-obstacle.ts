import type { flotillapb } from '@flotilla/protocol';
import { memberAddress } from '@flotilla/scheduler-client';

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
