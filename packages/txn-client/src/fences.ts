import { fenceKey } from '@flotilla/region';
import { TransactionError } from './transaction-error.ts';

/** A lock or a leadership of `flotilla/coordination`. */
export type FenceHolder = { readonly fencingToken: bigint } & (
  | { readonly key: string }
  | { readonly election: string }
);

/** The claim of a transaction to act for the holder of a lock. */
export interface Fence {
  readonly name: string;
  readonly key: Uint8Array;
  readonly token: bigint;
}

/** @throws {TransactionError} with code `invalidArgument` for what is neither a lock nor a leadership. */
export function fenceOf(holder: FenceHolder): Fence {
  const { election, fencingToken: token, key } = (holder ?? {}) as Record<string, unknown>;
  const name = election ?? key;
  if (typeof name === 'string' && typeof token === 'bigint' && token >= 0n) return { name, key: fenceKey(name), token };
  throw new TransactionError('invalidArgument', 'fence: expected a lock or a leadership; was an await forgotten?');
}

/**
 * The value to which a transaction has to raise the fence; `undefined` if the fence has the holder's token already.
 *
 * @throws {TransactionError} with code `fenced` if a later holder has raised it.
 */
export function raisedFence({ name, token }: Fence, stored: Uint8Array | undefined): Uint8Array | undefined {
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
