// A process without file descriptors cannot open LevelDB's next table or the raft log's next segment, and has to stop. So all listeners
// of a process together leave a reserve. Node cannot pause accepting, so a connection beyond the budget is closed at once.
import { readFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import type { Logger } from '@flotilla/runtime';

/** Half of the limit is kept for files and outgoing connections, but no more than this. */
const mostReserved = 2_048;

/** Counts accepted connections against the limit of open files. */
export class DescriptorBudget {
  readonly #mostConnections: number;
  #connections = 0;
  #hasWarned = false;

  constructor(openFilesLimit: number) {
    this.#mostConnections = openFilesLimit - Math.min(mostReserved, Math.ceil(openFilesLimit / 2));
  }

  /** Counts a connection that was just accepted. Returns false, and closes the connection, if there is no room for it. */
  admit(socket: Socket, logger: Logger): boolean {
    if (this.#connections < this.#mostConnections) {
      if (this.#connections < this.#mostConnections / 2) this.#hasWarned = false;
      this.#connections += 1;
      socket.once('close', () => {
        this.#connections -= 1;
      });
      return true;
    }
    if (!this.#hasWarned) {
      const advice = 'look for a client that leaks connections, or raise the limit (ulimit -n, LimitNOFILE)';
      logger.warn(`new connections are refused, because the process is near its limit of open files; ${advice}`, {
        connections: this.#connections,
        from: socket.remoteAddress,
      });
    }
    this.#hasWarned = true;
    socket.destroy();
    return false;
  }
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
