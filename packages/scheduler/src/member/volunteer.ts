import type { flotillapb } from '@flotilla/protocol';
import type { Invitation } from './membership-changes.ts';
import type { SchedulerMember } from './scheduler-member.ts';

/** A storage node's place for a member, and its way to the leader. */
export interface MemberSeat {
  readonly member: SchedulerMember | undefined;
  /** The members as the leader lists them. */
  listMembers(): Promise<readonly flotillapb.MemberInfo[]>;
  /** Offers the leader a member; `undefined` if none is wanted here. */
  offer(): Promise<Invitation | undefined>;
  open(invitation: Invitation): Promise<unknown>;
  /** Closes the member, and deletes its database. */
  discard(): Promise<void>;
}

/**
 * One round of a node's part in keeping the scheduler's members complete: the node offers a member if it has none, and discards one that was
 * removed. The next offer comes a round later, so any other node gets the place first.
 */
export async function volunteerOnce(seat: MemberSeat): Promise<void> {
  const { member } = seat;
  if (member === undefined) {
    const invitation = await seat.offer();
    if (invitation !== undefined) await seat.open(invitation);
  } else if (await wasRemoved(member, seat)) await seat.discard();
}

/** A removed member seldom hears of its removal; the leader just falls silent. Only the leader's list is proof, since any other may lag. */
async function wasRemoved(own: SchedulerMember, seat: MemberSeat): Promise<boolean> {
  if (own.isRemoved) return true;
  if (own.leader !== undefined || own.members.length === 1) return false;
  return !(await seat.listMembers()).some(({ member }) => member?.memberId === own.memberId);
}
