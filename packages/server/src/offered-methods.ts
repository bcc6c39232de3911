import type { Socket } from 'node:net';
import { descriptorBudget } from '@flotilla/rpc';
import { answerOf, type BoundMethod, GrpcConnection, type GrpcService, handlerOverFrames } from '@flotilla/rpc/server';
import { type Runtime, whenAborted } from '@flotilla/runtime';
import type { Identity } from '@flotilla/security';
import type { MethodDefinition, UntypedHandleCall } from '@grpc/grpc-js';
import type { CallGuard, GrpcHandler, OfferedAnswer, Peer } from './access/call-guard.ts';
import { defaultServerConfig, type ServerConfig } from './config.ts';

/** The one list of a port's methods, from which each connection is served under its own identity, over frames or over gRPC. */
export class OfferedMethods {
  readonly #guard: CallGuard;
  readonly #config: ServerConfig;
  readonly #services: GrpcService[] = [];
  readonly #answers = new Map<string, OfferedAnswer>();
  /** Single calls whose handlers a program has written for grpc-js. */
  readonly #ownHandlers = new Map<
    string,
    { readonly method: MethodDefinition<unknown, unknown>; readonly handler: GrpcHandler }
  >();
  readonly #connections = new Map<GrpcConnection, Peer>();

  constructor(guard: CallGuard, config: ServerConfig) {
    this.#guard = guard;
    this.#config = config;
  }

  /** Offers a service, also on the connections that are open. */
  add(service: GrpcService): void {
    this.#services.push(service);
    for (const [name, method] of Object.entries(service.definition)) {
      const { path, requestStream, responseSerialize: encode, responseStream } = method;
      const handler = service.implementation[name] as GrpcHandler | undefined;
      const answer = answerOf(handler);
      if (answer !== undefined) this.#answers.set(path, { path, answer, encode });
      else if (handler !== undefined && !requestStream && !responseStream)
        this.#ownHandlers.set(path, { method, handler });
    }
    for (const [connection, peer] of this.#connections) this.#offer(service, connection, peer);
  }

  has(path: string | undefined): boolean {
    return this.#services.some(({ definition }) => Object.values(definition).some((method) => method.path === path));
  }

  /** The single calls of a connection of frames, by path. */
  overFrames(socket: Socket, identity: Identity | undefined): (path: string) => BoundMethod | undefined {
    const peer = peerOf(socket, identity);
    return (path) => {
      const offered = this.#answers.get(path);
      if (offered !== undefined) return this.#guard.bind(offered, peer);
      const own = this.#ownHandlers.get(path);
      return own && handlerOverFrames(own.method, this.#guard.guard(own.method, own.handler, peer), peer.from);
    };
  }

  /** Takes over a connection of HTTP/2. */
  serveGrpc(socket: Socket, peer: Peer): void {
    const config = this.#config;
    const connection = new GrpcConnection({
      'grpc.max_receive_message_length': config.maxMessageBytes,
      'grpc.max_send_message_length': -1,
      'grpc.max_concurrent_streams': config.maxConcurrentStreams,
      'grpc.keepalive_time_ms': config.keepaliveTimeMs ?? defaultServerConfig.keepaliveTimeMs,
      'grpc.keepalive_timeout_ms': config.keepaliveTimeoutMs ?? defaultServerConfig.keepaliveTimeoutMs,
    });
    this.#connections.set(connection, peer);
    socket.once('close', () => {
      this.#connections.delete(connection);
      connection.destroy();
    });
    for (const service of this.#services) this.#offer(service, connection, peer);
    connection.serve(socket);
  }

  /** Ends endless calls, waits for the other calls of gRPC for at most `shutdownTimeoutMs` or until `signal` aborts, and cuts off what is left. */
  shutDown(timers: Runtime['timers'], signal?: AbortSignal): Promise<'ended' | 'cutOff'> {
    const connections = [...this.#connections.keys()];
    return new Promise((resolve) => {
      const cutOff = (): void => {
        timer.cancel();
        resolve(connections.length === 0 ? 'ended' : 'cutOff');
        for (const connection of connections) connection.destroy();
      };
      const timer = timers.after(this.#config.shutdownTimeoutMs, cutOff);
      for (const service of this.#services) service.drain?.();
      void Promise.all(connections.map((connection) => connection.close())).then(() => {
        timer.cancel();
        resolve('ended');
      });
      whenAborted(signal, cutOff);
    });
  }

  #offer({ definition, implementation }: GrpcService, connection: GrpcConnection, peer: Peer): void {
    for (const [name, method] of Object.entries(definition)) {
      const offered = this.#answers.get(method.path);
      const handler = implementation[name] as GrpcHandler | undefined;
      if (offered !== undefined) connection.addUnary(method.path, this.#guard.bind(offered, peer));
      else if (handler !== undefined)
        connection.addHandler(name, method, this.#guard.guard(method, handler, peer) as UntypedHandleCall);
    }
  }
}

/** The other end of a connection. */
export function peerOf(socket: Socket, identity: Identity | undefined): Peer {
  return {
    identity,
    from: `${socket.remoteAddress}:${socket.remotePort}`,
    sparePlace: descriptorBudget().sparePlaceOf(socket),
  };
}
