import { once } from 'node:events';
import { connect } from 'node:net';
import { callOpening, kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { FramedCalls, textFrame } from '@flotilla/rpc';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { status } from '@grpc/grpc-js';
import { expect, it, onTestFinished } from 'vitest';
import { until } from '../../test-harness/test/until.ts';
import { testContext } from './fake-store.ts';
import { startTestServer, type TestServer } from './test-server.ts';

const runtime = createSystemRuntime({ logger: silentLogger, seed: 1 });
const { rawGet, rawPut } = tinykvpb.TinyKv;
const key = Buffer.from('a');
const put = kvrpcpb.RawPutRequest.create({ context: testContext, key, value: Buffer.from('1') });

function callsTo({ target }: TestServer, clusterId?: number): FramedCalls {
  const patience = { keepaliveTimeMs: 10_000, keepaliveTimeoutMs: 10_000 };
  const calls = new FramedCalls({ address: target, clusterId, ...patience, runtime });
  onTestFinished(() => calls.close());
  return calls;
}

it('tells a client of a release before 0.9 to upgrade', async () => {
  const [host, port] = (await startTestServer()).target.split(':');
  const socket = connect(Number(port), host);
  await once(socket, 'connect');
  // On a given socket the calls have the first opening.
  const calls = new FramedCalls({ socket, runtime });
  onTestFinished(() => calls.close());
  expect(await calls.call(rawPut, put, {})).toMatchObject({
    type: 'refused',
    details: expect.stringMatching(/before 0\.9, .*; upgrade it$/),
  });
});

it('serves the methods of gRPC services over frames', async () => {
  const calls = callsTo(await startTestServer());
  expect(await calls.call(rawPut, put, {})).toMatchObject({ type: 'answered', response: { error: '' } });
  const request = kvrpcpb.RawGetRequest.create({ context: testContext, key });
  const found = await calls.call(rawGet, request, {});
  expect(found).toMatchObject({ type: 'answered', response: { value: Buffer.from('1') } });
});

it('refuses what gRPC refuses, with the same status', async () => {
  const server = await startTestServer();
  const empty = { ...put, key: Buffer.alloc(0) };
  const refusal = { type: 'refused', code: status.INVALID_ARGUMENT, details: 'key: empty, at least 1 byte is needed' };
  expect(await callsTo(server).call(rawPut, empty, {})).toEqual(refusal);
  expect(await callsTo(server, 8).call(rawPut, put, {})).toMatchObject({ code: status.FAILED_PRECONDITION });
  const unknown = { ...rawPut, path: '/tinykvpb.TinyKv/RawSing' };
  expect(await callsTo(server).call(unknown, put, {})).toMatchObject({ code: status.UNIMPLEMENTED });
  const streamed = { ...rawPut, path: tinykvpb.TinyKv.snapshot.path };
  expect(await callsTo(server).call(streamed, put, {})).toMatchObject({ code: status.UNIMPLEMENTED });
  expect(server.store.data.size).toBe(0);
});

it('tells apart what was not sent from what may have taken effect', async () => {
  const server = await startTestServer();
  let open = (): void => {};
  server.store.gate = new Promise((resolve) => {
    open = resolve;
  });
  const calls = callsTo(server);
  expect(await calls.call(rawPut, put, { timeoutMs: 20 })).toMatchObject({ type: 'broken' });
  const controller = new AbortController();
  const cancelled = calls.call(rawPut, put, { signal: controller.signal });
  const lost = calls.call(rawPut, put, {});
  await calls.call(rawPut, { ...put, key: Buffer.alloc(0) }, {});
  controller.abort();
  expect(await cancelled).toMatchObject({ type: 'broken' });
  calls.close();
  expect(await lost).toMatchObject({ type: 'broken' });
  expect(await calls.call(rawPut, put, {})).toMatchObject({ type: 'notSent' });
  open();
});

it('answers what it has taken in before it shuts down', async () => {
  const server = await startTestServer({ shutdownTimeoutMs: 10_000 });
  let open = (): void => {};
  server.store.gate = new Promise((resolve) => {
    open = resolve;
  });
  const calls = callsTo(server);
  const slow = calls.call(rawPut, put, {});
  // The second one, which is wrong, is answered at once: the first has been taken in too.
  await calls.call(rawPut, { ...put, key: Buffer.alloc(0) }, {});
  const closing = server.server.close();
  expect(await calls.call(rawPut, put, {})).toMatchObject({ type: 'notSent' });
  open();
  expect(await slow).toMatchObject({ type: 'answered' });
  expect(await closing).toBe('ended');
});

it('ends a connection that brings something else', async () => {
  const server = await startTestServer();
  const socket = connect(server.server.address.port, '127.0.0.1');
  onTestFinished(() => void socket.destroy());
  let isClosed = false;
  socket.on('error', () => {});
  socket.on('close', () => {
    isClosed = true;
  });
  socket.resume();
  socket.write(Buffer.concat([callOpening, textFrame('0'), Buffer.from([0, 0, 0, 2, 0xff, 0xff])]));
  await until(() => isClosed);
  expect(await callsTo(server).call(rawPut, put, {})).toMatchObject({ type: 'answered' });
});
