// The client's end of an HTTP/2 connection, on `node:http2`. It adds what a caller needs in order to know whether a request may have taken effect.
//
// Invariants:
// - Requests beyond the server's limit of open streams wait here and not in nghttp2, so one that is given up is known not to have been sent.
// - Each request closes exactly once, and hears nothing afterwards.
import type { ClientHttp2Session, ClientHttp2Stream, IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http2';
import type { Socket } from 'node:net';
import { http2Error } from './http2-frame.ts';

/** The options of a client's connection. */
export interface Http2ClientOptions {
  /** Called at the server's first settings, which show that it speaks HTTP/2. */
  readonly onReady: () => void;
  /** Called when the server has said that it takes no more requests, with HTTP/2's error code and the server's own words. */
  readonly onGoAway: (code: number, reason: string) => void;
  /** Called with the reason when the connection breaks. */
  readonly onError: (error: Error) => void;
}

/** The listener of one request. */
export interface RequestEvents {
  /** Takes the bytes of an answer with the status 200. The text of a proxy's error page is dropped. */
  onData(chunk: Buffer): void;
  /** There is room again, after a write that said that there is none. */
  onDrain(): void;
  onClose(): void;
}

/** Bytes of an answer that may be under way. A reader that has paused is sent no more than this. */
const streamWindow = 256 * 1024;
/** Bytes that the server may have under way on the whole connection. */
const connectionWindow = 16 * 1024 * 1024;
/** The silence after which TCP probes a connection that the server is closing. */
const drainingIdleMs = 5_000;
const lastStreamId = 2 ** 31 - 1;

/** A request and its answer. */
export class ClientStream {
  /** The answer's first headers, and those that have ended it. An answer without data has the same for both. */
  headers: IncomingHttpHeaders | undefined;
  trailers: IncomingHttpHeaders | undefined;
  /** Whether all bytes of the answer have been taken. */
  hasPeerEnded = false;
  /** The error code of HTTP/2 with which the server has reset the stream. */
  resetCode: number | undefined;
  /** Set if the server has certainly not begun the request (RFC 9113, 8.7), with the reason. */
  unbegunBecause: string | undefined;
  readonly #request: OutgoingHttpHeaders;
  readonly #events: RequestEvents;
  readonly #forget: (stream: ClientStream) => void;
  /** Aborting resets the stream. `close` of `node:http2` would end the request first, so that the server might take it for whole. */
  readonly #reset = new AbortController();
  #stream: ClientHttp2Stream | undefined;
  /** What was written while the request waited for the server's limit of open streams. */
  #held: Buffer[] = [];
  #isFinished = false;
  #isPaused = false;
  #isClosed = false;

  constructor(request: OutgoingHttpHeaders, events: RequestEvents, forget: (stream: ClientStream) => void) {
    this.#request = request;
    this.#events = events;
    this.#forget = forget;
  }

  /** `undefined` until the request is sent. */
  get id(): number | undefined {
    return this.#stream?.id;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Sends bytes; false when the caller should wait for `onDrain`. */
  write(bytes: Buffer): boolean {
    if (this.#isClosed || this.#isFinished) return true;
    if (this.#stream !== undefined) return this.#stream.writable && this.#stream.write(bytes);
    this.#held.push(bytes);
    return false;
  }

  /** Ends the request, behind what was written. */
  finish(): void {
    this.#isFinished = true;
    if (this.#stream?.writable) this.#stream.end();
  }

  /** Stops the server from sending once it has used up its flow-control window. */
  pause(): void {
    this.#isPaused = true;
    this.#stream?.pause();
  }

  resume(): void {
    this.#isPaused = false;
    this.#stream?.resume();
  }

  /** Ends everything at once. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#held = [];
    // Node emits `end` before it marks a stream closed. One that both sides have ended needs no reset, for which Node would make an error.
    if (this.#stream?.closed !== false) this.#stream?.destroy();
    else if (!this.hasPeerEnded || !this.#stream.writableFinished) this.#reset.abort(cancelled);
    this.#forget(this);
    this.#events.onClose();
  }

  /** For the connection: closes a request that the server has not begun. */
  refuse(because: string): void {
    this.unbegunBecause = because;
    this.close();
  }

  /** For the connection: sends the request. `onReset` hears that the stream has closed without a whole answer. */
  start(session: ClientHttp2Session, onReset: (code: number) => void): void {
    const stream = session.request(this.#request, { signal: this.#reset.signal });
    this.#stream = stream;
    stream.on('response', (headers) => {
      this.headers = headers;
      if (headers['grpc-status'] !== undefined) this.trailers = headers;
    });
    stream.on('trailers', (trailers) => {
      this.trailers = trailers;
    });
    stream.on('data', (chunk: Buffer) => {
      if (!this.#isClosed && Number(this.headers?.[':status']) === 200) this.#events.onData(chunk);
    });
    stream.on('drain', () => this.#isClosed || this.#events.onDrain());
    // An error is followed by the close.
    stream.on('error', () => {});
    stream.on('end', () => {
      // Node also ends the streams of a session that was destroyed, without a code.
      if (stream.rstCode !== http2Error.none || (session.destroyed && this.trailers === undefined)) return;
      this.hasPeerEnded = true;
      this.close();
    });
    stream.on('close', () => {
      if (!this.#isClosed) onReset(stream.rstCode);
      this.close();
    });
    if (this.#isPaused) stream.pause();
    const held = this.#held.splice(0);
    for (const bytes of held) stream.write(bytes);
    if (this.#isFinished) stream.end();
    else if (held.length > 0 && !stream.writableNeedDrain) this.#events.onDrain();
  }
}

/** A reason that is there already costs no stack trace. */
const cancelled = new Error('the request was given up');

/** The requests of one connection. */
export class Http2Client {
  readonly #socket: Socket;
  readonly #session: ClientHttp2Session;
  readonly #options: Http2ClientOptions;
  readonly #open = new Set<ClientStream>();
  /** Requests that wait for the server's limit of open streams, the oldest first. */
  readonly #waiting = new Set<ClientStream>();
  #maxStreams = 0;
  #isReady = false;
  #isEnding = false;
  #goAwayCode: number | undefined;

  constructor(socket: Socket, options: Http2ClientOptions) {
    this.#socket = socket;
    this.#options = options;
    socket.on('error', options.onError);
    // A socket that may be relayed stays half open by itself.
    socket.on('end', () => socket.destroy());
    socket.on('close', () => {
      this.#refuseWaiting('the connection was lost before the request was sent');
      // Node keeps a stream whose answer has come whole until that is read.
      for (const stream of this.#open) stream.resume();
    });
    // Most programs make all their calls over frames, and never load the module. Each request names its own authority.
    const session = process.getBuiltinModule('node:http2').connect('http://localhost', {
      createConnection: () => socket,
      settings: { enablePush: false, initialWindowSize: streamWindow },
      // Node counts unsent requests too, and beyond its limit resets streams whose requests may have taken effect.
      maxSessionMemory: 2 ** 31 - 1,
      maxOutstandingPings: 1_024,
    });
    this.#session = session;
    session.on('error', options.onError);
    session.on('connect', () => session.destroyed || session.setLocalWindowSize(connectionWindow));
    session.on('remoteSettings', ({ maxConcurrentStreams }) => this.#takeLimit(maxConcurrentStreams as number));
    session.on('goaway', (code, lastId, reason) => this.#takeGoAway(code, lastId, reason?.toString() ?? ''));
  }

  /** Whether the connection takes requests. */
  get isOpen(): boolean {
    return !this.#isEnding && this.#canSend;
  }

  get isIdle(): boolean {
    return this.#open.size === 0 && this.#waiting.size === 0;
  }

  /** Whether a ping would be sent. `node:http2` sends none after a GOAWAY, although the requests under way are still answered. */
  get canPing(): boolean {
    return this.#canSend;
  }

  /** Rises with everything that comes from the server. */
  get bytesRead(): number {
    return this.#socket.bytesRead;
  }

  /** Opens a stream. The connection has to be open. @throws {TypeError} for headers that HTTP/2 cannot carry. */
  request(headers: OutgoingHttpHeaders, events: RequestEvents): ClientStream {
    const stream = new ClientStream(headers, events, this.#forget);
    const wasIdle = this.isIdle;
    if (this.#waiting.size === 0 && this.#open.size < this.#maxStreams) this.#start(stream);
    else this.#waiting.add(stream);
    if (wasIdle) this.#socket.ref();
    return stream;
  }

  /** Calls back when the server has answered. */
  ping(callback: () => void): void {
    if (this.#canSend) this.#session.ping((error) => error === null && callback());
  }

  /** Takes no more requests, and ends once those under way are answered. */
  end(): void {
    this.#isEnding = true;
    this.#settle();
  }

  destroy(): void {
    this.#session.destroy();
    this.#socket.destroy();
  }

  /** Calls back once the connection has ended. */
  whenClosed(callback: () => void): void {
    if (this.#socket.closed) callback();
    else this.#socket.once('close', () => callback());
  }

  get #canSend(): boolean {
    return this.#socket.writable && !this.#session.closed && !this.#session.destroyed;
  }

  #takeLimit(maxStreams: number): void {
    this.#maxStreams = maxStreams;
    this.#startWaiting();
    if (this.#isReady) return;
    this.#isReady = true;
    this.#settle();
    this.#options.onReady();
  }

  #takeGoAway(code: number, lastId: number, reason: string): void {
    const because = reason === '' ? 'the server is closing the connection' : reason;
    this.#isEnding = true;
    this.#goAwayCode = code;
    // Without pings, only the probes of TCP can find that the server's host has gone.
    this.#socket.setKeepAlive(true, drainingIdleMs);
    this.#options.onGoAway(code, reason);
    this.#refuseWaiting(because);
    for (const stream of this.#open) if ((stream.id as number) > lastId) stream.refuse(because);
    this.#settle();
  }

  #start(stream: ClientStream): void {
    this.#open.add(stream);
    try {
      stream.start(this.#session, (code) => {
        // Node gives the streams of a lost connection a code of its own, or that of the GOAWAY frame.
        if (this.#goAwayCode || (this.#session.destroyed && code !== http2Error.refusedStream)) return;
        stream.resetCode = code;
        if (code === http2Error.refusedStream) stream.unbegunBecause = 'the server has refused the stream';
      });
    } catch (error) {
      this.#open.delete(stream);
      throw error;
    }
    // The numbers of streams are used up, so the next request needs a new connection.
    if (stream.id === lastStreamId) this.#takeGoAway(http2Error.none, lastStreamId, '');
  }

  #startWaiting(): void {
    for (const stream of this.#waiting) {
      if (this.#open.size >= this.#maxStreams || !this.#canSend) return;
      this.#waiting.delete(stream);
      try {
        this.#start(stream);
      } catch (error) {
        stream.refuse((error as Error).message);
      }
    }
  }

  #refuseWaiting(because: string): void {
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const stream of waiting) stream.refuse(because);
  }

  readonly #forget = (stream: ClientStream): void => {
    this.#waiting.delete(stream);
    if (this.#open.delete(stream)) this.#startWaiting();
    this.#settle();
  };

  /** An idle connection does not keep the process alive. */
  #settle(): void {
    if (!this.isIdle) return;
    this.#socket.unref();
    if (this.#isEnding) this.destroy();
  }
}
