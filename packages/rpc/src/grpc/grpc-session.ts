import type { Socket } from 'node:net';
import type { Logger, Timers } from '@flotilla/runtime';
import { PacedCalls } from '../answer-budget.ts';
import { endWhenGone, type ProbeTimes } from '../http2/end-when-gone.ts';
import { Http2Connection } from '../http2/http2-connection.ts';
import { http2Error } from '../http2/http2-frame.ts';
import type { Http2Stream } from '../http2/http2-stream.ts';
import { PlainRequests, type ServeHttp1 } from '../http2/plain-requests.ts';
import type { ReadTurns } from '../http2/read-turns.ts';
import { grpcStatus } from './grpc-status.ts';
import { timeoutMsOf } from './grpc-timeout.ts';
import { notOneMessage, RequestMessages, UnreadableRequest } from './request-messages.ts';

/** Takes a call of gRPC as soon as its headers are there. */
export type ServeCall = (stream: Http2Stream, path: string) => void;

/** The options of a `GrpcSession`. */
export interface GrpcSessionOptions {
  /** Calls that may be under way at once; see `Http2ConnectionOptions.maxStreams`. */
  readonly maxStreams?: number | undefined;
  readonly probes?: ProbeTimes | undefined;
  /** Serves the requests that are no calls of gRPC, where TLS has chosen HTTP/2 for a client that might have spoken HTTP/1.1. */
  readonly serveHttp1?: ServeHttp1 | undefined;
  readonly logger: Logger;
  readonly timers: Timers;
  readonly turns?: ReadTurns | undefined;
}

/** A client whose event loop stands still for less than `patienceMs` keeps its connection. */
const defaultProbes: ProbeTimes = { everyMs: 30_000, patienceMs: 20_000 };
/** Bytes of single requests that one connection may have in memory. A call beyond them is refused, and its client sends it again. */
const mostRequestBytes = 128 * 1024 * 1024;
/** A smaller request is not counted: the limit on streams bounds those. */
const countedBytes = 4 * 1024;
const deadlineExceeded = { code: grpcStatus.DEADLINE_EXCEEDED, message: 'context deadline exceeded' };

/** One client's connection to a gRPC server, with the budgets that all its calls share, whichever service they are for. */
export class GrpcSession {
  readonly connection: Http2Connection;
  /** The client's end, as `host:port`. */
  readonly address: string | undefined;
  readonly paced: PacedCalls;
  /** Bytes of answers that have begun, and that have yet to be made. */
  owedBytes = 0;
  readonly #timers: Timers;
  readonly #plain: PlainRequests | undefined;
  #requestBytes = 0;

  /** Takes over a connection, from its first byte on. `serverOf` is asked once, before the first call. */
  constructor(socket: Socket, options: GrpcSessionOptions, serverOf: (session: GrpcSession) => ServeCall) {
    const { logger, maxStreams, probes = defaultProbes, serveHttp1, timers, turns } = options;
    this.#timers = timers;
    this.#plain = serveHttp1 !== undefined && 'encrypted' in socket ? new PlainRequests(socket, serveHttp1) : undefined;
    this.address = socket.remoteAddress && `${socket.remoteAddress}:${socket.remotePort}`;
    this.paced = new PacedCalls(() => this.connection.unsentBytes + this.owedBytes);
    this.connection = new Http2Connection(socket, {
      maxStreams,
      timers,
      turns,
      onStream: (stream) => this.#take(stream, serve),
      onSent: () => this.paced.resume(),
      onError: (error) => logger.debug('a connection of gRPC broke', { error }),
    });
    endWhenGone(this.connection, timers, probes);
    const serve = serverOf(this);
  }

  /** Gives `take` the one request of a call, or refuses the call. */
  readRequest(stream: Http2Stream, maxBytes: number, take: (request: Buffer) => void): void {
    const messages = new RequestMessages(stream, maxBytes);
    let request: Buffer | undefined;
    let bytes = 0;
    const count = this.#counterOf(stream);
    stream.onData = (chunk) => {
      if (stream.isOver) return;
      bytes += chunk.length;
      count(chunk.length);
      try {
        for (const message of messages.push(chunk)) {
          if (request !== undefined) throw notOneMessage;
          request = message;
        }
      } catch (error) {
        refuseUnreadable(stream, error);
      }
    };
    stream.onEnd = () => {
      if (stream.isOver) return;
      try {
        if (request === undefined || messages.isWithinMessage) throw notOneMessage;
        request = messages.unpack(request);
      } catch (error) {
        refuseUnreadable(stream, error);
        return;
      }
      count(Math.max(0, request.length - bytes));
      if (!stream.isOver) take(request);
    };
  }

  /** Begins a call; one whose answer may be large, when the connection's budget has room. `answer` is as for `PacedCalls.run`. */
  run(stream: Http2Stream, isPaced: boolean, answer: () => Promise<number>): void {
    if (!isPaced) void answer();
    else if (this.paced.run(answer)) stream.whenClosed(() => this.paced.drop(answer));
  }

  /** Refuses a call as not begun, and asks the client for a new connection. */
  turnAway(stream: Http2Stream, reason: string): void {
    this.connection.close(reason, stream);
  }

  /** Counts the bytes of a request against the connection's budget, and refuses the request beyond that. */
  #counterOf(stream: Http2Stream): (more: number) => void {
    let bytes = 0;
    let counted = 0;
    const release = (): void => {
      this.#requestBytes -= counted;
    };
    return (more) => {
      bytes += more;
      if (bytes <= countedBytes) return;
      if (counted === 0) stream.whenClosed(release);
      this.#requestBytes += bytes - counted;
      counted = bytes;
      if (this.#requestBytes > mostRequestBytes) stream.reset(http2Error.refusedStream);
    };
  }

  #take(stream: Http2Stream, serve: ServeCall): void {
    const { headers } = stream;
    const isGrpc = headers.get('content-type')?.startsWith('application/grpc') === true;
    if (!isGrpc && this.#plain !== undefined) this.#plain.take(stream, this.#counterOf(stream));
    else if (headers.get(':method') !== 'POST') stream.finish({ code: 0, message: '', httpStatus: 405 });
    else if (!isGrpc) stream.finish({ code: 0, message: '', httpStatus: 415 });
    else {
      serve(stream, headers.get(':path') ?? '');
      this.#endAtDeadline(stream);
    }
  }

  /** A client that is paused or cut off cannot cancel its call itself. */
  #endAtDeadline(stream: Http2Stream): void {
    const timeoutMs = timeoutMsOf(stream.headers.get('grpc-timeout'));
    if (timeoutMs === undefined || stream.isClosed) return;
    const timer = this.#timers.after(timeoutMs, () => {
      stream.finish(deadlineExceeded);
      // An answer may still wait for the client's window.
      stream.reset();
    });
    stream.whenClosed(() => timer.cancel());
  }
}

/** Ends a call with the status of an `UnreadableRequest`, and throws any other error. */
export function refuseUnreadable(stream: Http2Stream, error: unknown): void {
  if (!(error instanceof UnreadableRequest)) throw error;
  stream.finish({ code: error.code, message: error.message });
}

/** Ends a call whose method the server does not have. */
export function refuseUnknown(stream: Http2Stream, path: string): void {
  const [, service = '', method = ''] = path.split('/');
  stream.finish({ code: grpcStatus.UNIMPLEMENTED, message: `unknown method ${method} for service ${service}` });
}
