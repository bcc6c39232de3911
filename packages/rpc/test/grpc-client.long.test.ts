import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { createServer, type ServerHttp2Stream } from 'node:http2';
import { type AddressInfo, connect as dial } from 'node:net';
import { SimulatedWorld } from '@flotilla/runtime';
import { describe, expect, onTestFinished, test } from 'vitest';
import { until } from '../../test-harness/test/until.ts';
import type { CallFailure } from '../src/call-outcome.ts';
import { GrpcClient } from '../src/grpc/grpc-client.ts';
import { frameOf } from '../src/grpc/grpc-message.ts';
import { grpcStatus } from '../src/grpc/grpc-status.ts';
import { Keepalive } from '../src/grpc/keepalive.ts';
import { type OpenGrpcOptions, openGrpc } from '../src/grpc/open-grpc.ts';
import { echo, runtime, serveByOurs, servers } from './echo-service.ts';

async function connect(address: string, options: Partial<OpenGrpcOptions> = {}) {
  const { signal } = new AbortController();
  const client = await openGrpc({
    address,
    connectTimeoutMs: 60_000,
    maxMessageBytes: 4 << 20,
    runtime,
    signal,
    ...options,
  });
  onTestFinished(() => client.close());
  return client;
}

function listener() {
  const heard = { messages: [] as string[], drains: 0, isRetired: false, ends: [] as (CallFailure | undefined)[] };
  const events = {
    onMessage: (message: string) => void heard.messages.push(message),
    onDrain: () => Object.assign(heard, { drains: heard.drains + 1 }),
    onRetired: () => Object.assign(heard, { isRetired: true }),
    onEnd: (failure: CallFailure | undefined) => void heard.ends.push(failure),
  };
  return { events, heard };
}

