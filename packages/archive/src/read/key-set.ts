import { fnv32 } from '@flotilla/runtime';

const chunkBytes = 1024 * 1024;
const lengthBytes = 4;

/** A set of keys outside the heap. A day of changes may have more keys than a `Set` takes, or than fit into the heap as texts. */
export class KeySet {
  /** Each key with its length before it. */
  readonly #chunks: Buffer[] = [];
  #usedBytes = 0;
  /** An open-addressed table, at most half full: where each key lies, counted from 1, and its hash. */
  #addresses = new Float64Array(1_024);
  #hashes = new Int32Array(1_024);
  #size = 0;

  has(key: Uint8Array): boolean {
    return this.#size > 0 && this.#addresses[this.#slotOf(key, hashOf(key))] !== 0;
  }

  /** Returns whether the key is new. */
  add(key: Uint8Array): boolean {
    const hash = hashOf(key);
    const slot = this.#slotOf(key, hash);
    if (this.#addresses[slot] !== 0) return false;
    this.#addresses[slot] = this.#keep(key) + 1;
    this.#hashes[slot] = hash;
    this.#size += 1;
    if (2 * this.#size > this.#addresses.length) this.#grow();
    return true;
  }

  /** The key's slot, or the free one where it belongs. */
  #slotOf(key: Uint8Array, hash: number): number {
    const mask = this.#addresses.length - 1;
    for (let slot = hash & mask; ; slot = (slot + 1) & mask) {
      const address = this.#addresses[slot] as number;
      if (address === 0 || (this.#hashes[slot] === hash && this.#holds(address - 1, key))) return slot;
    }
  }

  #holds(address: number, key: Uint8Array): boolean {
    const chunk = this.#chunks[Math.floor(address / chunkBytes)] as Buffer;
    const at = (address % chunkBytes) + lengthBytes;
    return chunk.compare(key, 0, key.length, at, at + chunk.readUInt32BE(at - lengthBytes)) === 0;
  }

  /** Copies a key, and returns its address. */
  #keep(key: Uint8Array): number {
    const bytes = lengthBytes + key.length;
    if (this.#chunks.length === 0 || this.#usedBytes + bytes > chunkBytes) {
      this.#chunks.push(Buffer.allocUnsafe(Math.max(chunkBytes, bytes)));
      this.#usedBytes = 0;
    }
    const chunk = this.#chunks.at(-1) as Buffer;
    const at = this.#usedBytes;
    chunk.writeUInt32BE(key.length, at);
    chunk.set(key, at + lengthBytes);
    this.#usedBytes += bytes;
    return (this.#chunks.length - 1) * chunkBytes + at;
  }

  #grow(): void {
    const addresses = new Float64Array(2 * this.#addresses.length);
    const hashes = new Int32Array(addresses.length);
    const mask = addresses.length - 1;
    for (let old = 0; old < this.#addresses.length; old += 1) {
      if (this.#addresses[old] === 0) continue;
      let slot = (this.#hashes[old] as number) & mask;
      while (addresses[slot] !== 0) slot = (slot + 1) & mask;
      addresses[slot] = this.#addresses[old] as number;
      hashes[slot] = this.#hashes[old] as number;
    }
    this.#addresses = addresses;
    this.#hashes = hashes;
  }
}

/** The high bits are mixed into the low ones that choose the slot. */
function hashOf(key: Uint8Array): number {
  const hash = fnv32(key);
  return hash ^ (hash >>> 15);
}
