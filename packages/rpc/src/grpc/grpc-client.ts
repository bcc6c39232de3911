import type { Socket } from 'node:net';
import { asBuffer, type MethodDefinition } from '@flotilla/protocol';
import { onceAborted, type Timers } from '@flotilla/runtime';
import {
  type CallFailure,
  type CallLimits,
  type CallOutcome,
  type OpenStream,
  type StreamEvents,
  statusError,
} from '../call-outcome.ts';
import { endWhenGone } from '../http2/end-when-gone.ts';
import type { HeaderFields } from '../http2/hpack-writer.ts';
import { type ClientStream, Http2Client } from '../http2/http2-client.ts';
import { http2Error } from '../http2/http2-frame.ts';
import { failureOf } from './answer-status.ts';
import { FrameError, FrameReader, frameOf } from './grpc-message.ts';
import { grpcStatus } from './grpc-status.ts';
import { timeoutHeaderOf } from './grpc-timeout.ts';
import type { Keepalive } from './keepalive.ts';

/** What a client needs to know of a method. */
export type CalledMethod<Request, Response> = Pick<
  MethodDefinition<Request, Response>,
  'path' | 'requestSerialize' | 'responseDeserialize'
>;

/** The options of a `GrpcClient`. */
export interface GrpcClientOptions {
  /** The server's `host:port`. */
  readonly authority: string;
  /** The headers of every call. */
  readonly headers?: HeaderFields | undefined;
  /** The longest message that is taken in. */
  readonly maxMessageBytes: number;
  /** When the server is probed while calls are under way. */
  readonly keepalive?: Keepalive | undefined;
  readonly timers: Pick<Timers, 'after' | 'defer' | 'every'>;
}

/** The limits and the further headers of one call. */
export interface GrpcCallOptions extends CallLimits {
  readonly headers?: HeaderFields | undefined;
}

/** Calls of gRPC over one connection, which is not made again. Source: gRPC's `PROTOCOL-HTTP2.md`. */
export class GrpcClient {
  /** Resolves when the server has shown that it speaks HTTP/2, and rejects if the connection ends first. */
  readonly ready: Promise<void>;
  readonly #connection: Http2Client;
  readonly #options: GrpcClientOptions;
  /** The headers that all calls share. */
  readonly #headers: HeaderFields;
  readonly #retirements = new Set<() => void>();
  #lostBy: Error | undefined;

