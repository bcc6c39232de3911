import type { Socket } from 'node:net';
import { type Timers, TransientMap } from '@flotilla/runtime';
import { HeaderDecoder, HeaderError } from './header-decoder.ts';
import {
  type FrameHead,
  frameFlag,
  frameHeadBytes,
  frameOf,
  frameType,
  http2Error,
  maxPayloadBytes,
  setting,
  writeFrameHead,
} from './http2-frame.ts';
import { Http2Stream, type StreamConnection } from './http2-stream.ts';
import { ResponseHeaderWriter } from './response-headers.ts';

/** The options of an HTTP/2 connection. */
export interface Http2ConnectionOptions {
  /** Takes each request as soon as its headers are there. */
  readonly onStream: (stream: Http2Stream) => void;
  /** Called with the reason when a connection ends that the client did not close. */
  readonly onError: (error: Error) => void;
  readonly timers: Pick<Timers, 'after'>;
}

const prefaceBytes = 24;
const pingDelayMs = 10;
/** Bytes of requests that may be under way, on one stream and on the whole connection. */
const streamWindow = 1024 * 1024;
const connectionWindow = 16 * 1024 * 1024;
const defaultWindow = 65_535;
const largestWindow = 2 ** 31 - 1;
/** The size of a client's HPACK table, unless its settings say otherwise. */
const defaultTableBytes = 4_096;
const maxHeaderBlockBytes = 256 * 1024;
/** Bytes that may wait for a client that asks for answers and reads none. */
const mostUnreadBytes = 64 * 1024 * 1024;
/** Answers smaller than this are put together before they are written. */
const joinedBytes = 64 * 1024;

/** A protocol violation by the client, with the HTTP/2 error code to send. */
class ProtocolError extends Error {
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.name = 'ProtocolError';
    this.code = code;
  }
}

/**
 * The server's side of an HTTP/2 connection (RFC 9113) on which gRPC is spoken. Node's own costs more for each request than
 * the call that it brings: it makes two streams, a header object and several timers' worth of events of it. Here a request
 * is one small object, its answer one piece of bytes, and the answers of one turn of the event loop are one write.
 */
export class Http2Connection implements StreamConnection {
  readonly #socket: Socket;
  readonly #options: Http2ConnectionOptions;
  readonly #headers = new HeaderDecoder();
  readonly #answers = new ResponseHeaderWriter();
  readonly #streams = new TransientMap<number, Http2Stream>();
  /** Streams whose answers wait for the connection's flow-control window. */
  readonly #blocked = new Set<Http2Stream>();
  #received: Buffer = Buffer.alloc(0);
  #hasPreface = false;
  #lastStream = 0;
  /** A request's headers that come in more than one frame. */
  #block: { readonly stream: number; readonly flags: number; readonly parts: Buffer[]; bytes: number } | undefined;
  #sendWindow = defaultWindow;
  #initialSendWindow = defaultWindow;
  /** Bytes received and not yet returned by a window update. */
  #taken = 0;
  #out: Buffer[] = [];
  #isFlushDue = false;
  #isFull = false;
  #isClosing = false;
  #pings: (() => void)[] = [];
  #pingAnswer: Buffer | undefined;
  #whenClosed: (() => void)[] = [];

