import { copyToBuffer } from './own-bytes.ts';

/**
 * One buffer for the entries of a cache, in which the newest overwrite the oldest, so that the garbage collector has nothing to trace.
 * An entry is known by its position, which counts all bytes that were ever reserved or skipped. No entry has the position 0.
 */
export class ByteRing {
  readonly bytes: Uint8Array;
  readonly #memory: ArrayBuffer;
  /** Entries before this position are gone. */
  #start = 1;
  #end = 1;

  /** `capacity` must be a power of two. */
  constructor(capacity: number) {
    this.#memory = new ArrayBuffer(capacity);
    this.bytes = new Uint8Array(this.#memory);
  }

  get isEmpty(): boolean {
    return this.#start === this.#end;
  }

  /** Whether an entry fits between the newest one and the end of the buffer. */
  fitsBeforeEnd(length: number): boolean {
    return this.offsetOf(this.#end - 1) + length < this.bytes.length;
  }

  /** Makes room for an entry, which must not be longer than the ring, and returns its position. */
  reserve(length: number): number {
    const room = this.bytes.length - this.offsetOf(this.#end);
    const position = length > room ? this.#end + room : this.#end;
    this.#end = position + length;
    this.#start = Math.max(this.#start, this.#end - this.bytes.length);
    return position;
  }

  /** Whether the entry at a position is still whole. */
  has(position: number): boolean {
    return position >= this.#start;
  }

  /** Where a position lies in `bytes`. */
  offsetOf(position: number): number {
    return position & (this.bytes.length - 1);
  }

  /** A copy of an entry, or of a part of one. */
  copy(position: number, length: number): Uint8Array {
    return copyToBuffer(new Uint8Array(this.#memory, this.offsetOf(position), length));
  }

  /** Has the next entry lie at the buffer's beginning. A ring that does so in time never touches the rest, which then takes no memory. */
  rewind(): void {
    const offset = this.offsetOf(this.#end);
    if (offset > 0) this.#end += this.bytes.length - offset;
    this.#start = Math.max(this.#start, this.#end - this.bytes.length);
  }

  clear(): void {
    this.#start = this.#end;
  }
}
