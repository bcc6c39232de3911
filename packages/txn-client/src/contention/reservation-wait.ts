// No call fails because of another's reservation. A writer waits until its time is nearly over, and then overrules the reservation.

import { during, RegionRefusalError } from '@flotilla/client';
import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import { Deadline } from '@flotilla/runtime';
import type { ClientDependencies } from '../client/client-dependencies.ts';
import type { ReservedKey } from '../client/shared-lock-waits.ts';
import type { CallTime } from '../time/call-time.ts';
import { reservedFor } from './contention-errors.ts';
import { resumeInTurn } from './lock-wait.ts';

/** The time that each call is expected to take when many go on together. */
export const msPerCall = 2;

/** The reservation for which a store has refused a write; `undefined` for any other failure. */
export function reservationIn(error: unknown): ReservedKey | undefined {
  const {
    claim: reservation,
    claimedKey: key,
    claimHolder: holder,
  } = (error instanceof RegionRefusalError && error.regionError.serverIsBusy) || {};
  return reservation === undefined || key === undefined ? undefined : { reservation, key, holder };
}

/** The time that a call keeps for its own work, and for the `aheadMs` of its client's calls that will go first. For a lone call it is one of the default ten seconds. */
export function reserveMs({ limitMs }: CallTime, aheadMs = 0): number {
  if (!Number.isFinite(limitMs)) return 0;
  return Math.min(limitMs / 2, Math.max(limitMs / 10, Math.min(limitMs / 3, 1_000)) + aheadMs);
}

/**
 * Waits for a reservation, in one wait with the client's other calls. Resolves with true if the writer's next request has to overrule.
 *
 * @throws {TransactionError} with code `lockTimeout` after `mostMs`, or if no time is left for that request; or `cancelled`.
 */
export async function yieldToReservation(
  reserved: ReservedKey,
  deps: ClientDependencies,
  time: CallTime,
  { mayHaveLocks = false, mostMs = Number.POSITIVE_INFINITY } = {},
): Promise<true | undefined> {
  const { waits } = deps.resolver;
  const { remainingMs } = time;
  // A call that was late before it met the reservation still gives a short reservation the time to end.
  const dueInMs = Math.max(remainingMs - reserveMs(time, msPerCall * waits.callsBehind(reserved)), remainingMs / 4);
  const deadline = new Deadline(deps.runtime, { signal: time.options.signal, timeoutMs: Math.min(dueInMs, mostMs) });
  const ahead = await during(
    'lock',
    waits.joinBehind(reserved, deadline, (signal) => awaitEnd(reserved, deps, signal)),
  );
  time.throwIfCancelled();
  const timeout = () => reservedFor(reserved.key, time.spentMs, reserved.holder);
  if (deadline.spentMs > time.limitMs / 4) time.heldUpBy(timeout);
  if (time.isTooLateToAsk || (ahead === undefined && mostMs < dueInMs)) throw time.named(timeout());
  if (ahead !== undefined && !mayHaveLocks) await resumeInTurn(ahead, deps, time);
  return ahead === undefined || time.remainingMs < reserveMs(time) / 2 || undefined;
}

/** Also resolves if the leader cannot be asked, since the writers' own requests then find out more. */
async function awaitEnd(
  { reservation, key }: ReservedKey,
  deps: ClientDependencies,
  signal: AbortSignal,
): Promise<void> {
  const { kvAwaitUnlock } = flotillapb.Transactions;
  const build = (context: kvrpcpb.Context) =>
    kvrpcpb.AwaitUnlockRequest.create({ context, key, claim: reservation, waitMs: deps.maxWaitMs });
  while (true) {
    const answer = await deps.requests.single('await claim', key, kvAwaitUnlock, build, { signal }).catch(() => {});
    if (answer?.isClaimed !== true) return;
  }
}