  constructor(socket: Socket, options: Http2ConnectionOptions) {
    this.#socket = socket;
    this.#options = options;
    socket.on('error', options.onError);
    socket.on('close', () => this.#ended());
    socket.on('end', () => socket.destroySoon());
    socket.on('drain', () => {
      this.#isFull = false;
      for (const stream of this.#streams.values()) if (stream.pending.length === 0) stream.tellDrained();
    });
    socket.on('data', (chunk: Buffer) => this.#take(chunk));
    const settings = Buffer.alloc(6);
    settings.writeUInt16BE(setting.initialWindowSize, 0);
    settings.writeUInt32BE(streamWindow, 2);
    this.#write(frameOf(frameType.settings, 0, 0, settings));
    this.#write(windowUpdate(0, connectionWindow - defaultWindow));
  }

  get isFull(): boolean {
    return this.#isFull;
  }

  /** Whether it has ended, or takes no requests any more. */
  get isClosed(): boolean {
    return this.#isClosing || this.#socket.destroyed;
  }

  /** Calls back when the client has answered. */
  ping(callback: () => void): void {
    this.#pings.push(callback);
    this.#write(frameOf(frameType.ping, 0, 0, Buffer.alloc(8)));
  }

  /** Takes no more requests, and ends once those under way are answered. */
  close(): void {
    if (this.#isClosing) return;
    this.#isClosing = true;
    this.#write(this.#goAway(http2Error.none, ''));
    this.#endWhenIdle();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  whenClosed(callback: () => void): void {
    if (this.#socket.destroyed) callback();
    else this.#whenClosed.push(callback);
  }

  send(stream: Http2Stream): void {
    const { pending } = stream;
    while (pending.length > 0) {
      const room = Math.min(this.#sendWindow, stream.sendWindow);
      const bytes = pending[0] as Buffer;
      if (room <= 0 && bytes.length > 0) {
        if (this.#sendWindow <= 0) this.#blocked.add(stream);
        return;
      }
      const length = Math.min(bytes.length, Math.max(room, 0), maxPayloadBytes);
      this.#sendWindow -= length;
      stream.sendWindow -= length;
      const isLast = length === bytes.length;
      if (isLast) pending.shift();
      else pending[0] = bytes.subarray(length);
      this.#write(this.#dataFrames(stream, isLast ? bytes : bytes.subarray(0, length)));
    }
    if (stream.end === undefined) return;
    this.#writeEnd(stream, stream.end);
    this.#forget(stream, stream.isRequestOver ? undefined : http2Error.none);
  }

  giveWindow(stream: Http2Stream, bytes: number): void {
    stream.takenBytes += bytes;
    if (stream.takenBytes < streamWindow / 2) return;
    this.#write(windowUpdate(stream.id, stream.takenBytes));
    stream.takenBytes = 0;
  }

  reset(stream: Http2Stream, code: number): void {
    this.#forget(stream, code);
  }

  /** A piece of an answer, with the answer's headers before the first. */
  #dataFrames(stream: Http2Stream, bytes: Buffer): Buffer {
    const start = stream.hasStarted ? undefined : this.#answers.start();
    stream.hasStarted = true;
    const startBytes = start === undefined ? 0 : frameHeadBytes + start.length;
    const frames = Buffer.allocUnsafe(startBytes + frameHeadBytes + bytes.length);
    let at = 0;
    if (start !== undefined) {
      const head = { length: start.length, type: frameType.headers, flags: frameFlag.endHeaders, stream: stream.id };
      at = writeFrameHead(frames, at, head);
      frames.set(start, at);
      at += start.length;
    }
    at = writeFrameHead(frames, at, { length: bytes.length, type: frameType.data, flags: 0, stream: stream.id });
    frames.set(bytes, at);
    return frames;
  }

  #writeEnd(stream: Http2Stream, { code, message }: { readonly code: number; readonly message: string }): void {
    if (code === 0 && !stream.hasStarted) {
      this.#write(frameOf(frameType.headers, frameFlag.endHeaders, stream.id, this.#answers.start()));
    }
    const block = code === 0 ? this.#answers.ok() : this.#answers.failure(code, message, !stream.hasStarted);
    this.#write(frameOf(frameType.headers, frameFlag.endHeaders | frameFlag.endStream, stream.id, block));
  }

  /** Ends a stream here; with a code the client is told so. */
  #forget(stream: Http2Stream, code: number | undefined): void {
    if (!this.#streams.delete(stream.id)) return;
    this.#blocked.delete(stream);
    if (code !== undefined) this.#write(resetFrame(stream.id, code));
    stream.tellClosed();
    this.#endWhenIdle();
  }

  #endWhenIdle(): void {
    if (!this.#isClosing || this.#streams.size > 0) return;
    this.#flush();
    this.#socket.destroySoon();
  }

  #ended(): void {
    for (const stream of this.#streams.values()) stream.tellClosed();
    this.#streams.clear();
    this.#blocked.clear();
    const waiting = this.#whenClosed;
    this.#whenClosed = [];
    for (const callback of waiting) callback();
  }

  #write(bytes: Buffer): void {
    this.#out.push(bytes);
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    // Behind everything that this turn of the event loop has to answer.
    process.nextTick(() => this.#flush());
  }

  #flush(): void {
    this.#isFlushDue = false;
    const out = this.#out;
    if (out.length === 0 || this.#socket.destroyed || this.#socket.writableEnded) return;
    this.#out = [];
    let start = 0;
    let bytes = 0;
    for (const [position, { length }] of out.entries()) {
      bytes += length;
      if (bytes < joinedBytes && position < out.length - 1) continue;
      const part = position === start ? (out[start] as Buffer) : Buffer.concat(out.slice(start, position + 1), bytes);
      if (!this.#socket.write(part)) this.#isFull = true;
      start = position + 1;
      bytes = 0;
    }
  }

  #take(chunk: Buffer): void {
    let received = this.#received.length === 0 ? chunk : Buffer.concat([this.#received, chunk]);
    try {
      if (!this.#hasPreface) {
        if (received.length < prefaceBytes) {
          this.#received = received;
          return;
        }
        // The port has looked at it.
        received = received.subarray(prefaceBytes);
        this.#hasPreface = true;
      }
      let at = 0;
      while (received.length - at >= frameHeadBytes && !this.#socket.destroyed) {
        const length = received.readUIntBE(at, 3);
        if (length > maxPayloadBytes) throw new ProtocolError(http2Error.frameSize, `a frame has ${length} bytes`);
        const end = at + frameHeadBytes + length;
        if (end > received.length) break;
        const head = {
          length,
          type: received[at + 3] as number,
          flags: received[at + 4] as number,
          stream: received.readUInt32BE(at + 5) & 0x7fff_ffff,
        };
        this.#takeFrame(head, received.subarray(at + frameHeadBytes, end));
        at = end;
      }
      this.#received = received.subarray(at);
    } catch (error) {
      this.#fail(error);
    }
  }

  /** Tells the client what is wrong, and ends the connection. */
  #fail(error: unknown): void {
    if (!(error instanceof ProtocolError || error instanceof HeaderError)) throw error;
    const code = error instanceof ProtocolError ? error.code : http2Error.compression;
    this.#options.onError(error);
    this.#write(this.#goAway(code, error.message));
    this.#flush();
    this.#socket.removeAllListeners('data');
    this.#socket.resume();
    this.#socket.destroySoon();
  }

  #goAway(code: number, message: string): Buffer {
    const text = Buffer.from(message);
    const payload = Buffer.alloc(8 + text.length);
    payload.writeUInt32BE(this.#lastStream, 0);
    payload.writeUInt32BE(code, 4);
    payload.set(text, 8);
    return frameOf(frameType.goAway, 0, 0, payload);
  }

  #takeFrame(head: FrameHead, payload: Buffer): void {
    const { flags, stream: id, type } = head;
    if (this.#block !== undefined && (type !== frameType.continuation || id !== this.#block.stream)) {
      throw new ProtocolError(http2Error.protocol, 'the headers of a request were cut short');
    }
    switch (type) {
      case frameType.data:
        this.#takeData(head, payload);
        return;
      case frameType.headers:
        this.#takeHeaders(id, flags, requestPart(flags, payload));
        return;
      case frameType.continuation:
        this.#takeContinuation(flags, payload);
        return;
      case frameType.reset: {
        const stream = this.#streams.get(id);
        if (stream !== undefined) this.#forget(stream, undefined);
        return;
      }
      case frameType.settings:
        if ((flags & frameFlag.ack) !== 0) return;
        this.#checkReads();
        this.#takeSettings(payload);
        return;
      case frameType.ping:
        if (payload.length !== 8) throw new ProtocolError(http2Error.frameSize, 'a PING frame must have eight bytes');
        if ((flags & frameFlag.ack) !== 0) {
          this.#pings.shift()?.();
          return;
        }
        this.#checkReads();
        this.#answerPing(payload);
        return;
      case frameType.windowUpdate:
        this.#takeWindow(id, payload);
        return;
      case frameType.pushPromise:
        throw new ProtocolError(http2Error.protocol, 'a client must not send PUSH_PROMISE');
      default:
        // Priorities, farewells, and whatever is new.
        return;
    }
  }

  /**
   * Answers a ping after a moment. gRPC's clients estimate the bandwidth by a ping behind every answer, unless one is under way. Answered at once,
   * these pings double the reads and writes that a single caller causes. No more than one answer waits.
   */
  #answerPing(payload: Buffer): void {
    if (this.#pingAnswer !== undefined) this.#write(this.#pingAnswer);
    else {
      this.#options.timers.after(pingDelayMs, () => {
        this.#write(this.#pingAnswer as Buffer);
        this.#pingAnswer = undefined;
      });
    }
    this.#pingAnswer = frameOf(frameType.ping, frameFlag.ack, 0, payload);
  }

  /** The answers to pings and settings have no window that would bound them. */
  #checkReads(): void {
    if (this.#socket.writableLength > mostUnreadBytes) {
      throw new ProtocolError(http2Error.enhanceYourCalm, 'the client does not read what it asks for');
    }
  }

