import { once } from 'node:events';
import { connect, createServer as createHttp2Server } from 'node:http2';
import { type AddressInfo, createConnection, createServer, type Socket } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { createSystemTimers } from '@flotilla/runtime';
import { expect, onTestFinished, test } from 'vitest';
import { Http2Connection } from '../src/http2/http2-connection.ts';
import { frameOf, frameType, goAwayFrame, http2Preface } from '../src/http2/http2-frame.ts';
import { Http2Openings } from '../src/http2/http2-opening.ts';
import { firstRequestMs } from '../src/limits.ts';

const settings = frameOf(frameType.settings, 0, 0, Buffer.alloc(0));

/** A port whose timers fire only when the test says so. */
async function listen(serve: (socket: Socket) => void) {
  const due = new Map<number, () => void>();
  const after = (ms: number, fire: () => void) => {
    due.set(ms, fire);
    return { cancel: () => void due.delete(ms) };
  };
  const openings = new Http2Openings({ after } as never);
  const server = createServer((socket) => {
    onTestFinished(() => void socket.destroy());
    openings.open(socket, serve);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  return { port: (server.address() as AddressInfo).port, fire: (ms: number) => due.get(ms)?.() };
}

const servers = {
  "Node's": (socket: Socket) =>
    createHttp2Server((_request, response) => response.end('ahoy')).emit('connection', socket),
  our: (socket: Socket) =>
    new Http2Connection(socket, {
      timers: createSystemTimers(),
      onError: () => {},
      onStream: (stream) => stream.respond(Buffer.from('ahoy')),
    }),
};

test.each(Object.entries(servers))(
  'an idle client gets one acknowledgement, also when %s server takes over',
  async (_name, serve) => {
    const { fire, port } = await listen(serve);
    const client = connect(`http://127.0.0.1:${port}`);
    onTestFinished(() => client.destroy());
    await once(client, 'remoteSettings');
    fire(1_000);
    await once(client, 'localSettings');
    // Node's client ends a connection on which an acknowledgement too many comes.
    for (const path of ['/first', '/second'])
      expect(String(await buffer(client.request({ ':path': path })))).toBe('ahoy');
  },
);

test.each(Object.entries(servers))(
  'a client that answers pings may stay idle until %s server takes over',
  async (_name, serve) => {
    const { fire, port } = await listen(serve);
    const client = connect(`http://127.0.0.1:${port}`);
    onTestFinished(() => client.destroy());
    const exchange = async (): Promise<void> => {
      for (let round = 0; round < 2; round += 1) await new Promise((resolve) => client.ping(resolve));
    };
    await once(client, 'remoteSettings');
    await exchange();
    fire(firstRequestMs / 2);
    await exchange();
    fire(firstRequestMs);
    // The request crosses the next ping.
    const answer = buffer(client.request({ ':path': '/first' }));
    setImmediate(() => fire(firstRequestMs / 2));
    expect(String(await answer)).toBe('ahoy');
    expect(String(await buffer(client.request({ ':path': '/second' })))).toBe('ahoy');
  },
);

test('a connection without a request is told to go away in the end', async () => {
  const { fire, port } = await listen(() => {});
  const socket = createConnection({ host: '127.0.0.1', port });
  socket.write(Buffer.concat([http2Preface, settings]));
  await once(socket, 'readable');
  fire(firstRequestMs);
  expect(await buffer(socket)).toEqual(Buffer.concat([settings, goAwayFrame(0, 0, 'no request has come')]));
});

test.each([
  ['must begin with a SETTINGS frame', [frameOf(frameType.ping, 0, 0, Buffer.alloc(8))]],
  ['must not have the stream number 1', [settings, frameOf(frameType.ping, 0, 1, Buffer.alloc(8))]],
])('before the first request too, a client hears what it %s', async (words, frames) => {
  const { port } = await listen(() => {});
  const socket = createConnection({ host: '127.0.0.1', port });
  socket.write(Buffer.concat([http2Preface, ...frames]));
  expect(String(await buffer(socket))).toContain(words);
});

test('an opening is read whole if it lies in the buffer in several pieces', async () => {
  const accepted = createServer().listen(0, '127.0.0.1');
  await once(accepted, 'listening');
  onTestFinished(() => void accepted.close());
  const client = createConnection({ host: '127.0.0.1', port: (accepted.address() as AddressInfo).port });
  const [socket] = (await once(accepted, 'connection')) as [Socket];
  onTestFinished(() => void socket.destroy());
  for (const piece of [http2Preface, frameOf(frameType.ping, 0, 0, Buffer.alloc(8))]) socket.push(piece);
  new Http2Openings(createSystemTimers()).open(socket, () => {});
  expect(String(await buffer(client))).toContain('must begin with a SETTINGS frame');
});
