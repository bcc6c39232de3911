import type { Runtime } from '@flotilla/runtime';
import { type Invitation, wantedMembers } from '@flotilla/scheduler';
import { memberAddresses } from '@flotilla/scheduler-client';
import { SchedulerHost } from '@flotilla/server';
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
  const closing = new AbortController();
  const { signal } = closing;
  const look = async (): Promise<void> => {
    const endpoints = memberAddresses((await host.askElsewhere())?.members ?? []);
    if (endpoints.length === 0 || endpoints.length >= wantedMembers) return;
    const request = { name: 'node', address, ifNeeded: true };
    const invitation = await SchedulerHost.requestPlace(request, { endpoints, runtime, signal });
    if (invitation === undefined) return;
    runtime.logger.info('this node runs a member of the scheduler from now on', { memberId: invitation.memberId });
    await open(invitation);
  };
  const keepLooking = async (): Promise<void> => {
    while (!signal.aborted && host.member === undefined) {
      await look().catch((error: unknown) => {
        if (!signal.aborted) runtime.logger.warn('the node cannot run a member of the scheduler', { error });
      });
      await runtime.timers.sleep(lookEveryMs, signal).catch(() => {});
    }
  };
  const looking = keepLooking();
  cleanup.push('looking after the scheduler', async () => {
    closing.abort(new Error('the node is closing'));
    await looking;
  });
}
