import type { Socket } from 'node:net';
import type { Clock } from '@flotilla/runtime';

/**
 * How long a connection whose TCP handshake is done may wait for a busy server. A new connection would queue behind it, and cost the server
 * another TLS handshake, so that callers who dial again and again can keep the server from ever catching up.
 */
export const handshakeMs: number = 20_000;

/** A caller that asks for a short timeout of connecting waits for handshakes no more than this many times as long. */
const timeoutsPerHandshake = 10;

/** The time that a gRPC client leaves its server for the handshakes of TLS and HTTP/2. Nobody dials that server again meanwhile. */
export class HandshakeTime {
  readonly #clock: Clock;
  readonly #patienceMs: number;
  #latest: { readonly socket: Socket; readonly untilMs: number } | undefined;

  constructor(clock: Clock, connectTimeoutMs: number) {
    this.#clock = clock;
    this.#patienceMs = Math.min(handshakeMs, timeoutsPerHandshake * connectTimeoutMs);
  }

  /** Hears of each TCP connection of the client. */
  begin(socket: Socket): void {
    this.#latest = { socket, untilMs: this.#clock.monotonicMs() + this.#patienceMs };
  }

  /** Whether the latest TCP connection is open and has time left. Only the client knows whether its handshakes are done. */
  get isRunning(): boolean {
    const latest = this.#latest;
    return latest !== undefined && !latest.socket.destroyed && this.#clock.monotonicMs() < latest.untilMs;
  }
}
