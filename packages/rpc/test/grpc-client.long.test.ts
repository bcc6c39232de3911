import { once } from 'node:events';
import { createServer, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { describe, expect, onTestFinished, test } from 'vitest';
import { until } from '../../test-harness/test/until.ts';
import type { CallFailure } from '../src/call-outcome.ts';
import { frameOf } from '../src/grpc/grpc-message.ts';
import { grpcStatus } from '../src/grpc/grpc-status.ts';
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
