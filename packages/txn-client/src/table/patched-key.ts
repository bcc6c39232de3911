// The patches of one key, and the value that they make. A value is decoded and encoded once for a series of patches, so that their time is linear.
import type { kvrpcpb } from '@flotilla/protocol';
import type { TransactionError } from '../input/transaction-error.ts';

/** A change of a key that does not depend on what the transaction has read. */
export interface KeyPatch {
  /** The patch as a leader takes it; `undefined` if only this client can apply it. */
  readonly encoded: Uint8Array | undefined;
  /** Whether a later patch of the key reads, checks and stores values as this one does. */
  isLike(later: KeyPatch): boolean;
  /** Makes the stored value after this patch and some `later` ones that are like it. @throws {TransactionError} if one is refused. */
  apply(
    present: Uint8Array | undefined,
    checksBounds: boolean,
    later?: readonly KeyPatch[],
  ): Uint8Array | Promise<Uint8Array>;
  /** The error for a leader's refusal. */
  errorOf(refusal: kvrpcpb.PatchRefusal): TransactionError;
}

/** The patches of one key, in their order. */
export interface PatchedKey {
  readonly key: Uint8Array;
  /** The key's `keyText`. */
  readonly name: string;
  readonly patches: KeyPatch[];
  /** Whether they are applied to the transaction's own put or deletion, and not to the key's newest value. */
  readonly followsWrite: boolean;
  /** How many of them the key's preview has; 0 without a preview. */
  previewed: number;
  /** The numbers of patches after which the transaction has read the key. */
  readAfter?: Set<number>;
}

/** A schema may fill in a field to which the next patch adds. So it sees the results of a key's first patches one by one. */
const singlyChecked = 16;

/** A stored value after a key's patches from the position `from` on. @throws {TransactionError} if one is refused. */
export async function patchedValue(
  present: Uint8Array | undefined,
  { patches, readAfter }: PatchedKey,
  checksBounds: boolean,
  from = 0,
): Promise<Uint8Array | undefined> {
  let value = present;
  for (let at = from; at < patches.length;) {
    const first = patches[at] as KeyPatch;
    // The commit has to run a schema on the same results as the transaction's reads have.
    const isChecked = (count: number) =>
      first.encoded === undefined && (count <= singlyChecked || readAfter?.has(count));
    let end = at + 1;
    while (end < patches.length && !isChecked(end) && first.isLike(patches[end] as KeyPatch)) end += 1;
    value = await first.apply(value, checksBounds, patches.slice(at + 1, end));
    at = end;
  }
  return value;
}
