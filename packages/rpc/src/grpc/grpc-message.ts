/** Bytes before each message of gRPC: whether it is compressed, and its length. */
export const prefixBytes = 5;

/** A message as gRPC sends it; with a greater `length`, the beginning of one. */
export function frameOf(message: Uint8Array, length: number = message.length): Buffer {
  const frame = Buffer.allocUnsafe(prefixBytes + message.length);
  frame[0] = 0;
  frame.writeUInt32BE(length, 1);
  frame.set(message, prefixBytes);
  return frame;
}

/** An invalid frame in a stream of gRPC messages. */
export class FrameError extends Error {
  readonly kind: 'compressed' | 'tooLarge';
  readonly size: number;

  constructor(kind: FrameError['kind'], size: number) {
    super(kind);
    this.name = 'FrameError';
    this.kind = kind;
    this.size = size;
  }
}

const compressed = new WeakSet<Buffer>();

/** Whether a message of a `FrameReader` is compressed. */
export function isCompressed(message: Buffer): boolean {
  return compressed.has(message);
}

/** Puts messages together again from a stream of bytes. */
export class FrameReader {
  readonly #maxBytes: number;
  readonly #highestFlag: number;
  #chunks: Buffer[] = [];
  #length = 0;

  constructor(maxBytes: number, takesCompressed = false) {
    this.#maxBytes = maxBytes;
    this.#highestFlag = takesCompressed ? 1 : 0;
  }

  /** Whether a part of a message has come, and its rest has not. */
  get isWithinMessage(): boolean {
    return this.#length > 0;
  }

  /** Takes in bytes and returns the messages that are whole now. @throws {FrameError} */
  push(chunk: Buffer): Buffer[] {
    this.#chunks.push(chunk);
    this.#length += chunk.length;
    const messages: Buffer[] = [];
    while (this.#length >= prefixBytes) {
      const header = this.#join(prefixBytes);
      const size = header.readUInt32BE(1);
      if ((header[0] as number) > this.#highestFlag) throw new FrameError('compressed', size);
      if (size > this.#maxBytes) throw new FrameError('tooLarge', size);
      if (this.#length < prefixBytes + size) break;
      const whole = this.#join(prefixBytes + size);
      const message = whole.subarray(prefixBytes, prefixBytes + size);
      if (header[0] === 1) compressed.add(message);
      messages.push(message);
      this.#length -= prefixBytes + size;
      this.#chunks = this.#length === 0 ? [] : [whole.subarray(prefixBytes + size), ...this.#chunks.slice(1)];
    }
    return messages;
  }

  /** Joins chunks so that the first one holds at least `length` bytes. */
  #join(length: number): Buffer {
    const [first] = this.#chunks;
    if (first !== undefined && first.length >= length) return first;
    const joined = Buffer.concat(this.#chunks);
    this.#chunks = [joined];
    return joined;
  }
}
