// A role has one permission for a range of keys, so adding or removing `read` or `write` means reading that permission and writing it
// back. etcd's protocol has no condition for that write, and a new one would be ignored by the replicas of an earlier version. So commands
// take turns by a lease with a fixed id: nodes of every version grant it to one caller at a time, and it ends when its holder dies.

import { etcdserverpb } from '@flotilla/protocol';
import { poll, retryPolicies } from '@flotilla/runtime';
import { type CommandContext, CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import type { AccountsClient } from './accounts-client.ts';

const { Auth, Lease } = etcdserverpb;

/** "roleLock" in ASCII. */
const ID = 0x726f6c654c6f636bn;
const ttlMs = 10_000;
const longestWaitMs = 3 * ttlMs;

/**
 * Runs `change`, which reads a role and writes once, while no other command does so. Neither an alarm, under which no lease is granted,
 * nor a user who keeps the lease may prevent a revocation: the change is then made without the lease, and checked afterwards.
 *
 * @throws {CommandError} if another change of users or roles came in between.
 */
export async function withRolesLocked(
  context: CommandContext,
  accounts: AccountsClient,
  change: () => Promise<void>,
): Promise<void> {
  let heldUntilMs = await takeLease(context, accounts);
  const isHeld = (): boolean => context.runtime.clock.monotonicMs() < heldUntilMs;
  const revision = async (): Promise<number> => Number((await accounts.call(Auth.authStatus, {})).authRevision);
  let mayStillApply = false;
  try {
    const before = await revision();
    await change();
    if (isHeld()) return;
    // The next holder of a lease that has run out may have read the role already, and must write before the check.
    if (Number.isFinite(heldUntilMs)) heldUntilMs = await takeLease(context, accounts);
    if ((await revision()) === before + 1) return;
    throw new CommandError(
      'roles were changed at the same time, and one change may have undone another',
      exitCode.notDone,
      {
        hint: '`flotilla role list` shows what is granted now',
      },
    );
  } catch (error) {
    mayStillApply = error instanceof CommandError && error.exitCode === exitCode.unavailable;
    throw error;
  } finally {
    // A lease that is not revoked expires.
    if (isHeld() && !mayStillApply) await accounts.call(Lease.leaseRevoke, { ID }).catch(() => {});
  }
}

/** Resolves with the time until which the lease is surely this command's, which is -Infinity if the lease was not to be had. */
async function takeLease({ interrupt, runtime }: CommandContext, accounts: AccountsClient): Promise<number> {
  const plan = { policy: retryPolicies.change, signal: interrupt, timeoutMs: longestWaitMs };
  const endMs = await poll(runtime, plan, async () => {
    const askedMs = runtime.clock.monotonicMs();
    try {
      await accounts.call(Lease.leaseGrant, { ID, TTL: BigInt(ttlMs / 1_000) });
      return askedMs + ttlMs;
    } catch (error) {
      return (error as Error).message === 'lease already exists' ? undefined : Number.NEGATIVE_INFINITY;
    }
  });
  return endMs ?? Number.NEGATIVE_INFINITY;
}
