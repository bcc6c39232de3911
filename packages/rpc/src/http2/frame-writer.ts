import type { Socket } from 'node:net';
import { realNextTick } from '@flotilla/runtime';

/** Frames smaller than this are put together before they are written. */
const joinedBytes = 64 * 1024;
/** Data of at least this size go to the socket as they are. Copies of large messages would keep the garbage collector busy. */
export const uncopiedBytes = 4 * 1024;

/** Gathers the frames of one turn of the event loop, and gives them to the socket in as few writes as possible. */
export class FrameWriter {
  /** Set when the socket has refused more. The owner clears it at the socket's `drain`. */
  isFull = false;
  readonly #socket: Socket;
  readonly #onFlushed: () => void;
  #out: Buffer[] = [];
  #outBytes = 0;
  #isFlushDue = false;

  constructor(socket: Socket, onFlushed: () => void) {
    this.#socket = socket;
    this.#onFlushed = onFlushed;
  }

  /** Bytes of frames that the system has not taken yet. */
  get bytes(): number {
    return this.#socket.writableLength + this.#outBytes;
  }

  write(bytes: Buffer): void {
    this.#out.push(bytes);
    this.#outBytes += bytes.length;
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    realNextTick(() => this.flush());
  }

  flush(): void {
    this.#isFlushDue = false;
    const out = this.#out;
    const isCorked = this.#outBytes >= uncopiedBytes;
    this.#out = [];
    this.#outBytes = 0;
    if (out.length === 0 || this.#socket.destroyed || this.#socket.writableEnded) return;
    if (isCorked) this.#socket.cork();
    let start = 0;
    let bytes = 0;
    for (const [position, { length }] of out.entries()) {
      bytes += length;
      const nextLength = out[position + 1]?.length ?? uncopiedBytes;
      if (bytes < joinedBytes && Math.max(length, nextLength) < uncopiedBytes) continue;
      const part = position === start ? (out[start] as Buffer) : Buffer.concat(out.slice(start, position + 1), bytes);
      if (!this.#socket.write(part)) this.isFull = true;
      start = position + 1;
      bytes = 0;
    }
    if (isCorked) this.#socket.uncork();
    this.#onFlushed();
  }
}