describe.each(servers)('with the server of %s', (_name, serve) => {
  test('calls of any size are answered, and a refusal has its text and trailers', async () => {
    const client = await connect((await serve()).address);
    const texts = Array.from({ length: 300 }, (_, at) => String(at).repeat(at % 50 === 0 ? 700_000 : at));
    const outcomes = await Promise.all(texts.map((text) => client.call(echo.single, text)));
    expect(outcomes).toEqual(texts.map((response) => ({ type: 'answered', response })));
    const cause = { code: grpcStatus.FAILED_PRECONDITION, details: 'kein Schlüssel: 100%', trailers: { why: 'gone' } };
    expect(await client.call(echo.single, 'fail')).toMatchObject({ type: 'refused', cause });
    const unknown = await client.call({ ...echo.single, path: '/test.Echo/Other' }, '');
    expect(unknown).toMatchObject({ type: 'refused', cause: { code: grpcStatus.UNIMPLEMENTED } });
    const headers = { tag: 'y'.repeat(30_000) };
    expect(await client.call(echo.single, 'headers', { headers })).toMatchObject({
      response: headers.tag,
    });
  });

  test('an answered call is not aborted', async () => {
    const client = await connect((await serve()).address);
    const errors: unknown[] = [];
    const note = (error: unknown) => void errors.push(error);
    subscribe('http2.client.stream.error', note);
    onTestFinished(() => void unsubscribe('http2.client.stream.error', note));
    await Promise.all(Array.from({ length: 50 }, () => client.call(echo.single, 'text')));
    await client.ping();
    expect(errors.length).toBe(0);
  });

  test('a later call does not pass a burst of small ones', async () => {
    const seen: string[] = [];
    const client = await connect((await serve(seen)).address);
    const burst = Array.from({ length: 900 }, () => client.call(echo.single, 'x'.repeat(1_000)));
    await new Promise(setImmediate);
    await Promise.all([...burst, client.call(echo.single, 'later')]);
    expect(seen.indexOf('later')).toBe(900);
  });

  test('an answer above the limit ends its own call alone', async () => {
    const client = await connect((await serve()).address, { maxMessageBytes: 100 });
    const large = await client.call(echo.single, 'x'.repeat(1_000_000));
    expect(large).toMatchObject({ type: 'refused', cause: { code: grpcStatus.RESOURCE_EXHAUSTED } });
    expect(await client.call(echo.single, 'small')).toMatchObject({ response: 'small' });
  });

  test("a call beyond the server's limit of streams waits, and has not been sent if it is given up", async () => {
    const seen: string[] = [];
    const client = await connect((await serve(seen, { 'grpc.max_concurrent_streams': 1 })).address);
    const givenUp = new AbortController();
    const { events, heard } = listener();
    const open = client.open(echo.each, events);
    const waiting = client.call(echo.single, 'never', givenUp);
    const last = client.call(echo.single, 'last');
    open.write('first');
    await until(() => heard.messages.length > 0);
    givenUp.abort();
    open.end();
    expect(await Promise.all([waiting, last])).toMatchObject([{ type: 'notSent' }, { response: 'last' }]);
    expect(seen).toEqual(['last']);
  });

  test('a call ends at its timeout', async () => {
    const outcome = await (await connect((await serve()).address)).call(echo.single, 'hang', { timeoutMs: 20 });
    expect(outcome).toMatchObject({ type: 'broken', cause: { code: grpcStatus.DEADLINE_EXCEEDED } });
  });

  test('a stream goes both ways in order, and says when it has room again', async () => {
    const { events, heard } = listener();
    const stream = (await connect((await serve()).address)).open(echo.each, events);
    const texts = Array.from({ length: 40 }, (_, at) => String(at).repeat(100_000));
    expect(texts.map((text) => stream.write(text))).toContain(false);
    await until(() => heard.drains > 0);
    stream.end();
    await until(() => heard.ends.length > 0);
    expect([heard.ends, heard.messages]).toEqual([[undefined], texts]);
  });

  test('a reader that has paused holds the server back, and hears nothing after it has cancelled', async () => {
    const client = await connect((await serve()).address);
    const { events, heard } = listener();
    const stream = client.open(echo.spell, events);
    stream.pause();
    stream.write('endless');
    stream.end();
    for (let count = 0; count < 100; count += 1) await client.call(echo.single, 'other');
    expect(heard.messages.length).toBeLessThan(20);
    stream.resume();
    await until(() => heard.messages.length > 100);
    stream.cancel();
    const { length } = heard.messages;
    await client.call(echo.single, 'other');
    expect([heard.messages.length, heard.ends]).toEqual([length, []]);
  });

  test('a server that closes answers what it has begun, and the rest is not sent', async () => {
    const seen: string[] = [];
    const server = await serve(seen);
    const client = await connect(server.address);
    const { events, heard } = listener();
    const stream = client.open(echo.each, events);
    stream.write('before');
    await until(() => heard.messages.length > 0);
    server.close();
    await until(() => heard.isRetired);
    expect([client.isOpen, await client.call(echo.single, 'late')]).toMatchObject([false, { type: 'notSent' }]);
    stream.write('after');
    stream.end();
    await new Promise<void>((resolve) => client.whenClosed(resolve));
    expect([heard.messages, heard.ends, seen]).toEqual([['before', 'after'], [undefined], []]);
  });
});

test('a call that crosses the goodbye of our server is known not to have begun', async () => {
  const seen: string[] = [];
  const server = await servers[1][1](seen);
  const client = await connect(server.address);
  const crossing = client.call(echo.single, 'crossing');
  server.close();
  expect([await crossing, seen]).toMatchObject([{ type: 'notSent' }, []]);
});

test('a call whose connection is lost may have taken effect', async () => {
  const seen: string[] = [];
  const server = await servers[1][1](seen);
  const lost = (await connect(server.address)).call(echo.single, 'hang');
  await until(() => seen.length > 0);
  server.destroy();
  expect(await lost).toMatchObject({ type: 'broken' });
});

