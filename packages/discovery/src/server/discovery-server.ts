import { once } from 'node:events';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { type AddressInfo, createServer, type Server as NetServer, type Socket } from 'node:net';
import { types } from 'node:util';
import { createHttp1Server, descriptorBudget } from '@flotilla/rpc';
import { type UserCheck, userCheckOf } from '@flotilla/rpc/server';
import { type Runtime, realNextTick } from '@flotilla/runtime';
import { SecureConnections } from '@flotilla/security';
import type { DiscoveryNode } from '../node/discovery-node.ts';
import { type Answer, codeAnswer } from '../wire/answer.ts';
import { ParameterError } from '../wire/parameters.ts';
import { parseSubscription, type WireRequest } from '../wire/parse-request.ts';
import { resultCode } from '../wire/result-code.ts';
import { streamEvents } from './event-stream.ts';
import { batchHeader } from './peer-client.ts';
import { writePieces } from './write-pieces.ts';

/** Handles requests outside the protocol: pages, metrics, health. */
export type OtherRequests = (request: IncomingMessage, response: ServerResponse) => void;

/** The options of a {@link DiscoveryServer}. */
export interface DiscoveryServerOptions {
  readonly host: string;
  readonly port: number;
  /** With certificates, all connections use mutual TLS. Without them only this process's user and root are served, unless `insecure` is set. */
  readonly runtime: Pick<Runtime, 'certificates' | 'clock' | 'insecure' | 'logger'>;
  readonly handleOther: OtherRequests;
}

type Call = Omit<WireRequest, 'remote'>;

const prefix = '/discovery/';
/** The largest body that is taken. */
const maxBodyBytes = 8 * 1024 * 1024;
/** A poll for a thousand apps has a query string of this size. */
const maxHeaderBytes = 1024 * 1024;
/** Clients come back every 30 s on the same connection. */
const keepAliveMs = 120_000;
/** Connections that wait to be accepted: after an outage all clients come at once. */
const backlog = 4_096;

/** Pipelined requests of one connection that may wait for their turn. A connection with more is closed. */
const mostPipelined = 4_096;

const jsonHeaders = ['content-type', 'application/json; charset=utf-8', batchHeader, '1'];

/** The protocol over HTTP. */
export class DiscoveryServer {
  readonly #options: DiscoveryServerOptions;
  readonly #server: NetServer;
  readonly #secure: SecureConnections | undefined;
  /** The reason for refusing each unauthenticated connection, which gets only the open paths. */
  readonly #refusals = new WeakMap<Socket, string>();
  /** The connections whose user has not been checked yet, because they have asked only for open paths. */
  readonly #unchecked = new WeakMap<Socket, UserCheck>();
  /** Probes have no certificate. Where nobody has one, the metrics are open too. */
  readonly #openPaths: readonly string[];
  readonly #http: Server;
  readonly #sockets = new Set<Socket>();
  readonly #pipelined = new WeakMap<Socket, number>();
  #node: DiscoveryNode | undefined;

