import type { Socket } from 'node:net';
import { type Runtime, type TimerHandle, whenAborted } from '@flotilla/runtime';
import { handshakeMs } from '@flotilla/security';
import { statusError } from '../call-outcome.ts';
import { grpcStatus } from '../grpc/grpc-status.ts';
import { type LinkedOptions, openLinked } from '../linked-connection.ts';
import { formatListenAddress } from '../port/listen-address.ts';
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
  /** Whether the opening has `handshakeMs` once TCP is connected. Otherwise the whole opening has `keepaliveTimeoutMs`. */
  readonly isPatient?: boolean | undefined;
  readonly runtime: Pick<Runtime, 'certificates' | 'clock' | 'links' | 'timers'>;
  readonly signal: AbortSignal;
}

/** What a connection needs once its socket stands. With a `keepaliveTimeMs` of `Infinity` it asks for no signs of life. */
type GreetingOptions = Omit<FramedConnectionOptions, 'host' | 'port'>;

/** What a connection tells of itself. */
export interface FramedConnectionEvents {
  /** A message has come. What this throws ends the connection. */
  onFrame(payload: Buffer): void;
  /** There is room again, after a write that said that there is none. */
  onDrain(): void;
  /** The connection is over, by itself; with its cause unless the other side has ended it in order. */
  onEnd(cause: unknown): void;
  /** The server's certificate is no longer vouched for, so that nothing new may be sent. This may be told twice. */
  onRetired?(): void;
}

/** The longest that a server says before the first message: the reason why it refuses. */
const maxReasonBytes = 4_096;

/**
 * Connects and waits until the other side accepts. Resolves with `undefined` when something answers there that speaks another protocol, as
 * a server of gRPC alone does.
 *
 * @throws when nobody can be reached, the other side refuses, or the signal aborts.
 */
export function openFramedConnection(
  options: FramedConnectionOptions,
  events: FramedConnectionEvents,
): Promise<FramedConnection | undefined> {
  const { isPatient = false, keepaliveTimeoutMs } = options;
  const handshakeTimeoutMs = Math.max(keepaliveTimeoutMs, isPatient ? handshakeMs : 0);
  const limits = { connectTimeoutMs: keepaliveTimeoutMs, handshakeTimeoutMs };
  return openFrames({ ...options, ...limits, address: formatListenAddress(options) }, events);
}

/** Does what `openFramedConnection` does, within limits of the caller's own. */
export function openFrames(
  options: GreetingOptions & LinkedOptions,
  events: FramedConnectionEvents,
): Promise<FramedConnection | undefined> {
  return openLinked(options, {
    shake: (socket, signal) => greet(socket, { ...options, signal }, events),
    ask: (_connection, socket) => askForSign(socket, options.runtime),
    onRetired: () => events.onRetired?.(),
    awaitsAnswers: events.onRetired !== undefined,
  });
}

/** Any bytes are a sign, because a server with unsent answers adds no other. */
async function askForSign(socket: Socket, { timers }: Pick<Runtime, 'timers'>): Promise<boolean> {
  // What has arrived during a pause proves nothing, and is read between these two turns.
  await new Promise<void>((resolve) => timers.defer(() => timers.defer(resolve)));
  if (!socket.writable) return false;
  socket.write(emptyFrame);
  return new Promise((resolve) => socket.once('data', () => resolve(true)));
}

