// For a port that a program shares with an HTTP/2 server of its own, which takes whole connections. Flotilla's programs have no such port.
//
// An HTTP/2 connection is held until its first request, because two things need that request. Which server a connection is for shows in
// the path alone. And Go's etcd client may write an endpoint as a URL into `:authority`, which Node's HTTP/2 resets as an error of the
// protocol before any of our code runs: slashes there become dots, at the same length, so that the table of headers stays right.
//
// Clients send no request before they have the server's settings. So an empty SETTINGS frame goes out at once, and its acknowledgement
// is taken out again, as the server that takes over knows nothing of it. An idle client's pings and settings are answered here.
// A client may connect long before it has a request, so it keeps its connection for as long as it answers pings.
import type { Socket } from 'node:net';
import type { TimerHandle, Timers } from '@flotilla/runtime';
import { firstRequestMs } from '../limits.ts';
import { checkFrameHeader, headerBlockOf, ProtocolError, readSettings } from './frame-rules.ts';
import { BlockReader, HeaderError, type HeaderText, textOf } from './hpack-reader.ts';
import { encodeHuffman } from './hpack-text.ts';
import {
  type FrameHeader,
  frameFlag,
  frameHeaderBytes,
  frameOf,
  frameType,
  goAwayFrame,
  http2Error,
  http2Preface,
  readFrameHeader,
} from './http2-frame.ts';
import { withoutAcknowledgements } from './without-acknowledgements.ts';

/** A client may send no more than this before the server lets it, and leave no more than this unread. */
const mostOpeningBytes = 256 * 1024;
/**
 * Most requests come within this time, and the server that takes over acknowledges the settings. Acknowledging them here costs a
 * filter for the rest of the connection's life.
 */
const acknowledgeAfterMs = 1_000;
const noBytes = Buffer.alloc(0);

/** Takes over a connection once its first request has arrived. */
export type ServeHttp2 = (socket: Socket, path: string | undefined) => void;

/** The HTTP/2 connections of a port that have not brought a request yet. */
export class Http2Openings {
  readonly #timers: Pick<Timers, 'after'>;
  readonly #held = new Set<Socket>();

  constructor(timers: Pick<Timers, 'after'>) {
    this.#timers = timers;
  }

  /** Holds a connection until its first request is there, then puts back what was read and hands the connection on. */
  open(socket: Socket, serve: ServeHttp2): void {
    const forget = (): void => {
      this.#held.delete(socket);
    };
    this.#held.add(socket);
    socket.once('close', forget);
    const opening = new Opening(socket, this.#timers, (opened, path) => {
      forget();
      socket.off('close', forget);
      serve(opened, path);
    });
    opening.read();
  }

  /** Ends a connection that was handed on, and tells the client that none of its requests was begun (RFC 9113, 6.8). */
  turnAway(socket: Socket, reason: string): void {
    // Closing a socket that still receives resets it, and the client might lose the frame. So the client closes first.
    const timer = this.#timers.after(firstRequestMs, () => socket.destroy());
    this.#held.add(socket);
    socket.on('error', ignore).once('close', () => {
      timer.cancel();
      this.#held.delete(socket);
    });
    socket.resume().end(goAwayFrame(0, http2Error.none, reason));
  }

  /** Ends the connections that wait for their first request or were turned away. No request was begun on them. */
  close(): void {
    for (const socket of this.#held) socket.destroy();
  }
}

class Opening {
  readonly #socket: Socket;
  readonly #serve: ServeHttp2;
  readonly #timers: Pick<Timers, 'after'>;
  #armed: TimerHandle[] = [];
  #ping: 'none' | 'sent' | 'answered' = 'none';
  /** What the server that takes over is to read, and its bytes. */
  readonly #kept: Uint8Array[] = [];
  #keptBytes = 0;
  #unread: Buffer = noBytes;
  /** The client's SETTINGS frames: how many have come, and how many of them were acknowledged here. */
  readonly #settings = { received: 0, acknowledged: 0 };
  #isIdle = false;
  #isAcknowledged = false;
  #request: { readonly path: string | undefined } | undefined;

  constructor(socket: Socket, timers: Pick<Timers, 'after'>, serve: ServeHttp2) {
    this.#socket = socket;
    this.#serve = serve;
    this.#timers = timers;
    this.#awaitRequest();
    this.#armed.push(
      timers.after(acknowledgeAfterMs, () => {
        this.#isIdle = true;
        this.#acknowledge();
      }),
    );
    socket.on('error', ignore).on('end', this.#destroy).on('close', this.#leave).on('readable', this.read);
    socket.write(frameOf(frameType.settings, 0, 0, noBytes));
  }

