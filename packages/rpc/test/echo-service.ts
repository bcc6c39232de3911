import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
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
import { GrpcConnection } from '../src/released/grpc-connection.ts';

export const runtime = createSystemRuntime({ logger: silentLogger, seed: 1 });

function methodOf(name: string, requestStream: boolean, responseStream: boolean) {
  const encode = (text: string): Buffer => Buffer.from(text);
  const decode = (bytes: Buffer): string => {
    if (bytes[0] === 0xff) throw new Error('no text');
    return bytes.toString();
  };
  const codecs = { requestSerialize: encode, responseSerialize: encode };
  return {
    path: `/test.Echo/${name}`,
    requestStream,
    responseStream,
    ...codecs,
    requestDeserialize: decode,
    responseDeserialize: decode,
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
  code: status.NOT_FOUND,
  details: 'kein Schlüssel: 100%',
  metadata: metadataWith('why', 'gone'),
});

type Call = ServerDuplexStream<string, string> & { readonly request: string };

/** Handlers as a program writes them for grpc-js. `seen` tells what they have met. */
export function echoHandlers(seen: string[] = []): UntypedServiceImplementation {
  return {
    single(call: Call, callback: sendUnaryData<string>) {
      seen.push(call.request.slice(0, 20));
      if (call.request === 'fail') callback(failure());
      else if (call.request === 'error') callback(new Error('plain'));
      else if (call.request === 'throw') throw new Error('thrown');
      else if (call.request === 'hang') call.on('cancelled', () => seen.push('cancelled'));
      else if (call.request === 'headers') {
        call.sendMetadata(metadataWith('early', 'yes'));
        const told = [...call.metadata.get('tag'), ...call.metadata.get('raw-bin').map((raw) => raw.toString('hex'))];
        callback(null, `${call.getPath()} ${told}`, metadataWith('late-bin', Buffer.alloc(20_000, 7)));
      } else callback(null, call.request);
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
      else call.end(metadataWith('letters', String(call.request.length)));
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

/** The same on ours. */
export async function serveByOurs(seen?: string[], options: ServerOptions = {}) {
  const connections: GrpcConnection[] = [];
  const server = createServer({ noDelay: true }, (socket) => {
    const connection = new GrpcConnection(options);
    for (const [name, handler] of Object.entries(echoHandlers(seen)))
      connection.addHandler(name, echo[name as 'each'] as never, handler);
    connection.serve(socket);
    connections.push(connection);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const destroy = (): void => {
    for (const connection of connections) connection.destroy();
    server.close();
  };
  onTestFinished(destroy);
  const close = (): void => {
    for (const connection of connections) void connection.close();
  };
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, close, destroy };
}

/** Both servers, for tests in which grpc-js is the judge of ours. */
export const servers = [
  ['grpc-js', serveByGrpcJs],
  ['ours', serveByOurs],
] as const;
