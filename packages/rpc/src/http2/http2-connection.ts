import type { Socket } from 'node:net';
import { realNextTick, type Timers, TransientMap } from '@flotilla/runtime';
import { onRetired } from '@flotilla/security/internal';
import {
  checkFrameHeader,
  checkPriority,
  headerBlockOf,
  ProtocolError,
  readSettings,
  unpadded,
} from './frame-rules.ts';
import { HeaderDecoder } from './header-decoder.ts';
import { HeaderError } from './hpack-reader.ts';
import {
  type FrameHeader,
  frameFlag,
  frameHeaderBytes,
  frameOf,
  frameType,
  goAwayFrame,
  http2Error,
  largestWindow,
  maxPayloadBytes,
  numberFrame,
  readFrameHeader,
  setting,
  writeFrameHeader,
} from './http2-frame.ts';
import { type AnswerEnd, Http2Stream, type StreamConnection } from './http2-stream.ts';
import { ResponseHeaderWriter } from './response-headers.ts';

/** The options of an HTTP/2 connection. */
export interface Http2ConnectionOptions {
  /** Takes each request as soon as its headers are there. */
  readonly onStream: (stream: Http2Stream) => void;
  /** Called with the reason when a connection ends that the client did not close. */
  readonly onError: (error: Error) => void;
  /** Called when `unsentBytes` may have fallen. */
  readonly onSent?: () => void;
  readonly timers: Pick<Timers, 'after' | 'defer'>;
}

