import type { Socket } from 'node:net';
import type { Runtime } from '@flotilla/runtime';
import { openSocket } from '@flotilla/security';
import { emptyFrame, FrameReader, textFrame } from './frame.ts';

/** What a connection is opened with. */
export interface FramedConnectionOptions {
  readonly host: string;
  readonly port: number;
  /** What the protocol's connections begin with. */
  readonly opening: Uint8Array;
  readonly clusterId: number;
  /** The longest message that is taken in. */
  readonly maxFrameBytes: number;
  /** How often the other side is asked for a sign, and how long the sign may take before the connection counts as lost. */
  readonly keepaliveTimeMs: number;
  readonly keepaliveTimeoutMs: number;
  readonly runtime: Pick<Runtime, 'certificates' | 'clock' | 'timers'>;
  readonly signal: AbortSignal;
}

/** What a connection tells of itself. */
export interface FramedConnectionEvents {
  /** A message has come. What this throws ends the connection. */
  onFrame(payload: Buffer): void;
  /** There is room again, after a write that said that there is none. */
  onDrain(): void;
  /** The connection is over, by itself; with its cause unless the other side has ended it in order. */
  onEnd(cause: unknown): void;
}

/** The longest that a server says before the first message: the reason why it refuses. */
const maxReasonBytes = 4_096;

/**
 * Connects and waits until the other side accepts. Resolves with `undefined` when something answers there that speaks another protocol, as
 * servers of earlier versions do.
 *
 * @throws when nobody can be reached, the other side refuses, or the signal aborts.
 */
export function openFramedConnection(
  options: FramedConnectionOptions,
  events: FramedConnectionEvents,
): Promise<FramedConnection | undefined> {
  const { clusterId, host, keepaliveTimeoutMs, opening, port, runtime, signal } = options;
  return new Promise((resolve, reject) => {
    const { socket, readyEvent } = openSocket({ host, port, allowHalfOpen: true }, runtime);
    let head: Buffer = Buffer.alloc(0);
    const settle = (act: () => void): void => {
      timer.cancel();
      signal.removeEventListener('abort', onAbort);
      socket.removeAllListeners();
      socket.on('error', () => {});
      act();
    };
    const fail = (cause: unknown): void => {
      settle(() => {
        socket.destroy();
        reject(cause);
      });
    };
    const onAbort = (): void => fail(signal.reason);
    const timer = runtime.timers.after(keepaliveTimeoutMs, () => fail(new Error('the store did not answer')));
    if (signal.aborted) return onAbort();
    signal.addEventListener('abort', onAbort, { once: true });
    const useOther = (): void => {
      settle(() => {
        socket.destroy();
        resolve(undefined);
      });
    };
    let isConnected = false;
    socket.on(readyEvent, () => {
      isConnected = true;
    });
    // A server that does not know the opening may say nothing before it ends the connection.
    const end = (cause: unknown): void => (isConnected && head.length === 0 ? useOther() : fail(cause));
    socket.on('error', end);
    socket.on('end', () => end(new Error('the store ended the connection')));
    socket.on('close', () => end(new Error('the store ended the connection')));
    socket.write(opening);
    socket.write(textFrame(String(clusterId)));
    socket.on('data', (chunk) => {
      head = Buffer.concat([head, chunk]);
      const length = Math.min(head.length, opening.length);
      if (Buffer.compare(head.subarray(0, length), opening.subarray(0, length)) !== 0) {
        useOther();
        return;
      }
      if (head.length < opening.length + emptyFrame.length) return;
      // The first frame tells whether the caller is accepted: it is empty then.
      const reasonAt = opening.length + emptyFrame.length;
      const reasonBytes = Math.min(head.readUInt32BE(opening.length), maxReasonBytes);
      if (reasonBytes > 0) {
        const reason = head.subarray(reasonAt, reasonAt + reasonBytes);
        if (reason.length === reasonBytes) fail(new Error(`the store refuses: ${reason.toString()}`));
        return;
      }
      socket.pause();
      if (head.length > reasonAt) socket.unshift(head.subarray(reasonAt));
      settle(() => resolve(new FramedConnection(socket, options, events)));
      // Who waits for the connection has it by then.
      runtime.timers.defer(() => socket.resume());
    });
  });
}

/** A connection that stands. */
export class FramedConnection {
  readonly #socket: Socket;
  readonly #options: FramedConnectionOptions;
  readonly #events: FramedConnectionEvents;
  #isClosed = false;
  #lastHeardMs: number;
  #keepalive: { cancel(): void };

  constructor(socket: Socket, options: FramedConnectionOptions, events: FramedConnectionEvents) {
    this.#socket = socket;
    this.#options = options;
    this.#events = events;
    this.#lastHeardMs = options.runtime.clock.monotonicMs();
    this.#keepalive = this.#askLater();
    const frames = new FrameReader(options.maxFrameBytes);
    socket.on('data', (chunk) => {
      this.#lastHeardMs = options.runtime.clock.monotonicMs();
      try {
        frames.read(chunk, (payload) => {
          if (payload.length > 0 && !this.#isClosed) events.onFrame(payload);
        });
      } catch (error) {
        this.#end(error);
      }
    });
    socket.on('drain', () => {
      if (!this.#isClosed) events.onDrain();
    });
    socket.on('error', (error) => this.#end(error));
    socket.on('end', () => this.#end(undefined));
    socket.on('close', () => this.#end(new Error('the connection was lost')));
  }

  /** Sends a frame, as `encodeFrame` makes them; answers whether there is room for more. */
  write(frame: Uint8Array): boolean {
    return this.#socket.write(frame);
  }

  /** Sends nothing more; the other side is still heard until it ends, too. */
  end(): void {
    this.#socket.end();
  }

  /** Ends the connection at once, and tells nobody. */
  close(): void {
    this.#isClosed = true;
    this.#keepalive.cancel();
    this.#socket.destroy();
  }

  #end(cause: unknown): void {
    if (this.#isClosed) return;
    this.close();
    this.#events.onEnd(cause);
  }

  /** Asks the other side for a sign from time to time, and gives it up when none comes. */
  #askLater(): { cancel(): void } {
    const { keepaliveTimeMs, keepaliveTimeoutMs, runtime } = this.#options;
    return runtime.timers.after(keepaliveTimeMs, () => {
      const askedAtMs = runtime.clock.monotonicMs();
      if (!this.#socket.writableEnded) this.#socket.write(emptyFrame);
      this.#keepalive = runtime.timers.after(keepaliveTimeoutMs, () => {
        // After a pause of this process the answer may be there and not read yet.
        runtime.timers.defer(() => {
          if (this.#isClosed) return;
          if (this.#lastHeardMs >= askedAtMs) this.#keepalive = this.#askLater();
          else this.#end(new Error(`nothing was heard for ${keepaliveTimeoutMs} ms`));
        });
      });
    });
  }
}
