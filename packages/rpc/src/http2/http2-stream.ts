import type { HeaderFields } from './hpack-writer.ts';
import type { RequestHeaders } from './request-headers.ts';
import { type FlowConnection, StreamFlow } from './stream-flow.ts';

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

/** A stream as a server sees it: a request, and its answer. */
export class Http2Stream extends StreamFlow {
  readonly id: number;
  readonly headers: RequestHeaders;
  end: AnswerEnd | undefined;
  /** Set if the answer is plain HTTP, without gRPC's headers and trailers. */
  plain: { readonly status: number; readonly fields: HeaderFields } | undefined = undefined;

  constructor(connection: FlowConnection, id: number, headers: RequestHeaders, sendWindow: number) {
    super(connection, sendWindow);
    this.id = id;
    this.headers = headers;
  }

  get isFinished(): boolean {
    return this.end !== undefined;
  }

  /** Whether the client has sent the whole request. */
  get isRequestOver(): boolean {
    return this.hasPeerEnded;
  }

  /** Sends the headers of an answer that is plain HTTP, without waiting for its first bytes. */
  beginPlain(status: number, fields: HeaderFields): void {
    if (this.isOver || this.hasStarted) return;
    this.plain = { status, fields };
    this.connection.send(this);
  }

  /** Ends the answer, behind what was written. */
  finish(end: AnswerEnd = answerOk): void {
    if (this.isOver) return;
    this.end = end;
    this.connection.send(this);
  }

  /** Sends a whole answer, which may be in pieces. */
  respond(answer: Buffer | readonly Buffer[]): void {
    if (this.isOver) return;
    if (Buffer.isBuffer(answer)) this.pending.push(answer);
    else for (const piece of answer) this.pending.push(piece);
    this.finish();
  }
}
