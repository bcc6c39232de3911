// Connections of our own, on the port that serves everybody:
//
//   caller    opening, then frames
//   server    opening, then frames
//   frame     length of the payload (4, big-endian), payload
//
// The opening names the protocol. The caller's first frame is the id of its cluster, as a decimal number. The server's first frame is
// empty when that is right; else it is the reason, and the last one. Then each frame is a message of the protocol. An empty frame
// of the caller asks for an empty one in return: so both know that the other is there. The server also sends empty frames unasked, while
// the caller's question may be stuck behind bytes that have not been read yet.

/** Bytes of a frame before its payload. */
const lengthBytes = 4;

/** The length that stands before a payload. */
export function frameHeader(payloadBytes: number): Buffer {
  const header = Buffer.allocUnsafe(lengthBytes);
  header.writeUInt32BE(payloadBytes);
  return header;
}

/** An empty frame. */
export const emptyFrame: Uint8Array = frameHeader(0);

/** A frame with a payload of text. */
export function textFrame(text: string): Buffer {
  const payload = Buffer.from(text);
  return Buffer.concat([frameHeader(payload.length), payload]);
}

/** Cuts what arrives into frames. */
export class FrameReader {
  /** The longest payload that is taken in. */
  maxBytes: number;
  #chunks: Buffer[] = [];
  #bytes = 0;

  constructor(maxBytes: number) {
    this.maxBytes = maxBytes;
  }

  /** Whether a part of a frame has arrived. */
  get isWithinFrame(): boolean {
    return this.#bytes > 0;
  }

  /**
   * Takes the next bytes and calls `onFrame` with every payload that is complete.
   *
   * @throws {RangeError} for a frame that is too long.
   */
  read(chunk: Buffer, onFrame: (payload: Buffer) => void): void {
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
    while (this.#bytes >= lengthBytes) {
      const length = this.#joined(lengthBytes).readUInt32BE(0);
      if (length > this.maxBytes) throw new RangeError(`a frame of ${length} bytes, the limit is ${this.maxBytes}`);
      const end = lengthBytes + length;
      if (this.#bytes < end) return;
      const joined = this.#joined(end);
      // An empty rest would have the next chunk copied.
      if (joined.length > end) this.#chunks[0] = joined.subarray(end);
      else this.#chunks.shift();
      this.#bytes -= end;
      onFrame(joined.subarray(lengthBytes, end));
    }
  }

  /** The first chunk, which has at least so many bytes; one that has fewer is joined with those behind it, once. */
  #joined(bytes: number): Buffer {
    const [first] = this.#chunks;
    if (first !== undefined && first.length >= bytes) return first;
    const joined = Buffer.concat(this.#chunks);
    this.#chunks = [joined];
    return joined;
  }
}
