import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import {
  Metadata,
  Server,
  ServerCredentials,
  type ServerDuplexStream,
  type ServerOptions,
  type sendUnaryData,
  status,
  type UntypedServiceImplementation,
} from '@grpc/grpc-js';
import { onTestFinished } from 'vitest';
import { type ServiceStream, serveMessages } from '../src/grpc/grpc-service.ts';
import { type GrpcSession, refuseUnknown, type ServeCall } from '../src/grpc/grpc-session.ts';
import { GrpcSessions } from '../src/grpc/grpc-sessions.ts';
import { serveBoundMethod, serveStreamMethod } from '../src/grpc/serve-call.ts';
import { RequestError } from '../src/request-error.ts';

export const runtime = createSystemRuntime({ logger: silentLogger, seed: 1 });

/** The default of grpc-js. */
const maxMessageBytes = 4 * 1024 * 1024;

function methodOf(name: string, requestStream: boolean, responseStream: boolean) {
  const encode = (text: string): Buffer => Buffer.from(text);
  const decode = (bytes: Buffer): string => bytes.toString();
  const codecs = { requestSerialize: encode, responseSerialize: encode };
  return {
    path: `/test.Echo/${name}`,
    requestStream,
    responseStream,
    ...codecs,
    requestDeserialize: decode,
    responseDeserialize: decode,
    response: { encode },
  };
}

/** One method of each kind, whose messages are texts. */
export const echo = {
  single: methodOf('Single', false, false),
  join: methodOf('Join', true, false),
  spell: methodOf('Spell', false, true),
  each: methodOf('Each', true, true),
};

function metadataWith(name: string, ...values: (string | Buffer)[]): Metadata {
  const metadata = new Metadata();
  for (const value of values) metadata.add(name, value);
  return metadata;
}

const failure = () => ({
  code: status.FAILED_PRECONDITION,
  details: 'kein Schlüssel: 100%',
  metadata: metadataWith('why', 'gone'),
});

type Call = ServerDuplexStream<string, string> & { readonly request: string };

/** The handlers for the server of grpc-js. `seen` tells what they have met. */
function echoHandlers(seen: string[] = []): UntypedServiceImplementation {
  return {
    single(call: Call, callback: sendUnaryData<string>) {
      seen.push(call.request.slice(0, 20));
      if (call.request === 'fail') callback(failure());
      else if (call.request === 'hang') call.on('cancelled', () => seen.push('cancelled'));
      else if (call.request === 'headers') callback(null, String(call.metadata.get('tag')));
      else callback(null, call.request);
    },
    async join(call: Call, callback: sendUnaryData<string>) {
      let text = '';
      try {
        for await (const part of call) text += part;
        callback(null, text);
      } catch {
        seen.push('cut off');
      }
    },
    async spell(call: Call) {
      if (call.request === 'endless') {
        while (!call.cancelled) {
          seen.push('piece');
          if (!call.write('x'.repeat(16_000))) await once(call, 'drain');
        }
        return;
      }
      for (const letter of call.request) call.write(letter);
      if (call.request === 'fail') call.emit('error', failure());
      else call.end();
    },
    each(call: Call) {
      call.on('data', (text: string) => (text === 'stop reading' ? call.pause() : call.write(text)));
      call.on('end', () => call.end());
    },
  } as never;
}

/** Serves the methods on grpc-js's own server until the test ends. */
export async function serveByGrpcJs(seen?: string[], options: ServerOptions = {}) {
  const server = new Server(options);
  server.addService(echo, echoHandlers(seen));
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) =>
      error ? reject(error) : resolve(bound),
    );
  });
  onTestFinished(() => server.forceShutdown());
  return {
    address: `127.0.0.1:${port}`,
    close: () => server.tryShutdown(() => {}),
    destroy: () => server.forceShutdown(),
  };
}

/** The same handlers in our form. */
function ourCalls(session: GrpcSession, seen: string[]): ServeCall {
  const { code, details } = failure();
  const trailers = { why: 'gone' };
  const streams: Record<string, (stream: ServiceStream<string>) => Promise<void>> = {
    async [echo.join.path]({ requests, send }) {
      await send(Buffer.concat(await Array.fromAsync(requests)).toString());
    },
    async [echo.spell.path]({ requests, send, signal }) {
      const request = String(await Array.fromAsync(requests));
      while (request === 'endless' && !signal.aborted) await send('x'.repeat(16_000));
      for (const letter of request) await send(letter);
      if (request === 'fail') throw new RequestError('failedPrecondition', details, { trailers });
    },
    async [echo.each.path]({ requests, send, signal }) {
      for await (const text of requests)
        await (String(text) === 'stop reading' ? once(signal, 'abort') : send(String(text)));
    },
  };
  return (stream, path) => {
    const answer = async (bytes: Buffer): Promise<Uint8Array> => {
      const request = bytes.toString();
      seen.push(request.slice(0, 20));
      if (request === 'fail') throw { code, details, trailers };
      if (request === 'hang') await new Promise(() => stream.whenClosed(() => seen.push('cancelled')));
      return request === 'headers' ? Buffer.from(stream.headers.get('tag') ?? '') : bytes;
    };
    const method = Object.values(echo).find((each) => each.path === path);
    const serve = streams[path];
    if (method === undefined) refuseUnknown(stream, path);
    else if (serve === undefined) serveBoundMethod(session, stream, { isPaced: false, answer }, maxMessageBytes);
    else void serveStreamMethod(session, stream, serveMessages(method as never, serve), maxMessageBytes, () => {});
  };
}

/** Serves the methods on our server until the test ends. */
export async function serveByOurs(seen: string[] = [], options: ServerOptions = {}) {
  const sessions = new GrpcSessions({ ...runtime, maxStreams: options['grpc.max_concurrent_streams'] });
  const sockets: Socket[] = [];
  const server = createServer({ noDelay: true }, (socket) => {
    sockets.push(socket);
    sessions.accept(socket, (session) => ourCalls(session, seen));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const destroy = (): void => {
    for (const socket of sockets) socket.destroy();
    server.close();
  };
  onTestFinished(destroy);
  const close = (): void => void sessions.close(60_000);
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, close, destroy };
}

/** Both servers, for tests in which grpc-js is the judge of ours. */
export const servers = [
  ['grpc-js', serveByGrpcJs],
  ['ours', serveByOurs],
] as const;
