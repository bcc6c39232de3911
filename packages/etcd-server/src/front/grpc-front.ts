import type { Socket } from 'node:net';
import { asBuffer, decodeLimited, WireError } from '@flotilla/protocol';
import type {
  CallStream,
  Http2Stream,
  PulledResponse,
  ServedMethod,
  StreamMethod,
  UnaryMethod,
} from '@flotilla/rpc/server';
import {
  FrameError,
  FrameReader,
  frameOf,
  Http2Connection,
  http2Error,
  PacedCalls,
  type RecentCallers,
} from '@flotilla/rpc/server';
import type { Runtime } from '@flotilla/runtime';
import { EtcdError, etcdError, grpcCode } from '../etcd-error.ts';
import { pullPieces } from '../pulled-response.ts';
import type { CallMeter } from './call-meter.ts';
import type { ConnectedClient } from './connected-client.ts';
import { endWhenGone } from './end-when-gone.ts';
import { callerGone, GrpcCall } from './grpc-call.ts';
import type { LeaderGuard } from './leader-guard.ts';
import { MessageQueue } from './message-queue.ts';

/** The largest request that is read: what etcd refuses as too large, and some more, so that the refusal is etcd's own. */
const maxMessageBytes = 2 * 1024 * 1024;
/** Requests of a stream that wait to be handled before the caller is held back. */
const longestQueue = 1_024;
/** Bytes of single requests that one connection may have in memory. A call beyond them is refused, and its client sends it again. */
const mostRequestBytes = 128 * 1024 * 1024;
/** A smaller request is not counted: the limit on streams bounds those. */
const countedBytes = 4 * 1024;

/** The identity and the budgets of a connection. */
interface Client extends ConnectedClient {
  readonly paced: PacedCalls;
  requestBytes: number;
  /** Bytes of responses that have begun, and that have yet to be pulled. */
  owedBytes: number;
}

/** Serves methods over gRPC, on connections that it is given. */
export class GrpcFront {
  readonly #methods: ReadonlyMap<string, ServedMethod>;
  readonly #leaderGuard: LeaderGuard;
  readonly #callers: RecentCallers;
  readonly #meter: CallMeter;
  readonly #runtime: Runtime;
  readonly #connections = new Set<Http2Connection>();

  /** `leaderGuard` ends streams that ask for a leader. */
  constructor(
    methods: readonly ServedMethod[],
    leaderGuard: LeaderGuard,
    callers: RecentCallers,
    meter: CallMeter,
    runtime: Runtime,
  ) {
    this.#meter = meter;
    this.#callers = callers;
    this.#leaderGuard = leaderGuard;
    this.#methods = new Map(methods.map((served) => [served.method.path, served]));
    this.#runtime = runtime;
  }

  /** Takes over a connection, from its first byte on. */
  accept(socket: Socket, connected: ConnectedClient): void {
    const { logger, timers } = this.#runtime;
    const client: Client = {
      ...connected,
      paced: new PacedCalls(() => connection.unsentBytes + client.owedBytes),
      requestBytes: 0,
      owedBytes: 0,
    };
    const connection = new Http2Connection(socket, {
      timers,
      onStream: (stream) => this.#serve(stream, client),
      onSent: () => client.paced.resume(),
      onError: (error) => logger.debug('a connection of an etcd client broke', { error }),
    });
    this.#connections.add(connection);
    connection.whenClosed(() => this.#connections.delete(connection));
    endWhenGone(connection, timers);
  }

  /** Ends the connections; calls under way are given `graceMs` to end. */
  async close(graceMs: number): Promise<void> {
    const connections = [...this.#connections];
    const closed = connections.map((connection) => new Promise<void>((resolve) => connection.whenClosed(resolve)));
    for (const connection of connections) connection.close();
    const timer = this.#runtime.timers.after(graceMs, () => {
      for (const connection of connections) connection.destroy();
    });
    await Promise.all(closed);
    timer.cancel();
  }

