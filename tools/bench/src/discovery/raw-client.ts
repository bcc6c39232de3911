import { connect, type Socket } from 'node:net';

/**
 * An HTTP connection that costs next to nothing, so that on two cores the server is measured and not its clients. It sends requests
 * that are ready as text, one at a time, and looks at no more of an answer than its length.
 */
export class RawClient {
  readonly #socket: Socket;
  #received = 0;
  #expected = 0;
  #onAnswer: (() => void) | undefined;

  private constructor(socket: Socket) {
    this.#socket = socket;
  }

  static open(address: string): Promise<RawClient> {
    const [host = '', port] = address.split(':');
    return new Promise((resolve, reject) => {
      let client: RawClient | undefined;
      const socket = connect({
        host,
        port: Number(port),
        noDelay: true,
        onread: {
          buffer: sharedBuffer,
          callback: (length, buffer) => {
            if (client !== undefined) client.#take(length, buffer);
            return true;
          },
        },
      });
      client = new RawClient(socket);
      const opened = client;
      socket.once('connect', () => resolve(opened));
      socket.once('error', reject);
    });
  }

  /** Sends a request; resolves, or calls `onAnswer`, when the whole answer is there. */
  send(request: string, onAnswer: () => void): void {
    this.#onAnswer = onAnswer;
    this.#socket.write(request);
  }

  ask(request: string): Promise<void> {
    return new Promise((resolve) => this.send(request, resolve));
  }

  close(): void {
    this.#socket.destroy();
  }

  #take(length: number, buffer: Uint8Array): void {
    if (this.#expected === 0) {
      const head = Buffer.from(buffer.buffer, buffer.byteOffset, Math.min(length, 512)).toString('latin1');
      // The last of our nodes' headers; anything smarter costs as much as the node's own work.
      const lengthStart = head.indexOf('content-length: ') + 'content-length: '.length;
      const headEnd = head.indexOf('\r\n\r\n', lengthStart);
      this.#expected = headEnd + 4 + Number(head.slice(lengthStart, headEnd));
      this.#received = 0;
    }
    this.#received += length;
    if (this.#received < this.#expected) return;
    this.#expected = 0;
    const onAnswer = this.#onAnswer;
    this.#onAnswer = undefined;
    onAnswer?.();
  }
}

/** One read buffer serves all sockets: each read is handled before the next begins. */
const sharedBuffer = Buffer.alloc(256 * 1024);

/** A request without a body. */
export function getRequest(path: string): string {
  return `GET /discovery/${path} HTTP/1.1\r\nhost: bench\r\n\r\n`;
}

/** A request with a form. */
export function postRequest(name: string, form: string): string {
  const type = 'content-type: application/x-www-form-urlencoded';
  return `POST /discovery/${name} HTTP/1.1\r\nhost: bench\r\n${type}\r\ncontent-length: ${form.length}\r\n\r\n${form}`;
}
