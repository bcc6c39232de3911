import { unpooled } from '@flotilla/runtime';

const [minBlockBytes, maxBlockBytes] = [2 * 1024, 64 * 1024];
const maxSharingBytes = minBlockBytes / 2;

/**
 * Copies the short keys and values of one transaction into blocks that they share. A slice of Buffer's pool would keep other callers' bytes
 * alive, and memory of its own costs each value more than the rest of its way into the write buffer.
 *
 * Invariant: the blocks are at most a few times the most bytes that were live, however often a key is overwritten.
 */
export class KeptBytes {
  #block = new ArrayBuffer(0);
  #used = 0;
  #allocated = 0;

  /** The bytes, or a copy, in memory that no other transaction shares. The transaction now has `liveBytes`. */
  keep(bytes: Uint8Array, liveBytes: number): Uint8Array {
    const { length } = bytes;
    if (length > maxSharingBytes) return unpooled(bytes);
    if (this.#used + length > this.#block.byteLength) {
      if (this.#allocated > 2 * liveBytes) return unpooled(bytes);
      const size = Math.min(Math.max(minBlockBytes, this.#allocated), maxBlockBytes);
      this.#block = new ArrayBuffer(size);
      this.#used = 0;
      this.#allocated += size;
    }
    const copy = Buffer.from(this.#block, this.#used, length);
    copy.set(bytes);
    this.#used += length;
    return copy;
  }
}
