import { asBuffer, type CodedMethod, decodeLimited } from '@flotilla/protocol';
import type { Identity } from '@flotilla/security';
import type { UnaryCaller } from './unary-method.ts';

/** The credentials and the abort signal of a call. */
export interface Call extends UnaryCaller {
  /** The caller's end of the connection, as `host:port`. */
  readonly address?: string | undefined;
  /** The caller's login token. */
  readonly token: string | undefined;
  /** The identity in the caller's certificate, where there are certificates. */
  readonly identity?: Identity | undefined;
  /** The common name of a certificate that was made for etcd. It names a user of etcd's protocol, and is no identity in the cluster. */
  readonly commonName?: string | undefined;
  /** Aborts when the caller has gone, or the call's deadline has passed. */
  readonly signal: AbortSignal;
}

/** The requests and the responses of a call, which come one after another. */
export interface MessageStream<Request, Response> {
  /** Aborts when the caller has gone, or the call's deadline has passed. */
  readonly signal: AbortSignal;
  /** Ends after the caller's last request; throws when the caller has gone. */
  readonly requests: AsyncIterable<Request>;
  /** Resolves once there is room for another response. A caller who has gone gets nothing. */
  send(response: Response): Promise<void>;
  /** The same for a response that is encoded already. `rest` continues it, and is not copied. */
  sendBytes(response: Uint8Array, rest?: Uint8Array): Promise<void>;
  /** Has `requests` throw, which ends the stream with the error. */
  fail(error: Error): void;
}

/** A streaming call with its caller's credentials. */
export type CallStream<Request, Response> = MessageStream<Request, Response> & Call;

/** A response whose pieces are made only as the caller takes them. For a call that has no effect. */
export interface PulledResponse {
  /** The bytes of all pieces together. */
  readonly length: number;
  /** The next piece, while bytes are missing; `undefined` if the rest cannot be given. */
  next(): Promise<Uint8Array | undefined>;
  close(): void;
}

/** A method with one request and one response, both as bytes. */
export interface UnaryMethod<Caller = Call, Answer = Uint8Array | readonly Uint8Array[] | PulledResponse> {
  readonly type: 'unary';
  /** The error for a call that is turned away unread, at a fraction of the cost of a rejected `answer`. */
  readonly refusalOf?: (call: Caller) => Error | undefined;
  // biome-ignore lint/suspicious/noExplicitAny: a table holds the methods of many types.
  readonly method: CodedMethod<any, any>;
  /** Whether an answer may be so large that the call has to wait for room in the connection's budget. */
  readonly isPaced?: boolean;
  /** A large response may come in pieces, which are sent without being joined. Rejects with what the caller is told. */
  answer(request: Uint8Array, call: Caller): Promise<Answer>;
}

/** A method with a stream of requests, of responses, or both. */
export interface StreamMethod<Caller = Call> {
  readonly type: 'stream';
  // biome-ignore lint/suspicious/noExplicitAny: a table holds the methods of many types.
  readonly method: CodedMethod<any, any>;
  /** Resolves when all responses are sent. Rejects as `answer` does. */
  // biome-ignore lint/suspicious/noExplicitAny: a table holds the methods of many types.
  serve(stream: MessageStream<any, any> & Caller): Promise<void>;
}

/** A method that this server answers, however its messages come. Flotilla's services have the same form, and know other things of their callers. */
export type ServedMethod = UnaryMethod | StreamMethod;

/** A method whose handler takes and gives messages. */
export function unary<Request, Response>(
  method: CodedMethod<Request, Response>,
  handle: (request: Request, call: Call) => Promise<Response>,
): UnaryMethod {
  const { request, response } = method;
  return {
    type: 'unary',
    method,
    answer: async (bytes, call) => response.encode(await handle(decodeLimited(request.decode, asBuffer(bytes)), call)),
  };
}

/** A method whose handler serves the whole stream. */
export function streamed<Request, Response>(
  method: CodedMethod<Request, Response>,
  serve: (stream: CallStream<Request, Response>) => Promise<void>,
): StreamMethod {
  return { type: 'stream', method, serve };
}
