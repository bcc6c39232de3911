import type { Runtime } from '@flotilla/runtime';
import { type Invitation, wantedMembers } from '@flotilla/scheduler';
import { memberAddresses } from '@flotilla/scheduler-client';
import { SchedulerHost } from '@flotilla/server';
import { repeatUntilClosed } from './background-task.ts';
import type { CleanupStack } from './cleanup-stack.ts';

/** How often a node without a member of the scheduler looks whether one is needed. */
const lookEveryMs = 5_000;

/** Options for starting a scheduler member when the cluster lacks one. */
export interface VolunteerOptions {
  /** Where others reach the node. */
  readonly address: string;
  readonly cleanup: CleanupStack;
  readonly host: SchedulerHost;
  readonly runtime: Runtime;
}

/**
 * Runs on nodes without a scheduler member. Starts a member when there are too few, so that a
 * removed member is replaced automatically.
 */
export function volunteer(
  { address, cleanup, host, runtime }: VolunteerOptions,
  open: (invitation: Invitation) => Promise<unknown>,
): void {
  const run = async (signal: AbortSignal): Promise<void> => {
    if (host.member !== undefined) return;
    const endpoints = memberAddresses((await host.askElsewhere())?.members ?? []);
    if (endpoints.length === 0 || endpoints.length >= wantedMembers) return;
    const request = { name: 'node', address, ifNeeded: true };
    const invitation = await SchedulerHost.requestPlace(request, { endpoints, runtime, signal });
    if (invitation === undefined) return;
    runtime.logger.info('this node runs a member of the scheduler from now on', { memberId: invitation.memberId });
    await open(invitation);
  };
  const warning = 'the node cannot run a member of the scheduler';
  repeatUntilClosed({ name: 'looking after the scheduler', warning, pauseMs: lookEveryMs, run }, cleanup, runtime);
}
