import { fenceKey } from '@flotilla/region';
import { hasCode } from '@flotilla/runtime';
import { TransactionError } from '../input/transaction-error.ts';
import type { CallTime } from '../time/call-time.ts';

/** A lock or a leadership of `flotilla/coordination`. */
export type FenceHolder = { readonly fencingToken: bigint } & (
  | { readonly key: string }
  | { readonly election: string }
);

/** The right of a transaction to act for the holder of something. A key says who holds it, and the commit checks that the key is unchanged. */
export interface Fence {
  readonly key: Uint8Array;
  /**
   * The value to which the transaction has to raise the key; `undefined` if the key names the holder already.
   *
   * @throws {TransactionError} with code `fenced` if the key names a later holder.
   */
  raise(stored: Uint8Array | undefined): Uint8Array | undefined;
  /**
   * Checks that the holder still holds, where the key cannot tell that. It is called once the transaction has locked its keys and has its commit
   * timestamp, so whoever holds next finds the transaction's writes.
   *
   * @throws {TransactionError} with code `fenced` if it does not, or `unavailable`.
   */
  readonly confirm?: ((time: CallTime) => Promise<void>) | undefined;
}

/** What a lock or a leadership has beyond its token. A token that was passed to another process lacks it. */
interface Hold {
  guardedTransact(request: {
    readonly compare: readonly never[];
    readonly success: readonly never[];
  }): Promise<unknown>;
}

/** @throws {TransactionError} with code `invalidArgument` for what is neither a lock nor a leadership. */
export function fenceOf(holder: FenceHolder): Fence {
  const { election, fencingToken: token, key } = (holder ?? {}) as Record<string, unknown>;
  const name = election ?? key;
  if (typeof name === 'string' && typeof token === 'bigint' && token >= 0n) {
    const confirm = isHold(holder) ? (time: CallTime) => confirmHold(name, holder, time) : undefined;
    return { key: fenceKey(name), raise: (stored) => raisedToken(name, token, stored), confirm };
  }
  throw new TransactionError(
    'invalidArgument',
    'fence: expected one lock or leadership; was an await forgotten? Fence the locks of acquireAll one by one',
  );
}

function isHold(holder: object): holder is Hold {
  return typeof (holder as Partial<Hold>).guardedTransact === 'function';
}

/** The lock's store is asked, because a holder learns of a revoked lease only at its next renewal. */
function confirmHold(name: string, hold: Hold, time: CallTime): Promise<void> {
  const lock = `the lock ${JSON.stringify(name)}`;
  const refuse = (cause: unknown): never => {
    if (hasCode(cause, 'conflict', 'closed'))
      throw new TransactionError('fenced', `${lock} is not held any more`, { cause });
    if (!hasCode(cause, 'connection', 'timeout', 'outcomeUnknown')) throw cause;
    throw new TransactionError('unavailable', `could not check that ${lock} is still held`, { cause });
  };
  return time.waitFor(`the check of ${lock}`, async () => {
    await hold.guardedTransact({ compare: [], success: [] }).catch(refuse);
  });
}

function raisedToken(name: string, token: bigint, stored: Uint8Array | undefined): Uint8Array | undefined {
  const highest = stored?.length === 8 ? Buffer.from(stored).readBigUInt64BE() : -1n;
  if (highest === token) return undefined;
  if (highest > token) {
    const text = `a later holder of ${JSON.stringify(name)} has committed: its fencing token is ${highest}, and this one is ${token}`;
    throw new TransactionError('fenced', text);
  }
  const value = Buffer.allocUnsafe(8);
  value.writeBigUInt64BE(token);
  return value;
}
