import type { Socket } from 'node:net';
import { asBuffer } from '@flotilla/protocol';
import { tokenHeader } from '@flotilla/security';
import { onRetired } from '@flotilla/security/internal';
import {
  type handleUnaryCall,
  type MethodDefinition,
  Server,
  ServerCredentials,
  type ServerOptions,
  type UntypedHandleCall,
} from '@grpc/grpc-js';
import { PacedCalls } from '../answer-budget.ts';
import type { BoundMethod, UnaryFailure } from '../unary-method.ts';
import { namedClusterOf } from './cluster-header.ts';

/**
 * One HTTP/2 connection that grpc-js serves. grpc-js tells a handler only the caller's address and port, which two connections can share.
 * So each connection has a server of its own, whose handlers know the connection's identity and budget.
 */
export class GrpcConnection {
  readonly #server: Server;
  readonly #paced = new PacedCalls(() => this.#unsentBytes);
  #socket: Socket | undefined;
  #unsentBytes = 0;

  constructor(options: ServerOptions) {
    this.#server = new Server({ ...options, 'grpc.enable_channelz': 0 });
  }

  /** Offers a method with one request and one answer. */
  addUnary(path: string, method: BoundMethod): void {
    const handler: handleUnaryCall<Buffer, Uint8Array> = (call, callback) => {
      const { metadata, request } = call;
      const origin = { namedCluster: namedClusterOf(metadata), token: metadata.get(tokenHeader)[0]?.toString() };
      let heldBytes = 0;
      const send = (answer: Uint8Array): number => {
        if (method.isPaced && !call.cancelled) heldBytes = answer.length;
        this.#unsentBytes += heldBytes;
        callback(null, answer);
        return answer.length;
      };
      const refuse = (failure: UnaryFailure): number => {
        callback(failure);
        return 0;
      };
      const run = (): Promise<number> => method.answer(request, origin).then(send, refuse);
      if (!method.isPaced) {
        void run();
        return;
      }
      // grpc-js reports the end of every stream in this way, also that of one whose answer has left.
      call.once('cancelled', () => {
        this.#unsentBytes -= heldBytes;
        this.#paced.drop(run);
        this.#paced.resume();
      });
      this.#paced.run(run);
    };
    this.#server.register(path, handler, asBuffer, (bytes) => bytes, 'unary');
  }

  /** Offers a method that a handler of grpc-js serves. */
  addHandler(name: string, definition: MethodDefinition<unknown, unknown>, handler: UntypedHandleCall): void {
    this.#server.addService({ [name]: definition }, { [name]: handler });
  }

  /** Takes over the connection, from its first byte on. */
  serve(socket: Socket): void {
    this.#socket = socket;
    this.#server.createConnectionInjector(ServerCredentials.createInsecure()).injectConnection(socket);
    onRetired(socket, () => void this.close());
  }

  /** Refuses new calls, and resolves when those under way have ended. On Node 24, grpc-js calls back before that, so the socket tells. */
  async close(): Promise<void> {
    this.#server.tryShutdown(() => {});
    const socket = this.#socket;
    if (socket?.closed === false) await new Promise((resolve) => socket.once('close', resolve));
  }

  /** Cuts off the calls under way. Without channelz, grpc-js keeps no list of sessions to destroy, so the socket is destroyed here. */
  destroy(): void {
    this.#server.forceShutdown();
    this.#socket?.destroy();
  }
}
