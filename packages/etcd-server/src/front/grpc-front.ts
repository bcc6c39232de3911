import type { Socket } from 'node:net';
import { asBuffer, decodeLimited, WireError } from '@flotilla/protocol';
import type { Call, CallStream, Http2Stream, ServedMethod, StreamMethod, UnaryMethod } from '@flotilla/rpc/server';
import { FrameError, FrameReader, frameOf, Http2Connection } from '@flotilla/rpc/server';
import type { Runtime } from '@flotilla/runtime';
import type { Identity } from '@flotilla/security';
import { EtcdError, etcdError, grpcCode } from '../etcd-error.ts';
import { endWhenGone } from './end-when-gone.ts';
import type { LeaderGuard } from './leader-guard.ts';
import { MessageQueue } from './message-queue.ts';

/** The largest request that is read: what etcd refuses as too large, and some more, so that the refusal is etcd's own. */
const maxMessageBytes = 2 * 1024 * 1024;
/** Requests of a stream that wait to be handled before the caller is held back. */
const longestQueue = 1_024;

/** Serves methods over gRPC, on connections that it is given. */
export class GrpcFront {
  readonly #methods: ReadonlyMap<string, ServedMethod>;
  readonly #leaderGuard: LeaderGuard;
  readonly #runtime: Runtime;
  readonly #connections = new Set<Http2Connection>();

  /** `leaderGuard` ends streams that ask for a leader. */
  constructor(methods: readonly ServedMethod[], leaderGuard: LeaderGuard, runtime: Runtime) {
    this.#leaderGuard = leaderGuard;
    this.#methods = new Map(methods.map((served) => [served.method.path, served]));
    this.#runtime = runtime;
  }

  /** Takes over a connection, from its first byte on; `identity` is the client's, on a port with certificates. */
  accept(socket: Socket, identity?: Identity): void {
    const { logger, timers } = this.#runtime;
    const connection = new Http2Connection(socket, {
      timers,
      onStream: (stream) => this.#serve(stream, identity),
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

  #serve(stream: Http2Stream, identity: Identity | undefined): void {
    const { headers } = stream;
    const path = headers.get(':path') ?? '';
    const served = this.#methods.get(path);
    const encoding = headers.get('grpc-encoding') ?? 'identity';
    if (served === undefined) refuse(stream, unknownMethod(path));
    else if (encoding !== 'identity') refuse(stream, undecodable(encoding));
    else if (served.type === 'unary') this.#serveUnary(stream, served, identity);
    else this.#serveStream(stream, served, identity);
  }

  #serveUnary(stream: Http2Stream, served: UnaryMethod, identity: Identity | undefined): void {
    const frames = new FrameReader(maxMessageBytes);
    let request: Uint8Array = noBytes;
    const end = (error: unknown): void => refuse(stream, this.#errorOf(error, served));
    stream.onData = (chunk) => {
      if (stream.isOver) return;
      try {
        request = frames.push(chunk)[0] ?? request;
      } catch (error) {
        end(error);
      }
    };
    stream.onEnd = () => {
      if (stream.isOver) return;
      served
        .answer(request, new StreamCall(stream, identity))
        .then((response) => stream.respond(frameOf(response)), end);
    };
  }

  #serveStream(stream: Http2Stream, served: StreamMethod, identity: Identity | undefined): void {
    const frames = new FrameReader(maxMessageBytes);
    const { request, response } = served.method;
    const requests = new MessageQueue<unknown>(longestQueue);
    requests.onDrain = () => stream.resume();
    stream.onData = (chunk) => {
      try {
        const messages = frames.push(chunk).map((bytes) => decodeLimited(request.decode, asBuffer(bytes)));
        if (messages.length > 0 && !requests.push(messages)) stream.pause();
      } catch (error) {
        requests.fail(error);
      }
    };
    stream.onEnd = () => requests.end();
    if (stream.headers.get('hasleader') === 'true') {
      stream.whenClosed(this.#leaderGuard.add((error) => requests.fail(error)));
    }
    stream.whenClosed(() => requests.fail(callerGone));
    const call = new StreamCall(stream, identity);
    const sendBytes = (bytes: Uint8Array): Promise<void> => {
      return stream.isOver || stream.write(frameOf(bytes)) ? done : stream.drained();
    };
    const callStream: CallStream<unknown, unknown> = {
      token: call.token,
      identity: call.identity,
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

const noBytes = new Uint8Array(0);
const callerGone = new EtcdError(grpcCode.cancelled, 'context canceled');
const done = Promise.resolve();

/** The call on a stream; its abort signal is created on first use. */
class StreamCall implements Call {
  readonly identity: Identity | undefined;
  readonly #stream: Http2Stream;
  #gone: AbortController | undefined;

  constructor(stream: Http2Stream, identity: Identity | undefined) {
    this.identity = identity;
    this.#stream = stream;
  }

  get token(): string | undefined {
    const { headers } = this.#stream;
    const token = headers.get('token') ?? headers.get('authorization');
    return token === '' ? undefined : token;
  }

  get signal(): AbortSignal {
    if (this.#gone === undefined) {
      const gone = new AbortController();
      this.#gone = gone;
      // Every stream closes: a reason that is there already costs no stack trace.
      this.#stream.whenClosed(() => gone.abort(callerGone));
    }
    return this.#gone.signal;
  }
}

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
