// A process without file descriptors cannot open LevelDB's next table or the raft log's next segment, and has to stop. So all listeners
// of a process together leave a reserve, and clients get only a part of the rest.
//
// Who is calling shows only after a connection has been accepted. So a connection beyond the clients' part gets a spare place: it may ask
// about the cluster, but not for data, and the oldest such connection is closed for the next. A node of the cluster keeps its place.
import { readFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { type Clock, type Logger, systemClock } from '@flotilla/runtime';

/** Half of the limit is kept for files, threads and outgoing connections, within these bounds. An idle node has about 70. */
const reserved = { least: 112, most: 2_048 };
/** A quarter of the connections are spare, but no more than this. */
const mostSpare = 512;
const leastConnections = 8;
/**
 * Clients whose connections are closed come back, and each costs a handshake. So once this many connections were replaced within a second, an
 * address that has a few spare places gets no more. Peers and probes on other machines are not held up by that.
 */
const replacedPerSecond = 32;
const fewPlaces = 8;

const refusal =
  'new clients are refused, because the server is near its limit of open files; ' +
  'look for a client that leaks connections, or raise the limit (ulimit -n, LimitNOFILE)';

/** The place of a connection that came when there was no room for clients. */
export interface SparePlace {
  /** Why the connection may not ask for data; `undefined` once there is room for it. */
  refusal(): string | undefined;
  /** Keeps the connection, which has turned out to be a node's. */
  keep(): void;
}

/** Counts accepted connections against the limit of open files. */
export class DescriptorBudget {
  readonly #mostConnections: number;
  readonly #mostClients: number;
  readonly #kept = new Set<Socket>();
  /** Oldest first, each with its `endsOf`. */
  readonly #spare = new Map<Socket, string>();
  #hasWarned = false;
  #replaced = { second: 0, count: 0 };

  constructor(openFilesLimit: number) {
    const reserve = Math.min(reserved.most, Math.max(reserved.least, Math.ceil(openFilesLimit / 2)));
    this.#mostConnections = Math.max(leastConnections, openFilesLimit - reserve);
    this.#mostClients = this.#mostConnections - Math.min(mostSpare, Math.floor(this.#mostConnections / 4));
  }

  /** Counts a connection that was just accepted. Returns false, and closes the connection, if it gets no place. */
  admit(socket: Socket, logger: Logger, clock: Clock = systemClock): boolean {
    socket.once('close', () => this.#kept.delete(socket) || this.#spare.delete(socket));
    if (this.#kept.size < this.#mostClients / 2) this.#hasWarned = false;
    if (this.#kept.size < this.#mostClients) this.#kept.add(socket);
    else {
      if (!this.#hasWarned) logger.warn(refusal, { connections: this.#kept.size, from: socket.remoteAddress });
      this.#hasWarned = true;
      this.#spare.set(socket, endsOf(socket));
    }
    if (this.#kept.size + this.#spare.size <= this.#mostConnections) return true;
    const second = Math.floor(clock.monotonicMs() / 1_000);
    if (second !== this.#replaced.second) this.#replaced = { second, count: 0 };
    this.#replaced.count += 1;
    const spare = [...this.#spare.keys()];
    const isFlood =
      this.#replaced.count > replacedPerSecond &&
      spare.filter(({ remoteAddress }) => remoteAddress === socket.remoteAddress).length > fewPlaces;
    const [closed = socket] = isFlood ? [] : spare;
    this.#spare.delete(closed);
    closed.destroy();
    return closed !== socket;
  }

  /** The place of a connection, encrypted or not, if that is a spare one. */
  sparePlaceOf(connection: Socket): SparePlace | undefined {
    if (this.#spare.size === 0) return undefined;
    const ends = endsOf(connection);
    const [socket] = [...this.#spare].find(([, other]) => other === ends) ?? [];
    if (socket === undefined) return undefined;
    const keep = (): void => {
      if (this.#spare.delete(socket)) this.#kept.add(socket);
    };
    return {
      keep,
      refusal: () => {
        if (this.#kept.size < this.#mostClients) keep();
        return this.#kept.has(socket) ? undefined : refusal;
      },
    };
  }
}

/** What a socket of TLS has in common with the socket below it. */
export function endsOf({ localAddress, localPort, remoteAddress, remotePort }: Socket): string {
  return `${localAddress} ${localPort} ${remoteAddress} ${remotePort}`;
}

let shared: DescriptorBudget | undefined;

/** The budget that all listeners of this process share. */
export function descriptorBudget(): DescriptorBudget {
  shared ??= new DescriptorBudget(openFilesLimit());
  return shared;
}

/** Only Linux tells the limit cheaply. On macOS Node raises it at its start, and Windows has none for sockets. */
function openFilesLimit(): number {
  try {
    const [, soft] = /^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'latin1')) ?? [];
    return soft === undefined ? Number.POSITIVE_INFINITY : Number(soft);
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}
