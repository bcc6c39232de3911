import type { Socket } from 'node:net';
import { type Runtime, type TimerHandle, whenAborted } from '@flotilla/runtime';
import type { Identity } from '@flotilla/security';
import type { PortProtocol } from '../port/port-protocol.ts';
import { emptyFrame, FrameReader, textFrame } from './frame.ts';

/** A protocol of frames, as a port serves it. */
export interface FramedProtocolOptions {
  readonly name: string;
  readonly opening: Uint8Array;
  /** The cluster that callers have to name; undefined where each call says whom it is for. */
  readonly clusterId: number | undefined;
  readonly maxMessageBytes: number;
  /** See `PortProtocol.isForNodes`. */
  readonly isForNodes?: boolean;
  /** Whether the callers are processes of this machine. The kernel reports their end, so a silent one keeps its connection. */
  readonly isLocal?: boolean | undefined;
  readonly runtime: Runtime;
  /**
   * Takes over a connection whose caller has sent the cluster id `named`. Returns the handler of its messages; if the
   * handler throws, the connection ends.
   */
  readonly accept: (socket: Socket, named: string, identity?: Identity) => (payload: Buffer) => void;
}

/** A protocol whose connections can be ended. */
export interface FramedProtocol extends PortProtocol {
  /** Ends every connection, and refuses new ones. */
  close(): void;
}

/** A framed protocol that can wait for its calls. */
export interface DrainedProtocol extends FramedProtocol {
  /** Closes when `drain` calls back, or is cut off by `timeoutMs` or `signal`. Resolves with which of the two it was. */
  closeAfter(timeoutMs: number, drain: (end: () => void) => void, signal?: AbortSignal): Promise<'ended' | 'cutOff'>;
}

/** A caller says something at least every few seconds; one that is silent for so long has gone. */
const silenceMs = 60_000;
/** The interval of signs of life to a caller whose connection is paused, or whose frame is slow to arrive. */
const signMs = 500;
/** The most digits that a cluster's id has. */
const maxGreetingBytes = 20;

/** Serves the connections that `openFramedConnection` makes. */
export function createFramedProtocol(options: FramedProtocolOptions): DrainedProtocol {
  const { isForNodes = false, name, opening } = options;
  const sockets = new Set<Socket>();
  let isClosed = false;
  const close = (): void => {
    isClosed = true;
    for (const socket of sockets) socket.destroy();
  };
  return {
    name,
    opening,
    isForNodes,
    serve(socket, identity) {
      if (isClosed) {
        socket.destroy();
        return;
      }
      sockets.add(socket);
      socket.on('error', () => {});
      socket.on('close', () => sockets.delete(socket));
      receive(socket, identity, options);
    },
    close,
    closeAfter: (timeoutMs, drain, signal) =>
      new Promise((resolve) => {
        const end = (outcome: 'ended' | 'cutOff'): void => {
          timer.cancel();
          close();
          resolve(outcome);
        };
        const timer = options.runtime.timers.after(timeoutMs, () => end('cutOff'));
        drain(() => end('ended'));
        whenAborted(signal, () => end('cutOff'));
      }),
  };
}

function receive(socket: Socket, identity: Identity | undefined, options: FramedProtocolOptions): void {
  const { accept, clusterId, maxMessageBytes, name, opening, runtime } = options;
  const frames = new FrameReader(maxGreetingBytes);
  let toSkip = opening.length;
  let handle: ((payload: Buffer) => void) | undefined;
  let heardAtMs = runtime.clock.monotonicMs();
  const watch = (afterMs: number): TimerHandle =>
    runtime.timers.after(afterMs, () => {
      // Who is not listened to may have said something.
      if (socket.isPaused()) heardAtMs = runtime.clock.monotonicMs();
      const leftMs = heardAtMs + silenceMs - runtime.clock.monotonicMs();
      if (leftMs > 0) silence = watch(leftMs);
      else socket.destroy();
    });
  let silence = options.isLocal === true ? undefined : watch(silenceMs);
  let signedAtMs = heardAtMs;
  const sign = (): void => {
    signedAtMs = runtime.clock.monotonicMs();
    // What waits to be sent is a sign of life too, and a caller that does not read must not pile up more.
    if (handle !== undefined && socket.writable && !socket.writableNeedDrain) socket.write(emptyFrame);
  };
  let paused: TimerHandle | undefined;
  const signWhilePaused = (): void => {
    paused ??= runtime.timers.after(signMs, () => {
      paused = undefined;
      if (!socket.isPaused() || socket.destroyed) return;
      sign();
      signWhilePaused();
    });
  };
  socket.on('pause', signWhilePaused);
  socket.on('close', () => {
    silence?.cancel();
    paused?.cancel();
  });
  const take = (payload: Buffer): void => {
    if (handle !== undefined) {
      if (payload.length > 0) handle(payload);
      else sign();
      return;
    }
    socket.write(opening);
    const named = payload.toString();
    if (clusterId === undefined || named === String(clusterId)) {
      socket.write(emptyFrame);
      frames.maxBytes = maxMessageBytes;
      handle = accept(socket, named, identity);
    } else socket.end(textFrame(`this is cluster ${clusterId}, not the one that was named`));
  };
  socket.on('data', (chunk: Buffer) => {
    heardAtMs = runtime.clock.monotonicMs();
    const skipped = Math.min(toSkip, chunk.length);
    toSkip -= skipped;
    try {
      frames.read(chunk.subarray(skipped), (payload) => {
        // What was sent behind a refused greeting is nobody's.
        if (!socket.writableEnded && !socket.destroyed) take(payload);
      });
      if (frames.isWithinFrame && heardAtMs - signedAtMs >= signMs) sign();
    } catch (error) {
      runtime.logger.warn('a connection brought what is no message', {
        protocol: name,
        from: socket.remoteAddress,
        error,
      });
      socket.destroy();
    }
  });
}
