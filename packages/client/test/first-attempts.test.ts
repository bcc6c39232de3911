import { kvrpcpb, metapb, tinykvpb } from '@flotilla/protocol';
import { status } from '@grpc/grpc-js';
import { expect, it, onTestFinished } from 'vitest';
import { FirstAttempts } from '../src/first-attempts.ts';
import { RegionCache } from '../src/region-cache.ts';
import { answer, runtime, start } from './command-server.ts';
import { bytes, until } from './test-client.ts';

/** Sends a first attempt to a leader in another process. `doubts` has what the attempt has put in doubt. */
async function attempt(attemptTimeoutMs = 60_000) {
  const { batches, calls, stream } = await start();
  const leader = metapb.Peer.create({ id: 2, storeId: 3 });
  const cache = new RegionCache(1);
  cache.insert(metapb.Region.create({ id: 1, peers: [leader] }), leader);
  const doubts: string[] = [];
  const attempts = new FirstAttempts({
    cache,
    runtime,
    commandsTo: () => stream,
    channels: { doubt: (storeId) => doubts.push(`store ${storeId}`) },
    config: { attemptTimeoutMs, readPreference: 'leader' },
  });
  onTestFinished(() => attempts.close());
  const result = attempts.run({
    name: 'ask',
    key: bytes('a'),
    isWrite: false,
    method: tinykvpb.TinyKv.rawGet,
    build: (context) => kvrpcpb.RawGetRequest.create({ context }),
    onDoubt: () => doubts.push('outcome'),
  });
  const reply = async (code: status): Promise<void> => {
    await until(() => batches.length > 0);
    calls[0]?.write({ answers: [{ ...answer(batches[0]![0]!, 'A'), code }], isDraining: false });
  };
  return { doubts, reply, result };
}

it.each([
  { code: status.OK, value: 'A', doubted: [] },
  { code: status.UNAVAILABLE, value: undefined, doubted: [] },
  { code: status.INTERNAL, value: undefined, doubted: ['store 3', 'outcome'] },
])('doubts only what may have taken effect: status $code', async ({ code, doubted, value }) => {
  const { doubts, reply, result } = await attempt();
  await reply(code);
  expect((await result)?.response.value.toString()).toBe(value);
  expect(doubts).toEqual(doubted);
});

it('gives up on a silent store', async () => {
  const { doubts, result } = await attempt(20);
  expect(await result).toBeUndefined();
  expect(doubts).toEqual(['store 3', 'outcome']);
});
