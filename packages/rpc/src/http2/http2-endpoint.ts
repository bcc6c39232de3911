// The frames of a server's HTTP/2 connection (RFC 9113): reading them, the windows of flow control, pings and settings.
//
// `node:http2` spends two streams, a header object and several events on each request, which doubles what a put costs a leader's main thread.
// The package's README has the measurement. Here a request is one small object, and the frames of one turn of the event loop are one write.
//
// Invariants:
// - A stream is in `streams` from its first headers until `forget`, which tells the stream once that it has closed.
// - No more data are sent than the windows of the stream and of the connection allow.
// - Bytes from the peer lead to nothing but a `ProtocolError` or a `HeaderError`, and both end only this connection.
import type { Socket } from 'node:net';
import { type Timers, TransientMap } from '@flotilla/runtime';
import {
  checkFrameHeader,
  checkPriority,
  headerBlockOf,
  ProtocolError,
  readSettings,
  unpadded,
} from './frame-rules.ts';
import { FrameWriter, uncopiedBytes } from './frame-writer.ts';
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
  settingsFrame,
  writeFrameHeader,
} from './http2-frame.ts';
import type { FlowConnection, Http2Stream } from './http2-stream.ts';
import { ReadTurns } from './read-turns.ts';
import type { RequestHeaders } from './request-headers.ts';

/** The options of an `Http2Endpoint`. */
export interface EndpointOptions {
  /** Called with the reason when a connection ends that the peer did not close. */
  readonly onError: (error: Error) => void;
  /** Called when `unsentBytes` may have fallen. */
  readonly onSent?: (() => void) | undefined;
  readonly timers: Pick<Timers, 'after' | 'defer'>;
  /** Shared by the connections of one server. */
  readonly turns?: ReadTurns | undefined;
}

const pingDelayMs = 10;
/** Bytes that the peer may have under way on the whole connection. */
const connectionWindow = 16 * 1024 * 1024;
const defaultWindow = 65_535;
/** The connection's window is returned in steps of this size. On a slow link these updates are the sender's only signs of life. */
const windowStep = 64 * 1024;
const maxHeaderBlockBytes = 256 * 1024;
/** While more bytes than these wait for the peer, nothing is read from it. */
const mostUnreadBytes = 64 * 1024 * 1024;
/** Reading goes on between the turns until so many bytes wait for theirs, since a paused socket gives only one chunk in a turn. */
const mostUntakenBytes = 1024 * 1024;
/** A message of several frames is copied into them only while fewer bytes than these wait for the socket. */
const mostFramedBytes = 256 * 1024;

/** The frames and the flow control of a connection. `Http2Connection` adds which streams are opened, and what their headers say. */
export abstract class Http2Endpoint implements FlowConnection {
  protected readonly socket: Socket;
  protected readonly out: FrameWriter;
  protected readonly streams = new TransientMap<number, Http2Stream>();
  /** The window that the peer gives each new stream. */
  protected initialSendWindow = defaultWindow;
  readonly #options: EndpointOptions;
  readonly #turns: ReadTurns;
  readonly #streamWindow: number;
  readonly #headers = new HeaderDecoder();
  /** Streams whose data wait for the connection's flow-control window. */
  readonly #blocked = new Set<Http2Stream>();
  /** Streams whose whole messages wait for the socket to take what was framed. */
  readonly #ahead = new Set<Http2Stream>();
  #blockedBytes = 0;
  #received: Buffer = Buffer.alloc(0);
  /** The chunks behind `#received`. */
  readonly #untaken: Buffer[] = [];
  #untakenBytes = 0;
  /** Headers that come in more than one frame. */
  #block: { readonly stream: number; readonly flags: number; readonly parts: Buffer[]; bytes: number } | undefined;
  #sendWindow = defaultWindow;
  /** Bytes received and not yet returned by a window update. */
  #taken = 0;
  /** Whether frames that have come wait for their turn. */
  #isResting = false;
  #hasFailed = false;
  #pings: (() => void)[] = [];
  #pingAnswer: Buffer | undefined;
  #whenClosed: (() => void)[] | undefined = [];

