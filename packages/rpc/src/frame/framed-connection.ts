import type { Socket } from 'node:net';
import { Deadline, directWay, type Runtime, untilAborted, whenAborted } from '@flotilla/runtime';
import { dial, handshakeMs } from '@flotilla/security';
import { onRetired } from '@flotilla/security/internal';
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
  /** The connection will be cut soon, because the server's certificate is no longer vouched for. */
  onRetired?(): void;
}

/** The longest that a server says before the first message: the reason why it refuses. */
const maxReasonBytes = 4_096;

/**
 * Connects and waits until the other side accepts. Resolves with `undefined` when something answers there that speaks another protocol, as
 * servers of earlier versions do.
 *
 * @throws when nobody can be reached, the other side refuses, or the signal aborts.
 */
export async function openFramedConnection(
  options: FramedConnectionOptions,
  events: FramedConnectionEvents,
): Promise<FramedConnection | undefined> {
  const { isPatient = false, keepaliveTimeoutMs, runtime, signal } = options;
  const address = formatListenAddress(options);
  const way = runtime.links?.wayTo(address) ?? directWay;
  if (way.type === 'none') throw new Error(`${address} does not answer`);
  const timeout = (): Error => new Error('the server did not answer');
  using deadline = new Deadline(runtime, { signal, timeoutMs: Math.max(keepaliveTimeoutMs, handshakeMs) }, { timeout });
  const { connected, transport } = dial(address, way.type === 'relayed' ? way.via : undefined, runtime);
  let onGreeted!: (socket: Socket) => void;
  const greeted = new Promise<Socket>((resolve) => {
    onGreeted = resolve;
  });
  const ask = async (): Promise<boolean> => askForSign(await greeted, runtime);
  runtime.links?.track(address, way, transport, ask);
  const timer = runtime.timers.after(keepaliveTimeoutMs, () => {
    if (!isPatient || transport.connecting) deadline.end(timeout());
  });
  try {
    const socket = await untilAborted(connected, deadline.signal);
    if (socket !== transport) runtime.links?.track(address, way, socket, ask);
    // A connection that its link has cut says nothing of the server's version.
    const isCut = (): boolean => (runtime.links?.wayTo(address) ?? way) !== way;
    const connection = await greet(socket, { ...options, signal: deadline.signal }, events);
    if (connection === undefined && isCut()) throw new Error(`${address} has stopped answering`);
    // The caller has the connection by the next turn.
    const tell = (): void => runtime.timers.defer(() => socket.destroyed || events.onRetired?.());
    if (connection !== undefined) for (const each of new Set([transport, socket])) onRetired(each, tell);
    onGreeted(socket);
    return connection;
  } catch (error) {
    transport.destroy();
    throw error;
  } finally {
    timer.cancel();
  }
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
    socket.on('data', (chunk) => {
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
        if (reason.length === reasonBytes) fail(new Error(`the store refuses: ${reason.toString()}`));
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
  #isClosed = false;
  #lastHeardMs: number;
  #keepalive: { cancel(): void } | undefined;

  constructor(socket: Socket, options: GreetingOptions, events: FramedConnectionEvents) {
    this.#socket = socket;
    this.#options = options;
    this.#events = events;
    this.#lastHeardMs = options.runtime.clock.monotonicMs();
    if (Number.isFinite(options.keepaliveTimeMs)) this.#keepalive = this.#askLater();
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
    this.#keepalive?.cancel();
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
