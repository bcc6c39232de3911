import { asBuffer, type CodedMethod, decodeLimited, type MethodDefinition } from '@flotilla/protocol';
import type { Logger } from '@flotilla/runtime';
import { isInternal, RequestError, statusOf } from '../request-error.ts';
import type { MessageStream, StreamMethod, UnaryMethod } from '../served-method.ts';
import type { UnaryCall, UnaryCaller } from '../unary-method.ts';
import { checkNamedCluster, requireCluster } from './cluster-header.ts';

/** What the handler of a stream knows of its caller, beside the messages. */
export interface StreamCaller {
  /** The caller's end of the connection, as `host:port`. */
  readonly address: string;
  /** The cluster that the caller has named, if any. */
  readonly namedCluster: string | undefined;
  /** Whether a response waits for the caller to read. */
  readonly isFull: boolean;
}

/** A stream of one of Flotilla's services. Its requests are bytes, which the handler decodes within its own limits. */
export type ServiceStream<Response = unknown> = MessageStream<Buffer, Response> & StreamCaller;
/** The requests of a stream. */
export type RequestStream = Pick<ServiceStream, 'fail' | 'requests'>;
/** A single call of one of Flotilla's services. */
export type UnaryServiceMethod = UnaryMethod<UnaryCall, Uint8Array>;
/** A stream of one of Flotilla's services. */
export type StreamServiceMethod = StreamMethod<StreamCaller>;
/** A method of one of Flotilla's services. The caller is told the `statusOf` what its handler rejects with. */
export type ServiceMethod = UnaryServiceMethod | StreamServiceMethod;

/** A service that a port can serve. */
export interface GrpcService {
  readonly methods: readonly ServiceMethod[];
  /** Ends calls that would go on for ever, so that a shutdown need not cut them off. */
  drain?(): void;
}

/** Called for each finished call: its method's path, its gRPC status code, how long it took, and its single answer if it has one. */
export type CallObserver = (path: string, statusCode: number, durationMs: number, answer?: unknown) => void;

/** The context that all call handlers share. */
export interface CallContext {
  readonly logger: Logger;
  /** When given, a caller that names another cluster is refused; naming none is accepted. */
  readonly clusterId?: number;
  /** The longest encoded request of a single-request call. */
  readonly maxRequestBytes: number;
  readonly nowMs: () => number;
  readonly observe: CallObserver;
}

/** Answers one request. Commands run to their end even when their caller has gone: there is nothing in them to take back. */
export type UnaryHandler<Request, Response> = (request: Request, caller?: UnaryCaller) => Promise<Response>;

/**
 * Decodes what a caller sent.
 *
 * @throws {RequestError} with code `invalidArgument` when the bytes are not the message they should be, or when its lists have more
 * than `maxParts` elements together, by default as many as `decodeLimited` takes.
 */
export function decodeRequest<Request>(decode: (bytes: Buffer) => Request, bytes: Buffer, maxParts?: number): Request {
  try {
    return decodeLimited(decode, bytes, maxParts);
  } catch (cause) {
    const reason = Error.isError(cause) ? cause.message : String(cause);
    throw new RequestError('invalidArgument', `malformed message: ${reason}`, { cause });
  }
}

/** Serves a single-request method: checks the request's size, decodes it, and has the guard check it. */
export function serveUnary<Request, Response>(
  method: MethodDefinition<Request, Response>,
  context: CallContext,
  handler: UnaryHandler<Request, Response>,
): UnaryServiceMethod {
  const { nowMs, observe } = context;
  return {
    type: 'unary',
    method: method as CodedMethod<Request, Response>,
    async answer(bytes, call) {
      const startMs = nowMs();
      try {
        checkNamedCluster(call.namedCluster, context.clusterId);
        const response = await handler(call.admit(readRequest(method, context, bytes)), call);
        call.noteAnswer(response);
        const encoded = method.responseSerialize(response);
        observe(method.path, 0, nowMs() - startMs, response);
        return encoded;
      } catch (error) {
        observeFailure(context, method.path, startMs, error);
        throw error;
      }
    },
  };
}

/** A method that this server knows of and does not offer. */
export function serveUnimplemented<Request, Response>(
  method: MethodDefinition<Request, Response>,
  context: CallContext,
  message: string,
): UnaryServiceMethod {
  return serveUnary(method, context, async () => {
    throw new RequestError('unimplemented', message);
  });
}

/** Serves a stream whose handler observes its single messages itself. */
export function serveMessages<Request, Response>(
  method: CodedMethod<Request, Response>,
  serve: (stream: ServiceStream<Response>) => Promise<void>,
): StreamServiceMethod {
  const request = { ...method.request, decode: asBuffer };
  return { type: 'stream', method: { ...method, request }, serve };
}

/** Serves a stream, which is observed as one call. */
export function serveStream<Request, Response>(
  method: CodedMethod<Request, Response>,
  context: CallContext,
  serve: (stream: ServiceStream<Response>) => Promise<void>,
): StreamServiceMethod {
  const { nowMs, observe } = context;
  return serveMessages(method, async (stream) => {
    const startMs = nowMs();
    try {
      checkNamedCluster(stream.namedCluster, context.clusterId);
      await serve(stream);
      observe(method.path, 0, nowMs() - startMs);
    } catch (error) {
      observeFailure(context, method.path, startMs, stream.signal.aborted ? stream.signal.reason : error);
      throw error;
    }
  });
}

/** Serves a method by which a store streams requests to another and gets one response; the caller has to name its cluster. */
export function serveClientStream<Request, Response>(
  method: CodedMethod<Request, Response>,
  context: CallContext,
  handler: (stream: RequestStream) => Promise<Response>,
): StreamServiceMethod {
  return serveStream(method, context, async (stream) => {
    if (context.clusterId !== undefined) requireCluster(stream.namedCluster, context.clusterId);
    await stream.send(await handler(stream));
  });
}

/** Serves a method with one request and a stream of responses. */
export function serveServerStream<Request, Response>(
  method: CodedMethod<Request, Response>,
  context: CallContext,
  handler: (request: Request, stream: ServiceStream<Response>) => Promise<void>,
): StreamServiceMethod {
  return serveStream(method, context, async (stream) => {
    for await (const bytes of stream.requests) return handler(readRequest(method, context, bytes), stream);
  });
}

function readRequest<Request>(
  { requestDeserialize }: Pick<MethodDefinition<Request, unknown>, 'requestDeserialize'>,
  { maxRequestBytes }: CallContext,
  bytes: Uint8Array,
): Request {
  if (bytes.length > maxRequestBytes) {
    throw new RequestError('invalidArgument', `request: ${bytes.length} bytes, the limit is ${maxRequestBytes}`);
  }
  return decodeRequest(requestDeserialize, asBuffer(bytes));
}

function observeFailure({ logger, nowMs, observe }: CallContext, path: string, startMs: number, error: unknown): void {
  const status = statusOf(error);
  observe(path, status.code, nowMs() - startMs);
  if (isInternal(status)) logger.error('a call failed', { path, error });
}
