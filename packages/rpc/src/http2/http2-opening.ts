import type { Socket } from 'node:net';
import { decodeHuffman, encodeHuffman } from './hpack-text.ts';

/** The first bytes of every HTTP/2 connection. */
export const http2Preface: Uint8Array = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');

const frameHeaderBytes = 9;
const frameType = { headers: 1, settings: 4, ping: 6 } as const;
const flag = { ack: 0x1, padded: 0x8, priority: 0x20 } as const;
/** A client may send no more than this before the server lets it. */
const mostOpeningBytes = 256 * 1024;
const emptySettings = Buffer.from([0, 0, 0, frameType.settings, 0, 0, 0, 0, 0]);

/** Takes over a connection once its first request has arrived. */
export type ServeHttp2 = (socket: Socket, path: string | undefined) => void;

/** The HTTP/2 connections of a port that have not brought a request yet. */
export class Http2Openings {
  readonly #held = new Set<Socket>();

  /** Holds a connection until its first request is there, then hands it on. */
  open(socket: Socket, serve: ServeHttp2): void {
    const forget = (): void => {
      this.#held.delete(socket);
    };
    this.#held.add(socket);
    socket.once('close', forget);
    openHttp2(socket, (opened, path) => {
      forget();
      socket.off('close', forget);
      serve(opened, path);
    });
  }

  /** Ends the connections that are held: nothing was asked on them. */
  close(): void {
    for (const socket of this.#held) socket.destroy();
  }
}

/**
 * Holds an HTTP/2 connection until its first request, tells that request's path, and puts back what was read. Two things need it:
 * which server a connection is for shows in the path alone; and Go's etcd client may write an endpoint as a URL into
 * `:authority`, which Node's HTTP/2 resets as an error of the protocol before any of our code runs. Slashes there become dots,
 * at the same length, so that the connection's table of headers stays right.
 *
 * Clients send no request before they have the server's settings: an empty frame goes out at once, and its acknowledgement is
 * taken out again, as the server that takes over knows nothing of it. An idle client's pings are answered here.
 */
function openHttp2(socket: Socket, serve: ServeHttp2): void {
  let held: Buffer = Buffer.alloc(0);
  /** Up to here `held` was looked at. */
  let position = http2Preface.length;
  let isAcknowledged = false;
  let hasRequest = false;
  let path: string | undefined;

  const take = (type: number, flags: number, frame: Buffer): 'keep' | 'remove' => {
    const isAck = (flags & flag.ack) !== 0;
    if (type === frameType.settings && isAck && !isAcknowledged) {
      isAcknowledged = true;
      return 'remove';
    }
    if (type === frameType.ping && !isAck) {
      const answer = Buffer.from(frame);
      answer[4] = flag.ack;
      socket.write(answer);
      return 'remove';
    }
    if (type === frameType.headers && !hasRequest) {
      hasRequest = true;
      path = readHeaders(headerBlock(frame, flags));
    }
    return 'keep';
  };

  const read = (): void => {
    for (let chunk = socket.read() as Buffer | null; chunk !== null; chunk = socket.read() as Buffer | null) {
      held = Buffer.concat([held, chunk]);
    }
    while (!(isAcknowledged && hasRequest) && held.length >= position + frameHeaderBytes) {
      const end = position + frameHeaderBytes + held.readUIntBE(position, 3);
      if (held.length < end) break;
      const frame = held.subarray(position, end);
      if (take(frame[3] as number, frame[4] as number, frame) === 'keep') position = end;
      else held = Buffer.concat([held.subarray(0, position), held.subarray(end)]);
    }
    if (isAcknowledged && hasRequest) {
      leave();
      socket.unshift(held);
      serve(socket, path);
    } else if (held.length > mostOpeningBytes) socket.destroy();
  };
  const leave = (): void => {
    socket.off('readable', read);
    socket.off('error', ignore);
    socket.off('end', end);
  };
  const end = (): void => {
    socket.destroy();
  };

  socket.on('error', ignore);
  socket.on('end', end);
  socket.on('readable', read);
  socket.write(emptySettings);
  read();
}

/** An error of a connection is followed by its close. */
function ignore(): void {}

/** The compressed headers within a HEADERS frame: without padding and priority. */
function headerBlock(frame: Buffer, flags: number): Buffer {
  const isPadded = (flags & flag.padded) !== 0;
  const padding = isPadded ? (frame[frameHeaderBytes] ?? 0) : 0;
  const start = frameHeaderBytes + (isPadded ? 1 : 0) + ((flags & flag.priority) === 0 ? 0 : 5);
  return frame.subarray(start, Math.max(start, frame.length - padding));
}

/** Names of HPACK's static table that are looked for. Some clients write a name out, Python's among them. */
const namesByIndex: ReadonlyMap<number, string> = new Map([
  [1, ':authority'],
  [4, ':path'],
  [5, ':path'],
]);

/** Walks the headers of a connection's first request (RFC 7541, 6): mends `:authority` in place and returns the path. */
function readHeaders(block: Buffer): string | undefined {
  let path: string | undefined;
  const reader = new BlockReader(block);
  while (!reader.isAtEnd) {
    const first = reader.peek();
    if (first >= 0x80) {
      reader.integer(7);
      continue;
    }
    if (first >= 0x20 && first < 0x40) {
      reader.integer(5);
      continue;
    }
    const index = reader.integer(first >= 0x40 ? 6 : 4);
    const name = index === 0 ? textOf(reader.text()) : namesByIndex.get(index);
    const value = reader.text();
    if (name === ':authority') mendAuthority(value);
    if (name === ':path') path = textOf(value);
  }
  return path;
}

interface HeaderText {
  readonly bytes: Buffer;
  readonly isCompressed: boolean;
}

function textOf({ bytes, isCompressed }: HeaderText): string | undefined {
  return isCompressed ? decodeHuffman(bytes) : bytes.toString('latin1');
}

function mendAuthority(value: HeaderText): void {
  const text = textOf(value);
  if (text === undefined || !text.includes('/')) return;
  // A slash and a dot have codes of the same length.
  const mended = text.replaceAll('/', '.');
  value.bytes.set(value.isCompressed ? encodeHuffman(mended) : Buffer.from(mended, 'latin1'));
}

/** Reads HPACK's primitives; past the end it reads zeros and empty texts. */
class BlockReader {
  readonly #block: Buffer;
  #position = 0;

  constructor(block: Buffer) {
    this.#block = block;
  }

  get isAtEnd(): boolean {
    return this.#position >= this.#block.length;
  }

  peek(): number {
    return this.#block[this.#position] ?? 0;
  }

  /** A number that begins in the last `prefix` bits of the next byte. */
  integer(prefix: number): number {
    const most = 2 ** prefix - 1;
    let value = this.#next() & most;
    if (value < most) return value;
    for (let scale = 1; !this.isAtEnd; scale *= 128) {
      const byte = this.#next();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) break;
    }
    return value;
  }

  text(): HeaderText {
    const isCompressed = this.peek() >= 0x80;
    const length = this.integer(7);
    const start = this.#position;
    this.#position = start + length;
    return { bytes: this.#block.subarray(start, this.#position), isCompressed };
  }

  #next(): number {
    const byte = this.peek();
    this.#position += 1;
    return byte;
  }
}
