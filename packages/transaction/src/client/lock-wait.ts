import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import type { ClientParts } from './client-parts.ts';
import type { Patience } from './patience.ts';
import { TransactionError } from './transaction-error.ts';

/** A chain of waits that is longer is followed no further now; whoever is last in it asks again. */
const maxChainLength = 64;

const { Transactions } = flotillapb;

/** The transaction that meets others' locks. */
export interface WaitingTransaction {
  readonly start: bigint;
  /** `undefined` while it has locked nothing: then nobody can wait for it. */
  readonly primary: Uint8Array | undefined;
}

/** Waits until a lock goes, or a little while; tells whether to look at the key again, or at the lock's transaction. */
export async function awaitUnlock(lock: kvrpcpb.LockInfo, parts: ClientParts, patience: Patience): Promise<boolean> {
  const { key, lockVersion } = lock;
  const waitMs = Math.ceil(Math.min(parts.maxWaitMs, patience.remainingMs));
  if (waitMs === 0) return false;
  const build = (context: kvrpcpb.Context) => {
    return kvrpcpb.AwaitUnlockRequest.create({ context, key, lockVersion, waitMs });
  };
  const { clock } = parts.runtime;
  const beganMs = clock.monotonicMs();
  // Whether or not it was told, the caller looks again.
  await parts.requests.single('await unlock', key, Transactions.kvAwaitUnlock, build, patience.options).catch(() => {});
  patience.check();
  return clock.monotonicMs() - beganMs < waitMs;
}

/**
 * Makes way for a writer: ends the lock of a transaction that has ended, and waits for one that goes on.
 *
 * @throws {TransactionError} with code `lockTimeout` when the time to wait is over, `deadlock` when the holder, or one
 * that it waits for, waits for this transaction.
 */
export async function yieldTo(
  lock: kvrpcpb.LockInfo,
  waiter: WaitingTransaction,
  parts: ClientParts,
  patience: Patience,
): Promise<void> {
  const { primary, start } = waiter;
  const { key, lockVersion: other } = lock;
  const holder = { startVersion: other, primaryLock: lock.primaryLock };
  let isNoted = false;
  // Who closes a circle is refused at once. One that is closed later is for the other to open, and only looked at twice.
  let isOurs = true;
  try {
    do {
      patience.check();
      const fate = await parts.resolver.fateOf(lock, 0n, patience.options);
      if (fate.type !== 'alive') return await parts.resolver.resolve(lock, fate, patience.options);
      if (patience.remainingMs <= 0) {
        const waitedMs = patience.spentMs;
        const who = parts.isOwn(other)
          ? 'another transaction of this client, which goes on (was one begun inside the closure of the other?)'
          : 'a transaction that goes on';
        const text = `a key is locked by ${who}; waited for ${Math.round(waitedMs)} ms`;
        throw new TransactionError('lockTimeout', text, { key, other, waitedMs });
      }
      if (primary === undefined) continue;
      isNoted = true;
      await noteWait({ start, primary }, holder, parts, patience);
      const isCircle = await waitsFor(holder, start, parts, patience);
      if (isCircle && isOurs) {
        throw new TransactionError('deadlock', 'transactions wait for each other in a circle', { key, other });
      }
      isOurs = isCircle;
    } while (!(await awaitUnlock(lock, parts, patience)));
  } finally {
    if (isNoted) await noteWait({ start, primary: primary as Uint8Array }, nobody, parts, patience).catch(() => {});
  }
}

/** Whether a transaction waits for another, over any number of others. */
async function waitsFor(
  from: kvrpcpb.TxnName,
  start: bigint,
  parts: ClientParts,
  patience: Patience,
): Promise<boolean> {
  let current: kvrpcpb.TxnName | undefined = from;
  for (let length = 0; current !== undefined && length < maxChainLength; length += 1) {
    if (current.startVersion === start) return true;
    const waiter: kvrpcpb.TxnName = current;
    const build = (context: kvrpcpb.Context) => kvrpcpb.TxnWaitRequest.create({ context, waiter });
    const { kvTxnWait } = Transactions;
    current = (await parts.requests.single('txn wait', waiter.primaryLock, kvTxnWait, build, patience.options)).holder;
  }
  return false;
}

async function noteWait(
  { primary, start }: { readonly start: bigint; readonly primary: Uint8Array },
  holder: kvrpcpb.TxnName,
  parts: ClientParts,
  patience: Patience,
): Promise<void> {
  const waiter = { startVersion: start, primaryLock: primary };
  const build = (context: kvrpcpb.Context) => kvrpcpb.TxnWaitRequest.create({ context, waiter, holder });
  await parts.requests.single('txn wait', primary, Transactions.kvTxnWait, build, patience.options);
}

const nobody: kvrpcpb.TxnName = kvrpcpb.TxnName.create();
