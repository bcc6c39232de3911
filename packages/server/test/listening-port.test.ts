import { createServer as createHttpServer } from 'node:http';
import { connect, type IncomingHttpHeaders } from 'node:http2';
import { connect as connectSocket, type Socket } from 'node:net';
import { kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { recognise } from '@flotilla/rpc/server';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { Client, credentials } from '@grpc/grpc-js';
import { expect, it, onTestFinished } from 'vitest';
import { createTinyKvService, type PortProtocol, startGrpcServer } from '../src/index.ts';
import { FakeStore, testContext } from './fake-store.ts';
import { testServerConfig } from './test-config.ts';

const runtime = createSystemRuntime({ logger: silentLogger, seed: 1 });
const { TinyKv } = tinykvpb;

const grpc = { ':method': 'POST', 'content-type': 'application/grpc' };

/** A port with the store's services, a neighbour for paths below `/other`, an HTTP/1.1 server and an echo. */
async function openSharedPort(): Promise<{ readonly port: number; readonly requests: IncomingHttpHeaders[] }> {
  const requests: IncomingHttpHeaders[] = [];
  const http1 = createHttpServer((request, response) => response.end(`http ${request.url}`));
  const echo: PortProtocol = {
    name: 'echo',
    opening: Buffer.from('PRINT'),
    serve: (socket) => socket.pipe(socket),
  };
  const server = await startGrpcServer({
    services: [createTinyKvService({ store: new FakeStore(), config: testServerConfig, runtime })],
    listen: ':0',
    config: testServerConfig,
    runtime,
    protocols: [echo],
    neighbour: {
      servesPath: (path) => path.startsWith('/other'),
      callsOf: () => (stream) => {
        requests.push(Object.fromEntries(stream.headers.fields));
        stream.respond(Buffer.from('other'));
      },
      serveHttp1: (socket) => http1.emit('connection', socket),
      close: async () => {},
    },
  });
  onTestFinished(async () => {
    await server.close();
  });
  return { port: server.address.port, requests };
}

/** Sends one request on a connection of its own and returns the answer's body. */
function request(port: number, headers: IncomingHttpHeaders): Promise<string> {
  return new Promise((resolve, reject) => {
    const session = connect(`http://127.0.0.1:${port}`);
    session.on('error', reject);
    const stream = session.request({ ...grpc, ...headers });
    let body = '';
    stream.on('data', (chunk) => {
      body += String(chunk);
    });
    stream.on('error', reject);
    stream.on('end', () => {
      session.close();
      resolve(body);
    });
  });
}

function firstBytes(socket: Socket): Promise<string> {
  return new Promise((resolve) => socket.once('data', (chunk) => resolve(String(chunk))));
}

it('tells protocols apart by their first bytes, however few come at once', async () => {
  const { port } = await openSharedPort();
  const socket = connectSocket(port, '127.0.0.1');
  onTestFinished(() => {
    socket.destroy();
  });
  // Begins as HTTP/2 does.
  for (const part of ['PR', 'I', 'NT me']) {
    socket.write(part);
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
  expect(await firstBytes(socket)).toBe('PRINT me');
  const answer = await fetch(`http://127.0.0.1:${port}/path`, { method: 'POST', body: 'x'.repeat(100_000) });
  expect(await answer.text()).toBe('http /path');
});

it('gives each call of gRPC to the server of its path', async () => {
  const { port } = await openSharedPort();
  const client = new Client(`127.0.0.1:${port}`, credentials.createInsecure(), { 'grpc.use_local_subchannel_pool': 1 });
  const put = kvrpcpb.RawPutRequest.create({ context: testContext, key: Buffer.from('a'), value: Buffer.alloc(4_000) });
  const { path, requestSerialize, responseDeserialize } = TinyKv.rawPut;
  const answer = await new Promise<kvrpcpb.RawPutResponse>((resolve, reject) => {
    client.makeUnaryRequest(path, requestSerialize, responseDeserialize, put, (error, value) =>
      error === null ? resolve(value as kvrpcpb.RawPutResponse) : reject(error),
    );
  });
  client.close();
  expect(answer.regionError).toBeUndefined();
  expect(await request(port, { ':path': '/other/Call' })).toBe('other');
});

it.each(['http://127.0.0.1:2379', 'http://a.b-c:1/x'])('takes the URL %s for an authority', async (authority) => {
  const { port, requests } = await openSharedPort();
  expect(await request(port, { ':path': '/other', ':authority': authority, 'x-more': 'yes' })).toBe('other');
  expect(requests).toMatchObject([{ ':authority': authority, 'x-more': 'yes' }]);
});

it('reads a request whose client writes the names of its fields out, as Python does', async () => {
  const { port, requests } = await openSharedPort();
  const text = (value: string): Buffer => Buffer.from([value.length, ...Buffer.from(value)]);
  const fields = {
    ':method': 'POST',
    ':scheme': 'http',
    ':path': '/other',
    ':authority': 'http://a:1',
    'content-type': 'application/grpc',
  };
  const block = Buffer.concat(
    Object.entries(fields).flatMap(([name, value]) => [Buffer.from([0x40]), text(name), text(value)]),
  );
  const settings = Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]);
  const settingsAck = Buffer.from([0, 0, 0, 4, 1, 0, 0, 0, 0]);
  const headers = Buffer.from([0, 0, block.length, 1, 5, 0, 0, 0, 1]);
  const socket = connectSocket(port, '127.0.0.1');
  onTestFinished(() => {
    socket.destroy();
  });
  socket.write(Buffer.concat([Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'), settings, settingsAck, headers, block]));
  let answer = '';
  for await (const chunk of socket) {
    answer += String(chunk);
    if (answer.includes('other')) break;
  }
  expect(requests).toMatchObject([{ ':path': '/other', ':authority': 'http://a:1' }]);
});

it('answers the pings of a client that has nothing to ask yet', async () => {
  const { port } = await openSharedPort();
  const session = connect(`http://127.0.0.1:${port}`);
  onTestFinished(() => session.close());
  await new Promise((resolve) => session.once('remoteSettings', resolve));
  for (const payload of ['12345678', 'abcdefgh']) {
    const echoed = await new Promise<Buffer>((resolve, reject) => {
      session.ping(Buffer.from(payload), (error, _duration, echo) => (error === null ? resolve(echo) : reject(error)));
    });
    expect(echoed.toString()).toBe(payload);
  }
  const stream = session.request({ ...grpc, ':path': '/other' });
  stream.resume();
  await new Promise((resolve) => stream.on('end', resolve));
});

it('finds no protocol where nothing begins so, and waits while several may', () => {
  const protocol = (opening: string): PortProtocol => ({
    name: opening,
    opening: Buffer.from(opening),
    serve: () => {},
  });
  const protocols = [protocol('ABC'), protocol('ABD')];
  expect(recognise(Buffer.from('AB'), protocols)).toBeUndefined();
  expect(recognise(Buffer.from('ABD'), protocols)).toBe(protocols[1]);
  expect(recognise(Buffer.from('ABDEF'), protocols)).toBe(protocols[1]);
  expect(recognise(Buffer.from('AX'), protocols)).toBe('none');
});
