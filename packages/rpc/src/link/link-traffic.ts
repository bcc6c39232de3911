import type { LinkSocket } from '@flotilla/runtime';
import { linkTiming } from './link-timing.ts';

/** The connections of one route to one address, and for how long nothing was read from them. */
export class LinkTraffic {
  /** For how long nothing was read from any connection. */
  unheardMs = 0;
  /** For how long something that was written has had no reply; `undefined` if a reply came. */
  unansweredMs: number | undefined;
  readonly #sockets = new Map<LinkSocket, { read: number; written: number }>();

  get isEmpty(): boolean {
    return this.#sockets.size === 0;
  }

  add(socket: LinkSocket): void {
    this.#sockets.set(socket, { read: 0, written: 0 });
    this.unansweredMs ??= 0;
  }

  tick(): void {
    let [hasRead, hasWritten] = [false, false];
    for (const [socket, seen] of this.#sockets) {
      if (socket.destroyed) {
        this.#sockets.delete(socket);
        continue;
      }
      const { bytesRead, bytesWritten } = socket;
      hasRead ||= bytesRead > seen.read;
      hasWritten ||= bytesWritten > seen.written;
      seen.read = bytesRead;
      seen.written = bytesWritten;
    }
    this.unheardMs = hasRead ? 0 : this.unheardMs + linkTiming.tickMs;
    // A tick does not tell whether the read or the write came last, so that a write always counts as unanswered.
    if (hasRead) this.unansweredMs = hasWritten ? 0 : undefined;
    else if (this.unansweredMs !== undefined) this.unansweredMs += linkTiming.tickMs;
    else if (hasWritten) this.unansweredMs = linkTiming.tickMs;
  }

  cut(text: string): void {
    cutSockets([...this.#sockets.keys()], text);
    this.#sockets.clear();
  }
}

/** Destroys connections, the latest first: a TLS session goes before the socket below it. */
export function cutSockets(sockets: readonly LinkSocket[], text: string): void {
  // With this code a program's client of grpc-js ends the calls as unavailable, and not as an internal error.
  const reason = Object.assign(new Error(text), { code: 'ETIMEDOUT' });
  for (const socket of sockets.toReversed()) socket.destroy(reason);
}
