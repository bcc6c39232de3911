import { connect } from 'node:net';
import { commandOpening, encodeFrame, flotillapb, kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { emptyFrame, FrameReader, openFramedConnection, textFrame } from '@flotilla/rpc';
import { createMemoryLogger, createSeededRandom, createSystemRuntime } from '@flotilla/runtime';
import { expect, it, onTestFinished } from 'vitest';
import { until } from '../../test-harness/test/until.ts';
import { createCommandProtocol, startGrpcServer } from '../src/index.ts';
import { FakeStore, testContext } from './fake-store.ts';
import { testServerConfig } from './test-config.ts';

const { CommandMethod } = flotillapb;
const { rawGet, rawPut } = tinykvpb.TinyKv;

/** A store that serves commands without gRPC, and a connection to it. */
async function start(clusterId = 7, config = testServerConfig) {
  const store = new FakeStore();
  const logger = createMemoryLogger();
  const runtime = createSystemRuntime({ logger, seed: 1 });
  const protocols = [createCommandProtocol({ store, config, runtime })];
  const server = await startGrpcServer({ services: [], listen: ':0', config, runtime, protocols });
  onTestFinished(async () => void (await server.close()));
  const batches: flotillapb.CommandAnswerBatch[] = [];
  const ends: unknown[] = [];
  const connection = await openFramedConnection(
    {
      ...server.address,
      opening: commandOpening,
      clusterId,
      maxFrameBytes: 1024 * 1024,
      keepaliveTimeMs: 20,
      keepaliveTimeoutMs: 10_000,
      runtime,
      signal: new AbortController().signal,
    },
    {
      onFrame: (payload) => batches.push(flotillapb.CommandAnswerBatch.decode(payload)),
      onDrain: () => {},
      onEnd: (cause) => ends.push(cause),
    },
  );
  if (connection === undefined) throw new Error('the store does not know the protocol');
  onTestFinished(() => connection.close());
  const send = (...commands: flotillapb.Command[]) =>
    connection.write(encodeFrame(flotillapb.CommandBatch, flotillapb.CommandBatch.create({ commands })));
  const answers = () => batches.flatMap((batch) => batch.answers);
  return { store, server, connection, send, answers, batches, ends, logger, runtime };
}

function put(id: number, key: string): flotillapb.Command {
  const request = { context: testContext, key: Buffer.from(key), value: Buffer.from(key), cf: '' };
  return { id, method: CommandMethod.RawPut, request: rawPut.requestSerialize(kvrpcpb.RawPutRequest.create(request)) };
}

it('answers commands, and goes on while nobody asks anything', async () => {
  const { answers, ends, runtime, send, store } = await start();
  send(put(1, 'a'), put(2, ''));
  await until(() => answers().length === 2);
  expect(answers().find(({ id }) => id === 2)).toMatchObject({ details: 'key: empty, at least 1 byte is needed' });
  expect(store.data.size).toBe(1);
  // Some signs of life.
  await runtime.timers.sleep(100);
  const request = rawGet.requestSerialize(
    kvrpcpb.RawGetRequest.create({ context: testContext, key: Buffer.from('a') }),
  );
  send({ id: 3, method: CommandMethod.RawGet, request });
  await until(() => answers().length === 3);
  expect(Buffer.from(kvrpcpb.RawGetResponse.decode(answers()[2]!.response).value).toString()).toBe('a');
  expect(ends).toEqual([]);
});

it('refuses a caller that means another cluster', async () => {
  await expect(start(8)).rejects.toThrow('the store refuses: this is cluster 7, not the one that was named');
});

it('ends a connection that brings something else', async () => {
  const { connection, ends, logger, store } = await start();
  connection.write(Buffer.from([0, 0, 0, 2, 0xff, 0xff]));
  await until(() => ends.length === 1);
  expect(store.data.size).toBe(0);
  expect(logger.messages('error')).toEqual([]);
});

it('answers what it has taken in when the caller sends nothing more, or when it shuts down', async () => {
  const config = { ...testServerConfig, shutdownTimeoutMs: 60_000 };
  const { answers, batches, connection, ends, send, server, store } = await start(7, config);
  let open = (): void => {};
  store.gate = new Promise((resolve) => {
    open = resolve;
  });
  // The second one, which is wrong, is answered at once: the first has been taken in too.
  send(put(1, 'a'), put(2, ''));
  await until(() => answers().length === 1);
  const closing = server.close();
  await until(() => batches.some(({ isDraining }) => isDraining));
  send(put(3, 'late'));
  await until(() => answers().length === 2);
  connection.end();
  open();
  await until(() => ends.length === 1);
  expect(answers().map(({ code, id }) => [id, code === 0])).toEqual([
    [2, false],
    [3, false],
    [1, true],
  ]);
  expect(ends).toEqual([undefined]);
  expect(await closing).toBe('ended');
});

it('cuts off a caller that does not end', async () => {
  const { ends, send, answers, server } = await start(7, { ...testServerConfig, shutdownTimeoutMs: 50 });
  send(put(1, 'a'));
  await until(() => answers().length === 1);
  expect(await server.close()).toBe('cutOff');
  await until(() => ends.length === 1);
});

it('shows a caller that it lives while it has too much to do to listen', async () => {
  const { server, store } = await start(7, { ...testServerConfig, maxStreamedCommands: 1 });
  store.gate = new Promise(() => {});
  const socket = connect(server.address);
  onTestFinished(() => void socket.destroy());
  let heard = Buffer.alloc(0);
  socket.on('data', (chunk: Buffer) => {
    heard = Buffer.concat([heard, chunk]);
  });
  const greeting = Buffer.concat([commandOpening, textFrame('7')]);
  // More commands than the stream sets aside while they wait.
  const commands = Array.from({ length: 20 }, (_, at) => put(at + 1, 'a'));
  socket.write(
    Buffer.concat([greeting, encodeFrame(flotillapb.CommandBatch, flotillapb.CommandBatch.create({ commands }))]),
  );
  const accepted = Buffer.concat([commandOpening, emptyFrame]);
  await until(() => heard.length > accepted.length);
  expect(heard).toEqual(Buffer.concat([accepted, emptyFrame]));
});

it('reads no more while its answers do not get away, and goes on when they do', async () => {
  const { runtime, server, store } = await start();
  const value = Buffer.alloc(512 * 1024, 'x');
  let executed = 0;
  const execute = store.execute.bind(store);
  store.execute = (request) => {
    executed += 1;
    return execute(request);
  };
  store.data.set(`default_${Buffer.from('a').toString('hex')}`, value);
  const socket = connect(server.address);
  onTestFinished(() => void socket.destroy());
  socket.write(Buffer.concat([commandOpening, textFrame('7')]));
  const request = rawGet.requestSerialize(
    kvrpcpb.RawGetRequest.create({ context: testContext, key: Buffer.from('a') }),
  );
  let sent = 0;
  // Until the server takes no more.
  for (let before = -1; before !== executed;) {
    before = executed;
    for (let count = 0; count < 5; count += 1) {
      sent += 1;
      socket.write(
        encodeFrame(
          flotillapb.CommandBatch,
          flotillapb.CommandBatch.create({ commands: [{ id: sent, method: CommandMethod.RawGet, request }] }),
        ),
      );
      await runtime.timers.sleep(5);
    }
  }
  expect(executed).toBeLessThan(sent);
  const found = new Set<number>();
  const reader = new FrameReader(32 * 1024 * 1024);
  let toSkip = commandOpening.length;
  socket.on('data', (chunk: Buffer) => {
    const skipped = Math.min(toSkip, chunk.length);
    toSkip -= skipped;
    reader.read(chunk.subarray(skipped), (payload) => {
      for (const { id } of flotillapb.CommandAnswerBatch.decode(payload).answers) found.add(id);
    });
  });
  await until(() => found.size === sent);
});

it('goes on serving others whatever a connection brings', async () => {
  const { answers, logger, send, server } = await start();
  const random = createSeededRandom(11);
  const good = Buffer.concat([
    commandOpening,
    textFrame('7'),
    encodeFrame(flotillapb.CommandBatch, flotillapb.CommandBatch.create({ commands: [put(1, 'a')] })),
  ]);
  const ends: Promise<unknown>[] = [];
  for (let count = 0; count < 200; count += 1) {
    const bytes = Buffer.from(good);
    for (let changes = random.integer(1, 4); changes > 0; changes -= 1) {
      bytes[random.integer(commandOpening.length, bytes.length)] = random.integer(0, 256);
    }
    const socket = connect(server.address).resume();
    socket.on('error', () => {});
    ends.push(new Promise((resolve) => socket.on('close', resolve)));
    socket.end(bytes.subarray(0, random.integer(0, 4) === 0 ? random.integer(1, bytes.length) : undefined));
  }
  await Promise.all(ends);
  send(put(1, 'b'));
  await until(() => answers().length === 1);
  expect(answers()).toMatchObject([{ id: 1, code: 0 }]);
  expect(logger.messages('error')).toEqual([]);
});
