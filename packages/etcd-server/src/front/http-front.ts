import { type IncomingMessage, type Server, type ServerResponse, STATUS_CODES } from 'node:http';
import type { Socket } from 'node:net';
import { type Codec, WireError } from '@flotilla/protocol';
import { createHttp1Server } from '@flotilla/rpc';
import {
  type Call,
  type CallStream,
  carrierOf,
  type ServedMethod,
  type StreamMethod,
  type UnaryMethod,
} from '@flotilla/rpc/server';
import { isBuiltInError, nextTurn, type Runtime } from '@flotilla/runtime';
import { type AccessList, type Identity, siteRefusalOf, type TrustedSites } from '@flotilla/security';
import { EtcdError, etcdError, type GrpcCode, grpcCode } from '../etcd-error.ts';
import { allPieces } from '../pulled-response.ts';
import type { CallMeter } from './call-meter.ts';
import { type ConnectedClient, refuseOtherUser } from './connected-client.ts';
import { methodPathOf } from './gateway-routes.ts';
import { fromJson, JsonMessageError } from './json-message.ts';
import type { Pages, ServedPage } from './page.ts';
import { parseJsonValues } from './parse-json.ts';
import { responseJson } from './response-json.ts';

/** The options of the HTTP gateway. */
export interface HttpFrontOptions {
  readonly methods: readonly ServedMethod[];
  /** The permissions of users identified by a certificate. */
  readonly access: AccessList;
  readonly trusted: TrustedSites;
  readonly pages: Pages;
  readonly meter: CallMeter;
  readonly runtime: Runtime;
}

/** Bytes of the largest body: the largest request in base64, and what surrounds it. */
const maxBodyBytes = 4 * 1024 * 1024;

/** A large body that is malformed is refused after this many times the time of its parsing, so that its sender cannot keep the thread busy. */
const restPerParse = 50;
const largeBodyBytes = 64 * 1024;

/** Written as etcd writes them: some scripts look for the exact text. The pages of sites that are not trusted are refused before. */
const commonHeaders = {
  'Access-Control-Allow-Methods': 'POST, GET, OPTIONS, PUT, DELETE',
  'Access-Control-Allow-Origin': '*',
  'Access-Control-Allow-Headers': 'accept, content-type, authorization',
};

const httpStatus: Partial<Record<GrpcCode, number>> = {
  [grpcCode.cancelled]: 408,
  [grpcCode.invalidArgument]: 400,
  [grpcCode.notFound]: 404,
  [grpcCode.permissionDenied]: 403,
  [grpcCode.resourceExhausted]: 429,
  [grpcCode.failedPrecondition]: 412,
  [grpcCode.outOfRange]: 400,
  [grpcCode.unimplemented]: 501,
  [grpcCode.unavailable]: 503,
  [grpcCode.unauthenticated]: 401,
};

/** Serves the same methods as JSON over HTTP/1.1, and pages for people and monitors, on connections that it is given. */
export class HttpFront {
  readonly #methods: ReadonlyMap<string, ServedMethod>;
  readonly #pages: Pages;
  readonly #access: AccessList;
  readonly #trusted: TrustedSites;
  readonly #meter: CallMeter;
  readonly #runtime: Runtime;
  readonly #server: Server;
  readonly #sockets = new Map<Socket, ConnectedClient>();

