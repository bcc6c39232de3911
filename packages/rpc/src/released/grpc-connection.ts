import type { Socket } from 'node:net';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import type { MethodDefinition, ServerOptions, UntypedHandleCall } from '@grpc/grpc-js';
import { type GrpcSession, refuseUnknown, type ServeCall } from '../grpc/grpc-session.ts';
import { GrpcSessions } from '../grpc/grpc-sessions.ts';
import { serveByHandler } from '../grpc/handler-call.ts';
import { serveBoundMethod } from '../grpc/serve-bound-method.ts';
import type { Http2Stream } from '../http2/http2-stream.ts';
import type { BoundMethod } from '../unary-method.ts';

/** One HTTP/2 connection with methods of its own. Of the options of grpc-js, the limits of messages and streams and the keepalive count. */
export class GrpcConnection {
  readonly #runtime = createSystemRuntime({ logger: silentLogger });
  readonly #sessions: GrpcSessions;
  readonly #maxMessageBytes: number;
  readonly #methods = new Map<string, (session: GrpcSession, stream: Http2Stream) => void>();
  #socket: Socket | undefined;

  constructor(options: ServerOptions) {
    const { 'grpc.keepalive_time_ms': everyMs = 7_200_000, 'grpc.keepalive_timeout_ms': patienceMs = 20_000 } = options;
    const { 'grpc.max_concurrent_streams': maxStreams, 'grpc.max_receive_message_length': maxBytes = 4 << 20 } =
      options;
    this.#sessions = new GrpcSessions({ ...this.#runtime, maxStreams, probes: { everyMs, patienceMs } });
    this.#maxMessageBytes = maxBytes < 0 ? 2 ** 31 - 1 : maxBytes;
  }

  /** Offers a method with one request and one answer. */
  addUnary(path: string, method: BoundMethod): void {
    this.#methods.set(path, (session, stream) => serveBoundMethod(session, stream, method, this.#maxMessageBytes));
  }

  /** Offers a method that a handler of grpc-js serves. */
  addHandler(_name: string, definition: MethodDefinition<unknown, unknown>, handler: UntypedHandleCall): void {
    const method = {
      definition,
      handler,
      maxMessageBytes: this.#maxMessageBytes,
      nowMs: () => this.#runtime.clock.wallMs(),
    };
    this.#methods.set(definition.path, (session, stream) => {
      serveByHandler(session, stream, {
        ...method,
        from: `${this.#socket?.remoteAddress}:${this.#socket?.remotePort}`,
      });
    });
  }

  /** Takes over the connection, from its first byte on. */
  serve(socket: Socket): void {
    this.#socket = socket;
    this.#sessions.accept(
      socket,
      (session): ServeCall =>
        (stream, path) => {
          const serve = this.#methods.get(path);
          if (serve === undefined) refuseUnknown(stream, path);
          else serve(session, stream);
        },
    );
  }

  /** Refuses new calls, and resolves when those under way have ended. */
  async close(): Promise<void> {
    await this.#sessions.close(Number.MAX_SAFE_INTEGER);
  }

  /** Cuts off the calls under way. */
  destroy(): void {
    this.#socket?.destroy();
  }
}
