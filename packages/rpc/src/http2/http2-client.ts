import type { Socket } from 'node:net';
import { ProtocolError } from './frame-rules.ts';
import { emptyTable } from './hpack-writer.ts';
import { type EndpointOptions, Http2Endpoint } from './http2-endpoint.ts';
import { http2Error, http2Preface, largestWindow, setting } from './http2-frame.ts';
import type { RequestHeaders } from './request-headers.ts';
import { type FlowConnection, StreamFlow } from './stream-flow.ts';

/** The options of a client's connection. */
export interface Http2ClientOptions extends EndpointOptions {
  /** Called at the server's first settings, which show that it speaks HTTP/2. */
  readonly onReady: () => void;
  /** Called when the server has said that it takes no more requests, with HTTP/2's error code and the server's own words. */
  readonly onGoAway: (code: number, reason: string) => void;
}

/** Bytes of an answer that may be under way. A reader that has paused is sent no more than this. */
const streamWindow = 256 * 1024;
const noBytes = Buffer.alloc(0);

/** A stream as a client sees it: a request, and its answer. */
export class ClientStream extends StreamFlow {
  /** 0 while the request waits for the server's limit of open streams. */
  id = 0;
  /** The request's headers, encoded. */
  readonly block: Buffer;
  /** The answer's first headers, and those that have ended it. An answer without data has the same for both. */
  headers: RequestHeaders | undefined;
  trailers: RequestHeaders | undefined;
  /** The error code of HTTP/2 with which the stream was reset, by either end. */
  resetCode: number | undefined;
  /** Set if the server has certainly not begun the request (RFC 9113, 8.7), with the reason. */
  unbegunBecause: string | undefined;
  hasSentEnd = false;
  #isFinished = false;

  constructor(connection: FlowConnection, block: Buffer) {
    super(connection, 0);
    this.block = block;
  }

  get isFinished(): boolean {
    return this.#isFinished;
  }

  /** Ends the request, behind what was written and `last`. */
  finish(last?: Buffer): void {
    if (this.isOver) return;
    if (last !== undefined) this.pending.push(last);
    this.#isFinished = true;
    this.connection.send(this);
  }
}

/** The client's end of an HTTP/2 connection. Its requests have written-out headers, so that it keeps no table for the server. */
export class Http2Client extends Http2Endpoint<ClientStream> {
  protected lastStream = -1;
  protected readonly lastPeerStream = 0;
  protected readonly framesPerTurn = Number.POSITIVE_INFINITY;
  readonly #options: Http2ClientOptions;
  /** Requests that wait for the server's limit of open streams, the oldest first. */
  readonly #waiting = new Set<ClientStream>();
  #maxStreams = 0;
  #isReady = false;
  #isEnding = false;
  #mustEmptyTable = false;