  constructor({ access, meter, methods, pages, runtime, trusted }: HttpFrontOptions) {
    this.#meter = meter;
    this.#trusted = trusted;
    this.#access = access;
    this.#methods = new Map(methods.map((served) => [served.method.path, served]));
    this.#pages = pages;
    this.#runtime = runtime;
    this.#server = createHttp1Server((request, response) => {
      response.on('error', ignore);
      void this.#serve(request, response).catch((error: unknown) => this.#refuse(response, error));
    });
  }

  /** Takes over a connection, from its first byte on. */
  accept(socket: Socket, client: ConnectedClient): void {
    this.#sockets.set(socket, client);
    socket.on('close', () => this.#sockets.delete(socket));
    this.#server.emit('connection', socket);
  }

  /** Ends the connections at once: a stream of events would go on for ever. */
  close(): void {
    for (const socket of this.#sockets.keys()) socket.destroy();
    this.#server.close();
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const path = (request.url ?? '').split('?', 1)[0] ?? '';
    const page = Object.hasOwn(this.#pages, path) ? this.#pages[path] : undefined;
    // Probes and other nodes ask for the open pages under any name.
    const isProbe = page?.isOpen === true && request.headers.origin === undefined;
    const refusal = isProbe ? undefined : siteRefusalOf(request, this.#trusted);
    if (refusal !== undefined) return sendText(response, 403, `${refusal}\n`);
    for (const [name, value] of Object.entries(commonHeaders)) response.setHeader(name, value);
    if (request.method === 'OPTIONS') return void response.writeHead(200).end();
    const client = this.#sockets.get(request.socket);
    // The connection has closed, and its requests must not run as nobody's.
    if (client === undefined) return;
    if (page !== undefined) return this.#showPage(request, response, page, client.identity);
    const userRefusal = client.userRefusal ?? (await client.checkUser?.());
    if (request.socket.destroyed) return;
    if (userRefusal !== undefined)
      return sendText(response, 403, `${refuseOtherUser(this.#runtime.logger, path, userRefusal)}\n`);
    const served = this.#methods.get(methodPathOf(path) ?? '');
    // Two of etcd's parts answer here, each with its own words.
    const missing = path.startsWith('/v3') ? 'Not Found\n' : '404 page not found\n';
    if (served === undefined) return sendText(response, 404, missing);
    if (request.method !== 'POST') return sendText(response, 405, 'Method Not Allowed\n');
    const call = callOf(request, response, client);
    const messages = await this.#parse(await readBody(request), served.method.request as Codec<unknown>);
    if (served.type === 'stream') return this.#serveStream(response, served, messages, call);
    if (messages.length > 1) throw new JsonMessageError('json: the body has more than one message');
    return this.#serveUnary(response, served, messages[0], call);
  }

  async #serveUnary(response: ServerResponse, served: UnaryMethod, message: unknown, call: Call): Promise<void> {
    const { request, response: codec } = served.method;
    const bytes = request.encode(message);
    this.#meter.receivedBytes += bytes.length;
    const pieces = await this.#counted(served, served.answer(bytes, call).then(allPieces));
    for (const piece of pieces) this.#meter.sentBytes += piece.length;
    response.writeHead(200, { 'Content-Type': 'application/json' });
    response.end(await this.#writeInSteps(response, responseJson(codec as Codec<object>, pieces)));
  }

  /** Writes a text in each turn. Returns the last one unwritten, so that a small answer leaves in one piece. */
  async #writeInSteps(response: ServerResponse, texts: Iterable<string>, opening = ''): Promise<string> {
    let held: string | undefined;
    for (const text of texts) {
      if (response.destroyed) break;
      if (held !== undefined) {
        if (!response.write(held)) await drained(response);
        await nextTurn(this.#runtime.timers);
      }
      held = held === undefined ? opening + text : text;
    }
    return held ?? '';
  }

  async #counted<T>(served: ServedMethod, call: Promise<T>): Promise<T> {
    this.#meter.start(served);
    try {
      const outcome = await call;
      this.#meter.end(served, grpcCode.ok);
      return outcome;
    } catch (cause) {
      const error = this.#errorOf(cause);
      this.#meter.end(served, error.code);
      throw error;
    }
  }

  /** The messages of a body; an empty body is one empty message. */
  async #parse(body: Buffer, codec: Codec<unknown>): Promise<unknown[]> {
    const { clock, timers } = this.#runtime;
    const startMs = clock.monotonicMs();
    try {
      const values = parseJsonValues(body.toString());
      return (values.length === 0 ? [{}] : values).map((json) => fromJson(codec, json));
    } catch (error) {
      if (body.length > largeBodyBytes) await timers.sleep(restPerParse * (clock.monotonicMs() - startMs));
      throw error;
    }
  }

  async #showPage(
    request: IncomingMessage,
    response: ServerResponse,
    page: ServedPage,
    identity: Identity | undefined,
  ): Promise<void> {
    if (request.method !== 'GET' && request.method !== 'HEAD') return sendText(response, 405, 'Method Not Allowed\n');
    const isOpen = identity === undefined || page.isOpen;
    const refusal = isOpen ? undefined : this.#access.refusalOf(identity, { type: 'monitor' });
    if (refusal !== undefined) return sendText(response, refusal.isTemporary ? 503 : 403, `${refusal.reason}\n`);
    const { headers, status, type, text } = await page.show(new URLSearchParams(/\?.*/.exec(request.url ?? '')?.[0]));
    response.writeHead(status, { ...headers, 'Content-Type': type }).end(text);
  }

  async #serveStream(
    response: ServerResponse,
    served: StreamMethod,
    messages: readonly unknown[],
    call: Call,
  ): Promise<void> {
    const codec = served.method.response as Codec<object>;
    let fail: (error: Error) => void = ignore;
    // The watches of a stream send side by side, and their lines must not mix.
    let sent = Promise.resolve();
    const send = (pieces: readonly Uint8Array[]): Promise<void> => {
      if (!response.headersSent) response.writeHead(200, { 'Content-Type': 'application/json' });
      sent = sent.then(async () => {
        const last = await this.#writeInSteps(response, responseJson(codec, pieces), '{"result":');
        if (!response.write(`${last}}\n`)) await drained(response);
      });
      return sent;
    };
    const stream: CallStream<unknown, unknown> = {
      ...call,
      requests: each(messages),
      send: (answer) => send([codec.encode(answer as object)]),
      sendBytes: (bytes, rest) => send(rest === undefined ? [bytes] : [bytes, rest]),
      fail: (error) => fail(error),
    };
    const failure = new Promise<never>((_resolve, reject) => {
      fail = reject;
    });
    try {
      await this.#counted(
        served,
        Promise.race([served.serve(stream), failure]).finally(() => sent),
      );
      if (!response.headersSent) response.writeHead(200, { 'Content-Type': 'application/json' });
    } catch (error) {
      const { code, message: text } = this.#errorOf(error);
      const status = httpStatus[code] ?? 500;
      if (!response.headersSent) response.writeHead(status, { 'Content-Type': 'application/json' });
      const details = { grpc_code: code, http_code: status, message: text, http_status: STATUS_CODES[status] };
      response.write(`${JSON.stringify({ error: details })}\n`);
    }
    response.end();
  }

  #refuse(response: ServerResponse, cause: unknown): void {
    // Who has gone needs no answer.
    if (response.destroyed) return;
    if (response.headersSent) return void response.end();
    const { code, message } = this.#errorOf(cause);
    const text = JSON.stringify({ error: message, message, code });
    response.writeHead(httpStatus[code] ?? 500, { 'Content-Type': 'application/json' }).end(text);
  }

  #errorOf(error: unknown): EtcdError {
    if (error instanceof EtcdError) return error;
    const isWrong =
      error instanceof JsonMessageError || isBuiltInError(error, 'SyntaxError') || error instanceof WireError;
    if (isWrong) return new EtcdError(grpcCode.invalidArgument, (error as Error).message);
    this.#runtime.logger.error("a call of etcd's gateway failed", { error });
    return etcdError('stopped');
  }
}

