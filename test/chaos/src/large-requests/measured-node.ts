import { once } from 'node:events';
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { findFreePorts, ProcessUnderTest, waitUntil } from '@flotilla/test-harness';
import { connect as connectDatabase, type Database } from 'flotilla';
import { type CodedMethod, etcdserverpb } from 'flotilla/protocol';
import { programs } from '../programs.ts';

/** How long a request took, and the longest time for which the store's thread was held meanwhile. */
export interface Hold {
  readonly tookMs: number;
  readonly heldMs: number;
}

const prefixBytes = 5;
const windowBytes = 2 ** 24;

/** One node, and a client of etcd's protocol that decodes no answer, so that a request's time is the node's. */
export class MeasuredNode {
  readonly db: Database;
  readonly #url: string;
  readonly #process: ProcessUnderTest;
  readonly #session: ClientHttp2Session;

  private constructor(url: string, running: ProcessUnderTest, db: Database) {
    this.db = db;
    this.#url = url;
    this.#process = running;
    this.#session = connect(url, { settings: { initialWindowSize: windowBytes } }, (session) =>
      session.setLocalWindowSize(windowBytes),
    );
    // The calls fail with it.
    this.#session.on('error', () => {});
  }

  static async start(directory: string): Promise<MeasuredNode> {
    const [url = '', peerUrl = ''] = (await findFreePorts(2)).map((port) => `http://127.0.0.1:${port}`);
    const args = [
      programs.node,
      'etcd',
      `--data-dir=${join(directory, 'data')}`,
      `--listen-client-urls=${url}`,
      `--listen-peer-urls=${peerUrl}`,
    ];
    const running = new ProcessUnderTest('node', args, { logPath: join(directory, 'node.log') });
    await waitUntil('the node to be ready', async () => (await fetch(`${url}/readyz`)).ok, 180_000);
    return new MeasuredNode(url, running, await connectDatabase(new URL(peerUrl).host));
  }

  /** Resolves with the encoded response. */
  async call<Request, Response>(method: CodedMethod<Request, Response>, request: Request): Promise<Uint8Array> {
    const answer = await buffer(this.#open(method, request).end());
    if (answer.length === 0) throw new Error(`${method.path} was refused`);
    return answer.subarray(prefixBytes);
  }

  /** Calls the JSON gateway, and reads its answer to the end. */
  async post(path: string, body: object): Promise<void> {
    const response = await fetch(`${this.#url}${path}`, { method: 'POST', body: JSON.stringify(body) });
    if (!response.ok) throw new Error(`${path} was refused: ${await response.text()}`);
    await response.body?.pipeTo(new WritableStream());
  }

  /** Does the work beside a watch, and waits for the watch's first events. */
  async watching(createRequest: etcdserverpb.WatchCreateRequest, work: () => Promise<unknown>): Promise<void> {
    const stream = this.#open(etcdserverpb.Watch.watch, etcdserverpb.WatchRequest.create({ createRequest }));
    await once(stream, 'data');
    await Promise.all([once(stream, 'data'), work()]);
    stream.destroy();
  }

  async #metric(name: string): Promise<number> {
    const lines = (await (await fetch(`${this.#url}/metrics`)).text()).split('\n');
    const line = lines.find((each) => each.startsWith(`${name} `) || each.startsWith(`${name}{`));
    if (line === undefined) throw new Error(`the node has no metric ${name}`);
    return Number(line.split(' ').at(-1));
  }

  async measure(work: () => Promise<unknown>): Promise<Hold> {
    // Each scrape resets the metric.
    const heldMs = async (): Promise<number> => 1_000 * (await this.#metric('nodejs_eventloop_lag_max_seconds'));
    await heldMs();
    await sleep(100);
    const beganMs = performance.now();
    await work();
    const tookMs = performance.now() - beganMs;
    // A write reaches the database after its answer.
    await sleep(Math.min(2_000, tookMs / 2));
    return { tookMs, heldMs: await heldMs() };
  }

  async close(): Promise<void> {
    this.#session.destroy();
    await this.db.close();
    await this.#process.stop('SIGKILL');
  }

  #open<Request, Response>(method: CodedMethod<Request, Response>, request: Request): ClientHttp2Stream {
    const frame = Buffer.concat([Buffer.alloc(prefixBytes), method.request.encode(request)]);
    frame.writeUInt32BE(frame.length - prefixBytes, 1);
    const stream = this.#session.request({
      ':method': 'POST',
      ':path': method.path,
      'content-type': 'application/grpc',
    });
    stream.write(frame);
    return stream;
  }
}
