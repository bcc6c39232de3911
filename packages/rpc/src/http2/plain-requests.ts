// TLS has to choose a protocol before the first request. A proxy that carries gRPC offers the same two as curl and browsers do, so a port
// chooses HTTP/2 for all, and then gets requests over it that are no calls of gRPC. Each of those goes to the port's HTTP/1 server, over a
// connection of its own in memory. So both protocols share all routes, checks and limits.
import { type ClientRequest, type IncomingMessage, request } from 'node:http';
import type { Socket } from 'node:net';
import { type Duplex, duplexPair } from 'node:stream';
import type { HeaderFields } from './hpack-writer.ts';
import { http2Error } from './http2-frame.ts';
import type { Http2Stream } from './http2-stream.ts';

/** Takes over a connection of HTTP/1, from its first byte on. */
export type ServeHttp1 = (socket: Socket) => void;

/** Requests that one connection may have under way. A further one is refused as not begun. */
const mostRequests = 1_024;
/** Fields that concern only one hop. */
const hopFields = new Set(['connection', 'expect', 'keep-alive', 'te', 'transfer-encoding']);

const carriers = new WeakMap<Duplex, Socket>();

/** The client's connection on which the requests of an HTTP/1 server's socket have come. */
export function carrierOf(socket: Socket): Socket {
  return carriers.get(socket) ?? socket;
}

/** The requests of one HTTP/2 connection that are plain HTTP. */
export class PlainRequests {
  readonly #socket: Socket;
  readonly #serve: ServeHttp1;
  #underWay = 0;

  constructor(socket: Socket, serve: ServeHttp1) {
    this.#socket = socket;
    this.#serve = serve;
  }

  /** Serves a request whose headers have come. `count` hears of the bytes of its body. */
  take(stream: Http2Stream, count: (bytes: number) => void): void {
    if (this.#underWay >= mostRequests) {
      stream.reset(http2Error.refusedStream);
      return;
    }
    const [near, far] = duplexPair();
    let passed: ClientRequest;
    try {
      passed = requestOf(stream, near);
    } catch {
      stream.finish({ code: 0, message: 'the method, the path or a header is malformed\n', httpStatus: 400 });
      return;
    }
    this.#underWay += 1;
    stream.whenClosed(() => {
      this.#underWay -= 1;
      far.destroy();
    });
    far.on('error', ignore).on('close', () => near.destroy());
    passed.on('error', ignore).on('drain', () => stream.resume());
    passed.on('response', (response) => void answer(stream, response));
    passed.on('close', () => stream.hasStarted || stream.reset(http2Error.cancel));
    stream.onData = (chunk) => {
      count(chunk.length);
      if (!passed.write(chunk)) stream.pause();
    };
    stream.onEnd = () => passed.end();
    const { localAddress, localPort, remoteAddress, remotePort } = this.#socket;
    carriers.set(far, this.#socket);
    this.#serve(Object.assign(far, { localAddress, localPort, remoteAddress, remotePort }) as Socket);
  }
}

/** @throws {TypeError} for what HTTP/1 cannot carry. */
function requestOf({ headers, hasPeerEnded }: Http2Stream, connection: Duplex): ClientRequest {
  // The end of the stream ends the body, whatever length the client has announced.
  const fields = headers.fields.filter(([name]) => !/^(:|host$|content-length$)/.test(name) && !hopFields.has(name));
  const framing = hasPeerEnded ? ['content-length', '0'] : ['transfer-encoding', 'chunked'];
  const host = headers.get(':authority') ?? headers.get('host') ?? '';
  return request({
    method: headers.get(':method'),
    path: headers.get(':path'),
    headers: ['host', host, ...framing, ...fields.flat()],
    createConnection: () => connection,
  });
}

async function answer(stream: Http2Stream, response: IncomingMessage): Promise<void> {
  const fields = Object.entries(response.headersDistinct).filter(([name]) => !hopFields.has(name));
  stream.beginPlain(response.statusCode as number, Object.fromEntries(fields) as HeaderFields);
  try {
    for await (const chunk of response) if (!stream.write(chunk)) await stream.drained();
    stream.finish();
  } catch {
    stream.reset(http2Error.cancel);
  }
}

/** An error of either end is followed by its close. */
function ignore(): void {}
