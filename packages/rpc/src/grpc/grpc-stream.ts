import { asBuffer, type CodedMethod, decodeLimited } from '@flotilla/protocol';
import type { Http2Stream } from '../http2/http2-stream.ts';
import type { MessageStream } from '../served-method.ts';
import { frameOf, prefixBytes } from './grpc-message.ts';
import { type GrpcSession, refuseUnreadable } from './grpc-session.ts';
import { MessageQueue } from './message-queue.ts';
import { cutShort, RequestMessages } from './request-messages.ts';

/** The limits of a `GrpcStream`. */
export interface GrpcStreamOptions {
  readonly maxMessageBytes: number;
  /** Requests that may wait to be handled before the caller is held back. */
  readonly longestQueue: number;
  /** What `requests` throws and `signal` aborts with once the stream has closed. */
  readonly gone: Error;
  /** Counts the stream's bytes. */
  readonly meter?: { receivedBytes: number; sentBytes: number } | undefined;
}

const done = Promise.resolve();

/** The messages of one streaming call of gRPC, as its handler sees them. A request is decompressed and decoded only when it is due. */
export class GrpcStream<Request, Response> implements MessageStream<Request, Response> {
  readonly requests: AsyncIterable<Request>;
  readonly signal: AbortSignal;
  readonly #stream: Http2Stream;
  readonly #method: CodedMethod<Request, Response>;
  readonly #options: GrpcStreamOptions;
  readonly #queue: MessageQueue<Buffer>;

  constructor(
    session: GrpcSession,
    stream: Http2Stream,
    method: CodedMethod<Request, Response>,
    options: GrpcStreamOptions,
  ) {
    const { gone, longestQueue, maxMessageBytes, meter } = options;
    const queue = new MessageQueue<Buffer>(longestQueue);
    const messages = new RequestMessages(stream, maxMessageBytes);
    this.#stream = stream;
    this.#method = method;
    this.#options = options;
    this.#queue = queue;
    this.requests = this.#decoded(messages);
    const closed = new AbortController();
    this.signal = closed.signal;
    stream.whenClosed(() => {
      queue.fail(gone);
      closed.abort(gone);
    });
    if (!method.requestStream) {
      session.readRequest(stream, maxMessageBytes, (request) => {
        if (meter !== undefined) meter.receivedBytes += prefixBytes + request.length;
        queue.push([request]);
        queue.end();
      });
      return;
    }
    queue.onDrain = () => stream.resume();
    stream.onData = (chunk) => {
      if (stream.isOver) return;
      if (meter !== undefined) meter.receivedBytes += chunk.length;
      try {
        const whole = messages.push(chunk);
        if (whole.length > 0 && !queue.push(whole)) stream.pause();
      } catch (error) {
        refuseUnreadable(stream, error);
      }
    };
    stream.onEnd = () => (messages.isWithinMessage ? refuseUnreadable(stream, cutShort) : queue.end());
  }

  /** Whether a response waits for the caller to read. */
  get isFull(): boolean {
    return this.#stream.isFull;
  }

  readonly send = (response: Response): Promise<void> => this.sendBytes(this.#method.response.encode(response));

  readonly sendBytes = (bytes: Uint8Array, rest?: Uint8Array): Promise<void> => {
    const { meter } = this.#options;
    const length = bytes.length + (rest?.length ?? 0);
    if (meter !== undefined) meter.sentBytes += length;
    const hasRoom = this.#stream.write(frameOf(bytes, length));
    return (rest === undefined ? hasRoom : this.#stream.write(asBuffer(rest))) ? done : this.#stream.drained();
  };

  readonly fail = (error: Error): void => this.#queue.fail(error);

  async *#decoded(messages: RequestMessages): AsyncGenerator<Request> {
    for await (const message of this.#queue) {
      let bytes: Buffer;
      try {
        bytes = messages.unpack(message);
      } catch (error) {
        refuseUnreadable(this.#stream, error);
        throw this.#options.gone;
      }
      yield decodeLimited(this.#method.request.decode, bytes);
    }
  }
}