  constructor(options: DiscoveryServerOptions) {
    this.#options = options;
    this.#http = createHttp1Server((request, response) => this.#handleInTurn(request, response), {
      keepAliveTimeout: keepAliveMs,
      maxHeaderSize: maxHeaderBytes,
    });
    const { certificates, logger } = options.runtime;
    this.#openPaths = ['/livez', '/readyz', ...(certificates === undefined ? ['/metrics'] : [])];
    this.#secure =
      certificates === undefined
        ? undefined
        : new SecureConnections({
            ...{ certificates, logger, offersHttp2: false },
            serve: (socket, { identity, refusal }) => {
              if (identity === undefined) this.#serveStranger(socket, refusal);
              else this.#accept(socket);
            },
          });
    this.#server = createServer({ noDelay: true }, (socket) => {
      if (!descriptorBudget().admit(socket, options.runtime.logger, options.runtime.clock)) return;
      if (this.#secure === undefined) this.#acceptUnchecked(socket);
      else this.#secure.accept(socket);
    });
  }

  /** Binds the address; resolves with its port. Requests of the protocol are answered once there is a node to `serve`. */
  async listen(): Promise<number> {
    const { host, port } = this.#options;
    await once(this.#server.listen({ port, host, backlog }), 'listening');
    return (this.#server.address() as AddressInfo).port;
  }

  serve(node: DiscoveryNode): void {
    this.#node = node;
  }

  /** Stops accepting connections, and resolves when all have ended; idle ones end at once. */
  close(): Promise<void> {
    return new Promise((resolve) => {
      this.#secure?.close();
      this.#server.close(() => this.#http.close(() => resolve()));
      this.#http.closeIdleConnections();
      // To Node a connection is idle only after its first request.
      for (const socket of this.#sockets) if (socket.bytesRead === 0) socket.destroy();
    });
  }

  /** Destroys the remaining connections. */
  closeAllConnections(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  #acceptUnchecked(socket: Socket): void {
    const checkUser = userCheckOf(socket, this.#options.runtime);
    if (checkUser !== undefined) this.#unchecked.set(socket, checkUser);
    this.#accept(socket);
  }

  #accept(socket: Socket): void {
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
    this.#http.emit('connection', socket);
  }

  #serveStranger(socket: Socket, refusal: string): void {
    this.#refusals.set(socket, refusal);
    this.#accept(socket);
  }

  #answer({ method, name, query, body }: Call, remote: string, reply: (answer: Answer) => void): () => void {
    if (this.#node !== undefined) return this.#node.handle({ method, name, query, body, remote }, reply);
    reply(codeAnswer(resultCode.failed, 'the node is starting', 503));
    return () => {};
  }

  /** Node hands over all pipelined requests at once. Each is begun only when the earlier answers have left, so that those do not pile up. */
  #handleInTurn(request: IncomingMessage, response: ServerResponse): void {
    if (response.socket !== null) {
      this.#handle(request, response);
      return;
    }
    const { socket } = request;
    const count = (more: number): number => {
      const waiting = (this.#pipelined.get(socket) ?? 0) + more;
      this.#pipelined.set(socket, waiting);
      return waiting;
    };
    if (count(1) > mostPipelined) socket.destroy();
    response.once('socket', () => {
      count(-1);
      // Node flushes the response right after this event, and would finish one that has ended a second time.
      realNextTick(() => this.#handle(request, response));
    });
  }

  async #handleChecked(request: IncomingMessage, response: ServerResponse, checkUser: UserCheck): Promise<void> {
    const { socket } = request;
    const refusal = await checkUser();
    if (refusal !== undefined) this.#refusals.set(socket, refusal);
    this.#unchecked.delete(socket);
    if (!socket.destroyed) this.#handle(request, response);
  }

  #handle(request: IncomingMessage, response: ServerResponse): void {
    const { url = '', method = '' } = request;
    const isOpen = (): boolean => this.#openPaths.includes(url.split('?', 1)[0] ?? '');
    const checkUser = this.#unchecked.get(request.socket);
    if (checkUser !== undefined && !isOpen()) {
      void this.#handleChecked(request, response, checkUser);
      return;
    }
    const refusal = this.#refusals.get(request.socket);
    if (refusal !== undefined && !isOpen()) {
      // Only a new connection shows whether the certificates have been mended.
      response.writeHead(403, { 'content-type': 'text/plain; charset=utf-8', connection: 'close' }).end(`${refusal}\n`);
      return;
    }
    if (!url.startsWith(prefix)) {
      this.#options.handleOther(request, response);
      return;
    }
    const queryStart = url.indexOf('?');
    const name = url.slice(prefix.length, queryStart < 0 ? undefined : queryStart);
    const query = queryStart < 0 ? '' : url.slice(queryStart + 1);
    if (name === 'events') {
      this.#stream(request, response, query);
      return;
    }
    const answer = (body: string): void => {
      const remote = request.socket.remoteAddress ?? '';
      const giveUp = this.#answer({ method, name, query, body }, remote, (given) => write(response, given));
      if (!response.writableEnded) response.once('close', giveUp);
    };
    if (method === 'GET') answer('');
    else readBody(request, response, answer);
  }

  #stream(request: IncomingMessage, response: ServerResponse, query: string): void {
    if (this.#node === undefined || request.method !== 'GET') {
      write(response, codeAnswer(resultCode.wrongMethod, 'this path takes GET', 405));
      return;
    }
    try {
      streamEvents(this.#node, parseSubscription(query, request.socket.remoteAddress ?? ''), response);
    } catch (error) {
      if (!(error instanceof ParameterError)) throw error;
      write(response, codeAnswer(resultCode.invalidRequest, error.message));
    }
  }
}

function readBody(request: IncomingMessage, response: ServerResponse, use: (body: string) => void): void {
  const pieces: Buffer[] = [];
  let size = 0;
  request.on('data', (piece: Buffer) => {
    size += piece.length;
    if (size <= maxBodyBytes) pieces.push(piece);
    else pieces.length = 0;
  });
  request.on('end', () => {
    if (size <= maxBodyBytes) use(Buffer.concat(pieces).toString());
    // Refused at the end: a client that still sends when the connection is closed sees an error in place of the answer.
    else write(response, codeAnswer(resultCode.invalidRequest, 'the body is larger than 8 MiB', 413));
  });
}

function write(response: ServerResponse, { status, body }: Answer): void {
  if (response.destroyed) return;
  if (typeof body === 'string' || types.isUint8Array(body)) {
    const length = typeof body === 'string' ? Buffer.byteLength(body) : body.length;
    response.writeHead(status, [...jsonHeaders, 'content-length', String(length)]);
    response.end(body);
    return;
  }
  response.writeHead(status, jsonHeaders);
  void writePieces(response, body[Symbol.iterator]());
}
