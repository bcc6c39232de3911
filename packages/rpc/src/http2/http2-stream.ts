import { http2Error } from './http2-frame.ts';
import type { RequestHeaders } from './request-headers.ts';

/** The methods of the connection that a stream uses. */
export interface StreamConnection {
  /** Whether what was written waits for the client to read it. */
  readonly isFull: boolean;
  /** Sends as much of the stream's answer as its client has room for. */
  send(stream: Http2Stream): void;
  /** Lets the client send more of the request. */
  giveWindow(stream: Http2Stream, bytes: number): void;
  reset(stream: Http2Stream, code: number): void;
}

/** How an answer ends: without an error, or with one. */
export interface AnswerEnd {
  readonly code: number;
  readonly message: string;
  /** Set for a request that is no call of gRPC, and gets no status of gRPC. */
  readonly httpStatus?: number;
}

const answerOk: AnswerEnd = { code: 0, message: '' };

/** One HTTP/2 stream: the bytes of a request and of its answer, under flow control. */
export class Http2Stream {
  readonly id: number;
  readonly headers: RequestHeaders;
  readonly #connection: StreamConnection;
  /** Takes the request's bytes. */
  onData: (chunk: Buffer) => void = ignore;
  /** The request is whole. */
  onEnd: () => void = ignore;

  // What the connection keeps of it.
  /** The client's flow-control window for this stream, in bytes. */
  sendWindow: number;
  /** Chunks that have not been sent yet. */
  readonly pending: Buffer[] = [];
  end: AnswerEnd | undefined;
  hasStarted = false;
  /** Whether the client has sent the whole request. */
  isRequestOver = false;
  /** Bytes of the request that were consumed and not yet returned by a window update. */
  takenBytes = 0;
  /** Bytes of the request that were received and not yet returned by a window update. */
  receivedBytes = 0;
  /** Bytes of a whole answer that wait for the client's window, or for their turn. */
  unsentBytes = 0;

  #isClosed = false;
  #isPaused = false;
  #heldWindow = 0;
  #whenClosed: (() => void)[] | undefined;
  #whenDrained: (() => void)[] | undefined;

  constructor(connection: StreamConnection, id: number, headers: RequestHeaders, sendWindow: number) {
    this.#connection = connection;
    this.id = id;
    this.headers = headers;
    this.sendWindow = sendWindow;
  }

  /** Whether nothing can be sent any more: the client has gone, or everything was said. */
  get isOver(): boolean {
    return this.#isClosed || this.end !== undefined;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Sends bytes; false when the caller should wait for {@link drained}. */
  write(bytes: Buffer): boolean {
    if (this.isOver) return true;
    this.pending.push(bytes);
    this.#connection.send(this);
    return this.pending.length === 0 && !this.#connection.isFull;
  }

  /** Ends the answer, behind what was written. */
  finish(end: AnswerEnd = answerOk): void {
    if (this.isOver) return;
    this.end = end;
    this.#connection.send(this);
  }

  /** Sends a whole answer, which may be in pieces. */
  respond(answer: Buffer | readonly Buffer[]): void {
    if (this.isOver) return;
    if (Buffer.isBuffer(answer)) this.pending.push(answer);
    else for (const piece of answer) this.pending.push(piece);
    this.finish();
  }

  /** Ends everything at once. */
  reset(code: number = http2Error.none): void {
    if (!this.#isClosed) this.#connection.reset(this, code);
  }

  /** Stops the client from sending once it has used up its flow-control window. */
  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    const bytes = this.#heldWindow;
    this.#heldWindow = 0;
    if (bytes > 0) this.took(bytes);
  }

  /** Bytes of the request were taken in, so that there is room for as many. */
  took(bytes: number): void {
    if (this.#isPaused) this.#heldWindow += bytes;
    else if (!this.#isClosed && !this.isRequestOver) this.#connection.giveWindow(this, bytes);
  }

  /** Resolves when there is room for more, or the client has gone. */
  drained(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#isClosed || (this.pending.length === 0 && !this.#connection.isFull)) resolve();
      else if (this.#whenDrained === undefined) this.#whenDrained = [resolve];
      else this.#whenDrained.push(resolve);
    });
  }

  /** Calls back once the stream has ended, in whatever way; at once if it has. */
  whenClosed(callback: () => void): void {
    if (this.#isClosed) callback();
    else if (this.#whenClosed === undefined) this.#whenClosed = [callback];
    else this.#whenClosed.push(callback);
  }

  /** For the connection: there is room again. */
  tellDrained(): void {
    const waiting = this.#whenDrained;
    this.#whenDrained = undefined;
    if (waiting !== undefined) for (const resolve of waiting) resolve();
  }

  /** For the connection: the stream has ended. */
  tellClosed(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.pending.length = 0;
    this.tellDrained();
    const waiting = this.#whenClosed;
    this.#whenClosed = undefined;
    if (waiting !== undefined) for (const callback of waiting) callback();
  }
}

function ignore(): void {}