  constructor(socket: Socket, options: Http2ClientOptions) {
    super(socket, options, streamWindow);
    this.#options = options;
    this.out.write(Buffer.from(http2Preface));
    this.begin([[setting.enablePush, 0]], 0);
    this.whenClosed(() => this.#refuseWaiting('the connection was lost before the request was sent'));
  }

  /** Whether the connection takes requests. */
  get isOpen(): boolean {
    return !this.#isEnding && this.socket.writable;
  }

  get isIdle(): boolean {
    return this.streams.size === 0 && this.#waiting.size === 0;
  }

  /** Opens a stream with an encoded block of headers. The connection has to be open. */
  request(block: Buffer): ClientStream {
    const stream = new ClientStream(this, block);
    if (this.isIdle) this.socket.ref();
    this.#waiting.add(stream);
    this.#startWaiting();
    return stream;
  }

  /** Takes no more requests, and ends once those under way are answered. */
  end(): void {
    this.#isEnding = true;
    this.#settle();
  }

  override send(stream: ClientStream): void {
    if (stream.id !== 0) super.send(stream);
  }

  override reset(stream: ClientStream, code: number): void {
    if (this.#waiting.has(stream)) this.#refuse(stream, 'the request was given up before it was sent');
    else super.reset(stream, code);
  }

  protected firstHeaders(): undefined {}

  protected writeEnd(stream: ClientStream): void {
    if (!stream.hasSentEnd) this.writeLastData(stream, noBytes);
    stream.hasSentEnd = true;
  }

  protected takeHeaders(id: number, headers: RequestHeaders, isLast: boolean): void {
    const stream = this.streamOf(id);
    if (stream === undefined || (!isLast && headers.get(':status')?.startsWith('1'))) return;
    if (stream.headers !== undefined && !isLast)
      throw new ProtocolError(http2Error.protocol, 'an answer has headers twice');
    stream.headers ??= headers;
    if (!isLast) return;
    stream.trailers = headers;
    this.takeEnd(stream);
  }

  protected takeEnd(stream: ClientStream): void {
    stream.hasPeerEnded = true;
    this.forget(stream, stream.hasSentEnd ? undefined : http2Error.none);
  }

  protected takeReset(stream: ClientStream, code: number): void {
    stream.resetCode = code;
    if (code === http2Error.refusedStream) stream.unbegunBecause = 'the server has refused the stream';
    this.forget(stream, undefined);
  }

  protected takeLateData(): void {}

  protected takeSettings(settings: ReadonlyMap<number, number>): void {
    this.#mustEmptyTable ||= settings.has(setting.headerTableSize);
    const limit = settings.get(setting.maxConcurrentStreams);
    this.#maxStreams = limit ?? (this.#isReady ? this.#maxStreams : Number.POSITIVE_INFINITY);
    this.#startWaiting();
    if (this.#isReady) return;
    this.#isReady = true;
    this.#settle();
    this.#options.onReady();
  }

  protected takeGoAway(lastStream: number, code: number, reason: string): void {
    const because = reason === '' ? 'the server is closing the connection' : reason;
    this.#isEnding = true;
    this.#options.onGoAway(code, reason);
    this.#refuseWaiting(because);
    for (const stream of this.streams.values()) {
      if (stream.id <= lastStream) continue;
      stream.unbegunBecause = because;
      this.forget(stream, undefined);
    }
    this.#settle();
  }

  protected forgot(stream: ClientStream, code: number | undefined): void {
    stream.resetCode ??= code;
    this.#startWaiting();
    this.#settle();
  }

  #startWaiting(): void {
    for (const stream of this.#waiting) {
      if (this.streams.size >= this.#maxStreams || !this.socket.writable) return;
      this.#waiting.delete(stream);
      this.lastStream += 2;
      stream.id = this.lastStream;
      stream.sendWindow = this.initialSendWindow;
      stream.hasStarted = true;
      this.streams.set(stream.id, stream);
      this.writeHeaders(
        stream.id,
        this.#mustEmptyTable ? Buffer.concat([emptyTable, stream.block]) : stream.block,
        false,
      );
      this.#mustEmptyTable = false;
      super.send(stream);
      if (stream.pending.length === 0 && !this.isFull) stream.tellDrained();
      // The numbers of streams are used up, so the next request needs a new connection.
      if (this.lastStream === largestWindow) this.takeGoAway(this.lastStream, http2Error.none, '');
    }
  }

  #refuseWaiting(because: string): void {
    for (const stream of this.#waiting) this.#refuse(stream, because);
  }

  #refuse(stream: ClientStream, because: string): void {
    this.#waiting.delete(stream);
    stream.unbegunBecause = because;
    stream.tellClosed();
    this.#settle();
  }

  /** An idle connection does not keep the process alive. It ends without a GOAWAY frame, which servers on `node:http2` do not always survive. */
  #settle(): void {
    if (!this.isIdle) return;
    this.socket.unref();
    if (!this.#isEnding) return;
    this.out.flush();
    this.socket.destroy();
  }
}
