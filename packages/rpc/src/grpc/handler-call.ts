import { Duplex } from 'node:stream';
import { realNextTick } from '@flotilla/runtime';
import type { Metadata, MethodDefinition, UntypedHandleCall } from '@grpc/grpc-js';
import type { HeaderFields } from '../http2/hpack-writer.ts';
import type { AnswerEnd, Http2Stream } from '../http2/http2-stream.ts';
import type { CallStatus } from '../request-error.ts';
import { type CallHeaders, callHeadersOf, fieldsOf, metadataOf } from './call-headers.ts';
import { frameOf } from './grpc-message.ts';
import { type GrpcSession, refuseUnreadable } from './grpc-session.ts';
import { grpcStatus } from './grpc-status.ts';
import { timeoutMsOf } from './grpc-timeout.ts';
import { cutShort, RequestMessages, UnreadableRequest } from './request-messages.ts';

type Definition = MethodDefinition<unknown, unknown>;

/** What a handler of grpc-js may fail with. */
export type HandlerFailure = Partial<CallStatus> & { readonly message?: string; readonly metadata?: Metadata | null };

/** A method, and what the connection tells of its call. */
export interface HandledMethod {
  readonly definition: Definition;
  readonly handler: UntypedHandleCall;
  readonly maxMessageBytes: number;
  /** The caller's address and port. */
  readonly from: string;
  /** Unix time in milliseconds. */
  readonly nowMs: () => number;
}

/**
 * Serves a call by a handler of the form that grpc-js knows. `GrpcService` has handlers of that form, so that programs can give their own
 * to a port of ours, and ours to a server of grpc-js.
 */
export function serveByHandler(session: GrpcSession, stream: Http2Stream, method: HandledMethod): void {
  const { definition, handler, maxMessageBytes } = method;
  const begin = (call: HandlerCall): void => {
    try {
      (handler as (call: unknown, callback?: unknown) => void)(
        call,
        definition.responseStream ? undefined : call.respond,
      );
    } catch {
      stream.finish({ code: grpcStatus.UNKNOWN, message: 'the handler has thrown an error' });
    }
  };
  if (definition.requestStream) begin(new HandlerCall(stream, method));
  else {
    session.readRequest(stream, maxMessageBytes, (bytes) => {
      let request: unknown;
      try {
        request = decode(definition, bytes);
      } catch (error) {
        refuseUnreadable(stream, error);
        return;
      }
      begin(Object.assign(new HandlerCall(stream, method), { request }));
    });
  }
}

/** The headers of a call that a port of ours or a server of grpc-js has given to a handler. */
export function headersOf(call: { readonly metadata: Metadata }): CallHeaders {
  return call instanceof HandlerCall ? call.headers : call.metadata;
}

/** A status as the server of a call takes it, which may be one of grpc-js. */
export function failureFor(call: object, status: CallStatus): CallStatus & { readonly metadata?: Metadata } {
  const { trailers } = status;
  return trailers === undefined || call instanceof HandlerCall
    ? status
    : { ...status, metadata: metadataOf(Object.entries(trailers)) };
}

/** The status and the trailers of a handler's failure, by the rules of grpc-js. */
export function endOfFailure(failure: HandlerFailure, metadata?: Metadata): AnswerEnd {
  const { code, details, message = 'Unknown Error' } = failure;
  const trailers: HeaderFields | undefined = fieldsOf(metadata ?? failure.metadata) ?? failure.trailers;
  if (!Number.isInteger(code)) return { code: grpcStatus.UNKNOWN, message, trailers };
  return { code: code as number, message: typeof details === 'string' ? details : message, trailers };
}

/** A call as the handlers of grpc-js know it: a stream of objects, which fails by an `error` event, and hears of its end by `cancelled`. */
class HandlerCall extends Duplex {
  cancelled = false;
  readonly headers: CallHeaders;
  readonly #stream: Http2Stream;
  readonly #method: HandledMethod;
  readonly #deadlineMs: number;
  readonly #messages: RequestMessages;
  /** Requests that have come and that the handler has not asked for, from `#next` on. `null` stands for their end. */
  #unread: (Buffer | null)[] = [];
  #next = 0;
  #isWanted = false;
  #metadata: Metadata | undefined;
  #end: AnswerEnd = { code: grpcStatus.OK, message: '' };

