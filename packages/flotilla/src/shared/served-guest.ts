import type { Socket } from 'node:net';
import type { LocalStream } from '@flotilla/client';
import { asBuffer } from '@flotilla/protocol';
import type { DirectoryWay } from './directory-way.ts';
import { type GuestMessage, methodAt, type Pulled, type Question, receive, send } from './socket-message.ts';

/** The holder's side of one guest's connection. Whoever can open the socket could also read the files, so no permission is checked. */
export class ServedGuest {
  /** Resolves when the connection has ended. */
  readonly gone: Promise<void>;
  readonly #socket: Socket;
  readonly #way: DirectoryWay;
  readonly #streams = new Map<number, LocalStream>();
  #lastId = 0;
  #isListening = true;

  constructor(socket: Socket, way: DirectoryWay) {
    this.#socket = socket.unref();
    this.#way = way;
    this.gone = new Promise((resolve) => socket.on('close', () => resolve()));
    socket.on('close', () => {
      for (const stream of this.#streams.values()) stream.close();
    });
    receive<GuestMessage>(socket, (message) => this.#take(message));
    send(socket, { type: 'welcome', clusterId: way.clusterId, storeId: way.storeId });
  }

  /** Begins no more questions. The guest asks them of the next holder. */
  stopListening(): void {
    this.#isListening = false;
  }

  /** Tells the guest to leave. The guest ends the connection, so that none of its writes fails before it has read this. */
  sayFarewell(): void {
    send(this.#socket, { type: 'farewell', lastId: this.#lastId });
  }

  cutOff(): void {
    this.#socket.destroy();
  }

  #take(message: GuestMessage): void {
    if (message.type === 'endStream') {
      this.#streams.get(message.stream)?.close();
      this.#streams.delete(message.stream);
      return;
    }
    if (!this.#isListening) return;
    const { id } = message;
    this.#lastId = id;
    this.#answer(message).then(
      (result) => send(this.#socket, { type: 'answer', id, result }),
      (error: NodeJS.ErrnoException) => {
        send(this.#socket, { type: 'failure', id, code: error.code, message: error.message });
      },
    );
  }

  async #answer(question: Question): Promise<unknown> {
    if (question.type === 'scheduler') return this.#way.askScheduler(question.call, question.args);
    const { path } = question;
    const method = methodAt(path);
    const request = () => method.requestDeserialize(asBuffer(question.request));
    if (question.type === 'store')
      return method.responseSerialize(await offered(path, this.#way.call(path, request())));
    const stream = this.#streams.get(question.stream) ?? offered(path, this.#way.stream(path, request()));
    this.#streams.set(question.stream, stream);
    const message = await stream.next();
    if (message === undefined) this.#streams.delete(question.stream);
    const bytes = message === undefined ? undefined : method.responseSerialize(message);
    return { message: bytes, isCutOff: stream.isCutOff } satisfies Pulled;
  }
}

function offered<Answer>(path: string, answer: Answer | undefined): Answer {
  if (answer !== undefined) return answer;
  const text = `${path}: the process that holds the shared directory does not offer this call; it may be of an earlier version`;
  throw Object.assign(new Error(text), { code: 'invalidArgument' });
}
