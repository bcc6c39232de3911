import { compareKeys, keyText } from '@flotilla/region';
import { packPatches } from '@flotilla/txn-format';
import type { BytePair } from './byte-pair.ts';
import type { TransactionConfig } from './config.ts';
import { type KeyPatch, type PatchedKey, patchedValue } from './patched-key.ts';
import { readInParts } from './read-in-parts.ts';
import type { ReadRange } from './reserved-keys.ts';
import { tooManyWrites, type WriteBuffer } from './write-buffer.ts';

/** The keys that a read is about. */
export type KeysOrRange = readonly Uint8Array[] | ReadRange;

/** A request has no more bytes of patches, since a leader would not apply them. */
const maxSentBytes = 256 * 1024;
/** What a patch counts that has no encoded form. */
const assumedPatchBytes = 64;

/**
 * The patches of a transaction before its commit.
 *
 * For the transaction's own reads, a patched key may have a preview among the writes: its value in the snapshot, with the patches applied.
 * The patches that follow a put or a deletion are applied to that write, once the key is read, written again or committed.
 *
 * Invariant: a key of `byKey` has no other write than its preview, and no preview is committed.
 */
export class PatchBuffer {
  /** The keys whose newest values are patched, by their `keyText`. */
  readonly byKey = new Map<string, PatchedKey>();
  /** The patches that a put or a deletion has followed. They change nothing, but may still be refused. */
  readonly overwritten: PatchedKey[] = [];
  /** The patches that are yet to be applied to the transaction's own writes. */
  readonly #ofWrites = new Map<string, PatchedKey>();
  /** For each key with a preview, how many of its patches that has. */
  readonly #previewed = new Map<string, number>();
  /** The keys whose write or preview lacks a patch. */
  readonly #behind = new Map<string, PatchedKey>();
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

  /** Whether a key has a put or a deletion, so that its patches do not need the stored value. */
  isWritten(name: string): boolean {
    return this.#writes.byKey.has(name) && !this.byKey.has(name);
  }

  /** @throws {TransactionError} with code `transactionTooLarge`; the patch is left out then. */
  add(key: Uint8Array, name: string, patch: KeyPatch): void {
    const { maxTransactionBytes, maxTransactionKeys } = this.#limits;
    const isNew = !this.byKey.has(name) && !this.#writes.byKey.has(name);
    const bytes = this.#bytes + (isNew ? key.length : 0) + bytesOf(patch);
    const keys = this.byKey.size + this.#writes.size - this.#previewed.size;
    if ((isNew && keys >= maxTransactionKeys) || bytes > maxTransactionBytes) throw tooManyWrites(this.#limits);
    this.#bytes = bytes;
    const list = this.isWritten(name) ? this.#ofWrites : this.byKey;
    const patched = list.getOrInsertComputed(name, () => ({ key, name, patches: [] }));
    patched.patches.push(patch);
    this.#behind.set(name, patched);
  }

  /** Takes in that a key was put or deleted. */
  noteWritten(key: Uint8Array): void {
    const patched = this.byKey.get(keyText(key));
    if (patched === undefined) return;
    for (const keys of [this.byKey, this.#previewed, this.#behind]) keys.delete(patched.name);
    this.overwritten.push(patched);
  }

  /** Whether a key's write is only a preview. */
  isPreview(key: Uint8Array): boolean {
    return this.#previewed.has(keyText(key));
  }

  /** Whether patches are yet to be applied to the put or deletion of this key, or of any key. */
  followWrite(key?: Uint8Array): boolean {
    return this.#ofWrites.size > 0 && (key === undefined || this.#ofWrites.has(keyText(key)));
  }

  /** Applies the patches that follow the put or deletion of this key, or of any key. @throws {TransactionError} if one is refused. */
  async applyToWrites(key?: Uint8Array): Promise<void> {
    for (const name of key === undefined ? this.#ofWrites.keys() : [keyText(key)]) {
      const patched = this.#ofWrites.get(name);
      if (patched === undefined) continue;
      this.#writes.set(patched.key, await patchedValue(this.#writes.byKey.get(name)?.value, patched, true), name);
      this.#ofWrites.delete(name);
      this.#behind.delete(name);
      for (const patch of patched.patches) this.#bytes -= bytesOf(patch);
    }
  }

  /** Those of some keys, or of a range, which a read would find without one of their patches. */
  behind(of: KeysOrRange): PatchedKey[] {
    if (!('start' in of)) return [...new Set(of.flatMap((key) => this.#behind.get(keyText(key)) ?? []))];
    const { end, start } = of;
    const isWithin = ({ key }: PatchedKey) =>
      compareKeys(start, key) <= 0 && (end === undefined || compareKeys(key, end) < 0);
    return this.#behind.values().filter(isWithin).toArray();
  }

  /** Brings the writes and previews of such keys up to date. `read` gives what the transaction reads without that. */
  async catchUp(
    of: KeysOrRange,
    read: (keys: readonly Uint8Array[]) => Promise<readonly (BytePair | undefined)[]>,
  ): Promise<void> {
    for await (const [patched, pair] of readInParts(this.behind(of), read)) {
      const { key, name, patches } = patched;
      if (this.#ofWrites.has(name)) {
        await this.applyToWrites(key);
        continue;
      }
      // The bounds hold for the newest value, which the snapshot may lack.
      this.#writes.set(key, await patchedValue(pair?.value, patched, false, this.#previewed.get(name)), name);
      this.#previewed.set(name, patches.length);
      this.#behind.delete(name);
      patched.readAfter = (patched.readAfter ?? new Set()).add(patches.length);
    }
  }

  dropPreviews(): void {
    for (const name of this.#previewed.keys()) {
      this.#writes.forget(name);
      this.#behind.set(name, this.byKey.get(name) as PatchedKey);
    }
    this.#previewed.clear();
  }

  /** Takes in that the commit has turned all patches into writes. */
  clear(): void {
    this.byKey.clear();
    this.#behind.clear();
  }

  /** The value of a patched key's mutation. */
  encodedFor(name: string): Uint8Array {
    const { patches } = this.byKey.get(name) as PatchedKey;
    return packPatches(patches.map(({ encoded }) => encoded as Uint8Array));
  }
}

function bytesOf({ encoded }: KeyPatch): number {
  return encoded?.length ?? assumedPatchBytes;
}