function ignore(): void {}

function callOf(request: IncomingMessage, response: ServerResponse, client: ConnectedClient): Call {
  const gone = new AbortController();
  response.on('close', () => gone.abort());
  const token = request.headers.authorization;
  const { signal } = gone;
  return {
    ...client,
    token: token === '' ? undefined : token,
    signal,
    connection: carrierOf(request.socket),
    address: `${request.socket.remoteAddress}:${request.socket.remotePort}`,
    isGone: () => signal.aborted,
  };
}

async function* each(messages: readonly unknown[]): AsyncGenerator<unknown> {
  yield* messages;
}

async function readBody(request: IncomingMessage): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    length += chunk.length;
    if (length > maxBodyBytes)
      throw new EtcdError(grpcCode.resourceExhausted, `the body is larger than ${maxBodyBytes} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

function sendText(response: ServerResponse, status: number, text: string): void {
  response.writeHead(status, { 'Content-Type': 'text/plain; charset=utf-8' }).end(text);
}

function drained(response: ServerResponse): Promise<void> {
  if (response.destroyed || response.writableEnded) return Promise.resolve();
  return new Promise((resolve) => {
    const end = (): void => {
      response.off('drain', end);
      response.off('close', end);
      resolve();
    };
    response.on('drain', end);
    response.on('close', end);
  });
}