/** Does what `openFramedConnection` does, on a socket that is connected already. */
export function greet(
  socket: Socket,
  options: GreetingOptions,
  events: FramedConnectionEvents,
): Promise<FramedConnection | undefined> {
  const { clusterId, opening, runtime, signal } = options;
  return new Promise((resolve, reject) => {
    let header: Buffer = Buffer.alloc(0);
    let unlisten = (): void => {};
    const settle = (act: () => void): void => {
      unlisten();
      socket.off('error', end).off('end', onEnd).off('close', onEnd).removeAllListeners('data');
      act();
    };
    const fail = (cause: unknown): void => {
      settle(() => {
        socket.destroy();
        reject(cause);
      });
    };
    const useOther = (): void => {
      settle(() => {
        socket.destroy();
        resolve(undefined);
      });
    };
    // A server that does not know the opening may say nothing before it ends the connection.
    const end = (cause: unknown): void => (header.length === 0 ? useOther() : fail(cause));
    const onEnd = (): void => end(new Error('the store ended the connection'));
    socket.on('error', end).on('end', onEnd).on('close', onEnd);
    unlisten = whenAborted(signal, () => fail(signal.reason));
    socket.write(opening);
    socket.write(textFrame(String(clusterId)));
    socket.on('data', (chunk: Buffer) => {
      header = Buffer.concat([header, chunk]);
      const length = Math.min(header.length, opening.length);
      if (Buffer.compare(header.subarray(0, length), opening.subarray(0, length)) !== 0) {
        useOther();
        return;
      }
      if (header.length < opening.length + emptyFrame.length) return;
      // The first frame tells whether the caller is accepted: it is empty then.
      const reasonAt = opening.length + emptyFrame.length;
      const reasonBytes = Math.min(header.readUInt32BE(opening.length), maxReasonBytes);
      if (reasonBytes > 0) {
        const reason = header.subarray(reasonAt, reasonAt + reasonBytes);
        if (reason.length === reasonBytes)
          fail(statusError(grpcStatus.FAILED_PRECONDITION, `the store refuses: ${reason.toString()}`));
        return;
      }
      socket.pause();
      if (header.length > reasonAt) socket.unshift(header.subarray(reasonAt));
      settle(() => resolve(new FramedConnection(socket, options, events)));
      // Who waits for the connection has it by then.
      runtime.timers.defer(() => socket.resume());
    });
  });
}

/** A connection that stands. */
export class FramedConnection {
  readonly #socket: Socket;
  readonly #options: GreetingOptions;
  readonly #events: FramedConnectionEvents;
  readonly #whenClosed: (() => void)[] = [];
  #isClosed = false;
  #lastHeardMs: number;
  #keepalive: TimerHandle | undefined;

  constructor(socket: Socket, options: GreetingOptions, events: FramedConnectionEvents) {
    this.#socket = socket;
    this.#options = options;
    this.#events = events;
    this.#lastHeardMs = options.runtime.clock.monotonicMs();
    if (Number.isFinite(options.keepaliveTimeMs)) this.#askLater();
    const frames = new FrameReader(options.maxFrameBytes);
    socket.on('data', (chunk: Buffer) => {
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
    this.#keepalive?.cancel();
    this.#socket.destroy();
    for (const callback of this.#whenClosed.splice(0)) callback();
  }

  /** Ends the connection at once, and tells its listener. */
  breakOff(cause: unknown): void {
    this.#end(cause);
  }

  /** Calls back once the connection has ended in any way, before its listener hears of that. */
  whenClosed(callback: () => void): void {
    if (this.#isClosed) callback();
    else this.#whenClosed.push(callback);
  }

  /** Says whether the connection alone keeps the process alive, as it does at first. */
  keepProcessAlive(keeps: boolean): void {
    if (keeps) this.#socket.ref();
    else this.#socket.unref();
  }

  #end(cause: unknown): void {
    if (this.#isClosed) return;
    this.close();
    this.#events.onEnd(cause);
  }

  /** Asks the other side for a sign from time to time, and gives it up when none comes. */
  #askLater(): void {
    const { keepaliveTimeMs, keepaliveTimeoutMs, runtime } = this.#options;
    this.#arm(keepaliveTimeMs, () => {
      const askedAtMs = runtime.clock.monotonicMs();
      if (!this.#socket.writableEnded) this.#socket.write(emptyFrame);
      this.#arm(keepaliveTimeoutMs, () => {
        // After a pause of this process the answer may be there and not read yet.
        runtime.timers.defer(() => {
          if (this.#isClosed) return;
          if (this.#lastHeardMs >= askedAtMs) this.#askLater();
          else this.#end(new Error(`nothing was heard for ${keepaliveTimeoutMs} ms`));
        });
      });
    });
  }

  #arm(delayMs: number, callback: () => void): void {
    this.#keepalive = this.#options.runtime.timers.after(delayMs, callback);
    this.#keepalive.keepAlive?.(false);
  }
}