  /** `streamWindow` is the number of bytes that the peer may have under way on one stream. */
  constructor(socket: Socket, options: EndpointOptions, streamWindow: number) {
    this.socket = socket;
    this.#options = options;
    this.#turns = options.turns ?? new ReadTurns(options.timers);
    this.#streamWindow = streamWindow;
    this.out = new FrameWriter(socket, () => options.onSent?.());
    socket.on('error', options.onError);
    socket.on('close', () => this.#ended());
    socket.on('end', () => socket.destroySoon());
    socket.on('drain', () => {
      this.out.isFull = false;
      if (this.#untakenBytes <= mostUntakenBytes) socket.resume();
      for (const stream of this.streams.values()) if (stream.pending.length === 0) stream.tellDrained();
      if (this.#ahead.size > 0) options.timers.defer(() => this.#sendAhead());
      options.onSent?.();
    });
  }

  /** The highest number of a stream that the client has opened. */
  protected abstract readonly lastStream: number;
  /** Frames that are taken in one go, before other connections get the thread. */
  protected abstract readonly framesPerTurn: number;
  /** The headers that have to leave before a stream's first data; `undefined` if they have left. */
  protected abstract firstHeaders(stream: Http2Stream): Buffer | undefined;
  /** Ends this side of a stream whose data have all been sent. */
  protected abstract writeEnd(stream: Http2Stream): void;
  protected abstract takeHeaders(id: number, headers: RequestHeaders, isLast: boolean): void;
  protected abstract takeEnd(stream: Http2Stream): void;
  /** Takes data for a stream that has closed. */
  protected abstract takeLateData(id: number): void;
  protected abstract takeSettings(settings: ReadonlyMap<number, number>): void;
  /** Hears that a stream has closed, before the stream does. `code` is set if the peer was sent a reset. */
  protected abstract forgot(stream: Http2Stream, code: number | undefined): void;

  get isFull(): boolean {
    return this.out.isFull;
  }

  /** Bytes that the peer has not read yet. Of streams that wait for their window, only whole messages count. */
  get unsentBytes(): number {
    return this.out.bytes + this.#blockedBytes;
  }

  /** Rises with everything that comes from the peer. */
  get bytesRead(): number {
    return this.socket.bytesRead;
  }

  /** Calls back when the peer has answered. */
  ping(callback: () => void): void {
    this.#pings.push(callback);
    this.out.write(frameOf(frameType.ping, 0, 0, Buffer.alloc(8)));
  }

  destroy(): void {
    this.socket.destroy();
  }

  /** Calls back once the connection has ended, and all its streams with it. */
  whenClosed(callback: () => void): void {
    if (this.#whenClosed === undefined || this.socket.closed) callback();
    else this.#whenClosed.push(callback);
  }

  send(stream: Http2Stream): void {
    const { pending } = stream;
    while (pending.length > 0) {
      const room = Math.min(this.#sendWindow, stream.sendWindow);
      const bytes = pending[0] as Buffer;
      const isLarge = pending.length > 1 || bytes.length > maxPayloadBytes;
      const isAhead = isLarge && stream.hasStarted && stream.isFinished && this.out.bytes >= mostFramedBytes;
      if (isAhead || (room <= 0 && bytes.length > 0)) {
        if (isAhead) this.#sendLater(stream);
        else if (this.#sendWindow <= 0) this.#blocked.add(stream);
        if (stream.isFinished)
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
    if (stream.isFinished) this.writeEnd(stream);
  }

  giveWindow(stream: Http2Stream, bytes: number): void {
    stream.takenBytes += bytes;
    if (stream.takenBytes < this.#streamWindow / 2) return;
    this.out.write(numberFrame(frameType.windowUpdate, stream.id, stream.takenBytes));
    stream.receivedBytes -= stream.takenBytes;
    stream.takenBytes = 0;
  }

  reset(stream: Http2Stream, code: number): void {
    this.forget(stream, code);
  }

  /** Sends this end's settings, and begins to read. The first `skippedBytes` of the peer are no frames. */
  protected begin(settings: readonly (readonly [name: number, value: number])[], skippedBytes: number): void {
    this.out.write(settingsFrame([[setting.initialWindowSize, this.#streamWindow], ...settings]));
    this.out.write(numberFrame(frameType.windowUpdate, 0, connectionWindow - defaultWindow));
    let left = skippedBytes;
    this.socket.on('data', (chunk: Buffer) => {
      const skipped = Math.min(left, chunk.length);
      left -= skipped;
      this.#take(skipped === 0 ? chunk : chunk.subarray(skipped));
    });
  }

  /** Writes a block of headers, in as many frames as it needs. */
  protected writeHeaders(id: number, block: Buffer, isLast: boolean): void {
    for (let at = 0; at === 0 || at < block.length; at += maxPayloadBytes) {
      const type = at === 0 ? frameType.headers : frameType.continuation;
      const ends = at + maxPayloadBytes >= block.length ? frameFlag.endHeaders : 0;
      const flags = ends | (at === 0 && isLast ? frameFlag.endStream : 0);
      this.out.write(frameOf(type, flags, id, block.subarray(at, at + maxPayloadBytes)));
    }
  }

  /** Takes room in both windows for one frame of data, if there is as much. */
  protected takeRoom(stream: Http2Stream, bytes: number): boolean {
    if (bytes > Math.min(this.#sendWindow, stream.sendWindow, maxPayloadBytes)) return false;
    this.#sendWindow -= bytes;
    stream.sendWindow -= bytes;
    return true;
  }

  /** Ends this side of a stream with data for which room was taken. */
  protected writeLastData(stream: Http2Stream, bytes: Buffer): void {
    this.out.write(frameOf(frameType.data, frameFlag.endStream, stream.id, bytes));
  }

  /** Ends a stream here; with a code the peer is told so. */
  protected forget(stream: Http2Stream, code: number | undefined): void {
    if (!this.streams.delete(stream.id)) return;
    this.#blocked.delete(stream);
    this.#ahead.delete(stream);
    if (code !== undefined) this.out.write(numberFrame(frameType.reset, stream.id, code));
    const hadUnsent = stream.unsentBytes > 0;
    this.#countUnsent(stream, 0);
    this.forgot(stream, code);
    stream.tellClosed();
    if (hadUnsent) this.#options.onSent?.();
  }

  /** The open stream with a number; `undefined` if it has ended. @throws {ProtocolError} if it was never opened. */
  protected streamOf(id: number): Http2Stream | undefined {
    const stream = this.streams.get(id);
    if (stream !== undefined || (id <= this.lastStream && id % 2 === 1)) return stream;
    throw new ProtocolError(http2Error.protocol, `stream ${id} has not been opened`);
  }

  /** Goes on with a large message in a later turn, once the socket has room, so that other messages pass it. */
  #sendLater(stream: Http2Stream): void {
    if (this.#ahead.size === 0) this.#options.timers.defer(() => this.#sendAhead());
    this.#ahead.add(stream);
  }

  #sendAhead(): void {
    // The socket's `drain` calls again.
    if (this.socket.writableNeedDrain) return;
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

  /** A piece of a message, in one buffer with the stream's first headers. */
  #writeData(stream: Http2Stream, bytes: Buffer): void {
    const start = this.firstHeaders(stream);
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
    this.out.write(frames);
    if (!isCopied) this.out.write(bytes);
  }

  #ended(): void {
    const streams = this.streams.values();
    this.streams.clear();
    this.#blocked.clear();
    this.#ahead.clear();
    for (const stream of streams) stream.tellClosed();
    const waiting = this.#whenClosed ?? [];
    this.#whenClosed = undefined;
    for (const callback of waiting) callback();
  }

  #take(chunk: Buffer): void {
    if (this.#hasFailed) return;
    this.#untaken.push(chunk);
    this.#untakenBytes += chunk.length;
    if (this.#isResting) this.#adjustReading();
    else if (this.#takeFrames()) this.#turns.add(() => this.#takeFrames());
  }

  /** Takes at most `framesPerTurn` frames, and tells whether more may wait. */
  #takeFrames(): boolean {
    let left = this.framesPerTurn;
    try {
      while (left > 0 && !this.socket.destroyed) {
        left = this.#takeReceived(left);
        const chunk = left > 0 ? this.#untaken.shift() : undefined;
        if (chunk === undefined) break;
        this.#untakenBytes -= chunk.length;
        this.#received = this.#received.length === 0 ? chunk : Buffer.concat([this.#received, chunk]);
      }
    } catch (error) {
      this.#fail(error);
      return false;
    }
    this.#isResting = left === 0;
    this.#adjustReading();
    return this.#isResting;
  }

  /** Takes the whole frames of `#received`, up to `most`, and returns what is left of that number. */
  #takeReceived(most: number): number {
    const received = this.#received;
    let at = 0;
    let left = most;
    for (; left > 0 && received.length - at >= frameHeaderBytes && !this.socket.destroyed; left -= 1) {
      const header = readFrameHeader(received, at);
      checkFrameHeader(header);
      const end = at + frameHeaderBytes + header.length;
      if (end > received.length) break;
      this.#takeFrame(header, received.subarray(at + frameHeaderBytes, end));
      at = end;
    }
    if (at > 0) this.#received = received.subarray(at);
    return left;
  }

  /** Tells the peer what is wrong, and ends the connection. */
  #fail(error: unknown): void {
    if (!(error instanceof ProtocolError || error instanceof HeaderError)) throw error;
    this.#hasFailed = true;
    const code = error instanceof ProtocolError ? error.code : http2Error.compression;
    this.#options.onError(error);
    this.out.write(goAwayFrame(this.lastStream, code, error.message));
    this.out.flush();
    this.socket.resume();
    this.socket.destroySoon();
    // A peer that reads nothing would keep the socket from closing.
    this.#ended();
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
        this.#takeBlock(id, flags, headerBlockOf(header, payload));
        return;
      case frameType.continuation:
        this.#takeContinuation(flags, payload);
        return;
      case frameType.priority:
        checkPriority(id, payload);
        return;
      case frameType.reset: {
        const stream = this.streamOf(id);
        if (stream !== undefined) this.forget(stream, undefined);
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
        // Frames of unknown types must be ignored. A client that has sent GOAWAY still reads its answers, and then closes the connection itself.
        return;
    }
  }

  /**
   * Answers a ping after a moment. gRPC's clients estimate the bandwidth by a ping behind every answer, unless one is under way. Answered at once,
   * these pings double the reads and writes that a single caller causes. No more than one answer waits.
   */
  #answerPing(payload: Buffer): void {
    if (this.#pingAnswer !== undefined) this.out.write(this.#pingAnswer);
    else {
      this.#options.timers.after(pingDelayMs, () => {
        this.out.write(this.#pingAnswer as Buffer);
        this.#pingAnswer = undefined;
      });
    }
    this.#pingAnswer = frameOf(frameType.ping, frameFlag.ack, 0, payload);
  }

  /** Headers, resets and the answers to pings and settings have no window that would bound them. */
  #adjustReading(): void {
    if (this.socket.writableLength > mostUnreadBytes || this.#untakenBytes > mostUntakenBytes) this.socket.pause();
    else if (this.socket.isPaused()) this.socket.resume();
  }

  #takeData({ flags, length, stream: id }: FrameHeader, payload: Buffer): void {
    // The connection's room is for all; what one stream may take is bounded by its own.
    this.#taken += length;
    if (this.#taken >= windowStep) {
      this.out.write(numberFrame(frameType.windowUpdate, 0, this.#taken));
      this.#taken = 0;
    }
    const stream = this.streamOf(id);
    if (stream === undefined) {
      this.takeLateData(id);
      return;
    }
    stream.receivedBytes += length;
    if (stream.receivedBytes > this.#streamWindow) {
      this.forget(stream, http2Error.flowControl);
      return;
    }
    if (stream.hasPeerEnded) throw new ProtocolError(http2Error.streamClosed, 'data come behind the end of a request');
    const data = unpadded(flags, payload);
    if (data.length > 0) stream.onData(data);
    if ((flags & frameFlag.endStream) !== 0) this.takeEnd(stream);
    else if (length > 0) stream.took(length);
  }

  #takeBlock(id: number, flags: number, block: Buffer): void {
    if ((flags & frameFlag.endHeaders) === 0) this.#block = { stream: id, flags, parts: [block], bytes: block.length };
    // Each block is decoded, whatever becomes of its stream, because later blocks build on it.
    else this.takeHeaders(id, this.#headers.decode(block), (flags & frameFlag.endStream) !== 0);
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
    this.#takeBlock(block.stream, block.flags | frameFlag.endHeaders, Buffer.concat(block.parts));
  }

  #takeSettings(payload: Buffer): void {
    const settings = new Map<number, number>();
    for (const [name, value] of readSettings(payload)) {
      // The peer may have emptied its table at the smallest of several sizes: RFC 7541, 4.2.
      settings.set(name, name === setting.headerTableSize ? Math.min(value, settings.get(name) ?? value) : value);
    }
    // The peer applies a smaller table from the acknowledgement on, so no headers may come between the two.
    this.out.write(frameOf(frameType.settings, frameFlag.ack, 0, Buffer.alloc(0)));
    const window = settings.get(setting.initialWindowSize) ?? this.initialSendWindow;
    const more = window - this.initialSendWindow;
    const open = more === 0 ? [] : this.streams.values();
    this.initialSendWindow = window;
    for (const stream of open) {
      stream.sendWindow += more;
      if (stream.sendWindow > largestWindow) throw new ProtocolError(http2Error.flowControl, 'a window is too large');
    }
    this.takeSettings(settings);
    for (const stream of open) this.#goOn(stream);
  }

  #takeWindow(id: number, payload: Buffer): void {
    const bytes = payload.readUInt32BE(0) & largestWindow;
    if (bytes === 0) throw new ProtocolError(http2Error.protocol, 'a WINDOW_UPDATE frame must not add 0 bytes');
    if (id !== 0) {
      const stream = this.streamOf(id);
      if (stream === undefined) return;
      stream.sendWindow += bytes;
      if (stream.sendWindow > largestWindow) this.forget(stream, http2Error.flowControl);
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
    if (stream.pending.length === 0 && !this.out.isFull) stream.tellDrained();
  }
}
