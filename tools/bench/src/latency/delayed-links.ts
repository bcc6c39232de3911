import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { hostOf, portOf } from '@flotilla/runtime';
import { findFreePorts } from '@flotilla/test-harness';

/** Where a server listens, and where everybody else reaches it. */
export interface DelayedPort {
  readonly direct: string;
  readonly delayed: string;
}

/** Proxies on loopback that hold all bytes back for half a round trip in each direction. The handshake of TCP itself is not delayed. */
export class DelayedLinks implements Disposable {
  readonly #oneWayMs: number;
  readonly #servers: Server[] = [];
  readonly #sockets = new Set<Socket>();

  constructor(roundTripMs: number) {
    this.#oneWayMs = roundTripMs / 2;
  }

  /** Finds free ports for so many servers, and opens a proxy before each. */
  async plan(count: number): Promise<DelayedPort[]> {
    const addresses = (await findFreePorts(2 * count)).map((port) => `127.0.0.1:${port}`);
    const ports = addresses.slice(count).map((delayed, at) => ({ direct: addresses[at] as string, delayed }));
    for (const { delayed, direct } of ports) await this.#open(delayed, direct);
    return ports;
  }

  async #open(address: string, target: string): Promise<void> {
    const server = createServer({ noDelay: true }, (near) => {
      const far = connect({ host: hostOf(target), port: portOf(target), noDelay: true });
      this.#carry(near, far);
      this.#carry(far, near);
    });
    this.#servers.push(server);
    await once(server.listen(portOf(address), hostOf(address)), 'listening');
  }

  [Symbol.dispose](): void {
    for (const server of this.#servers) server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Timers of one duration fire in their order, so the bytes keep theirs. */
  #carry(from: Socket, to: Socket): void {
    this.#sockets.add(from);
    from.on('data', (bytes) => setTimeout(() => to.write(bytes), this.#oneWayMs));
    // The close that follows tells the other side.
    from.on('error', () => {});
    from.on('close', () => {
      this.#sockets.delete(from);
      setTimeout(() => to.destroy(), this.#oneWayMs);
    });
  }
}
