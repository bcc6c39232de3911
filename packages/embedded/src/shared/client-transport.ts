import type { Socket } from 'node:net';
import type { LocalSender, LocalStream } from '@flotilla/client';
import { asBuffer } from '@flotilla/protocol';
import { type Runtime, whenAborted } from '@flotilla/runtime';
import { SchedulerError, type SchedulerErrorCode } from '@flotilla/scheduler-client';
import { type DirectoryTransport, TransportLostError } from './directory-transport.ts';
import { openFramedChannel } from './framed-protocol.ts';
import { type Channel, type Greeting, type Identity, methodAt, type Pulled, type SchedulerCall } from './question.ts';
import { connectIn } from './socket-file.ts';
import { waitOf } from './waited-answer.ts';

/** Whether a process holds the directory and shares it. @throws `EACCES` for the socket of another user. */
export async function hasHolder(directory: string): Promise<boolean> {
  const socket = await connectIn(directory);
  socket?.destroy();
  return socket !== undefined;
}

/** Reaches a shared directory over a socket of its holder. The socket does not keep the process alive. */
export class ClientTransport implements DirectoryTransport {
  readonly identity: Identity;
  /** Resolves when the connection has ended. */
  readonly lost: Promise<void>;
  readonly #socket: Socket;
  readonly #channel: Channel;
  #lastStream = 0;

  private constructor(socket: Socket, channel: Channel) {
    this.identity = channel.identity;
    this.lost = new Promise((resolve) => socket.on('close', () => resolve()));
    this.#socket = socket.unref();
    this.#channel = channel;
  }

  /** Resolves with `undefined` if no holder answers. @throws `EACCES` for the socket of another user. */
  static async open(
    directory: string,
    greeting: Greeting,
    runtime: Runtime,
    signal: AbortSignal,
  ): Promise<ClientTransport | undefined> {
    const socket = await connectIn(directory);
    if (socket === undefined || socket.destroyed) return undefined;
    const opening = openFramedChannel(socket, greeting, runtime);
    const channel = await opening.finally(whenAborted(signal, () => socket.destroy()));
    if (channel !== undefined && !socket.destroyed) return new ClientTransport(socket, channel);
    socket.destroy();
    return undefined;
  }

  askScheduler(call: SchedulerCall, args: readonly unknown[]): Promise<unknown> {
    return this.#channel.ask({ type: 'scheduler', call, args }).catch((error: NodeJS.ErrnoException) => {
      if (error instanceof TransportLostError) throw error;
      throw new SchedulerError((error.code ?? 'unknown') as SchedulerErrorCode, error.message);
    });
  }

  async call(path: string, request: unknown, sender?: LocalSender): Promise<unknown> {
    const method = methodAt(path);
    const answer = await this.#channel.ask({ type: 'store', path, request: method.requestSerialize(request) });
    const bytes = asBuffer(answer as Uint8Array);
    const waitedMs = waitOf(bytes);
    if (waitedMs !== undefined) sender?.onWaited?.(waitedMs);
    return method.responseDeserialize(bytes);
  }

  stream(path: string, request: unknown): LocalStream {
    const method = methodAt(path);
    this.#lastStream += 1;
    const pull = { type: 'pull', stream: this.#lastStream, path, request: method.requestSerialize(request) } as const;
    const stream = {
      isCutOff: true,
      next: async () => {
        const pulled = (await this.#channel.ask(pull).catch(() => undefined)) as Pulled | undefined;
        stream.isCutOff = pulled?.isCutOff ?? true;
        return pulled?.message && method.responseDeserialize(asBuffer(pulled.message));
      },
      close: () => void this.#channel.ask({ type: 'endStream', stream: pull.stream }).catch(() => {}),
    };
    return stream;
  }

  async metrics(): Promise<string> {
    return (await this.#channel.ask({ type: 'metrics' })) as string;
  }

  async close(): Promise<void> {
    this.#socket.destroy();
  }
}
