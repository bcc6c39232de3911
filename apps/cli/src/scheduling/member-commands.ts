import type { flotillapb } from '@flotilla/protocol';
import { memberAddress } from '@flotilla/scheduler-client';
import { type Command, type CommandContext, printResult, withOperators } from '../command-context.ts';
import { grouped } from '../load/progress.ts';
import { type Cell, TextTable } from '../text-table.ts';

/** `scheduler members`: the processes that replicate the scheduler. */
export const memberList: Command<Readonly<Record<never, never>>> = (context) =>
  withOperators(context, async (operators) => {
    const members = await operators.listMembers(context.interrupt);
    return printResult(context, { members: members.map(memberJson) }, renderMembers(members, context));
  });

/** `scheduler members remove`: takes a member out for good, whether it is still there or lost. */
export const removeMember: Command<{ readonly member: number }> = (context, { member }) =>
  withOperators(context, async (operators) => {
    await operators.removeMember(member, context.interrupt);
    const text = `member ${member} is removed; a node that joined the cluster and runs none takes its place`;
    return printResult(context, { id: member, state: 'removed' }, `${text}\n`);
  });

function renderMembers(members: readonly flotillapb.MemberInfo[], { terminal }: CommandContext): string {
  const table = new TextTable(terminal, ['member', 'address', 'role', 'state', 'behind']);
  for (const info of members) {
    const { isAlive, member, missingChanges, silentMs } = info;
    const silence = `silent for ${grouped(Math.round(silentMs / 1000))} s`;
    const state: Cell = isAlive ? { text: 'alive', style: 'green' } : { text: silence, style: 'red' };
    table.push(
      String(member?.memberId ?? 0),
      (member && memberAddress(member)) ?? '',
      roleOf(info),
      state,
      missingChanges === 0 ? '' : grouped(missingChanges),
    );
  }
  return table.toString();
}

function memberJson(info: flotillapb.MemberInfo): unknown {
  const { isAlive, member, missingChanges, silentMs } = info;
  return {
    id: member?.memberId ?? 0,
    address: (member && memberAddress(member)) ?? '',
    role: roleOf(info),
    isAlive,
    silentMs,
    missingChanges,
  };
}

/** The role shown for a member. A learner becomes a follower when that makes the scheduler safer: with two more voters, or one. */
function roleOf({ isLeader, isVoter }: flotillapb.MemberInfo): string {
  if (isLeader) return 'leader';
  return isVoter ? 'follower' : 'learner';
}
