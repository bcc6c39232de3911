import { fenceKey } from '@flotilla/region';
import { TransactionError } from './transaction-error.ts';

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
}

/** @throws {TransactionError} with code `invalidArgument` for what is neither a lock nor a leadership. */
export function fenceOf(holder: FenceHolder): Fence {
  const { election, fencingToken: token, key } = (holder ?? {}) as Record<string, unknown>;
  const name = election ?? key;
  if (typeof name === 'string' && typeof token === 'bigint' && token >= 0n) {
    return { key: fenceKey(name), raise: (stored) => raisedToken(name, token, stored) };
  }
  throw new TransactionError('invalidArgument', 'fence: expected a lock or a leadership; was an await forgotten?');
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
