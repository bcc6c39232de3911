import { once } from 'node:events';
import { type ClientHttp2Session, type ClientHttp2Stream, connect, type IncomingHttpHeaders } from 'node:http2';
import { type AddressInfo, createConnection, createServer, type Socket } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { createSystemTimers } from '@flotilla/runtime';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '../../test-harness/test/until.ts';
import { Http2Connection } from '../src/http2/http2-connection.ts';
import { frameOf, frameType } from '../src/http2/http2-frame.ts';
import type { Http2Stream } from '../src/http2/http2-stream.ts';

const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
const request = { ':method': 'POST', ':path': '/echo', 'content-type': 'application/grpc' };

interface Listening {
  readonly port: number;
  readonly errors: Error[];
  readonly connections: Http2Connection[];
}

/** Listens, and has `serve` answer each request. */
async function listen(serve: (stream: Http2Stream) => void): Promise<Listening> {
  const errors: Error[] = [];
  const connections: Http2Connection[] = [];
  const server = createServer((socket) => {
    connections.push(
      new Http2Connection(socket, {
        timers: createSystemTimers(),
        onStream: serve,
        onError: (error) => errors.push(error),
      }),
    );
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => {
    for (const connection of connections) connection.destroy();
    server.close();
  });
  return { port: (server.address() as AddressInfo).port, errors, connections };
}

/** Answers with what was asked, once that is whole. */
function echo(stream: Http2Stream): void {
  const chunks: Buffer[] = [];
  stream.onData = (chunk) => chunks.push(chunk);
  stream.onEnd = () => stream.respond(Buffer.concat(chunks));
}

/** Node's own client is the judge of what is sent. */
function connectTo(port: number, settings = {}): ClientHttp2Session {
  const client = connect(`http://127.0.0.1:${port}`, { settings });
  onTestFinished(() => client.destroy());
  return client;
}

interface Answer {
  readonly headers: IncomingHttpHeaders;
  readonly trailers: IncomingHttpHeaders;
  readonly body: Buffer;
}

async function answerOf(stream: ClientHttp2Stream): Promise<Answer> {
  let headers: IncomingHttpHeaders = {};
  let trailers: IncomingHttpHeaders = {};
  stream.on('response', (found) => {
    headers = found;
  });
  stream.on('trailers', (found) => {
    trailers = found;
  });
  return { body: await buffer(stream), headers, trailers };
}

async function ask(client: ClientHttp2Session, body: Buffer, headers = {}): Promise<Answer> {
  const stream = client.request({ ...request, ...headers });
  stream.end(body);
  return answerOf(stream);
}

const patternOf = (length: number, seed = 0): Buffer =>
  Buffer.from(Array.from({ length }, (_, at) => (at * 7 + seed) % 251));

test('answers calls, large and small, however little room the client gives', async () => {
  const { errors, port } = await listen(echo);
  for (const settings of [{}, { initialWindowSize: 1_000 }, { headerTableSize: 0 }, { initialWindowSize: 1_000_000 }]) {
    const client = connectTo(port, settings);
    const sizes = [0, 1, 16_384, 16_385, 70_000, 600_000, 5];
    const answers = await Promise.all(sizes.map((size, seed) => ask(client, patternOf(size, seed))));
    for (const [seed, { body, headers, trailers }] of answers.entries()) {
      expect(body.equals(patternOf(sizes[seed] as number, seed))).toBe(true);
      expect(headers).toMatchObject({ ':status': 200, 'content-type': 'application/grpc' });
      expect(trailers).toMatchObject({ 'grpc-status': '0', 'grpc-message': '' });
    }
  }
  expect(errors).toEqual([]);
});

test('reads headers that come new, again, changed, compressed, and in several frames', async () => {
  const { port } = await listen((stream) => {
    stream.onEnd = () =>
      stream.respond(Buffer.from(JSON.stringify(['token', ':path'].map((name) => [name, stream.headers.get(name)]))));
  });
  const client = connectTo(port);
  const tokens = [
    'a',
    'a',
    'b',
    'ü~\t'.normalize(),
    'x'.repeat(3_000),
    'y'.repeat(5_000),
    'a',
    'z'.repeat(40_000),
    'a',
  ];
  for (const token of tokens) {
    const { body } = await ask(client, Buffer.alloc(0), { token });
    const headers = new Map(JSON.parse(body.toString()) as [string, string][]);
    expect(headers.get('token')).toBe(token);
    expect(headers.get(':path')).toBe('/echo');
  }
});

test('ends calls with errors, before and behind what was sent', async () => {
  const { port } = await listen((stream) => {
    if (stream.headers.get('late') === 'yes') stream.write(Buffer.from('some'));
    stream.finish({ code: 5, message: 'not föund: 100%' });
  });
  const client = connectTo(port);
  const status = { 'grpc-status': '5', 'grpc-message': 'not f%C3%B6und: 100%25' };
  for (let round = 0; round < 2; round += 1) {
    expect((await ask(client, Buffer.alloc(0))).headers).toMatchObject({ ':status': 200, ...status });
    const late = await ask(client, Buffer.alloc(0), { late: 'yes' });
    expect(late.body.toString()).toBe('some');
    expect(late.trailers).toMatchObject(status);
  }
});

test('has a caller who reads nothing wait, and lets go of one who leaves', async () => {
  const written: boolean[] = [];
  let served: Http2Stream | undefined;
  const { port } = await listen((stream) => {
    served = stream;
    written.push(stream.write(Buffer.alloc(1_000)), stream.write(Buffer.alloc(200_000)));
  });
  const client = connectTo(port);
  const stream = client.request(request);
  await once(stream, 'response');
  expect(written).toEqual([true, false]);
  let isDrained = false;
  const drained = served?.drained().then(() => {
    isDrained = true;
  });
  await new Promise((resolve) => client.ping(resolve));
  expect(isDrained).toBe(false);
  let bytes = 0;
  stream.on('data', (chunk: Buffer) => {
    bytes += chunk.length;
  });
  await drained;
  while (bytes < 201_000) await once(stream, 'data');
  const closed = new Promise<void>((resolve) => served?.whenClosed(resolve));
  stream.close();
  await closed;
  expect(served?.isOver).toBe(true);
});

test('holds a request back while it is paused', async () => {
  let served: Http2Stream | undefined;
  let received = 0;
  const { port } = await listen((stream) => {
    served = stream;
    stream.pause();
    stream.onData = (chunk) => {
      received += chunk.length;
    };
    stream.onEnd = () => stream.respond(Buffer.from(String(received)));
  });
  const client = connectTo(port);
  const stream = client.request(request);
  stream.end(Buffer.alloc(3_000_000));
  const answer = answerOf(stream);
  await until(() => received >= 1024 * 1024);
  await new Promise((resolve) => client.ping(resolve));
  expect(received).toBe(1024 * 1024);
  served?.resume();
  expect((await answer).body.toString()).toBe('3000000');
});

test('a connection that closes answers what is under way, and takes nothing more', async () => {
  const waiting: Http2Stream[] = [];
  const { connections, port } = await listen((stream) => waiting.push(stream));
  const client = connectTo(port);
  const answer = ask(client, Buffer.alloc(0));
  await until(() => waiting.length !== 0);
  const closed = new Promise<void>((resolve) => connections[0]?.whenClosed(resolve));
  connections[0]?.close();
  await once(client, 'goaway');
  waiting[0]?.respond(Buffer.from('late'));
  expect((await answer).body.toString()).toBe('late');
  await closed;
});

/** Sends frames as they are given, and returns the code of the server's farewell once it has hung up. */
async function farewellFor(port: number, frames: readonly Buffer[]): Promise<number> {
  const socket: Socket = createConnection({ host: '127.0.0.1', port });
  socket.on('error', () => {});
  socket.write(Buffer.concat([preface, frameOf(frameType.settings, 0, 0, Buffer.alloc(0)), ...frames]));
  const answer = await buffer(socket);
  for (let at = 0; at < answer.length; at += 9 + answer.readUIntBE(at, 3)) {
    if (answer[at + 3] === frameType.goAway) return answer.readUInt32BE(at + 13);
  }
  return -1;
}

test('tells clients that break the protocol what is wrong, and hangs up', async () => {
  const { errors, port } = await listen(echo);
  const headers = Buffer.of(0x83, 0x84, 0x86);
  const whole = 0x4;
  const cases: readonly (readonly [Buffer[], number])[] = [
    [[frameOf(frameType.data, 0, 1, Buffer.from('x'))], 1],
    [[frameOf(frameType.headers, whole, 1, Buffer.of(0xff, 0xff, 0xff, 0xff, 0xff, 0xff))], 9],
    [[frameOf(frameType.headers, whole, 1, Buffer.of(0xff, 0x01))], 9],
    [[frameOf(frameType.headers, whole, 1, Buffer.of(0x3f, 0xff, 0xff, 0x01))], 9],
    [[frameOf(frameType.headers, whole, 2, headers)], 1],
    [[frameOf(frameType.headers, 0, 1, headers), frameOf(frameType.ping, 0, 0, Buffer.alloc(8))], 1],
    [[frameOf(frameType.headers, whole | 0x8, 1, Buffer.of(9, 0x83))], 1],
    [[frameOf(frameType.windowUpdate, 0, 0, Buffer.of(0x7f, 0xff, 0xff, 0xff))], 3],
    [[frameOf(frameType.ping, 0, 0, Buffer.alloc(7))], 6],
    [[frameOf(frameType.data, 0, 1, Buffer.alloc(16_385))], 6],
    [[frameOf(frameType.headers, whole, 1, Buffer.concat([headers, Buffer.of(0x20)]))], 9],
    [[frameOf(frameType.headers, whole, 3, headers), frameOf(frameType.headers, whole, 1, headers)], 1],
    [[frameOf(frameType.ping, 0, 1, Buffer.alloc(8))], 1],
    [[frameOf(frameType.goAway, 0, 1, Buffer.alloc(8))], 1],
    [[frameOf(frameType.reset, 0, 0, Buffer.alloc(4))], 1],
    [[frameOf(frameType.reset, 0, 1, Buffer.alloc(4))], 1],
    [[frameOf(frameType.reset, 0, 1, Buffer.alloc(3))], 6],
    [[frameOf(frameType.priority, 0, 1, Buffer.of(0, 0, 0, 1, 0))], 1],
    [[frameOf(frameType.settings, 1, 0, Buffer.alloc(6))], 6],
    [[frameOf(frameType.settings, 0, 1, Buffer.alloc(0))], 1],
    [[frameOf(frameType.settings, 0, 0, Buffer.of(0, 2, 0, 0, 0, 2))], 1],
    [[frameOf(frameType.settings, 0, 0, Buffer.of(0, 5, 0, 0, 0, 1))], 1],
    [[frameOf(frameType.windowUpdate, 0, 0, Buffer.alloc(4))], 1],
    [[frameOf(frameType.windowUpdate, 0, 1, Buffer.of(0, 0, 0, 1))], 1],
    [
      [frameOf(frameType.headers, 0, 1, headers), ...Array(300).fill(frameOf(frameType.continuation, 0, 1, headers))],
      11,
    ],
  ];
  for (const [frames, code] of cases) expect(await farewellFor(port, frames)).toBe(code);
  expect(errors).toHaveLength(cases.length);
});

test('resets a stream whose headers are malformed, or whose data go beyond its window', async () => {
  const { port } = await listen((stream) => stream.pause());
  const good = [0x83, 0x84, 0x86];
  const field = (name: string) => [0, name.length, ...Buffer.from(name), 1, 0x78];
  const blocks = [
    [0x83, 0x84],
    [...good, 0x84],
    [...field('a'), ...good],
    ...['Upper', 'connection', 'te', ':new'].map((name) => [...good, ...field(name)]),
    good,
  ];
  const frames = blocks.map((block, at) => frameOf(frameType.headers, 0x4, 2 * at + 1, Buffer.from(block)));
  const flood = Array(66).fill(frameOf(frameType.data, 0, 15, Buffer.alloc(16_384)));
  const socket = createConnection({ host: '127.0.0.1', port });
  socket.write(
    Buffer.concat([
      preface,
      frameOf(frameType.settings, 0, 0, Buffer.alloc(0)),
      ...frames,
      ...flood,
      frameOf(frameType.pushPromise, 0, 1, Buffer.alloc(0)),
    ]),
  );
  const answer = await buffer(socket);
  const codes: number[] = [];
  for (let at = 0; at < answer.length; at += 9 + answer.readUIntBE(at, 3)) {
    if (answer[at + 3] === frameType.reset) codes.push(answer.readUInt32BE(at + 9));
  }
  expect(codes).toEqual([1, 1, 1, 1, 1, 1, 1, 3]);
});

test('takes a burst of requests over several turns of the event loop, and loses none', async () => {
  const perTurn: number[] = [];
  let isNewTurn = true;
  const { port } = await listen((stream) => {
    if (isNewTurn) {
      perTurn.push(0);
      isNewTurn = false;
      queueMicrotask(() => {
        isNewTurn = true;
      });
    }
    perTurn.push((perTurn.pop() ?? 0) + 1);
    echo(stream);
  });
  const client = connectTo(port);
  await ask(client, Buffer.alloc(1));
  const answers = await Promise.all(Array.from({ length: 1_500 }, (_, seed) => ask(client, patternOf(3, seed))));
  expect(answers.every(({ body }, seed) => body.equals(patternOf(3, seed)))).toBe(true);
  expect(Math.max(...perTurn)).toBeLessThanOrEqual(256);
});

test('a large answer is framed as the socket takes it, so that a later small answer passes it', async () => {
  const pieces = Array.from({ length: 5 }, (_, seed) => Buffer.alloc(1024 * 1024, seed));
  const waiting: Http2Stream[] = [];
  const { port } = await listen((stream) => {
    stream.onEnd = () => {
      if (waiting.push(stream) < 2) return;
      waiting[0]?.respond(pieces);
      waiting[1]?.respond(Buffer.from('small'));
    };
  });
  const client = connectTo(port, { initialWindowSize: 2 ** 30 });
  await once(client, 'connect');
  client.setLocalWindowSize(2 ** 30);
  const large = client.request(request).end();
  const chunks: Buffer[] = [];
  large.on('data', (chunk: Buffer) => chunks.push(chunk));
  const ended = once(large, 'end');
  const small = client.request(request).end().resume();
  const bytesBefore = new Promise((resolve) => small.on('response', () => resolve(Buffer.concat(chunks).length)));
  await ended;
  expect(await bytesBefore).toBeLessThan(4 * 1024 * 1024);
  expect(Buffer.concat(chunks).equals(Buffer.concat(pieces))).toBe(true);
});

test('any series of headers that nghttp2 has compressed is read as it was written, and comes back as trailers', async () => {
  const { port, errors } = await listen((stream) => {
    const own = stream.headers.fields.filter(([name]) => name.startsWith('x-'));
    stream.finish({ code: 0, message: '', trailers: Object.fromEntries(own) });
  });
  // Few names and values, so that fields come again, and long values, which push others out of the table.
  const value = fc.oneof(
    fc.constantFrom('a', 'b'),
    fc.stringMatching(/^[!-~]{1,40}$/),
    fc.nat(5_000).map((length) => 'v'.repeat(length + 1)),
  );
  const fields = fc.dictionary(fc.stringMatching(/^x-[a-f]{1,2}$/), value, { maxKeys: 8 });
  await fc.assert(
    fc.property(
      fc.array(fields, { maxLength: 30 }),
      fc.constantFrom(0, 100, 4_096),
      async (series, headerTableSize) => {
        const client = connectTo(port, { headerTableSize });
        for (const sent of series) {
          const { trailers } = await answerOf(client.request({ ...request, ...sent }).end());
          expect(Object.entries(trailers).filter(([name]) => name.startsWith('x-'))).toEqual(Object.entries(sent));
        }
        client.destroy();
      },
    ),
    { numRuns: 40 },
  );
  expect(errors.filter(({ name }) => name !== 'Error')).toEqual([]);
});
