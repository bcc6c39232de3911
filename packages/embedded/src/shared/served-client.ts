import type { Socket } from 'node:net';
import type { LocalStream } from '@flotilla/client';
import { asBuffer } from '@flotilla/protocol';
import { boundedClient, unknownClient } from '@flotilla/runtime';
import { currentVersion, olderClientRefusal } from '@flotilla/scheduler-client';
import type { DirectoryTransport } from './directory-transport.ts';
import { type Greeting, type Identity, methodAt, type Pulled, type Question } from './question.ts';
import { withWait } from './waited-answer.ts';

/** The holder, as its clients use it. */
export interface Holder extends DirectoryTransport {
  /** The identity for a client; `undefined` if the holder hands the directory over to that client instead. */
  welcome(greeting: Greeting): Identity | undefined;
}

/** The holder's side of one client's connection. Whoever can open the socket could also read the files, so no permission is checked. */
export class ServedClient {
  /** Resolves when the connection has ended. */
  readonly gone: Promise<void>;
  /** Resolves when the client is to be told to leave. The client ends the connection, so that none of its writes fails before it has read that. */
  readonly dismissed: Promise<void>;
  /** Once this is false, no more questions are begun. The client asks them of the next holder. */
  isListenedTo = true;
  dismiss = (): void => {};
  readonly #socket: Socket;
  readonly #holder: Holder;
  readonly #streams = new Map<number, LocalStream>();
  #info = unknownClient;
  #greeting: Greeting | undefined;

  constructor(socket: Socket, holder: Holder) {
    this.#socket = socket.unref().on('error', () => {});
    this.#holder = holder;
    this.gone = new Promise((resolve) => socket.on('close', () => resolve()));
    this.dismissed = new Promise((resolve) => {
      this.dismiss = resolve;
    });
    socket.on('close', () => {
      for (const stream of this.#streams.values()) stream.close();
    });
  }

  welcome(greeting: Greeting): Identity | undefined {
    this.#greeting = greeting;
    this.#info = boundedClient(greeting.client);
    return this.#holder.welcome(greeting);
  }

  /** Whether the client is of the previous release, and would take the directory over. */
  get isEarlierPeer(): boolean {
    const { mayHold = false, version = currentVersion } = this.#greeting ?? {};
    return mayHold && version < currentVersion;
  }

  cutOff(): void {
    this.#socket.destroy();
  }

  async answer(question: Question): Promise<unknown> {
    // A client that is refused at its greeting would only search on.
    if (this.#greeting?.version === undefined)
      throw Object.assign(new Error(olderClientRefusal), { code: 'invalidArgument' });
    switch (question.type) {
      case 'scheduler':
        return this.#holder.askScheduler(question.call, question.args);
      case 'store':
        return this.#call(question);
      case 'pull':
        return this.#pull(question);
      case 'endStream':
        this.#streams.get(question.stream)?.close();
        return this.#streams.delete(question.stream);
      case 'metrics':
        return this.#holder.metrics();
      default:
        return offered((question as Question).type, undefined);
    }
  }

  async #call({ path, request }: Extract<Question, { type: 'store' }>): Promise<Uint8Array> {
    const method = methodAt(path);
    let waitedMs: number | undefined;
    const onWaited = (ms: number): void => {
      waitedMs = ms;
    };
    const sender = { client: this, clientInfo: this.#info, onWaited, isGone: () => this.#socket.destroyed };
    const answer = this.#holder.call(path, method.requestDeserialize(asBuffer(request)), sender);
    const bytes = method.responseSerialize(await offered(path, answer));
    return waitedMs === undefined ? bytes : withWait(bytes, waitedMs);
  }

  async #pull({ path, request, stream: id }: Extract<Question, { type: 'pull' }>): Promise<Pulled> {
    const method = methodAt(path);
    const stream =
      this.#streams.get(id) ?? offered(path, this.#holder.stream(path, method.requestDeserialize(asBuffer(request))));
    this.#streams.set(id, stream);
    const message = await stream.next();
    if (message === undefined) this.#streams.delete(id);
    return {
      message: message === undefined ? undefined : method.responseSerialize(message),
      isCutOff: stream.isCutOff,
    };
  }
}

function offered<Answer>(path: string, answer: Answer | undefined): Answer {
  if (answer !== undefined) return answer;
  const text = `${path}: the process that holds the shared directory does not offer this call; it may be of an earlier version`;
  throw Object.assign(new Error(text), { code: 'invalidArgument' });
}
