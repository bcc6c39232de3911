import { STATUS_CODES } from 'node:http';
import { types } from 'node:util';
import type { Clock } from '@flotilla/runtime';
import type { Answer } from '../wire/answer.ts';

/** Makes the bytes of answers, head and body in one piece. */
export class AnswerEncoder {
  readonly #headers: string;
  readonly #clock: Clock;
  #date = '';
  #dateSecond = 0;
  /** Ten thousand pollers get the same answer: its bytes are made once. */
  #shared: { readonly body: Uint8Array; readonly bytes: Buffer } | undefined;

  /** @param headers Names and values in turn. */
  constructor(headers: readonly string[], clock: Clock) {
    this.#clock = clock;
    const lines = headers.flatMap((name, index) => (index % 2 === 0 ? `${name}: ${headers[index + 1]}\r\n` : []));
    this.#headers = lines.join('');
  }

  encode({ status, body }: Answer): Buffer {
    if (types.isUint8Array(body)) {
      if (this.#shared?.body !== body) {
        this.#shared = { body, bytes: Buffer.concat([Buffer.from(this.#head(status, body.length)), body]) };
      }
      return this.#shared.bytes;
    }
    const text = typeof body === 'string' ? body : [...body].join('');
    return Buffer.from(this.#head(status, Buffer.byteLength(text)) + text);
  }

  #head(status: number, length: number): string {
    const second = Math.floor(this.#clock.wallMs() / 1_000);
    if (second !== this.#dateSecond) {
      this.#dateSecond = second;
      this.#date = new Date(second * 1_000).toUTCString();
    }
    const line = `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n`;
    return `${line}date: ${this.#date}\r\n${this.#headers}content-length: ${length}\r\n\r\n`;
  }
}
