import type { Socket } from 'node:net';
import { callOpening } from '@flotilla/protocol';
import { type Connecting, dial } from '@flotilla/security';
import { emptyFrame, textFrame } from '../frame/frame.ts';

/**
 * - `waiting`: the connection, or the answer to a ping, has not come yet.
 * - `answered`: the latest ping was answered.
 * - `foreign`: something has answered that takes no pings, such as another program's server.
 * - `failed`: the connection was refused, or has ended.
 */
export type ProbeState = 'waiting' | 'answered' | 'foreign' | 'failed';

/** Asks an address for signs of life, by one route. Opening a probe is its first ping. */
export interface Probe {
  readonly state: ProbeState;
  /** Whether the first node on the route has sent anything, be it a refusal to relay. */
  readonly hasHeardNode: boolean;
  /** Whether TCP is connected to the first node on the route. That takes only the node's kernel, so the node may be busy or stopped. */
  readonly isConnected?: boolean;
  /** Asks again; for a probe that was answered. */
  ping(): void;
  close(): void;
}

/** Opens a probe to `address`, through the node at `via` if given. `onChange` hears later of each answer, and of the end. */
export type OpenProbe = (address: string, via: string | undefined, onChange: () => void) => Probe;

/**
 * A probe on a connection of its own, so that a server which holds a busy client back is not taken for silent. The connection is one for
 * calls over frames, and carries only empty frames. It does not keep the process alive.
 */
export class SocketProbe implements Probe {
  #state: ProbeState = 'waiting';
  readonly #transport: Socket;
  readonly #onChange: () => void;
  #socket: Socket | undefined;
  #bytesRead = 0;
  #hasHeardNode = false;

  constructor(address: string, via: string | undefined, connecting: Connecting, onChange: () => void) {
    const { connected, transport } = dial(address, via, connecting);
    this.#transport = transport.unref();
    this.#onChange = onChange;
    connected.then(
      (socket) => this.#greet(socket),
      () => this.#end('failed'),
    );
  }

  get state(): ProbeState {
    return this.#state;
  }

  get hasHeardNode(): boolean {
    return this.#hasHeardNode || this.#transport.bytesRead > 0;
  }

  get isConnected(): boolean {
    return !this.#transport.pending;
  }

  ping(): void {
    this.#state = 'waiting';
    this.#socket?.write(emptyFrame);
  }

  close(): void {
    this.#hasHeardNode = this.hasHeardNode;
    if (this.#state !== 'foreign') this.#state = 'failed';
    this.#socket?.destroy();
    this.#transport.destroy();
  }

  #greet(socket: Socket): void {
    this.#socket = socket;
    socket.on('end', () => this.#end('failed')).on('close', () => this.#end('failed'));
    socket.on('data', (chunk: Buffer) => {
      const expected = callOpening.subarray(this.#bytesRead, this.#bytesRead + chunk.length);
      this.#bytesRead += chunk.length;
      if (Buffer.compare(chunk.subarray(0, expected.length), expected) !== 0) this.#end('foreign');
      else if (this.#state === 'waiting' && this.#bytesRead >= callOpening.length + emptyFrame.length) {
        this.#state = 'answered';
        this.#onChange();
      }
    });
    socket.write(Buffer.concat([callOpening, textFrame('0')]));
  }

  #end(state: 'foreign' | 'failed'): void {
    if (this.#state === 'foreign' || this.#state === 'failed') return;
    this.#state = state;
    this.close();
    this.#onChange();
  }
}
