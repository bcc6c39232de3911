import { type MemberSeat, volunteerEveryMs, volunteerOnce } from '@flotilla/scheduler';
import { isSchedulerError } from '@flotilla/scheduler-client';
import { repeatUntilClosed } from './background-task.ts';
import type { MemberDirectory } from './member-directory.ts';
import type { NodeMember, NodeMemberOptions } from './node-member.ts';

/** Runs a member of the scheduler whenever the leader wants one in this node, and discards a member that the leader has removed. */
export function volunteer(
  own: NodeMember,
  others: MemberDirectory,
  { cleanup, host, runtime }: Pick<NodeMemberOptions, 'cleanup' | 'host' | 'runtime'>,
): void {
  const run = async (signal: AbortSignal): Promise<void> => {
    const seat: MemberSeat = {
      member: host.member,
      listMembers: () => others.listMembers(signal),
      offer: () => others.offerMember(signal),
      async open(invitation) {
        const { memberId } = await own.open(invitation);
        runtime.logger.info('this node runs a member of the scheduler from now on', { memberId });
      },
      discard: () => own.discard(),
    };
    await volunteerOnce(seat).catch((error: unknown) => {
      // No member leads, or a former member at this address has not been silent for long enough. Both pass.
      if (!isSchedulerError(error, 'unavailable') && !isSchedulerError(error, 'impossible')) throw error;
    });
  };
  const warning = 'the node cannot run a member of the scheduler';
  repeatUntilClosed({ name: 'looking after the scheduler', warning, pauseMs: volunteerEveryMs, run }, cleanup, runtime);
}
