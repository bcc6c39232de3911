import type { Socket } from 'node:net';
import type { LocalStream } from '@flotilla/client';
import { asBuffer } from '@flotilla/protocol';
import { whenAborted } from '@flotilla/runtime';
import { SchedulerError, type SchedulerErrorCode } from '@flotilla/scheduler-client';
import { type DirectoryWay, WayLostError } from './directory-way.ts';
import { connectIn } from './socket-file.ts';
import {
  type HolderMessage,
  methodAt,
  type Pulled,
  type Question,
  receive,
  type SchedulerCall,
  send,
} from './socket-message.ts';

interface Waiting {
  readonly isOfScheduler: boolean;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: Error) => void;
}

/** The way to a shared directory over the socket of its holder. The socket does not keep the process alive. */
export class GuestWay implements DirectoryWay {
  clusterId = 0;
  storeId = 0;
  readonly #socket: Socket;
  readonly #waiting = new Map<number, Waiting>();
  #lastId = 0;
  /** The last question that the holder may have begun with. */
  #lastBegun = Number.POSITIVE_INFINITY;
  #isLost = false;

  private constructor(socket: Socket) {
    this.#socket = socket;
  }

  /** Resolves with `undefined` if no holder answers. `onLost` is called when a way that was given out has ended. */
  static async open(directory: string, signal: AbortSignal, onLost: () => void): Promise<GuestWay | undefined> {
    const socket = await connectIn(directory);
    if (socket === undefined) return undefined;
    const way = new GuestWay(socket);
    const unlisten = whenAborted(signal, () => socket.destroy());
    return new Promise<GuestWay | undefined>((resolve) => {
      receive<HolderMessage>(socket, (message) => {
        way.#take(message);
        if (message.type === 'welcome') resolve(way);
      });
      socket.on('close', () => {
        resolve(undefined);
        if (way.storeId !== 0) onLost();
        way.#failAll();
      });
    }).finally(() => {
      unlisten();
      socket.unref();
    });
  }

  askScheduler(call: SchedulerCall, args: readonly unknown[]): Promise<unknown> {
    return this.#ask({ type: 'scheduler', call, args });
  }

  async call(path: string, request: unknown): Promise<unknown> {
    const method = methodAt(path);
    const answer = await this.#ask({ type: 'store', path, request: method.requestSerialize(request) });
    return method.responseDeserialize(asBuffer(answer as Uint8Array));
  }

  stream(path: string, request: unknown): LocalStream {
    const method = methodAt(path);
    this.#lastId += 1;
    const pull = { type: 'pull', stream: this.#lastId, path, request: method.requestSerialize(request) } as const;
    const stream = {
      isCutOff: true,
      next: async () => {
        const pulled = (await this.#ask(pull).catch(() => undefined)) as Pulled | undefined;
        stream.isCutOff = pulled?.isCutOff ?? true;
        return pulled?.message && method.responseDeserialize(asBuffer(pulled.message));
      },
      close: () => send(this.#socket, { type: 'endStream', stream: pull.stream }),
    };
    return stream;
  }

  async close(): Promise<void> {
    this.#socket.destroy();
  }

  #ask(question: Question): Promise<unknown> {
    if (this.#isLost) return Promise.reject(new WayLostError(false));
    return new Promise((resolve, reject) => {
      this.#lastId += 1;
      this.#waiting.set(this.#lastId, { isOfScheduler: question.type === 'scheduler', resolve, reject });
      send(this.#socket, { id: this.#lastId, ...question });
    });
  }

  #take(message: HolderMessage): void {
    if (message.type === 'welcome') {
      this.clusterId = message.clusterId;
      this.storeId = message.storeId;
      return;
    }
    if (message.type === 'farewell') {
      this.#lastBegun = message.lastId;
      this.#socket.destroy();
      return;
    }
    const waiting = this.#waiting.get(message.id);
    this.#waiting.delete(message.id);
    if (message.type === 'answer') waiting?.resolve(message.result);
    else if (waiting?.isOfScheduler) {
      waiting.reject(new SchedulerError((message.code ?? 'unknown') as SchedulerErrorCode, message.message));
    } else waiting?.reject(Object.assign(new Error(message.message), { code: message.code }));
  }

  #failAll(): void {
    this.#isLost = true;
    for (const [id, { reject }] of this.#waiting) reject(new WayLostError(id <= this.#lastBegun));
    this.#waiting.clear();
  }
}
