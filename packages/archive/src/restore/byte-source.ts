import type { FileHandle } from 'node:fs/promises';

const chunkBytes = 256 * 1024;

/** Cuts a stream of chunks into pieces of the lengths that its reader asks for. */
export class ByteSource {
  readonly #chunks: AsyncIterator<Uint8Array>;
  #rest: Uint8Array = new Uint8Array(0);

  constructor(chunks: AsyncIterable<Uint8Array>) {
    this.#chunks = chunks[Symbol.asyncIterator]();
  }

  /** The next `length` bytes, and fewer only at the end. */
  async read(length: number): Promise<Buffer> {
    const parts = [this.#rest];
    for (let bytes = this.#rest.length; bytes < length;) {
      const { done, value } = await this.#chunks.next();
      if (done === true) break;
      parts.push(value);
      bytes += value.length;
    }
    const all =
      parts.length === 1
        ? Buffer.from(this.#rest.buffer, this.#rest.byteOffset, this.#rest.length)
        : Buffer.concat(parts);
    this.#rest = all.subarray(length);
    return all.subarray(0, length);
  }
}

/** The bytes of a file from its beginning, or those of a pipe as they come. */
export async function* chunksOf(file: FileHandle, isPipe: boolean): AsyncGenerator<Uint8Array> {
  for (let position = 0; ;) {
    const { buffer, bytesRead } = await file.read(
      Buffer.allocUnsafe(chunkBytes),
      0,
      chunkBytes,
      isPipe ? null : position,
    );
    if (bytesRead === 0) return;
    position += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
}
