import { compareKeys, keyText } from '@flotilla/region';
import type { TransactionConfig } from '../input/config.ts';
import type { BytePair } from './byte-pair.ts';
import { type KeyTable, type Slot, tooManyWrites } from './key-table.ts';
import { type KeyPatch, type PatchedKey, patchedValue } from './patched-key.ts';
import { readInParts } from './read-in-parts.ts';
import type { ReadRange } from './reserved-keys.ts';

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
 * Invariant: a key whose newest value is patched has no other write than its preview, and no preview is committed.
 */
export class PatchBuffer {
  /** The number of keys whose newest values are patched. */
  size = 0;
  /** The patches that a put or a deletion has followed. They change nothing, but may still be refused. */
  readonly overwritten: PatchedKey[] = [];
  /** The keys whose write or preview lacks a patch. */
  readonly #behind = new Set<PatchedKey>();
  readonly #table: KeyTable;
  readonly #limits: TransactionConfig;
  #previews = 0;
  #followingWrites = 0;
  #bytes = 0;

  constructor(table: KeyTable, limits: TransactionConfig) {
    this.#table = table;
    this.#limits = limits;
  }

  get isEmpty(): boolean {
    return this.size + this.overwritten.length === 0;
  }

  /** The keys whose newest values are patched. */
  keys(): PatchedKey[] {
    if (this.size === 0) return [];
    return this.#table.listed(hasPatches).map(({ patches }) => patches as PatchedKey);
  }

  /** The patches of the newest value of the key with this `keyText`. */
  of(name: string): PatchedKey | undefined {
    const slot = this.#table.find(name);
    return slot !== undefined && hasPatches(slot) ? slot.patches : undefined;
  }

  /** Whether a leader could apply all patches. */
  get areSendable(): boolean {
    return this.#bytes <= maxSentBytes && this.keys().every(({ patches }) => patches.every(({ encoded }) => encoded));
  }

  /** @throws {TransactionError} with code `transactionTooLarge`; the patch is left out then. */
  add(key: Uint8Array, patch: KeyPatch): void {
    const { maxTransactionBytes, maxTransactionKeys } = this.#limits;
    const slot = this.#table.list(keyText(key));
    const isNew = slot.patches === undefined && slot.write === undefined;
    const bytes = this.#bytes + (isNew ? key.length : 0) + bytesOf(patch);
    const keys = this.size + this.#table.size - this.#previews;
    if ((isNew && keys >= maxTransactionKeys) || bytes > maxTransactionBytes) throw tooManyWrites(this.#limits);
    this.#bytes = bytes;
    if (isNew) this.size += 1;
    else if (slot.patches === undefined) this.#followingWrites += 1;
    slot.isPatched ||= isNew;
    slot.patches ??= { key, name: slot.name, patches: [], followsWrite: !isNew, previewed: 0 };
    slot.patches.patches.push(patch);
    this.#behind.add(slot.patches);
  }

  /** Takes in that the caller has put or deleted a key. */
  noteWritten(slot: Slot): void {
    slot.isPatched = false;
    if (!hasPatches(slot)) return;
    const patched = slot.patches as PatchedKey;
    this.#remove(patched);
    this.overwritten.push(patched);
  }

  /** Whether patches are yet to be applied to the put or deletion of this key, or of any key. */
  followWrite(key?: Uint8Array): boolean {
    if (this.#followingWrites === 0) return false;
    return key === undefined || this.#table.find(keyText(key))?.patches?.followsWrite === true;
  }

  /** Applies the patches that follow the put or deletion of this key, or of any key. @throws {TransactionError} if one is refused. */
  async applyToWrites(key?: Uint8Array): Promise<void> {
    for (const patched of key === undefined ? this.#behind : this.behind([key])) {
      if (!patched.followsWrite) continue;
      const { name } = patched;
      this.#table.set(patched.key, await patchedValue(this.#table.writeOf(name)?.value, patched, true), name);
      this.#remove(patched);
      for (const patch of patched.patches) this.#bytes -= bytesOf(patch);
    }
  }

  /** Those of some keys, or of a range, which a read would find without one of their patches. */
  behind(of: KeysOrRange): PatchedKey[] {
    if (!('start' in of)) {
      const patched = of.flatMap((key) => this.#table.find(keyText(key))?.patches ?? []);
      return [...new Set(patched.filter((one) => this.#behind.has(one)))];
    }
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
      const { followsWrite, key, name, patches, previewed } = patched;
      if (followsWrite) {
        await this.applyToWrites(key);
        continue;
      }
      // The bounds hold for the newest value, which the snapshot may lack.
      this.#table.set(key, await patchedValue(pair?.value, patched, false, previewed), name);
      if (previewed === 0) this.#previews += 1;
      patched.previewed = patches.length;
      this.#behind.delete(patched);
      patched.readAfter = (patched.readAfter ?? new Set()).add(patches.length);
    }
  }

  dropPreviews(): void {
    for (const patched of this.#previews === 0 ? [] : this.keys()) {
      this.#table.forget(patched.name);
      this.#behind.add(patched);
      patched.previewed = 0;
    }
    this.#previews = 0;
  }

  /** Takes in that the commit has turned all patches into writes. */
  clear(): void {
    for (const patched of this.keys()) this.#remove(patched);
  }

  #remove(patched: PatchedKey): void {
    this.#table.list(patched.name).patches = undefined;
    this.#behind.delete(patched);
    if (patched.followsWrite) this.#followingWrites -= 1;
    else this.size -= 1;
    if (patched.previewed > 0) this.#previews -= 1;
  }
}

/** Whether the commit has to patch a key's newest value. The slot's write is then at most a preview. */
export function hasPatches({ patches }: Slot): boolean {
  return patches?.followsWrite === false;
}

function bytesOf({ encoded }: KeyPatch): number {
  return encoded?.length ?? assumedPatchBytes;
}
