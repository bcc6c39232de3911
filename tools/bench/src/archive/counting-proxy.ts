import { once } from 'node:events';
import { createServer, request, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';

/** What has passed a proxy. */
export interface Traffic {
  readonly requests: number;
  /** Those of the requests' bodies. */
  readonly bytes: number;
}

/** Passes requests on to a server on loopback as they are, and counts them. */
export class CountingProxy implements Disposable {
  readonly #server: Server;
  #requests = 0;
  #bytes = 0;

  private constructor(target: URL) {
    this.#server = createServer((incoming, outgoing) => {
      const { headers, method, url: path } = incoming;
      this.#requests += 1;
      incoming.on('data', (chunk: Buffer) => {
        this.#bytes += chunk.length;
      });
      const passed = request({ host: target.hostname, port: target.port, headers, method, path }, (answer) => {
        answer.pipe(outgoing.writeHead(answer.statusCode ?? 502, answer.headers));
      });
      incoming.pipe(passed).on('error', () => outgoing.destroy());
    });
  }

  static async start(target: string): Promise<CountingProxy> {
    const proxy = new CountingProxy(new URL(target));
    await once(proxy.#server.listen(0, '127.0.0.1'), 'listening');
    return proxy;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** What has passed since the last call. */
  take(): Traffic {
    const traffic = { requests: this.#requests, bytes: this.#bytes };
    this.#requests = 0;
    this.#bytes = 0;
    return traffic;
  }

  [Symbol.dispose](): void {
    this.#server.close().closeAllConnections();
  }
}