  constructor(stream: Http2Stream, method: HandledMethod) {
    // Requests may be large, so only one is read ahead.
    super({ objectMode: true, readableHighWaterMark: 1, autoDestroy: false });
    this.headers = callHeadersOf(stream.headers);
    this.#stream = stream;
    this.#method = method;
    this.#deadlineMs = method.nowMs() + (timeoutMsOf(stream.headers.get('grpc-timeout')) ?? Number.POSITIVE_INFINITY);
    this.#messages = new RequestMessages(stream, method.maxMessageBytes);
    if (method.definition.requestStream) {
      stream.onData = (chunk) => this.#receive(() => this.#messages.push(chunk));
      stream.onEnd = () =>
        this.#messages.isWithinMessage ? refuseUnreadable(stream, cutShort) : this.#receive(() => [null]);
    }
    this.on('error', (failure: HandlerFailure) => {
      // The handler of a stream of requests still has its callback.
      if (this.destroyed && !method.definition.responseStream) return;
      this.#end = endOfFailure(failure);
      if (this.destroyed) stream.finish(this.#end);
      else if (!this.writableEnded) this.end();
    });
    // As in grpc-js, a call that has ended in order is cancelled too. The handler that has ended it does not hear of that at once.
    stream.whenClosed(() => realNextTick(() => this.#cancel()));
  }

  get metadata(): Metadata {
    this.#metadata ??= metadataOf(this.#stream.headers.fields);
    return this.#metadata;
  }

  /** The callback of a method with one answer. */
  readonly respond = (failure: HandlerFailure | null, response?: unknown, trailers?: Metadata): void => {
    if (failure) this.#stream.finish(endOfFailure(failure, trailers));
    else {
      this.#send(response);
      this.#stream.finish({ code: grpcStatus.OK, message: '', trailers: fieldsOf(trailers) });
    }
  };

  getPeer(): string {
    return this.#method.from;
  }

  getPath(): string {
    return this.#method.definition.path;
  }

  getHost(): string {
    return this.#stream.headers.get(':authority') ?? '';
  }

  getDeadline(): number {
    return this.#deadlineMs;
  }

  /** The port has ended TLS, and has checked the caller. */
  getAuthContext(): object {
    return {};
  }

  /** The port sends no reports of load, so all that is recorded is dropped. */
  getMetricsRecorder(): object {
    return new Proxy({}, { get: () => () => {} });
  }

  sendMetadata(metadata: Metadata): void {
    this.#stream.begin(fieldsOf(metadata) ?? {});
  }

  override end(trailers?: unknown): this {
    if (trailers) this.#end = { trailers: fieldsOf(trailers as Metadata), ...this.#end };
    return super.end();
  }

  override _read(): void {
    this.#isWanted = true;
    this.#deliver();
  }

  override _write(response: unknown, _encoding: string, done: () => void): void {
    if (this.#send(response)) done();
    else void this.#stream.drained().then(() => done());
  }

  override _final(done: () => void): void {
    done();
    this.#stream.finish(this.#end);
  }

  /** Answers whether there is room for more. */
  #send(response: unknown): boolean {
    try {
      return this.#stream.write(frameOf(this.#method.definition.responseSerialize(response)));
    } catch (error) {
      this.#stream.finish({ code: grpcStatus.INTERNAL, message: `the response cannot be encoded: ${textOf(error)}` });
      return true;
    }
  }

  #receive(read: () => readonly (Buffer | null)[]): void {
    if (this.#stream.isOver) return;
    try {
      for (const message of read()) this.#unread.push(message);
    } catch (error) {
      refuseUnreadable(this.#stream, error);
    }
    this.#deliver();
  }

  /** Hands over the requests that the handler has asked for. While others wait, the caller gets no room for more. */
  #deliver(): void {
    while (this.#isWanted && this.#next < this.#unread.length && !this.#stream.isOver) {
      const message = this.#unread[this.#next] as Buffer | null;
      this.#next += 1;
      let request: unknown = null;
      try {
        if (message !== null) request = decode(this.#method.definition, this.#messages.unpack(message));
      } catch (error) {
        refuseUnreadable(this.#stream, error);
        return;
      }
      this.#isWanted = false;
      this.push(request);
    }
    if (this.#next < this.#unread.length) this.#stream.pause();
    else {
      this.#unread = [];
      this.#next = 0;
      this.#stream.resume();
    }
  }

  #cancel(): void {
    this.cancelled = true;
    this.emit('cancelled', 'cancelled');
    this.destroy();
  }
}

/** @throws {UnreadableRequest} */
function decode({ requestDeserialize }: Definition, bytes: Buffer): unknown {
  try {
    return requestDeserialize(bytes);
  } catch (error) {
    throw new UnreadableRequest(grpcStatus.INTERNAL, `grpc: error unmarshalling request: ${textOf(error)}`);
  }
}

function textOf(error: unknown): string {
  return Error.isError(error) ? error.message : String(error);
}
