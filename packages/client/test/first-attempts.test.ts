import { errorpb, kvrpcpb, metapb, tinykvpb } from '@flotilla/protocol';
import { SimulatedWorld } from '@flotilla/runtime';
import { MockScheduler } from '@flotilla/scheduler-client';
import { expect, it } from 'vitest';
import { defaultRawClientConfig } from '../src/config.ts';
import { createRouting, type RegionCallOptions } from '../src/routing.ts';
import type { CommandOutcome, StoreChannels } from '../src/store-channels.ts';
import { bytes } from './test-client.ts';

type Outcome = CommandOutcome<kvrpcpb.RawGetResponse>;

const peers = [1, 2, 3].map((storeId) => metapb.Peer.create({ id: 10 + storeId, storeId }));
const config = { ...defaultRawClientConfig, attemptTimeoutMs: 1_000, requestTimeoutMs: 5_000 };
const answered = (fields: Partial<kvrpcpb.RawGetResponse>) =>
  ({ type: 'answered', response: kvrpcpb.RawGetResponse.create(fields) }) as const;
const refusal = (error: Partial<errorpb.Error>) => answered({ regionError: errorpb.Error.create(error) });
const cause = new Error('lost');

/** Makes a call whose first attempt goes to store 1 and is left to the test. The general path answers at once, unless it is silent. */
function call(
  isWrite: boolean,
  options?: RegionCallOptions,
  { isSent = true, isSilent = false, isRestored = false } = {},
) {
  const world = new SimulatedWorld(1);
  const runtime = world.createRuntime('client');
  const events: string[] = [];
  const first = { settle: (_outcome: Outcome): void => {} };
  const channels: StoreChannels = {
    commandsTo: () => ({
      takes: () => true,
      start(_method, _request, settle) {
        first.settle = settle as (outcome: Outcome) => void;
      },
      giveUp: () => isSent,
    }),
    async attempt(storeId, _method, _request, signal) {
      events.push(`ask ${storeId}`);
      if (!isSilent) return answered({ value: bytes('general') }) as never;
      await runtime.timers.sleep(60_000, signal).catch(() => {});
      return { type: 'notSent', cause };
    },
    stream: () => expect.unreachable(),
    doubt: (storeId) => events.push(`doubt ${storeId}`),
    close() {},
  };
  const schedulerClient = new MockScheduler(runtime).createClient();
  const routing = createRouting({ schedulerClient, runtime, config, channels });
  routing.directory.cache.insert(metapb.Region.create({ id: 1, peers }), peers[0]);
  if (isRestored) Object.defineProperty(schedulerClient, 'clusterId', { value: schedulerClient.clusterId + 1 });
  const request = {
    name: 'ask',
    key: bytes('a'),
    isWrite,
    method: tinykvpb.TinyKv.rawGet,
    build: (context: kvrpcpb.Context) => kvrpcpb.RawGetRequest.create({ context }),
    onUnknownOutcome: () => events.push('unknown'),
  };
  let end: string | undefined;
  let message: string | undefined;
  routing.caller.call(request, options).then(
    ({ response }) => {
      end = response.value.toString();
    },
    (error: Error & { readonly code: string }) => {
      ({ code: end, message } = error);
    },
  );
  const after = async (ms: number) => {
    await world.advance(ms);
    return end;
  };
  return { after, events, first, message: () => message, routing };
}

it.each<[string, Outcome, string, string, string[]]>([
  ['an answer', answered({ value: bytes('fast') }), 'fast', 'fast', []],
  ['a hint at the leader', refusal({ notLeader: { regionId: 1, leader: peers[2] } }), 'general', 'general', ['ask 3']],
  ['a store without commands', 'unsupported', 'general', 'general', ['ask 1']],
  ['no connection', { type: 'notSent', cause }, 'general', 'general', ['doubt 1', 'ask 2']],
  ['a lost connection', { type: 'broken', cause }, 'general', 'outcomeUnknown', ['doubt 1', 'unknown', 'ask 2']],
  [
    'an unknown outcome',
    refusal({ outcomeUnknown: { reason: '' } }),
    'general',
    'outcomeUnknown',
    ['unknown', 'ask 1'],
  ],
  ['a refusal', { type: 'refused', isInvalid: true, cause }, 'invalidArgument', 'invalidArgument', ['doubt 1']],
])('after %s a call goes on as the general path would', async (_, outcome, readEnd, writeEnd, readEvents) => {
  const [read, write] = [call(false), call(true)];
  read.first.settle(outcome);
  write.first.settle(outcome);
  expect([await read.after(100), await write.after(100)]).toEqual([readEnd, writeEnd]);
  expect(read.events).toEqual(readEvents);
  expect(write.events).toEqual(writeEnd === 'outcomeUnknown' ? readEvents.slice(0, -1) : readEvents);
});

it('asks another peer when a read is not answered in the time of an attempt', async () => {
  const { after, events } = call(false);
  expect(await after(999)).toBeUndefined();
  expect(await after(100)).toBe('general');
  expect(events).toEqual(['doubt 1', 'unknown', 'ask 2']);
});

it('waits for the answer to a write for the whole time of its call', async () => {
  const [late, lost] = [call(true, { timeoutMs: 9_000 }), call(true, { timeoutMs: 9_000 })];
  expect([await late.after(8_999), await lost.after(8_999)]).toEqual([undefined, undefined]);
  late.first.settle(answered({ value: bytes('fast') }));
  expect([await late.after(2), await lost.after(2)]).toEqual(['fast', 'outcomeUnknown']);
});

it.each([
  { isWrite: false, isSent: true, ends: ['cancelled', 'closed'] },
  { isWrite: true, isSent: false, ends: ['cancelled', 'closed'] },
  { isWrite: true, isSent: true, ends: ['outcomeUnknown', 'outcomeUnknown'] },
])('ends with its caller and its client: $ends (write: $isWrite)', async ({ ends, isSent, isWrite }) => {
  const caller = new AbortController();
  const [cancelled, closed] = [call(isWrite, { signal: caller.signal }, { isSent }), call(isWrite, {}, { isSent })];
  caller.abort();
  closed.routing.close();
  expect([await cancelled.after(0), await closed.after(0)]).toEqual(ends);
});

it('names the whole time of a call that has spent some of it on the fast path', async () => {
  const { after, first, message } = call(false, { timeoutMs: 2_000 }, { isSilent: true });
  await after(900);
  first.settle('unsupported');
  expect(await after(1_101)).toBe('deadlineExceeded');
  expect(message()).toBe('the call was not done within 2000 ms: no answer came to its request "ask"');
});

it.for([
  [1_000, 'fast'],
  [999, 'general'],
] as const)('takes a call with %i ms along the %s path, and ends it in time', async ([timeoutMs, path]) => {
  const [quick, silent] = [call(false, { timeoutMs }), call(false, { timeoutMs }, { isSilent: true })];
  quick.first.settle(answered({ value: bytes('fast') }));
  expect(await quick.after(0)).toBe(path);
  expect(await silent.after(timeoutMs - 1)).toBeUndefined();
  expect(await silent.after(2)).toBe('deadlineExceeded');
});

it('sends nothing to a region of the former cluster, whose id a restored cluster uses for other keys', async () => {
  const { after, first } = call(false, undefined, { isRestored: true });
  first.settle(answered({ value: bytes('from the wrong region') }));
  // The new cluster's scheduler knows no region yet.
  expect(await after(5_000)).toBe('unavailable');
});
