import type { Socket } from 'node:net';
import type { Answer } from '../wire/answer.ts';
import { type PlainRequest, readPlainRequest } from './plain-request.ts';

/** The dependencies of a {@link PlainConnection}. */
export interface PlainConnectionOptions {
  readonly socket: Socket;
  /** Answers a request; the returned function gives it up. */
  readonly answer: (request: PlainRequest, reply: (answer: Answer) => void) => () => void;
  /** The bytes of an answer, head included. */
  readonly encode: (answer: Answer) => Buffer;
  /** Takes over the connection, whose unread bytes are back in the socket. */
  readonly handOver: (socket: Socket) => void;
  readonly idleMs: number;
}

/** A connection whose requests are read by `readPlainRequest`, one after the other, until one comes that is not plain. */
export class PlainConnection {
  readonly #options: PlainConnectionOptions;
  #unread: Buffer | undefined;
  #isAnswering = false;
  #giveUp: (() => void) | undefined;

  constructor(options: PlainConnectionOptions) {
    this.#options = options;
    const { socket, idleMs } = options;
    socket.setTimeout(idleMs);
    socket.on('data', this.#take);
    socket.on('drain', this.#goOn);
    socket.on('timeout', this.#onTimeout);
    socket.on('close', this.#onClose);
  }

  /** Ends the connection, or as soon as its answer is out. */
  end(): void {
    if (!this.#isAnswering) this.#options.socket.end();
  }

  readonly #take = (bytes: Buffer): void => {
    this.#unread = this.#unread === undefined ? bytes : Buffer.concat([this.#unread, bytes]);
    // Pipelined requests are read after the current answer.
    if (this.#isBusy) this.#options.socket.pause();
    else this.#next();
  };

  /** Whether a request is being answered, or the client has not read the earlier answers. */
  get #isBusy(): boolean {
    return this.#isAnswering || this.#options.socket.writableNeedDrain;
  }

  readonly #goOn = (): void => {
    if (!this.#isBusy) this.#options.socket.resume();
    this.#next();
  };

  readonly #onTimeout = (): void => {
    // A poll is silent for as long as it is held.
    if (!this.#isAnswering) this.#options.socket.destroy();
  };

  readonly #onClose = (): void => {
    this.#giveUp?.();
  };

  #next(): void {
    // An answer may come at once, and requests may wait by the hundred: a loop, no recursion.
    while (!this.#isBusy && this.#unread !== undefined) {
      const request = readPlainRequest(this.#unread);
      if (request === 'incomplete') return;
      if (request === 'unusual') {
        this.#leave();
        return;
      }
      this.#unread = request.end === this.#unread.length ? undefined : this.#unread.subarray(request.end);
      this.#isAnswering = true;
      let isAnswered = false;
      const giveUp = this.#options.answer(request, (answer) => {
        isAnswered = true;
        this.#reply(answer);
      });
      if (!isAnswered) this.#giveUp = giveUp;
    }
  }

  #reply(answer: Answer): void {
    const { socket, encode } = this.#options;
    const wasHeld = this.#giveUp !== undefined;
    this.#giveUp = undefined;
    this.#isAnswering = false;
    if (socket.destroyed) return;
    socket.write(encode(answer));
    if (wasHeld) this.#goOn();
  }

  #leave(): void {
    const { socket, handOver } = this.#options;
    const unread = this.#unread;
    this.#unread = undefined;
    socket.off('data', this.#take);
    socket.off('drain', this.#goOn);
    socket.off('timeout', this.#onTimeout);
    socket.off('close', this.#onClose);
    socket.setTimeout(0);
    socket.pause();
    if (unread !== undefined) socket.unshift(unread);
    handOver(socket);
  }
}