  /** `socket` is connected, and encrypted if it is to be. */
  constructor(socket: Socket, options: GrpcClientOptions) {
    const { keepalive, timers } = options;
    this.#options = options;
    this.#headers = {
      ':method': 'POST',
      ':scheme': 'encrypted' in socket ? 'https' : 'http',
      ':authority': options.authority,
      'content-type': 'application/grpc',
      te: 'trailers',
      ...options.headers,
    };
    const ready = Promise.withResolvers<void>();
    const connection = new Http2Client(socket, {
      onReady: ready.resolve,
      onGoAway: (code, reason) => {
        if (code !== http2Error.none)
          this.#lostBy ??= new Error(`the server has sent GOAWAY with code ${code}${reason && ` (${reason})`}`);
        keepalive?.takeGoAway(code, reason);
        this.retire();
      },
      onError: (error) => {
        this.#lostBy ??= error;
      },
    });
    this.#connection = connection;
    this.ready = ready.promise;
    connection.whenClosed(() => ready.reject(this.#lostBy ?? hungUp()));
    if (keepalive !== undefined)
      endWhenGone(connection, timers, keepalive.times, () => !connection.isIdle && connection.canPing);
  }

  /** Whether the connection takes calls. */
  get isOpen(): boolean {
    return this.#connection.isOpen;
  }

  whenClosed(callback: () => void): void {
    this.#connection.whenClosed(callback);
  }

  /** Resolves with `true` when the server has answered a ping, and with `false` if the connection takes no more calls. */
  ping(): Promise<boolean> {
    return new Promise((resolve) => (this.isOpen ? this.#connection.ping(() => resolve(true)) : resolve(false)));
  }

  /** Makes a call with one request and one answer, once. Never rejects. */
  call<Request, Response>(
    method: CalledMethod<Request, Response>,
    request: Request,
    options: GrpcCallOptions = {},
  ): Promise<CallOutcome<Response>> {
    const { signal } = options;
    if (signal?.aborted === true) return Promise.resolve({ type: 'notSent', cause: signal.reason });
    if (!this.isOpen) return Promise.resolve({ type: 'notSent', cause: new Error('the connection has ended') });
    return new Promise((resolve) => {
      let answered: CallOutcome<Response> | undefined;
      try {
        const frame = frameOf(method.requestSerialize(request));
        const { stream } = this.#begin(method, options, {
          onMessage: (response) => {
            answered ??= { type: 'answered', response };
          },
          onEnd: (failure) =>
            resolve(failure ?? answered ?? { type: 'broken', cause: new Error('the answer is empty') }),
        });
        stream.write(frame);
        stream.finish();
      } catch (cause) {
        resolve({ type: 'notSent', cause });
      }
    });
  }

  /** Opens a stream, which ends as `broken` at the limits in `options`. @throws if the connection takes no more calls. */
  open<Request, Response>(
    method: CalledMethod<Request, Response>,
    events: StreamEvents<Response>,
    options: GrpcCallOptions = {},
  ): OpenStream<Request> {
    options.signal?.throwIfAborted();
    if (!this.isOpen) throw new Error('the connection has ended');
    const { silence, stream } = this.#begin(method, options, events);
    return {
      write: (message) => stream.write(frameOf(method.requestSerialize(message))),
      end: () => stream.finish(),
      cancel() {
        silence();
        stream.close();
      },
      pause: () => stream.pause(),
      resume: () => stream.resume(),
    };
  }

  /** Takes no more calls, and tells the streams to move to another connection. */
  retire(): void {
    const listeners = [...this.#retirements];
    this.#retirements.clear();
    this.end();
    for (const listener of listeners) listener();
  }

  /** Takes no more calls. Those under way end by themselves. */
  end(): void {
    this.#connection.end();
  }

  /** Takes no more calls, and breaks off those under way. */
  close(): void {
    this.#lostBy ??= new Error('the client was closed');
    this.#connection.destroy();
  }

  /** Sends the headers, and reads the answer. After `silence` the events hear nothing more. */
  #begin<Response>(
    { path, responseDeserialize }: CalledMethod<never, Response>,
    { headers, signal, timeoutMs }: GrpcCallOptions,
    events: StreamEvents<Response>,
  ): { readonly stream: ClientStream; silence(): void } {
    const { maxMessageBytes, timers } = this.#options;
    const messages = new FrameReader(maxMessageBytes);
    let isSilent = false;
    let givenUp: CallFailure | undefined;
    const giveUp = (failure: CallFailure): void => {
      givenUp ??= stream.id === undefined ? { type: 'notSent', cause: failure.cause } : failure;
      stream.close();
    };
    const onAbort = (): void => giveUp({ type: 'broken', cause: signal?.reason });
    const late = (): void =>
      giveUp({ type: 'broken', cause: statusError(grpcStatus.DEADLINE_EXCEEDED, `no answer in ${timeoutMs} ms`) });
    const onRetired = (): void => events.onRetired?.();
    const onData = (chunk: Buffer): void => {
      let responses: Response[];
      try {
        responses = messages.push(chunk).map((bytes) => responseDeserialize(asBuffer(bytes)));
      } catch (error) {
        giveUp(unreadable(error, maxMessageBytes));
        return;
      }
      for (const response of responses) if (!stream.isClosed) events.onMessage?.(response);
    };
    const onClose = (): void => {
      timer?.cancel();
      signal?.removeEventListener('abort', onAbort);
      this.#retirements.delete(onRetired);
      if (!isSilent) events.onEnd(givenUp ?? failureOf(stream, messages.isWithinMessage, this.#lostBy));
    };
    const limit = timeoutMs === undefined ? undefined : { 'grpc-timeout': timeoutHeaderOf(timeoutMs) };
    const request = { ':path': path, ...this.#headers, ...headers, ...limit };
    const stream: ClientStream = this.#connection.request(request, {
      onData,
      onDrain: () => events.onDrain?.(),
      onClose,
    });
    const timer = timeoutMs === undefined ? undefined : timers.after(timeoutMs, late);
    onceAborted(signal, onAbort);
    if (events.onRetired !== undefined) this.#retirements.add(onRetired);
    const silence = (): void => {
      isSilent = true;
    };
    return { stream, silence };
  }
}

/** With the code that Node gives to a connection which ends in the middle of a handshake. */
function hungUp(): Error {
  return Object.assign(new Error('the server has ended the connection'), { code: 'ECONNRESET' });
}

function unreadable(cause: unknown, maxBytes: number): CallFailure {
  if (!(cause instanceof FrameError) || cause.kind !== 'tooLarge') return { type: 'broken', cause };
  const details = `received message larger than max (${cause.size} vs. ${maxBytes})`;
  return { type: 'refused', cause: statusError(grpcStatus.RESOURCE_EXHAUSTED, details) };
}
