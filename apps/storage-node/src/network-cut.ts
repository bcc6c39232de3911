import { subscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';

/**
 * Cuts this process off from all others, as a broken cable would, except for clients of one of its ports. Node tells of each
 * connection when it is made; while the cable is broken each is ended at once.
 */
export class NetworkCut {
  readonly #sparedPort: number;
  readonly #sockets = new Set<Socket>();
  #isCut = false;

  constructor(sparedPort: number) {
    this.#sparedPort = sparedPort;
    for (const channel of ['net.client.socket', 'net.server.socket']) {
      subscribe(channel, (message) => this.#add((message as { readonly socket: Socket }).socket));
    }
  }

  get isCut(): boolean {
    return this.#isCut;
  }

  set isCut(isCut: boolean) {
    this.#isCut = isCut;
    if (isCut) for (const socket of this.#sockets) this.#end(socket);
  }

  #add(socket: Socket): void {
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
    if (this.#isCut) this.#end(socket);
  }

  #end(socket: Socket): void {
    if (socket.localPort !== this.#sparedPort) socket.destroy();
  }
}
