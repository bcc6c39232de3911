import { errorpb, kvrpcpb, metapb, raft_cmdpb, tinykvpb } from '@flotilla/protocol';
import { createSystemRuntime, SimulatedWorld, silentLogger } from '@flotilla/runtime';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createRawClient, type LocalStore, type RawClient } from '../src/index.ts';
import { createRouting } from '../src/routing.ts';
import { FakeCluster } from './fake-cluster.ts';
import { bytes } from './test-client.ts';
import { testRawClientConfig } from './test-config.ts';

const { TinyKv } = tinykvpb;

async function clientWith(localStore: LocalStore, runtime = createSystemRuntime({ logger: silentLogger, seed: 1 })) {
  const cluster = await FakeCluster.start();
  const schedulerClient = cluster.schedulerClient();
  const client: RawClient = createRawClient({ schedulerClient, runtime, config: testRawClientConfig, localStore });
  onTestFinished(async () => {
    await client.close();
    cluster.stop();
  });
  return { cluster, client };
}

it('calls the store of its own process directly, and others over the network', async () => {
  const calls: string[] = [];
  const localStore: LocalStore = {
    storeId: 1,
    call(path) {
      calls.push(path);
      if (path === TinyKv.rawPut.path) return Promise.resolve(kvrpcpb.RawPutResponse.create());
      return path === TinyKv.rawGet.path
        ? Promise.resolve(kvrpcpb.RawGetResponse.create({ value: bytes('local') }))
        : undefined;
    },
  };
  const { cluster, client } = await clientWith(localStore);
  await client.put(bytes('a'), bytes('1'));
  expect(Buffer.from((await client.get(bytes('a'))) ?? []).toString()).toBe('local');
  expect(calls).toEqual([TinyKv.rawPut.path, TinyKv.rawGet.path]);
  expect(cluster.arrivals).toEqual([]);
  // What the local store does not offer goes through its server.
  await client.delete(bytes('a'));
  expect(cluster.arrivals).toEqual(['1:delete']);
});

it('follows the leader away from its own process', async () => {
  const notLeader = errorpb.Error.create({
    notLeader: { regionId: 1, leader: metapb.Peer.create({ id: 12, storeId: 2 }) },
  });
  const localStore: LocalStore = {
    storeId: 1,
    call: () => Promise.resolve(kvrpcpb.RawPutResponse.create({ regionError: notLeader })),
  };
  const { cluster, client } = await clientWith(localStore);
  cluster.moveLeader(1, 2);
  await client.put(bytes('a'), bytes('1'));
  expect(cluster.arrivals).toEqual(['2:put']);
});

it('refuses what the local store refuses, and does not know the outcome of a write that it fails', async () => {
  let error = Object.assign(new Error('key: too long'), { code: 'invalidArgument' });
  const { client } = await clientWith({ storeId: 1, call: () => Promise.reject(error) });
  await expect(client.put(bytes('a'), bytes('1'))).rejects.toMatchObject({ code: 'invalidArgument' });
  error = Object.assign(new Error('lost'), { code: 'internal' });
  await expect(client.put(bytes('a'), bytes('1'))).rejects.toMatchObject({ code: 'outcomeUnknown' });
});

it('gives a local write up at the deadline without knowing its outcome', async () => {
  const world = new SimulatedWorld(1);
  const { client } = await clientWith({ storeId: 1, call: () => new Promise(() => {}) }, world.createRuntime('client'));
  const put = client.put(bytes('a'), bytes('1'), { timeoutMs: 200 }).catch((error: unknown) => error);
  await world.advance(1_000);
  expect(await put).toMatchObject({ code: 'outcomeUnknown' });
});

