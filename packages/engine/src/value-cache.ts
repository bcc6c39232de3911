import { ByteRing, fnv32 } from '@flotilla/runtime';
import type { Integrity } from './integrity/integrity.ts';
import type { OperationBatch } from './write-batch.ts';

/** An entry is the key's length (2), the value's length (2), the key and the value. */
const headerBytes = 4;
/** For a longer entry, the call into LevelDB costs little beside the bytes. */
const maxEntryBytes = 4096;
const bytesPerSlot = 64;
/** The ring begins this small. V8 counts even untouched memory towards its next full collection, which would slow down each opening. */
const firstRingBytes = 4096;
/** A larger batch empties the cache, because looking up its keys would hold up the thread. */
const maxForgottenKeys = 16_384;

/**
 * The values that single reads have lately found in LevelDB. Even from LevelDB's own cache, a read costs a call into the addon, a new
 * `ArrayBuffer` and a checksum.
 *
 * Entries lie in a ring, and a key's hash names the two slots that may point to its entry. So a write makes no string of its key.
 */
export class ValueCache {
  /** Reads that were answered. */
  hits = 0;
  readonly #integrity: Pick<Integrity, 'damage'>;
  readonly #maxBytes: number;
  #ring: ByteRing;
  /** Positions of entries; 0 in an empty slot. */
  #slots: Float64Array;

  /** `maxBytes` must be a power of two. */
  constructor(maxBytes: number, integrity: Pick<Integrity, 'damage' | 'onDamage'>) {
    this.#integrity = integrity;
    // A damaged range is refused as a whole, and may lose keys without a write.
    integrity.onDamage(() => this.#ring.clear());
    this.#maxBytes = maxBytes;
    this.#ring = new ByteRing(Math.min(firstRingBytes, maxBytes));
    this.#slots = new Float64Array(this.#ring.bytes.length / bytesPerSlot);
  }

  /** A copy of the key's value, if the cache has that. */
  get(key: Uint8Array): Uint8Array | undefined {
    const slot = this.#find(key);
    if (slot < 0 || this.#integrity.damage.length > 0) return undefined;
    const position = this.#slots[slot] as number;
    this.hits += 1;
    return this.#ring.copy(position + headerBytes + key.length, this.#lengthAt(this.#ring.offsetOf(position) + 2));
  }

  /** Keeps a copy of a value. No write to the key may be under way. */
  set(key: Uint8Array, value: Uint8Array): void {
    const bytes = headerBytes + key.length + value.length;
    if (bytes > Math.min(maxEntryBytes, this.#maxBytes) || this.#find(key) >= 0) return;
    if (this.#ring.bytes.length < this.#maxBytes && !this.#ring.fitsBeforeEnd(bytes)) this.#grow();
    const position = this.#ring.reserve(bytes);
    const at = this.#ring.offsetOf(position);
    const ring = this.#ring.bytes;
    ring[at] = key.length >>> 8;
    ring[at + 1] = key.length;
    ring[at + 2] = value.length >>> 8;
    ring[at + 3] = value.length;
    ring.set(key, at + headerBytes);
    ring.set(value, at + headerBytes + key.length);
    const slots = this.#slots;
    const first = this.#slotOf(key);
    const older = (slots[first] as number) <= (slots[first ^ 1] as number) ? first : first ^ 1;
    slots[older] = position;
  }

  /** Has new values take the place of those that were kept first, so that a light load uses only a part of the ring. */
  rewind(): void {
    if (this.#ring.bytes.length === this.#maxBytes) this.#ring.rewind();
  }

  /** Forgets the keys that a batch changes. */
  forget({ count, operations }: OperationBatch): void {
    if (count > maxForgottenKeys) this.#ring.clear();
    if (this.#ring.isEmpty) return;
    for (let position = 0; position < operations.length; position += 2) {
      const slot = this.#find(operations[position] as Uint8Array);
      if (slot >= 0) this.#slots[slot] = 0;
    }
  }

  /** Changes to an empty ring of the full size. */
  #grow(): void {
    this.#ring = new ByteRing(this.#maxBytes);
    this.#slots = new Float64Array(this.#maxBytes / bytesPerSlot);
  }

  /** The slot that points to the key's entry, or -1. */
  #find(key: Uint8Array): number {
    const first = this.#slotOf(key);
    if (this.#holds(first, key)) return first;
    return this.#holds(first ^ 1, key) ? first ^ 1 : -1;
  }

  #holds(slot: number, key: Uint8Array): boolean {
    const position = this.#slots[slot] as number;
    if (!this.#ring.has(position)) return false;
    const ring = this.#ring.bytes;
    const at = this.#ring.offsetOf(position);
    if (this.#lengthAt(at) !== key.length) return false;
    let index = key.length - 1;
    while (index >= 0 && ring[at + headerBytes + index] === key[index]) index -= 1;
    return index < 0;
  }

  #lengthAt(at: number): number {
    return ((this.#ring.bytes[at] as number) << 8) | (this.#ring.bytes[at + 1] as number);
  }

  #slotOf(key: Uint8Array): number {
    const hash = fnv32(key);
    return (hash ^ (hash >>> 15)) & (this.#slots.length - 1);
  }
}