test('a call that the client breaks off names that cause', async () => {
  const seen: string[] = [];
  const client = await connect((await serveByOurs(seen)).address);
  const lost = client.call(echo.single, 'hang');
  await until(() => seen.length > 0);
  client.close();
  expect(await lost).toMatchObject({
    type: 'broken',
    cause: { details: 'the connection was lost: the client was closed' },
  });
});

test('a call outlasts the keepalive after a graceful GOAWAY', async () => {
  const proxy = createServer();
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void proxy.close());
  const socket = dial((proxy.address() as AddressInfo).port, '127.0.0.1');
  await once(socket, 'connect');
  const world = new SimulatedWorld(1);
  const { timers } = world.createRuntime('client');
  const keepalive = new Keepalive({ everyMs: 5_000, patienceMs: 3_000 });
  const client = new GrpcClient(socket, { authority: 'proxy', keepalive, maxMessageBytes: 1_024, timers });
  onTestFinished(() => client.close());
  await client.ready;
  const held = client.call(echo.single, '');
  const [stream] = (await once(proxy, 'stream')) as [ServerHttp2Stream];
  stream.resume().session?.goaway(0, stream.id);
  await until(() => !client.isOpen);
  await world.advance(60_000);
  expect(socket.destroyed).toBe(false);
  stream.respond({ ':status': 200 }, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' })).end(frameOf(Buffer.from('late')));
  expect(await held).toEqual({ type: 'answered', response: 'late' });
});

test('a request that is answered before it was sent whole is reset', async () => {
  const proxy = createServer();
  const reset = Promise.withResolvers<number>();
  proxy.on('stream', (stream: ServerHttp2Stream) => {
    // Node itself resets a stream whose request nobody has begun to read.
    stream.once('data', () => stream.pause().respond({ ':status': 503 }, { endStream: true }));
    stream.on('error', () => {}).on('close', () => reset.resolve(stream.rstCode));
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void proxy.close());
  const client = await connect(`127.0.0.1:${(proxy.address() as AddressInfo).port}`);
  expect(await client.call(echo.single, 'x'.repeat(1 << 20))).toMatchObject({ type: 'refused' });
  expect(await reset.promise).toBe(8);
});

// The server of `node:http2`, and so that of grpc-js, still counts a stream whose reset comes in one read with the next request.
test('a call that is given up makes room for one that waits', async () => {
  const seen: string[] = [];
  const client = await connect((await serveByOurs(seen, { 'grpc.max_concurrent_streams': 1 })).address);
  const givenUp = new AbortController();
  const hanging = client.call(echo.single, 'hang', givenUp);
  const last = client.call(echo.single, 'last');
  await until(() => seen.includes('hang'));
  givenUp.abort();
  expect(await Promise.all([hanging, last])).toMatchObject([{ type: 'broken' }, { response: 'last' }]);
  expect(seen.sort()).toEqual(['cancelled', 'hang', 'last']);
});

test("a proxy's error page is a refusal, and a server without a table of headers is understood", async () => {
  const proxy = createServer({ settings: { headerTableSize: 0 } });
  proxy.on('stream', (stream: ServerHttp2Stream, headers) => {
    if (headers['page'] !== undefined) {
      stream.respond({ ':status': Number(headers['page']) });
      stream.end('<h1>Sorry</h1>');
      return;
    }
    stream.additionalHeaders({ ':status': 102 });
    stream.respond({ ':status': 200 }, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' })).end(frameOf(Buffer.from('fine')));
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void proxy.close());
  const client = await connect(`127.0.0.1:${(proxy.address() as AddressInfo).port}`);
  const page = (status: string) => client.call(echo.single, '', { headers: { page: status } });
  expect(await page('503')).toMatchObject({ type: 'refused', cause: { code: grpcStatus.UNAVAILABLE } });
  expect(await page('500')).toMatchObject({ type: 'broken' });
  expect(await client.call(echo.single, '')).toEqual({ type: 'answered', response: 'fine' });
});