describe('the short way to the store of this process', () => {
  type Command = raft_cmdpb.RaftCmdRequest;

  /** A store that takes both ways; its first call goes the long one, since no region is known yet. */
  async function withStore(execute: (command: Command) => raft_cmdpb.RaftCmdResponse | undefined) {
    const commands: Command[] = [];
    const calls: string[] = [];
    const localStore: LocalStore = {
      storeId: 1,
      call(path) {
        calls.push(path);
        return Promise.resolve(
          path === TinyKv.rawGet.path
            ? kvrpcpb.RawGetResponse.create({ value: bytes('long') })
            : kvrpcpb.RawPutResponse.create(),
        );
      },
      execute(command, hear) {
        commands.push(command);
        const response = execute(command);
        if (response !== undefined) hear({ response });
      },
    };
    const { client, cluster } = await clientWith(localStore);
    await client.put(bytes('a'), bytes('0'));
    calls.length = 0;
    return { client, cluster, commands, calls };
  }

  const refused = (error: Partial<errorpb.Error>): raft_cmdpb.RaftCmdResponse =>
    raft_cmdpb.RaftCmdResponse.create({
      header: raft_cmdpb.RaftResponseHeader.create({ error: errorpb.Error.create(error) }),
    });

  it('is taken for single keys of a region that is led here', async () => {
    const { client, commands, calls } = await withStore(({ requests }) =>
      raft_cmdpb.RaftCmdResponse.create({
        responses: requests.map(({ cmdType }) => raft_cmdpb.Response.create({ cmdType, get: { value: bytes('v') } })),
      }),
    );
    await client.put(bytes('a'), bytes('1'));
    await client.delete(bytes('b'));
    expect(Buffer.from((await client.get(bytes('a'))) ?? []).toString()).toBe('v');
    expect(calls).toEqual([]);
    expect(commands.map(({ header, requests }) => [header?.regionId, header?.peer?.id, requests.length])).toEqual([
      [1, 11, 1],
      [1, 11, 1],
      [1, 11, 1],
    ]);
  });

  it('gives way to the long one when the store refuses without any effect', async () => {
    const { client, calls } = await withStore(() =>
      refused({ serverIsBusy: errorpb.ServerIsBusy.create({ reason: 'full' }) }),
    );
    await client.put(bytes('a'), bytes('1'));
    expect(Buffer.from((await client.get(bytes('a'))) ?? []).toString()).toBe('long');
    expect(calls).toEqual([TinyKv.rawPut.path, TinyKv.rawGet.path]);
  });

  it('never repeats a write that may have taken effect', async () => {
    const { client, calls } = await withStore(() => refused({ outcomeUnknown: { reason: 'crashed' } }));
    await expect(client.put(bytes('a'), bytes('1'))).rejects.toMatchObject({ code: 'outcomeUnknown' });
    expect(calls).toEqual([]);
  });

  it('ends at the deadline, or with the client', async () => {
    const { client, cluster, calls } = await withStore(() => undefined);
    const put = client.put(bytes('a'), bytes('1'));
    const get = client.get(bytes('a'));
    cluster.moveLeader(1, 2);
    cluster.data.set('61', bytes('long'));
    // A read is repeated at the new leader; the deadline of a write is that of the whole call.
    expect(Buffer.from((await get) ?? []).toString()).toBe('long');
    expect(calls).toEqual([]);
    const late = client.get(bytes('b'));
    const outcomes = Promise.allSettled([put, late]);
    await client.close();
    expect((await outcomes).map((outcome) => (outcome as PromiseRejectedResult).reason.code)).toEqual([
      'outcomeUnknown',
      'closed',
    ]);
  });
});

describe('requests that may be repeated, to a region that is led here', () => {
  const { rawGet: method } = TinyKv;

  /** Answers each attempt at the store with the next of `answers`; one that is missing never comes. */
  async function withAnswers(...answers: (Partial<kvrpcpb.RawGetResponse> | Error)[]) {
    const cluster = await FakeCluster.start();
    const schedulerClient = cluster.schedulerClient();
    const runtime = createSystemRuntime({ logger: silentLogger, seed: 1 });
    const keys: string[] = [];
    const localStore: LocalStore = {
      storeId: 1,
      call(_path, request) {
        keys.push(Buffer.from((request as kvrpcpb.RawGetRequest).key).toString());
        const answer = answers.shift();
        if (answer instanceof Error) return Promise.reject(answer);
        return answer === undefined ? new Promise(() => {}) : Promise.resolve(kvrpcpb.RawGetResponse.create(answer));
      },
    };
    const routing = createRouting({ schedulerClient, runtime, config: testRawClientConfig, localStore });
    onTestFinished(() => {
      routing.close();
      cluster.stop();
    });
    await routing.directory.locate(bytes('a'), new AbortController().signal);
    const build = (context: kvrpcpb.Context) => kvrpcpb.RawGetRequest.create({ context, key: bytes('a') });
    const ask = async () => {
      const answer = await routing.caller.call({ name: 'ask', key: bytes('a'), isWrite: false, method, build });
      return Buffer.from(answer.response.value).toString();
    };
    return { ask, keys, routing };
  }

  it('are answered by the first attempt', async () => {
    const { ask, keys } = await withAnswers({ value: bytes('1') });
    expect(await ask()).toBe('1');
    expect(keys).toEqual(['a']);
  });

  it.each([
    [
      'refused by the region',
      { regionError: errorpb.Error.create({ serverIsBusy: errorpb.ServerIsBusy.create({ reason: 'full' }) }) },
    ],
    ['failed', new Error('lost')],
  ])('are made again when they were %s', async (_, first) => {
    const { ask, keys } = await withAnswers(first, { value: bytes('2') });
    expect(await ask()).toBe('2');
    expect(keys).toEqual(['a', 'a']);
  });

  it('end with the client', async () => {
    const { ask, routing } = await withAnswers();
    const asked = expect(ask()).rejects.toMatchObject({ code: 'closed' });
    routing.close();
    await asked;
  });
});