const prefaceBytes = 24;
const pingDelayMs = 10;
/** Bytes of requests that may be under way, on one stream and on the whole connection. */
const streamWindow = 1024 * 1024;
const connectionWindow = 16 * 1024 * 1024;
const defaultWindow = 65_535;
/** Streams that may be open at once. A client keeps further calls waiting, so this lies above the watches of a large one. */
const maxStreams = 16_384;
/** Streams that were reset here and are remembered, because the client may have had frames under way. */
const mostRememberedResets = 2 * maxStreams;
/** The size of a client's HPACK table, unless its settings say otherwise. */
const defaultTableBytes = 4_096;
const maxHeaderBlockBytes = 256 * 1024;
/** While more bytes than these wait for a client, nothing is read from it. */
const mostUnreadBytes = 64 * 1024 * 1024;
/** Frames that are taken in one go, so that a burst does not hold up other connections. A client with many open streams gets fewer. */
const framesPerTurn = 256;
const framesPerTurnOfCrowded = 16;
const crowdedStreams = 1_024;
/** A whole answer is copied into frames only while fewer bytes than these wait for the socket. */
const mostFramedBytes = 256 * 1024;
/** Answers smaller than this are put together before they are written. */
const joinedBytes = 64 * 1024;
/** Data of at least this size go to the socket as they are. Copies of large answers would keep the garbage collector busy. */
const uncopiedBytes = 4 * 1024;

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
  /** Streams whose whole answers wait for the socket to take what was framed. */
  readonly #ahead = new Set<Http2Stream>();
  readonly #resetHere = new Set<number>();
  #blockedBytes = 0;
  #outBytes = 0;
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
  /** Whether frames that have come wait for their turn. */
  #isResting = false;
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
      if (!this.#isResting) socket.resume();
      for (const stream of this.#streams.values()) if (stream.pending.length === 0) stream.tellDrained();
      if (this.#ahead.size > 0) options.timers.defer(() => this.#sendAhead());
      options.onSent?.();
    });
    socket.on('data', (chunk: Buffer) => this.#take(chunk));
    const settings = Buffer.alloc(12);
    settings.writeUInt16BE(setting.initialWindowSize, 0);
    settings.writeUInt32BE(streamWindow, 2);
    settings.writeUInt16BE(setting.maxConcurrentStreams, 6);
    settings.writeUInt32BE(maxStreams, 8);
    this.#write(frameOf(frameType.settings, 0, 0, settings));
    this.#write(numberFrame(frameType.windowUpdate, 0, connectionWindow - defaultWindow));
    onRetired(socket, () => this.close());
  }

  get isFull(): boolean {
    return this.#isFull;
  }

  /** Bytes that the client has not read yet. Of streams that wait for their window, only whole answers count. */
  get unsentBytes(): number {
    return this.#framedBytes + this.#blockedBytes;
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
    this.#write(goAwayFrame(this.#lastStream, http2Error.none, ''));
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
      const isAhead = stream.hasStarted && stream.end !== undefined && this.#framedBytes >= mostFramedBytes;
      if (isAhead || (room <= 0 && bytes.length > 0)) {
        if (isAhead) this.#sendLater(stream);
        else if (this.#sendWindow <= 0) this.#blocked.add(stream);
        if (stream.end !== undefined)
          this.#countUnsent(
            stream,
            pending.reduce((sum, { length }) => sum + length, 0),
          );
        return;
      }
      const length = Math.min(bytes.length, Math.max(room, 0), maxPayloadBytes);
      this.#sendWindow -= length;
      stream.sendWindow -= length;
      const isLast = length === bytes.length;
      if (isLast) pending.shift();
      else pending[0] = bytes.subarray(length);
      this.#writeData(stream, isLast ? bytes : bytes.subarray(0, length));
    }
    if (stream.end === undefined) return;
    this.#writeEnd(stream, stream.end);
    this.#forget(stream, stream.isRequestOver ? undefined : http2Error.none);
  }

  giveWindow(stream: Http2Stream, bytes: number): void {
    stream.takenBytes += bytes;
    if (stream.takenBytes < streamWindow / 2) return;
    this.#write(numberFrame(frameType.windowUpdate, stream.id, stream.takenBytes));
    stream.receivedBytes -= stream.takenBytes;
    stream.takenBytes = 0;
  }

  reset(stream: Http2Stream, code: number): void {
    this.#forget(stream, code);
  }

  /** Bytes of frames that the system has not taken yet. */
  get #framedBytes(): number {
    return this.#socket.writableLength + this.#outBytes;
  }

  /** Goes on with a large answer in a later turn, once the socket has room, so that other answers pass it. */
  #sendLater(stream: Http2Stream): void {
    if (this.#ahead.size === 0) this.#options.timers.defer(() => this.#sendAhead());
    this.#ahead.add(stream);
  }

  #sendAhead(): void {
    // The socket's `drain` calls again.
    if (this.#socket.writableNeedDrain) return;
    const [first] = this.#ahead;
    if (first === undefined) return;
    this.#ahead.delete(first);
    if (this.#ahead.size > 0) this.#options.timers.defer(() => this.#sendAhead());
    this.#goOn(first);
  }

  #countUnsent(stream: Http2Stream, bytes: number): void {
    this.#blockedBytes += bytes - stream.unsentBytes;
    stream.unsentBytes = bytes;
  }

  /** A piece of an answer, with the answer's headers before the first. */
  #writeData(stream: Http2Stream, bytes: Buffer): void {
    const start = stream.hasStarted ? undefined : this.#answers.start();
    stream.hasStarted = true;
    const startBytes = start === undefined ? 0 : frameHeaderBytes + start.length;
    const isCopied = bytes.length < uncopiedBytes;
    const frames = Buffer.allocUnsafe(startBytes + frameHeaderBytes + (isCopied ? bytes.length : 0));
    let at = 0;
    if (start !== undefined) {
      const header = { length: start.length, type: frameType.headers, flags: frameFlag.endHeaders, stream: stream.id };
      at = writeFrameHeader(frames, at, header);
      frames.set(start, at);
      at += start.length;
    }
    at = writeFrameHeader(frames, at, { length: bytes.length, type: frameType.data, flags: 0, stream: stream.id });
    if (isCopied) frames.set(bytes, at);
    this.#write(frames);
    if (!isCopied) this.#write(bytes);
  }

  #writeEnd(stream: Http2Stream, { code, httpStatus, message }: AnswerEnd): void {
    const last = frameFlag.endHeaders | frameFlag.endStream;
    if (httpStatus !== undefined) {
      this.#write(frameOf(frameType.headers, last, stream.id, this.#answers.refusal(httpStatus)));
      return;
    }
    if (code === 0 && !stream.hasStarted) {
      this.#write(frameOf(frameType.headers, frameFlag.endHeaders, stream.id, this.#answers.start()));
    }
    const block = code === 0 ? this.#answers.ok() : this.#answers.failure(code, message, !stream.hasStarted);
    this.#write(frameOf(frameType.headers, last, stream.id, block));
  }

  /** Ends a stream here; with a code the client is told so. */
  #forget(stream: Http2Stream, code: number | undefined): void {
    if (!this.#streams.delete(stream.id)) return;
    this.#blocked.delete(stream);
    this.#ahead.delete(stream);
    if (code !== undefined) this.#reset(stream.id, code);
    stream.tellClosed();
    this.#endWhenIdle();
    if (stream.unsentBytes === 0) return;
    this.#countUnsent(stream, 0);
    this.#options.onSent?.();
  }

  #reset(id: number, code: number): void {
    if (this.#resetHere.size >= mostRememberedResets)
      this.#resetHere.delete(this.#resetHere.values().next().value as number);
    this.#resetHere.add(id);
    this.#write(numberFrame(frameType.reset, id, code));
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
    this.#ahead.clear();
    const waiting = this.#whenClosed;
    this.#whenClosed = [];
    for (const callback of waiting) callback();
  }

  #write(bytes: Buffer): void {
    this.#out.push(bytes);
    this.#outBytes += bytes.length;
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    // Behind everything that this turn of the event loop has to answer.
    realNextTick(() => this.#flush());
  }

  #flush(): void {
    this.#isFlushDue = false;
    const out = this.#out;
    if (out.length === 0 || this.#socket.destroyed || this.#socket.writableEnded) return;
    this.#out = [];
    const isCorked = this.#outBytes >= uncopiedBytes;
    if (isCorked) this.#socket.cork();
    this.#outBytes = 0;
    let start = 0;
    let bytes = 0;
    for (const [position, { length }] of out.entries()) {
      bytes += length;
      const nextLength = out[position + 1]?.length ?? uncopiedBytes;
      if (bytes < joinedBytes && Math.max(length, nextLength) < uncopiedBytes) continue;
      const part = position === start ? (out[start] as Buffer) : Buffer.concat(out.slice(start, position + 1), bytes);
      if (!this.#socket.write(part)) this.#isFull = true;
      start = position + 1;
      bytes = 0;
    }
    if (isCorked) this.#socket.uncork();
    this.#options.onSent?.();
  }

  #take(chunk: Buffer): void {
    let received = this.#received.length === 0 ? chunk : this.#received;
    if (received !== chunk && chunk.length > 0) received = Buffer.concat([received, chunk]);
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
      let left = this.#streams.size > crowdedStreams ? framesPerTurnOfCrowded : framesPerTurn;
      for (; left > 0 && received.length - at >= frameHeaderBytes && !this.#socket.destroyed; left -= 1) {
        const header = readFrameHeader(received, at);
        checkFrameHeader(header);
        const end = at + frameHeaderBytes + header.length;
        if (end > received.length) break;
        this.#takeFrame(header, received.subarray(at + frameHeaderBytes, end));
        at = end;
      }
      this.#received = received.subarray(at);
      if (left === 0) this.#rest();
      else this.#adjustReading();
    } catch (error) {
      this.#fail(error);
    }
  }

  /** Lets other connections have the thread before the next frames are taken. */
  #rest(): void {
    this.#isResting = true;
    this.#socket.pause();
    this.#options.timers.after(1, () => {
      this.#isResting = false;
      this.#take(Buffer.alloc(0));
    });
  }

  /** Tells the client what is wrong, and ends the connection. */
  #fail(error: unknown): void {
    if (!(error instanceof ProtocolError || error instanceof HeaderError)) throw error;
    const code = error instanceof ProtocolError ? error.code : http2Error.compression;
    this.#options.onError(error);
    this.#write(goAwayFrame(this.#lastStream, code, error.message));
    this.#flush();
    this.#socket.removeAllListeners('data');
    this.#socket.resume();
    this.#socket.destroySoon();
  }

  #takeFrame(header: FrameHeader, payload: Buffer): void {
    const { flags, stream: id, type } = header;
    if (this.#block !== undefined && (type !== frameType.continuation || id !== this.#block.stream)) {
      throw new ProtocolError(http2Error.protocol, 'the headers of a request were cut short');
    }
    switch (type) {
      case frameType.data:
        this.#takeData(header, payload);
        return;
      case frameType.headers:
        this.#takeHeaders(id, flags, headerBlockOf(header, payload));
        return;
      case frameType.continuation:
        this.#takeContinuation(flags, payload);
        return;
      case frameType.priority:
        checkPriority(id, payload);
        return;
      case frameType.reset: {
        const stream = this.#streamOf(id);
        if (stream !== undefined) this.#forget(stream, undefined);
        return;
      }
      case frameType.settings:
        if ((flags & frameFlag.ack) === 0) this.#takeSettings(payload);
        return;
      case frameType.ping:
        if ((flags & frameFlag.ack) === 0) this.#answerPing(payload);
        else this.#pings.shift()?.();
        return;
      case frameType.windowUpdate:
        this.#takeWindow(id, payload);
        return;
      default:
        // GOAWAY needs no answer, and frames of unknown types must be ignored.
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

  /** Headers, resets and the answers to pings and settings have no window that would bound them. */
  #adjustReading(): void {
    if (this.#socket.writableLength > mostUnreadBytes) this.#socket.pause();
    else if (this.#socket.isPaused()) this.#socket.resume();
  }

  /** The open stream with a number; `undefined` if it has ended. @throws {ProtocolError} if it was never opened. */
  #streamOf(id: number): Http2Stream | undefined {
    const stream = this.#streams.get(id);
    if (stream !== undefined || (id <= this.#lastStream && id % 2 === 1)) return stream;
    throw new ProtocolError(http2Error.protocol, `stream ${id} has not been opened`);
  }

  #takeData({ flags, length, stream: id }: FrameHeader, payload: Buffer): void {
    // The connection's room is for all; what one stream may take is bounded by its own.
    this.#taken += length;
    if (this.#taken >= connectionWindow / 2) {
      this.#write(numberFrame(frameType.windowUpdate, 0, this.#taken));
      this.#taken = 0;
    }
    const stream = this.#streamOf(id);
    if (stream === undefined) {
      if (!this.#resetHere.has(id)) this.#reset(id, http2Error.streamClosed);
      return;
    }
    stream.receivedBytes += length;
    if (stream.receivedBytes > streamWindow) {
      this.#forget(stream, http2Error.flowControl);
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
    if (this.#resetHere.has(id)) return;
    if (id <= this.#lastStream) throw new ProtocolError(http2Error.protocol, 'the numbers of new streams must rise');
    if (id % 2 === 0) throw new ProtocolError(http2Error.protocol, 'a client opens streams with odd numbers');
    this.#lastStream = id;
    if (headers.isMalformed || this.#isClosing || this.#streams.size >= maxStreams) {
      this.#reset(id, headers.isMalformed ? http2Error.protocol : http2Error.refusedStream);
      return;
    }
    const stream = new Http2Stream(this, id, headers, this.#initialSendWindow);
    this.#streams.set(id, stream);
    this.#options.onStream(stream);
    if (isOver) this.#endRequest(stream);
  }

  #takeSettings(payload: Buffer): void {
    for (const [name, value] of readSettings(payload)) {
      if (name === setting.headerTableSize && value < defaultTableBytes) this.#answers.forget();
      if (name === setting.initialWindowSize) this.#resizeWindows(value);
    }
    this.#write(frameOf(frameType.settings, frameFlag.ack, 0, Buffer.alloc(0)));
  }

  #resizeWindows(bytes: number): void {
    const more = bytes - this.#initialSendWindow;
    this.#initialSendWindow = bytes;
    for (const stream of this.#streams.values()) {
      stream.sendWindow += more;
      if (stream.sendWindow > largestWindow) throw new ProtocolError(http2Error.flowControl, 'a window is too large');
      this.#goOn(stream);
    }
  }

  #takeWindow(id: number, payload: Buffer): void {
    const bytes = payload.readUInt32BE(0) & largestWindow;
    if (bytes === 0) throw new ProtocolError(http2Error.protocol, 'a WINDOW_UPDATE frame must not add 0 bytes');
    if (id !== 0) {
      const stream = this.#streamOf(id);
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