  #serve(stream: Http2Stream, client: Client): void {
    this.#callers.note(client, this.#runtime.clock.monotonicMs());
    const { headers } = stream;
    const path = headers.get(':path') ?? '';
    const served = this.#methods.get(path);
    const encoding = headers.get('grpc-encoding') ?? 'identity';
    if (headers.get(':method') !== 'POST') stream.finish({ code: 0, message: '', httpStatus: 405 });
    else if (!headers.get('content-type')?.startsWith('application/grpc'))
      stream.finish({ code: 0, message: '', httpStatus: 415 });
    else if (served === undefined) refuse(stream, unknownMethod(path));
    else if (encoding !== 'identity') refuse(stream, undecodable(encoding));
    else this.#serveMethod(stream, served, client);
  }

  #serveMethod(stream: Http2Stream, served: ServedMethod, client: Client): void {
    this.#meter.start(served);
    stream.whenClosed(() => this.#meter.end(served, stream.end?.code ?? grpcCode.cancelled));
    if (served.type === 'unary') this.#serveUnary(stream, served, client);
    else this.#serveStream(stream, served, client);
  }

  #serveUnary(stream: Http2Stream, served: UnaryMethod, client: Client): void {
    const call = new GrpcCall(stream, client, this.#runtime.timers);
    const frames = new FrameReader(maxMessageBytes);
    let request: Uint8Array | undefined;
    let bytes = 0;
    let counted = 0;
    const release = (): void => {
      client.requestBytes -= counted;
    };
    const fail = (error: unknown): number => {
      refuse(stream, this.#errorOf(error, served));
      return 0;
    };
    const respond = (response: Uint8Array | readonly Uint8Array[] | PulledResponse): number => {
      if ('next' in response) {
        this.#sendPulled(stream, response, client).catch(fail);
        return response.length;
      }
      const pieces = response instanceof Uint8Array ? [response] : response;
      const length = pieces.reduce((sum, piece) => sum + piece.length, 0);
      stream.respond(pieces.map((piece, position) => (position === 0 ? frameOf(piece, length) : asBuffer(piece))));
      this.#meter.sentBytes += length;
      return length;
    };
    stream.onData = (chunk) => {
      if (stream.isOver) return;
      bytes += chunk.length;
      this.#meter.receivedBytes += chunk.length;
      if (bytes > countedBytes) {
        if (counted === 0) stream.whenClosed(release);
        client.requestBytes += bytes - counted;
        counted = bytes;
        if (client.requestBytes > mostRequestBytes) return stream.reset(http2Error.refusedStream);
      }
      try {
        for (const message of frames.push(chunk)) {
          if (request !== undefined) throw notOneMessage;
          request = message;
        }
      } catch (error) {
        fail(error);
      }
    };
    stream.onEnd = () => {
      if (stream.isOver) return;
      if (request === undefined || frames.isWithinMessage) return refuse(stream, notOneMessage);
      const run = (): Promise<number> => served.answer(request as Uint8Array, call).then(respond, fail);
      if (served.isPaced !== true) void run();
      else if (client.paced.run(run)) stream.whenClosed(() => client.paced.drop(run));
    };
  }

  /** A response that breaks off ends as a refused stream, after which clients repeat their call. */
  async #sendPulled(stream: Http2Stream, response: PulledResponse, client: Client): Promise<void> {
    let owed = response.length;
    client.owedBytes += owed;
    stream.whenClosed(() => response.close());
    try {
      const isWhole = await pullPieces(response, async (piece) => {
        if (!stream.write(owed === response.length ? frameOf(piece, owed) : asBuffer(piece))) await stream.drained();
        owed -= piece.length;
        client.owedBytes -= piece.length;
        this.#meter.sentBytes += piece.length;
      });
      if (isWhole) stream.finish();
      else if (!stream.isOver) stream.reset(http2Error.refusedStream);
    } finally {
      client.owedBytes -= owed;
      client.paced.resume();
    }
  }

  #serveStream(stream: Http2Stream, served: StreamMethod, client: Client): void {
    const frames = new FrameReader(maxMessageBytes);
    const { request, response } = served.method;
    const requests = new MessageQueue<unknown>(longestQueue);
    requests.onDrain = () => stream.resume();
    stream.onData = (chunk) => {
      this.#meter.receivedBytes += chunk.length;
      try {
        const messages = frames.push(chunk).map((bytes) => decodeLimited(request.decode, asBuffer(bytes)));
        if (messages.length > 0 && !requests.push(messages)) stream.pause();
      } catch (error) {
        requests.fail(error);
      }
    };
    stream.onEnd = () => (frames.isWithinMessage ? requests.fail(cutShort) : requests.end());
    if (stream.headers.get('hasleader') === 'true') {
      stream.whenClosed(this.#leaderGuard.add((error) => requests.fail(error)));
    }
    stream.whenClosed(() => requests.fail(callerGone));
    const call = new GrpcCall(stream, client, this.#runtime.timers);
    const sendBytes = (bytes: Uint8Array, rest?: Uint8Array): Promise<void> => {
      const length = bytes.length + (rest?.length ?? 0);
      this.#meter.sentBytes += length;
      const hasRoom = stream.write(frameOf(bytes, length));
      return (rest === undefined ? hasRoom : stream.write(asBuffer(rest))) ? done : stream.drained();
    };
    const callStream: CallStream<unknown, unknown> = {
      token: call.token,
      identity: call.identity,
      commonName: call.commonName,
      get signal() {
        return call.signal;
      },
      requests,
      sendBytes,
      send: (message) => sendBytes(response.encode(message)),
      fail: (error) => requests.fail(error),
    };
    served.serve(callStream).then(
      () => stream.finish(),
      (error: unknown) => refuse(stream, this.#errorOf(error, served)),
    );
  }

  #errorOf(error: unknown, served: ServedMethod): EtcdError {
    if (error instanceof EtcdError) return error;
    if (error instanceof WireError)
      return new EtcdError(grpcCode.internal, `grpc: error unmarshalling request: ${error.message}`);
    if (error instanceof FrameError) {
      if (error.kind === 'compressed') return undecodable('');
      const text = `grpc: received message larger than max (${error.size} vs. ${maxMessageBytes})`;
      return new EtcdError(grpcCode.resourceExhausted, text);
    }
    this.#runtime.logger.error("a call of etcd's protocol failed", { path: served.method.path, error });
    return etcdError('stopped');
  }
}

const done = Promise.resolve();
const notOneMessage = new EtcdError(grpcCode.internal, 'grpc: the request must be exactly one whole message');
const cutShort = new EtcdError(grpcCode.internal, 'grpc: the stream ends within a message');

function refuse(stream: Http2Stream, { code, message }: EtcdError): void {
  stream.finish({ code, message });
}

function unknownMethod(path: string): EtcdError {
  const [, service = '', method = ''] = path.split('/');
  return new EtcdError(grpcCode.unimplemented, `unknown method ${method} for service ${service}`);
}

function undecodable(encoding: string): EtcdError {
  const text = `grpc: Decompressor is not installed for grpc-encoding "${encoding}"`;
  return new EtcdError(grpcCode.unimplemented, text);
}
