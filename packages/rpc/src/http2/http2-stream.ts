import type { HeaderFields } from './hpack-writer.ts';
import { http2Error } from './http2-frame.ts';
import type { RequestHeaders } from './request-headers.ts';

/** How an answer ends: without an error, or with one. */
export interface AnswerEnd {
  readonly code: number;
  readonly message: string;
  /** Set for a request that is no call of gRPC. The answer then has no status of gRPC, and `message` as its text. */
  readonly httpStatus?: number;
  /** Further trailers. */
  readonly trailers?: HeaderFields | undefined;
}

const answerOk: AnswerEnd = { code: 0, message: '' };

/** The methods of the connection that a stream uses. */
export interface FlowConnection {
  /** Whether what was written waits for the peer to read it. */
  readonly isFull: boolean;
  /** Sends as much of the stream's data as its peer has room for. */
  send(stream: Http2Stream): void;
  /** Lets the peer send more. */
  giveWindow(stream: Http2Stream, bytes: number): void;
  reset(stream: Http2Stream, code: number): void;
}

/** A request and its answer, under flow control. */
export class Http2Stream {
  readonly id: number;
  readonly headers: RequestHeaders;
  end: AnswerEnd | undefined;
  /** Set if the answer is plain HTTP, without gRPC's headers and trailers. */
  plain: { readonly status: number; readonly fields: HeaderFields } | undefined = undefined;
  /** Takes the peer's bytes. */
  onData: (chunk: Buffer) => void = ignore;
  /** The peer has sent everything. */
  onEnd: () => void = ignore;

  // What the connection keeps of it.
  /** The peer's flow-control window for this stream, in bytes. */
  sendWindow: number;
  /** Chunks that have not been sent yet. */
  readonly pending: Buffer[] = [];
  /** Whether this side's headers have been sent. */
  hasStarted = false;
  hasPeerEnded = false;
  /** Bytes of the peer that were consumed and not yet returned by a window update. */
  takenBytes = 0;
  /** Bytes of the peer that were received and not yet returned by a window update. */
  receivedBytes = 0;
  /** Bytes of a whole message that wait for the peer's window, or for their turn. */
  unsentBytes = 0;

  readonly #connection: FlowConnection;
  #isClosed = false;
  #isPaused = false;
  #heldWindow = 0;
  #whenClosed: (() => void)[] | undefined;
  #whenDrained: (() => void)[] | undefined;

  constructor(connection: FlowConnection, id: number, headers: RequestHeaders, sendWindow: number) {
    this.id = id;
    this.headers = headers;
    this.#connection = connection;
    this.sendWindow = sendWindow;
  }

  /** Whether this side has written everything, although some of it may not be sent yet. */
  get isFinished(): boolean {
    return this.end !== undefined;
  }

  /** Whether nothing can be written any more: the peer has gone, or everything was said. */
  get isOver(): boolean {
    return this.#isClosed || this.isFinished;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Whether the writer should wait for {@link drained}. */
  get isFull(): boolean {
    return !this.#isClosed && (this.pending.length > 0 || this.#connection.isFull);
  }

  /** Sends bytes; false when the caller should wait for {@link drained}. */
  write(bytes: Buffer): boolean {
    if (this.isOver) return true;
    this.pending.push(bytes);
    this.#connection.send(this);
    return !this.isFull;
  }

  /** Sends the headers of an answer that is plain HTTP, without waiting for its first bytes. */
  beginPlain(status: number, fields: HeaderFields): void {
    if (this.isOver || this.hasStarted) return;
    this.plain = { status, fields };
    this.#connection.send(this);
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

  /** Stops the peer from sending once it has used up its flow-control window. */
  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    const bytes = this.#heldWindow;
    this.#heldWindow = 0;
    if (bytes > 0) this.took(bytes);
  }

  /** Bytes of the peer were taken in, so that there is room for as many. */
  took(bytes: number): void {
    if (this.#isPaused) this.#heldWindow += bytes;
    else if (!this.#isClosed && !this.hasPeerEnded) this.#connection.giveWindow(this, bytes);
  }

  /** Resolves when there is room for more, or the peer has gone. */
  drained(): Promise<void> {
    return new Promise((resolve) => {
      if (!this.isFull) resolve();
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
