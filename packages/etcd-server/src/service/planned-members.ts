// Earlier versions kept the members that `member add` had listed in the coordination machine, as its plan. They never struck a member off
// when it started, but hid it from the list while a store had its address.
import { coordinationpb, type etcdserverpb, schedulerpb } from '@flotilla/protocol';
import { type Runtime, repeat } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import type { MachineAccess } from '../machine/machine-access.ts';
import { decodeAnswer } from '../machine/machine-answer.ts';
import type { ClusterRoster } from './cluster-roster.ts';

const { Command, PlanChange, Query } = coordinationpb;
const planQuery = Query.encode(Query.create({ plan: {} }));
const pauseMs = 5_000;

/** The two places of the members. */
export interface PlannedMembersOptions {
  readonly machine: MachineAccess;
  readonly roster: ClusterRoster;
  readonly schedulerClient: Pick<SchedulerClient, 'getAllStores'>;
  readonly runtime: Runtime;
}

/** Moves the planned members that have not started into the scheduler's roster, with their ids. Tries until that is done or the signal aborts. */
export async function adoptPlannedMembers(options: PlannedMembersOptions, signal: AbortSignal): Promise<void> {
  const { machine, runtime } = options;
  await repeat(runtime, { pauseMs, signal }, async () => {
    try {
      // Nearly always there is no plan, which the own replica tells without a call.
      const local = await machine.readHere(planQuery);
      if (local === undefined) return undefined;
      const planned = membersIn(local).length === 0 ? [] : membersIn(await machine.read(planQuery, { signal }));
      for (const member of planned) await adopt(member, options, signal);
      return 'done';
    } catch (error) {
      runtime.logger.debug('the members that an earlier version has listed cannot be taken over now', { error });
      return undefined;
    }
  });
}

function membersIn(answer: Uint8Array): readonly etcdserverpb.Member[] {
  return decodeAnswer(answer).plan?.members ?? [];
}

async function adopt(
  { ID, isLearner, peerURLs }: etcdserverpb.Member,
  { machine, roster, runtime, schedulerClient }: PlannedMembersOptions,
  signal: AbortSignal,
): Promise<void> {
  // Removed stores count too: their members have started once.
  const stores = await schedulerClient.getAllStores(signal);
  const hasStarted = stores.some(({ address }) => peerURLs.some((url) => url.endsWith(`://${address}`)));
  if (!hasStarted) {
    const addition = {
      change: schedulerpb.RosterChange.AddToRoster,
      memberId: Number(ID),
      peerUrls: peerURLs,
      isLearner,
    };
    const { reason, refusal } = await roster.change(addition, signal);
    if (refusal)
      runtime.logger.warn('an unstarted member of an earlier version is dropped; add it again', { peerURLs, reason });
  }
  const removal = Command.create({ plan: PlanChange.create({ remove: { ID } }) });
  decodeAnswer(await machine.write(Command.encode(removal), { signal }));
}
