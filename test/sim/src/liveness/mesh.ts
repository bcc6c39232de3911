import { type LinkProbe, LinkWatcher, type OpenProbe } from '@flotilla/rpc/client';
import type { LinkSocket, Route, Runtime } from '@flotilla/runtime';

/** How often what waits in a connection is sent again. */
export const retransmitMs = 100;

/** A connection from one process to another, by the route that its link had when it was made. */
export class MeshSocket implements LinkSocket {
  bytesRead = 0;
  bytesWritten = 0;
  destroyed = false;
  readonly route: Route;
  readonly #listeners = new Set<() => void>();

  constructor(route: Route) {
    this.route = route;
  }

  /** Calls `listener` when the connection is destroyed, unless the returned function was called. */
  onEnd(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  destroy(): void {
    this.destroyed = true;
    for (const listener of this.#listeners) listener();
  }
}

/** Which process can connect to which, by their addresses. Faults are silent, as dropped packets are. */
export class Mesh {
  /** The processes that stand still. */
  readonly stopped = new Set<string>();
  /** The processes on a slow processor, each with the longest time that it waits for its turn. */
  readonly slow = new Map<string, number>();
  readonly #blocked = new Set<string>();

  /** Blocks or opens the connections that `from` makes to `to`. Those in the other direction are not concerned. */
  set(from: string, to: string, isOpen: boolean): void {
    if (isOpen) this.#blocked.delete(`${from}>${to}`);
    else this.#blocked.add(`${from}>${to}`);
  }

  /** Ends every fault. */
  heal(): void {
    this.#blocked.clear();
    this.stopped.clear();
    this.slow.clear();
  }

  isOpen(from: string, to: string): boolean {
    return !this.#blocked.has(`${from}>${to}`);
  }

  /** Whether bytes get to the target's socket, directly or through a relay. */
  passes(from: string, to: string, via: string | undefined): boolean {
    return via === undefined ? this.isOpen(from, to) : this.answers(from, via, undefined) && this.isOpen(via, to);
  }

  answers(from: string, to: string, via: string | undefined): boolean {
    return this.passes(from, to, via) && !this.stopped.has(to);
  }
}

/** One process in the mesh, whose connections the product's own watcher leads. */
export class MeshHost {
  readonly links: LinkWatcher;
  readonly #mesh: Mesh;
  readonly #address: string;
  readonly #runtime: Runtime;
  readonly #sockets = new Map<string, MeshSocket>();

  constructor(mesh: Mesh, address: string, relays: readonly string[], runtime: Runtime) {
    this.#mesh = mesh;
    this.#address = address;
    this.#runtime = runtime;
    const openProbe: OpenProbe = (to, via, onChange) => this.#openProbe(to, via, onChange);
    this.links = new LinkWatcher({
      relays: () => relays,
      ownAddress: () => address,
      runtime,
      timers: runtime.timers,
      openProbe,
    });
  }

  /** The connection to an address; `undefined` while there is no route. `onLost` hears when a new connection is destroyed. */
  connect(to: string, onLost?: () => void): MeshSocket | undefined {
    const route = this.links.routeTo(to);
    const known = this.#sockets.get(to);
    if (known?.route === route && !known.destroyed) return known;
    if (route.type === 'none') return undefined;
    const socket = new MeshSocket(route);
    if (onLost !== undefined) socket.onEnd(onLost);
    this.#sockets.set(to, socket);
    this.links.track(to, route, socket);
    return socket;
  }

  /** Whether a connection to an address carries bytes now. */
  carries(to: string, { route }: MeshSocket): boolean {
    return this.#mesh.passes(this.#address, to, route.type === 'relayed' ? route.via : undefined);
  }

  #openProbe(to: string, via: string | undefined, onChange: () => void): LinkProbe {
    const { random, timers } = this.#runtime;
    // A relay handles the ping and its answer.
    const waitsMs = () =>
      [to, via, via].map((address) => random.fraction() * (this.#mesh.slow.get(address ?? '') ?? 0));
    let timer: { cancel(): void } | undefined;
    const send = (): void => {
      probe.hasHeardNode ||= this.#mesh.answers(this.#address, via ?? to, undefined);
      if (this.#mesh.answers(this.#address, to, via)) {
        probe.state = 'answered';
        onChange();
      } else timer = timers.after(retransmitMs, send);
    };
    const probe = {
      state: 'waiting' as LinkProbe['state'],
      hasHeardNode: false,
      ping(): void {
        probe.state = 'waiting';
        timer = timers.after(
          waitsMs().reduce((sum, waitMs) => sum + waitMs, 2),
          send,
        );
      },
      close(): void {
        probe.state = 'failed';
        timer?.cancel();
      },
    };
    probe.ping();
    return probe;
  }
}

/** The address of a store in the mesh. */
export function addressOf(storeId: number): string {
  return `store-${storeId}:1`;
}