  #takeData({ flags, length, stream: id }: FrameHead, payload: Buffer): void {
    // The connection's room is for all; what one stream may take is bounded by its own.
    this.#taken += length;
    if (this.#taken >= connectionWindow / 2) {
      this.#write(windowUpdate(0, this.#taken));
      this.#taken = 0;
    }
    const stream = this.#streams.get(id);
    if (stream === undefined) {
      if (id > this.#lastStream || id === 0) throw new ProtocolError(http2Error.protocol, 'data come before headers');
      return;
    }
    if (stream.isRequestOver) throw new ProtocolError(http2Error.streamClosed, 'data come behind the end of a request');
    const data = unpadded(flags, payload);
    if (data.length > 0) stream.onData(data);
    if ((flags & frameFlag.endStream) !== 0) this.#endRequest(stream);
    else if (length > 0) stream.took(length);
  }

  #endRequest(stream: Http2Stream): void {
    stream.isRequestOver = true;
    if (!stream.isClosed) stream.onEnd();
  }

  #takeHeaders(id: number, flags: number, part: Buffer): void {
    if ((flags & frameFlag.endHeaders) !== 0) {
      this.#takeRequest(id, flags, part);
      return;
    }
    this.#block = { stream: id, flags, parts: [part], bytes: part.length };
  }

  #takeContinuation(flags: number, payload: Buffer): void {
    const block = this.#block;
    if (block === undefined) throw new ProtocolError(http2Error.protocol, 'a CONTINUATION frame came without HEADERS');
    block.parts.push(payload);
    block.bytes += payload.length;
    if (block.bytes > maxHeaderBlockBytes || block.parts.length > maxHeaderBlockBytes / 1_024) {
      throw new ProtocolError(http2Error.enhanceYourCalm, 'a request has too many headers');
    }
    if ((flags & frameFlag.endHeaders) === 0) return;
    this.#block = undefined;
    this.#takeRequest(block.stream, block.flags, Buffer.concat(block.parts));
  }

  #takeRequest(id: number, flags: number, block: Buffer): void {
    // Whatever becomes of the request: later ones build on its headers.
    const headers = this.#headers.decode(block);
    const isOver = (flags & frameFlag.endStream) !== 0;
    const known = this.#streams.get(id);
    if (known !== undefined) {
      if (!isOver || known.isRequestOver) throw new ProtocolError(http2Error.protocol, 'a request has headers twice');
      this.#endRequest(known);
      return;
    }
    if (id <= this.#lastStream) return;
    if (id % 2 === 0) throw new ProtocolError(http2Error.protocol, 'a client opens streams with odd numbers');
    this.#lastStream = id;
    if (this.#isClosing) {
      this.#write(resetFrame(id, http2Error.refusedStream));
      return;
    }
    const stream = new Http2Stream(this, id, headers, this.#initialSendWindow);
    this.#streams.set(id, stream);
    this.#options.onStream(stream);
    if (isOver) this.#endRequest(stream);
  }

  #takeSettings(payload: Buffer): void {
    if (payload.length % 6 !== 0) throw new ProtocolError(http2Error.frameSize, 'settings have six bytes each');
    for (let at = 0; at < payload.length; at += 6) {
      const value = payload.readUInt32BE(at + 2);
      const name = payload.readUInt16BE(at);
      if (name === setting.headerTableSize && value < defaultTableBytes) this.#answers.forget();
      if (name === setting.initialWindowSize) this.#resizeWindows(value);
    }
    this.#write(frameOf(frameType.settings, frameFlag.ack, 0, Buffer.alloc(0)));
  }

  #resizeWindows(bytes: number): void {
    if (bytes > largestWindow) throw new ProtocolError(http2Error.flowControl, 'a window is too large');
    const more = bytes - this.#initialSendWindow;
    this.#initialSendWindow = bytes;
    for (const stream of this.#streams.values()) {
      stream.sendWindow += more;
      this.#goOn(stream);
    }
  }

  #takeWindow(id: number, payload: Buffer): void {
    if (payload.length !== 4)
      throw new ProtocolError(http2Error.frameSize, 'a WINDOW_UPDATE frame must have four bytes');
    const bytes = payload.readUInt32BE(0) & largestWindow;
    if (id !== 0) {
      const stream = this.#streams.get(id);
      if (stream === undefined) return;
      stream.sendWindow += bytes;
      if (stream.sendWindow > largestWindow) this.#forget(stream, http2Error.flowControl);
      else this.#goOn(stream);
      return;
    }
    this.#sendWindow += bytes;
    if (this.#sendWindow > largestWindow) throw new ProtocolError(http2Error.flowControl, 'a window is too large');
    // Those that are blocked again queue up behind the others.
    const blocked = [...this.#blocked];
    this.#blocked.clear();
    for (const stream of blocked) this.#goOn(stream);
  }

  #goOn(stream: Http2Stream): void {
    if (stream.pending.length === 0) return;
    this.send(stream);
    if (stream.pending.length === 0 && !this.#isFull) stream.tellDrained();
  }
}

function windowUpdate(stream: number, bytes: number): Buffer {
  const payload = Buffer.alloc(4);
  payload.writeUInt32BE(bytes, 0);
  return frameOf(frameType.windowUpdate, 0, stream, payload);
}

function resetFrame(stream: number, code: number): Buffer {
  const payload = Buffer.alloc(4);
  payload.writeUInt32BE(code, 0);
  return frameOf(frameType.reset, 0, stream, payload);
}

/** A payload without its padding. */
function unpadded(flags: number, payload: Buffer): Buffer {
  if ((flags & frameFlag.padded) === 0) return payload;
  const padding = payload[0];
  if (padding === undefined || padding >= payload.length) {
    throw new ProtocolError(http2Error.protocol, 'a frame has more padding than bytes');
  }
  return payload.subarray(1, payload.length - padding);
}

/** The headers within a HEADERS frame: without padding and priority. */
function requestPart(flags: number, payload: Buffer): Buffer {
  return unpadded(flags, payload).subarray((flags & frameFlag.priority) === 0 ? 0 : 5);
}