  readonly read = (): void => {
    const socket = this.#socket;
    // Without a size, `read` gives only the first of the buffered chunks, and no event tells of the others.
    const chunk = socket.read(socket.readableLength) as Buffer | null;
    if (chunk === null) return;
    this.#unread = Buffer.concat([this.#unread, chunk]);
    try {
      this.#takeFrames();
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.#end(error.code, error.message);
      return;
    }
    if (this.#isComplete) this.#handOver(this.#request?.path);
    else if (Math.max(this.#keptBytes, socket.writableLength) > mostOpeningBytes) socket.destroy();
    else if (this.#isIdle) this.#acknowledge();
  };

  /** The server that takes over must not get the answer to anything that was sent from here. */
  get #isComplete(): boolean {
    return this.#isAcknowledged && this.#ping !== 'sent' && this.#request !== undefined;
  }

  #awaitRequest(): void {
    this.#ping = 'none';
    this.#armed = [
      this.#timers.after(firstRequestMs / 2, () => {
        if (!this.#isAcknowledged) return;
        this.#ping = 'sent';
        this.#socket.write(frameOf(frameType.ping, 0, 0, Buffer.alloc(8)));
      }),
      this.#timers.after(firstRequestMs, () => {
        if (this.#ping === 'answered') this.#awaitRequest();
        else this.#end(http2Error.none, 'no request has come');
      }),
    ];
  }

  #takeFrames(): void {
    if (this.#kept.length === 0) this.#keep(this.#cut(http2Preface.length));
    while (!this.#isComplete && this.#unread.length >= frameHeaderBytes) {
      const header = readFrameHeader(this.#unread, 0);
      checkFrameHeader(header);
      if (this.#unread.length < frameHeaderBytes + header.length) return;
      this.#take(header, this.#cut(frameHeaderBytes + header.length));
    }
  }

  #take(header: FrameHeader, frame: Buffer): void {
    const { flags, type } = header;
    const payload = frame.subarray(frameHeaderBytes);
    const isAck = (flags & frameFlag.ack) !== 0;
    if (type === frameType.settings && !isAck) {
      readSettings(payload);
      this.#settings.received += 1;
    } else if (this.#settings.received === 0) {
      throw new ProtocolError(http2Error.protocol, 'a connection must begin with a SETTINGS frame');
    } else if (type === frameType.settings && !this.#isAcknowledged) {
      this.#isAcknowledged = true;
      return;
    } else if (type === frameType.ping && !isAck) {
      this.#socket.write(frameOf(frameType.ping, frameFlag.ack, 0, payload));
      return;
    } else if (type === frameType.ping && this.#ping === 'sent') {
      this.#ping = 'answered';
      return;
    } else if (type === frameType.headers) {
      this.#request ??= { path: readHeaders(headerBlockOf(header, payload)) };
    }
    this.#keep(frame);
  }

  #cut(length: number): Buffer {
    const bytes = this.#unread.subarray(0, length);
    this.#unread = this.#unread.subarray(length);
    return bytes;
  }

  /** Keeps a copy, because a view would hold on to all that was read with the frame. */
  #keep(frame: Buffer): void {
    this.#kept.push(Buffer.from(frame));
    this.#keptBytes += frame.length;
  }

  #acknowledge(): void {
    const settings = this.#settings;
    for (; settings.acknowledged < settings.received; settings.acknowledged += 1) {
      this.#socket.write(frameOf(frameType.settings, frameFlag.ack, 0, noBytes));
    }
  }

  #handOver(path: string | undefined): void {
    const { acknowledged } = this.#settings;
    this.#leave();
    this.#socket.off('error', ignore);
    this.#socket.unshift(Buffer.concat([...this.#kept, this.#unread]));
    this.#serve(acknowledged === 0 ? this.#socket : withoutAcknowledgements(this.#socket, acknowledged), path);
  }

  #end(code: number, reason: string): void {
    this.#leave();
    this.#socket.write(goAwayFrame(0, code, reason));
    this.#socket.resume().destroySoon();
  }

  readonly #leave = (): void => {
    for (const timer of this.#armed) timer.cancel();
    this.#socket.off('readable', this.read).off('end', this.#destroy).off('close', this.#leave);
  };

  readonly #destroy = (): void => {
    this.#socket.destroy();
  };
}

/** An error of a connection is followed by its close. */
function ignore(): void {}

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
  try {
    while (!reader.isAtEnd) {
      const first = reader.peek();
      if (first >= 0x80 || (first >= 0x20 && first < 0x40)) {
        reader.integer(first >= 0x80 ? 7 : 5);
        continue;
      }
      const index = reader.integer(first >= 0x40 ? 6 : 4);
      const name = index === 0 ? textOf(reader.text()) : namesByIndex.get(index);
      const value = reader.text();
      if (name === ':authority') mendAuthority(value);
      if (name === ':path') path = textOf(value);
    }
  } catch (error) {
    // The block may go on in a CONTINUATION frame. If it is malformed, the server that takes over says so.
    if (!(error instanceof HeaderError)) throw error;
  }
  return path;
}

function mendAuthority(value: HeaderText): void {
  const text = textOf(value);
  if (!text.includes('/')) return;
  // A slash and a dot have codes of the same length.
  const mended = text.replaceAll('/', '.');
  value.bytes.set(value.isCompressed ? encodeHuffman(mended) : Buffer.from(mended, 'latin1'));
}
