import { connect, createServer, type Socket } from 'node:net';
import { encodeFrame, flotillapb, raft_serverpb } from '@flotilla/protocol';
import { frameHeader, textFrame } from '@flotilla/rpc';
import { createMemoryLogger, createSystemRuntime } from '@flotilla/runtime';
import { expect, it, onTestFinished } from 'vitest';
import { until } from '../../test-harness/test/until.ts';
import { createRaftProtocol, GrpcTransport, startGrpcServer } from '../src/index.ts';
import { raftOpening } from '../src/transport/raft-protocol.ts';
import { FakeStore } from './fake-store.ts';
import { testServerConfig, testTransportConfig } from './test-config.ts';

const logger = createMemoryLogger();
const runtime = createSystemRuntime({ logger, seed: 1 });

async function startStore() {
  const store = new FakeStore(2);
  const raft = createRaftProtocol({ store, config: testServerConfig, runtime });
  const server = await startGrpcServer({
    services: [],
    listen: ':0',
    config: testServerConfig,
    runtime,
    protocols: [raft],
  });
  const close = async (): Promise<void> => {
    raft.close();
    await server.close();
  };
  onTestFinished(close);
  return { store, port: server.address.port, close };
}

function transportTo(port: number, clusterId = 7, config = testTransportConfig) {
  const unreachable: number[] = [];
  const transport = new GrpcTransport({
    clusterId,
    resolve: async () => `127.0.0.1:${port}`,
    config,
    runtime,
    onUnreachable: (storeId) => unreachable.push(storeId),
  });
  onTestFinished(() => transport.close());
  return { transport, unreachable };
}

const messageFor = (regionId: number): raft_serverpb.RaftMessage =>
  raft_serverpb.RaftMessage.create({ regionId, toPeer: { id: 9, storeId: 2, role: 0 } });

const signOfLife = raft_serverpb.RaftMessage.create({
  ...messageFor(0),
  extra: raft_serverpb.ExtraMessage.create({ type: raft_serverpb.ExtraMessageType.StoreAlive }),
});

/** Talks to the port as anybody could. */
function dial(port: number): { readonly socket: Socket; readonly heard: () => string } {
  const socket = connect(port, '127.0.0.1');
  let heard = '';
  socket.on('data', (chunk) => {
    heard += chunk.toString('latin1');
  });
  socket.on('error', () => {});
  onTestFinished(() => void socket.destroy());
  return { socket, heard: () => heard };
}

it('carries messages in order, those of a turn at once when they are not to wait', async () => {
  const { store, port } = await startStore();
  const { transport } = transportTo(port);
  for (let regionId = 1; regionId <= 10; regionId += 1) transport.send(messageFor(regionId));
  await until(() => store.delivered.length === 10);
  for (let regionId = 11; regionId <= 16; regionId += 1) transport.send(messageFor(regionId));
  transport.flush();
  expect(transport.queued(2)).toBe(0);
  await until(() => store.delivered.length === 16);
  expect(store.delivered.map(({ regionId }) => regionId)).toEqual(Array.from({ length: 16 }, (_, index) => index + 1));
});

it('sends a sign of life with the next message while messages flow, and at once otherwise', async () => {
  const { store, port } = await startStore();
  const { transport } = transportTo(port);
  transport.send(messageFor(1));
  await until(() => store.delivered.length === 1);
  const waitingAfterEach = [signOfLife, messageFor(1), signOfLife, signOfLife, signOfLife].map((message) => {
    transport.send(message);
    transport.flush();
    return transport.queued(2);
  });
  expect(waitingAfterEach).toEqual([1, 0, 1, 0, 0]);
  await until(() => store.delivered.length === 6);
});

it('replies to a sign of life that comes alone, and to no other message', async () => {
  const { port, store } = await startStore();
  const { heard, socket } = dial(port);
  const batches = [[signOfLife], [signOfLife, messageFor(1)], [messageFor(1)]];
  const frames = batches.map((messages) => encodeFrame(flotillapb.RaftMessageBatch, { messages }));
  socket.write(Buffer.concat([raftOpening, textFrame('7'), ...frames]));
  await until(() => store.delivered.length === 4);
  await new Promise((resolve) =>
    socket.once('close', resolve).write(textFrame('no message, which ends the connection')),
  );
  expect(heard()).toBe(Buffer.concat([raftOpening, frameHeader(0), frameHeader(0)]).toString('latin1'));
});

it('takes nothing from a store of another cluster, and tells it so', async () => {
  const { store, port } = await startStore();
  const { transport, unreachable } = transportTo(port, 8);
  transport.send(messageFor(1));
  await until(() => unreachable.length > 0);
  const told = logger.lines.find(({ message }) => message === 'a store could not be reached');
  expect(String(told?.fields['error'])).toContain('the store refuses: this is cluster 7, not the one that was named');
  const { socket, heard } = dial(port);
  const batch = Buffer.from([0x0a, 0x02, 0x08, 0x05]);
  socket.write(Buffer.concat([raftOpening, textFrame('8'), frameHeader(batch.length), batch]));
  await until(() => heard().includes('this is cluster 7'));
  expect(store.delivered).toEqual([]);
});

it('ends a connection that brings what is no message, or too much of it', async () => {
  const { store, port } = await startStore();
  for (const bytes of [textFrame('no message'), frameHeader(testServerConfig.maxMessageBytes + 1)]) {
    const { socket } = dial(port);
    socket.write(Buffer.concat([raftOpening, textFrame('7'), bytes]));
    await new Promise((resolve) => socket.once('close', resolve));
  }
  expect(store.delivered).toEqual([]);
  expect(logger.messages('warn')).toContain('a connection brought what is no message');
});

it('answers a caller that asks whether it is there', async () => {
  const { port } = await startStore();
  const { heard, socket } = dial(port);
  socket.write(Buffer.concat([raftOpening, textFrame('7'), frameHeader(0), frameHeader(0)]));
  const accepted = Buffer.concat([raftOpening, frameHeader(0)]);
  const signs = Buffer.concat([frameHeader(0), frameHeader(0)]);
  await until(() => heard().length === accepted.length + signs.length);
  expect(heard()).toBe(Buffer.concat([accepted, signs]).toString('latin1'));
});

it('gives up a store that says nothing', async () => {
  const config = { ...testTransportConfig, keepaliveTimeMs: 20, keepaliveTimeoutMs: 40 };
  const server = createServer((socket) => {
    socket.on('error', () => {});
    socket.write(Buffer.concat([raftOpening, frameHeader(0)]));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  const { transport, unreachable } = transportTo((server.address() as { port: number }).port, 7, config);
  transport.send(messageFor(1));
  await until(() => unreachable.length > 0);
  transport.close();
});

it('finds a store again that was gone', async () => {
  const first = await startStore();
  const { transport, unreachable } = transportTo(first.port);
  transport.send(messageFor(1));
  await until(() => first.store.delivered.length === 1);
  await first.close();
  await until(() => unreachable.includes(2));
});
