/** Bytes that do not follow LevelDB's formats. */
export class FormatError extends Error {
  override readonly name = 'FormatError';
}

/** Bytes that LevelDB appends to a key in its files: seven of a sequence number, and one that tells a put from a delete. */
export const keyTagBytes = 8;

/** Reads LevelDB's encodings one after another. Every method throws a {@link FormatError} at the end of the bytes. */
export class ByteReader {
  position: number;
  readonly #bytes: Buffer;
  readonly #end: number;

  constructor(bytes: Buffer, position = 0, end = bytes.length) {
    this.#bytes = bytes;
    this.position = position;
    this.#end = end;
  }

  get isAtEnd(): boolean {
    return this.position >= this.#end;
  }

  /** Seven bits a byte, the lowest first; the high bit says that another byte follows. */
  varint(): number {
    let value = 0;
    for (let scale = 1; scale <= 2 ** 63 && !this.isAtEnd; scale *= 128) {
      const byte = this.#bytes[this.position++] as number;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
    throw new FormatError('a number does not end');
  }

  /** The next bytes, as a view. */
  bytes(length: number): Buffer {
    this.skip(length);
    return this.#bytes.subarray(this.position - length, this.position);
  }

  skip(length: number): void {
    if (this.position + length > this.#end) throw new FormatError('a field is longer than its record');
    this.position += length;
  }
}
