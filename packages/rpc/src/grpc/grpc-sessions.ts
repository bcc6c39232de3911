import type { Socket } from 'node:net';
import { type Clock, whenAborted } from '@flotilla/runtime';
import type { ServeHttp1 } from '../http2/plain-requests.ts';
import { ReadTurns } from '../http2/read-turns.ts';
import { GrpcSession, type GrpcSessionOptions, type ServeCall } from './grpc-session.ts';

/** The connections of one gRPC server. */
export class GrpcSessions {
  readonly #options: GrpcSessionOptions;
  readonly #open = new Set<GrpcSession>();

  constructor(options: Omit<GrpcSessionOptions, 'serveHttp1' | 'turns'> & { readonly clock: Clock }) {
    const { clock, logger, maxStreams, probes, timers } = options;
    this.#options = { logger, maxStreams, probes, timers, turns: new ReadTurns(timers, clock) };
  }

  /** Takes over a connection, from its first byte on. */
  accept(socket: Socket, serverOf: (session: GrpcSession) => ServeCall, serveHttp1?: ServeHttp1): void {
    const session = new GrpcSession(socket, { ...this.#options, serveHttp1 }, serverOf);
    this.#open.add(session);
    session.connection.whenClosed(() => this.#open.delete(session));
  }

  /** Refuses new calls, waits for the others for at most `timeoutMs` or until `signal` aborts, and cuts off what is left. */
  async close(timeoutMs: number, signal?: AbortSignal): Promise<'ended' | 'cutOff'> {
    const connections = [...this.#open].map(({ connection }) => connection);
    const closed = connections.map((connection) => new Promise<void>((resolve) => connection.whenClosed(resolve)));
    let outcome: 'ended' | 'cutOff' = 'ended';
    const cutOff = (): void => {
      for (const { connection } of this.#open) {
        if (connection.hasUnanswered) outcome = 'cutOff';
        connection.destroy();
      }
    };
    for (const connection of connections) connection.close();
    const timer = this.#options.timers.after(timeoutMs, cutOff);
    const unlisten = whenAborted(signal, cutOff);
    await Promise.all(closed);
    timer.cancel();
    unlisten();
    return outcome;
  }
}
