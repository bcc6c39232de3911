import { decodeHuffman } from './hpack-text.ts';

/** Headers that cannot be read; those after them on the connection cannot either. */
export class HeaderError extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'HeaderError';
  }
}

/** A text as it stands in a header block. `bytes` is a view into the block. */
export interface HeaderText {
  readonly bytes: Buffer;
  readonly isCompressed: boolean;
}

/** @throws {HeaderError} */
export function textOf({ bytes, isCompressed }: HeaderText): string {
  const text = isCompressed ? decodeHuffman(bytes) : bytes.toString('latin1');
  if (text === undefined) throw new HeaderError('a text in the headers is not compressed as it should be');
  return text;
}

/** Reads numbers and texts as RFC 7541, 5 writes them. Each method throws a {@link HeaderError} where the block ends too early. */
export class BlockReader {
  readonly #block: Buffer;
  #position = 0;

  constructor(block: Buffer) {
    this.#block = block;
  }

  get isAtEnd(): boolean {
    return this.#position >= this.#block.length;
  }

  peek(): number {
    return this.#block[this.#position] as number;
  }

  /** A number that begins in the last `prefix` bits of the next byte. */
  integer(prefix: number): number {
    const most = 2 ** prefix - 1;
    let value = this.#next() & most;
    if (value < most) return value;
    for (let scale = 1; scale <= 2 ** 21; scale *= 128) {
      const byte = this.#next();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
    throw new HeaderError('a number in the headers is too large');
  }

  text(): HeaderText {
    const isCompressed = !this.isAtEnd && this.peek() >= 0x80;
    const length = this.integer(7);
    const start = this.#position;
    this.#position += length;
    if (this.#position > this.#block.length) throw new HeaderError('the headers end within a text');
    return { bytes: this.#block.subarray(start, this.#position), isCompressed };
  }

  #next(): number {
    if (this.isAtEnd) throw new HeaderError('the headers end within a number');
    this.#position += 1;
    return this.#block[this.#position - 1] as number;
  }
}
