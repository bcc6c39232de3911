import { type CallOptions, during } from '@flotilla/client';
import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import { boundedClient, clientText, Deadline } from '@flotilla/runtime';
import { isShortlyBefore } from '@flotilla/txn-format';
import { admit } from '../client/admit.ts';
import type { ClientDependencies } from '../client/client-dependencies.ts';
import type { Locks } from '../client/lock-resolver.ts';
import { type TransactionError, toTransactionError } from '../input/transaction-error.ts';
import { CallTime } from '../time/call-time.ts';
import { deadlockAt, lockedBy } from './contention-errors.ts';

/** A chain of waits that is longer is followed no further now; whoever is last in it asks again. */
const maxChainLength = 64;

/** Most locks are those of a commit under way, and gone within this time. Waiting for that is cheaper than asking for its status. */
const briefMs = 50;

/** After this time the calls of a shared wait look at their key again, since the lock may have gone while its holder could not be asked. */
const sharedWaitMs = 10_000;

/** More calls that one lock has gathered are a burst, however slowly they came, and pass admission again. */
const mostResumedAtOnce = 64;

const { Transactions } = flotillapb;

/** The transaction that meets others' locks. */
export interface WaitingTransaction {
  readonly start: bigint;
  /** `undefined` while it has locked nothing: then nobody can wait for it. */
  readonly primary: Uint8Array | undefined;
}

/** Waits until a lock goes, or a little while; tells whether to look at the key again, or at the lock's transaction. */
export async function awaitUnlock(
  lock: kvrpcpb.LockInfo,
  deps: ClientDependencies,
  time: CallTime,
  mostMs = deps.maxWaitMs,
): Promise<boolean> {
  const { key, lockVersion } = lock;
  const waitMs = Math.ceil(Math.min(mostMs, time.waitLeftMs));
  if (waitMs === 0) return false;
  const build = (context: kvrpcpb.Context) => {
    return kvrpcpb.AwaitUnlockRequest.create({ context, key, lockVersion, waitMs });
  };
  const { clock } = deps.runtime;
  const beganMs = clock.monotonicMs();
  // Whether or not it was told, the caller looks again.
  await deps.requests.single('await unlock', key, Transactions.kvAwaitUnlock, build, time.options).catch(() => {});
  time.throwIfCancelled();
  // The store's timer may fire up to a millisecond early.
  return clock.monotonicMs() - beganMs < waitMs - 1;
}

/**
 * Makes way for a writer: ends the locks of a transaction that has ended, and waits for one that goes on.
 *
 * @throws {TransactionError} with code `lockTimeout` when the time to wait is over, `deadlock` when the holder, or one
 * that it waits for, waits for this transaction.
 */
export function yieldTo(
  locks: Locks,
  waiter: WaitingTransaction,
  deps: ClientDependencies,
  time: CallTime,
): Promise<void> {
  // A transaction that holds locks waits by itself, since it has to look for a deadlock.
  const mayShare = waiter.primary === undefined && locks.length === 1 && time.waitLeftMs > 0;
  return asLockWait(locks[0], deps, time, (mayShare ? makeWayTogether : makeWay)(locks, waiter, deps, time));
}

/** Makes a wait for a lock the reason of a timeout, and ends the call if the wait leaves no time for its next request. */
export async function asLockWait(
  lock: kvrpcpb.LockInfo,
  deps: ClientDependencies,
  time: CallTime,
  wait: Promise<void>,
): Promise<void> {
  await during('lock', wait).finally(() => time.heldUpBy(() => lockTimeout(lock, deps, time)));
  if (time.isTooLateToAsk) throw lockTimeout(lock, deps, time);
}

/** As `makeWay`, in one wait with the client's other calls that the lock keeps out. */
async function makeWayTogether(
  locks: Locks,
  waiter: WaitingTransaction,
  deps: ClientDependencies,
  time: CallTime,
): Promise<void> {
  const deadline = new Deadline(deps.runtime, { signal: time.options.signal, timeoutMs: time.waitLeftMs });
  const begin = (signal: AbortSignal) => {
    const shared = new CallTime(deps, { signal, timeoutMs: sharedWaitMs });
    return makeWay(locks, { start: waiter.start, primary: undefined }, deps, shared).catch((error: unknown) => {
      const { code } = toTransactionError(error);
      if (code !== 'lockTimeout' && code !== 'unavailable') throw error;
    });
  };
  const ahead = await deps.resolver.waits.join(locks[0], deadline, begin);
  time.throwIfCancelled();
  if (time.isTooLateToAsk) return;
  // A short wait may have ended before the shared one has asked whether the holder lives.
  if (ahead === undefined) return makeWay(locks, waiter, deps, time);
  await resumeInTurn(ahead, deps, time);
}

