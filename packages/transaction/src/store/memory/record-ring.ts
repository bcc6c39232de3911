import { copyToBuffer } from '@flotilla/runtime';

/**
 * The latest records that were added, in one buffer that is overwritten in a circle. A cache that kept the records' own buffers would keep
 * the 8 KiB of Node's pool behind each of them alive.
 */
export class RecordRing {
  readonly #capacity: number;
  #bytes: Buffer | undefined;
  #memory: ArrayBufferLike | undefined;
  /** Bytes that were ever added or skipped. A record's position counts in the same way. */
  #end = 0;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /** Copies a record, which must not be longer than the ring, and returns its position. */
  add(record: Uint8Array): number {
    this.#bytes ??= Buffer.allocUnsafeSlow(this.#capacity);
    this.#memory ??= this.#bytes.buffer;
    const room = this.#capacity - (this.#end % this.#capacity);
    const position = record.length > room ? this.#end + room : this.#end;
    this.#bytes.set(record, position % this.#capacity);
    this.#end = position + record.length;
    return position;
  }

  /** A copy of a record; `undefined` once the record has been overwritten. */
  get(position: number, length: number): Uint8Array | undefined {
    if (this.#memory === undefined || position < this.#end - this.#capacity) return undefined;
    return copyToBuffer(new Uint8Array(this.#memory, position % this.#capacity, length));
  }
}
