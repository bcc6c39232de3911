import type { kvrpcpb } from '@flotilla/protocol';
import { compareKeys, keyText } from '@flotilla/region';
import { packPatches } from '@flotilla/txn-format/internal';
import type { ReadRange } from './claimed-keys.ts';
import type { TransactionConfig } from './config.ts';
import type { TransactionError } from './transaction-error.ts';
import { tooManyWrites, type WriteBuffer } from './write-buffer.ts';

/** A change of a key that does not depend on what the transaction has read. */
export interface KeyPatch {
  /** The patch as a leader takes it; `undefined` if only this client can apply it. */
  readonly encoded: Uint8Array | undefined;
  /** Makes the key's next stored value. @throws {TransactionError} if the patch is refused. */
  apply(present: Uint8Array | undefined, checksBounds: boolean): Uint8Array | Promise<Uint8Array>;
  /** The error for a leader's refusal. */
  errorOf(refusal: kvrpcpb.PatchRefusal): TransactionError;
}

/** The keys that a read is about. */
export type KeysOrRange = readonly Uint8Array[] | ReadRange;

/** The patches of one key, in their order. */
export interface PatchedKey {
  readonly key: Uint8Array;
  /** The key's `keyText`. */
  readonly name: string;
  readonly patches: KeyPatch[];
  /** How many of them the key's preview has. */
  previewed: number;
}

/** A request has no more bytes of patches, since a leader would not apply them. */
const maxSentBytes = 256 * 1024;

/**
 * The patches of a transaction before its commit.
 *
 * For the transaction's own reads, a patched key may have a preview among the writes: its value in the snapshot, with the patches applied.
 * Invariant: a patched key has no other write, and no preview is committed.
 */
export class PatchBuffer {
  readonly byKey = new Map<string, PatchedKey>();
  /** The patches that a put or a deletion has followed. They change nothing, but may still be refused. */
  readonly overwritten: PatchedKey[] = [];
  readonly #writes: WriteBuffer;
  readonly #limits: TransactionConfig;
  #bytes = 0;

  constructor(writes: WriteBuffer, limits: TransactionConfig) {
    this.#writes = writes;
    this.#limits = limits;
  }

  get isEmpty(): boolean {
    return this.byKey.size + this.overwritten.length === 0;
  }

  /** Whether a leader could apply all patches. */
  get areSendable(): boolean {
    if (this.#bytes > maxSentBytes) return false;
    for (const { patches } of this.byKey.values())
      if (patches.some(({ encoded }) => encoded === undefined)) return false;
    return true;
  }

  /** Whether a key has a put or a deletion, to which a patch is applied at once. */
  isWritten(name: string): boolean {
    return this.#writes.byKey.has(name) && !this.byKey.has(name);
  }

  /** @throws {TransactionError} with code `transactionTooLarge`; the patch is left out then. */
  add(key: Uint8Array, name: string, patch: KeyPatch): void {
    const { maxTransactionBytes, maxTransactionKeys } = this.#limits;
    const earlier = this.byKey.get(name);
    const bytes = this.#bytes + (earlier ? 0 : key.length) + (patch.encoded?.length ?? 0);
    const isFull = earlier === undefined && this.byKey.size + this.#writes.size >= maxTransactionKeys;
    if (isFull || bytes > maxTransactionBytes) throw tooManyWrites(this.#limits);
    this.#bytes = bytes;
    if (earlier === undefined) this.byKey.set(name, { key, name, patches: [patch], previewed: 0 });
    else earlier.patches.push(patch);
  }

  /** Takes in that a key was put or deleted. */
  noteWritten(key: Uint8Array): void {
    const patched = this.byKey.get(keyText(key));
    if (patched === undefined) return;
    this.byKey.delete(patched.name);
    this.overwritten.push(patched);
  }

  /** Whether a key's write is only a preview. */
  isPreview(key: Uint8Array): boolean {
    return (this.byKey.get(keyText(key))?.previewed ?? 0) > 0;
  }

  /** The patched keys among some keys, or in a range, whose previews lack a patch. */
  withoutPreview(of: KeysOrRange): PatchedKey[] {
    const chosen =
      'start' in of
        ? [...this.byKey.values()].filter(
            ({ key }) => compareKeys(of.start, key) <= 0 && (of.end === undefined || compareKeys(key, of.end) < 0),
          )
        : [...new Set(of.flatMap((key) => this.byKey.get(keyText(key)) ?? []))];
    return chosen.filter(({ patches, previewed }) => previewed < patches.length);
  }

  /** Brings a key's preview up to date. `present` is the value that the transaction reads without this. */
  async preview(patched: PatchedKey, present: Uint8Array | undefined): Promise<void> {
    // The bounds hold for the newest value, which the snapshot may lack.
    const value = await patchedValue(present, patched.patches.slice(patched.previewed), false);
    this.#writes.set(patched.key, value, patched.name);
    patched.previewed = patched.patches.length;
  }

  dropPreviews(): void {
    for (const patched of this.byKey.values()) {
      if (patched.previewed > 0) this.#writes.forget(patched.name);
      patched.previewed = 0;
    }
  }

  /** The value of a patched key's mutation. */
  encodedFor(name: string): Uint8Array {
    const { patches } = this.byKey.get(name) as PatchedKey;
    return packPatches(patches.map(({ encoded }) => encoded as Uint8Array));
  }
}

/** A stored value after some patches. @throws {TransactionError} if one is refused. */
export async function patchedValue(
  present: Uint8Array | undefined,
  patches: readonly KeyPatch[],
  checksBounds: boolean,
): Promise<Uint8Array | undefined> {
  let value = present;
  for (const patch of patches) value = await patch.apply(value, checksBounds);
  return value;
}