/** Lets a call without locks go on after a shared wait, in which `ahead` calls were before it. */
export async function resumeInTurn(ahead: number, deps: ClientDependencies, time: CallTime): Promise<void> {
  if (ahead < mostResumedAtOnce) return;
  await admit(deps, { signal: time.options.signal, timeoutMs: time.remainingMs }, 1, async () => {}, {
    line: 'writes',
  });
}

async function makeWay(
  locks: Locks,
  waiter: WaitingTransaction,
  deps: ClientDependencies,
  time: CallTime,
): Promise<void> {
  const [lock] = locks;
  const { primary, start } = waiter;
  const { key, lockVersion: other } = lock;
  const holder = { startVersion: other, primaryLock: lock.primaryLock };
  let isNoted = false;
  // Who closes a circle is refused at once. One that is closed later is for the other to open, and only looked at twice.
  let isOurs = true;
  const isInCircle = async (): Promise<boolean> => {
    if (primary === undefined) return false;
    isNoted = true;
    await noteWait({ start, primary }, holder, deps, time.options);
    return waitsFor(holder, start, deps, time);
  };
  try {
    const mayGoSoon = (other >= start || isShortlyBefore(other, start)) && !deps.resolver.hasEnded(other);
    if (mayGoSoon && time.meetsFirst(other) && !(await isInCircle())) {
      if (await awaitUnlock(lock, deps, time, Math.min(briefMs, deps.maxWaitMs))) return;
      isOurs = false;
    }
    do {
      time.throwIfCancelled();
      const fate = await deps.resolver.fateOf(lock, 0n, time);
      if (fate.type !== 'alive') return await deps.resolver.resolve(locks, fate, time);
      if (time.waitLeftMs === 0) throw lockTimeout(lock, deps, time);
      const isCircle = await isInCircle();
      if (isCircle && isOurs) throw deadlockAt(key, other);
      isOurs = isCircle;
    } while (!(await awaitUnlock(lock, deps, time)));
  } finally {
    // A wait that stays noted would look like a deadlock, so the request may outlast the call.
    const options = { timeoutMs: deps.config.requestTimeoutMs };
    const endWait = () => noteWait({ start, primary: primary as Uint8Array }, nobody, deps, options);
    if (isNoted) await time.waitFor('a store', endWait).catch(() => {});
  }
}

/** The error of a call that has waited for a lock as long as it may. */
export function lockTimeout(lock: kvrpcpb.LockInfo, deps: ClientDependencies, time: CallTime): TransactionError {
  const { key, lockVersion: other } = lock;
  const who = deps.isOwn(other) ? 'another transaction of this client, which goes on' : 'a transaction that goes on';
  return time.named(lockedBy(who, key, other, time.spentMs, holderText(other, deps)));
}

/** The transaction's id, as operators know it, and its client and age as far as they have been learned. */
function holderText(start: bigint, { resolver, runtime }: ClientDependencies): string {
  const { beganMs, client } = resolver.holderOf(start) ?? {};
  const named = `transaction ${start}${client === undefined ? '' : ` of ${clientText(boundedClient(client))}`}`;
  if (beganMs === undefined) return named;
  const seconds = (runtime.clock.monotonicMs() - beganMs) / 1_000;
  return `${named}, which began ${seconds.toFixed(seconds < 10 ? 1 : 0)} s ago`;
}

/** Whether a transaction waits for another, over any number of others. */
async function waitsFor(
  from: kvrpcpb.TxnName,
  start: bigint,
  deps: ClientDependencies,
  time: CallTime,
): Promise<boolean> {
  let current: kvrpcpb.TxnName | undefined = from;
  for (let length = 0; current !== undefined && length < maxChainLength; length += 1) {
    if (current.startVersion === start) return true;
    const waiter: kvrpcpb.TxnName = current;
    const build = (context: kvrpcpb.Context) => kvrpcpb.TxnWaitRequest.create({ context, waiter });
    const { kvTxnWait } = Transactions;
    current = (await deps.requests.single('txn wait', waiter.primaryLock, kvTxnWait, build, time.options)).holder;
  }
  return false;
}

async function noteWait(
  { primary, start }: { readonly start: bigint; readonly primary: Uint8Array },
  holder: kvrpcpb.TxnName,
  deps: ClientDependencies,
  options: CallOptions,
): Promise<void> {
  const waiter = { startVersion: start, primaryLock: primary };
  const build = (context: kvrpcpb.Context) => kvrpcpb.TxnWaitRequest.create({ context, waiter, holder });
  await deps.requests.single('txn wait', primary, Transactions.kvTxnWait, build, options);
}

const nobody: kvrpcpb.TxnName = kvrpcpb.TxnName.create();
