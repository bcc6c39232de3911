import { coordinationpb, etcdserverpb, flotillapb, kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { SimulatedWorld } from '@flotilla/runtime';
import type { TransactionStore } from '@flotilla/transaction/store';
import { expect, test } from 'vitest';
import { AdmissionController } from '../src/admission/admission-controller.ts';
import { refusedAnswer } from '../src/admission/admitted-calls.ts';
import { demandFor, demandOf, demands, patienceOf } from '../src/admission/demands.ts';
import type { Rank, Ticket } from '../src/admission/ticket.ts';
import { defaultServerConfig } from '../src/config.ts';
import { storeHandlers } from '../src/store/store-handlers.ts';
import { FakeStore } from './fake-store.ts';

interface Ask {
  readonly rank?: Rank;
  readonly regionId?: number;
  readonly bytes?: number;
  readonly patienceMs?: number;
  readonly isUnpaced?: boolean;
  readonly isGone?: () => boolean;
}

/** An admission controller before a store that serves one request after another, each in `costMs`, and answers `tripMs` later. */
function controlledStore(costMs: number, tripMs = 0) {
  const world = new SimulatedWorld(1);
  const runtime = world.createRuntime('store');
  const admission = new AdmissionController(runtime);
  const store = { freeAtMs: 0, underWay: 0, mostUnderWay: 0, served: 0 };
  const serve = async (): Promise<void> => {
    store.freeAtMs = Math.max(store.freeAtMs, world.nowMs) + costMs;
    store.mostUnderWay = Math.max(store.mostUnderWay, ++store.underWay);
    await runtime.timers.sleep(store.freeAtMs - world.nowMs + tripMs);
    store.underWay -= 1;
    store.served += 1;
  };
  /** Resolves with the request's time, or with the cause of its refusal. */
  const ask = (client: object, plan: Ask = {}, work: (ticket: Ticket) => Promise<unknown> = serve) => {
    const { bytes, patienceMs = Number.POSITIVE_INFINITY, rank = 'write', regionId = 1 } = plan;
    const startMs = world.nowMs;
    return admission.tenantOf(client).run<number | string>(demandFor(rank, regionId, 0, bytes), {
      patienceMs,
      isUnpaced: plan.isUnpaced,
      sender: { isGone: plan.isGone ?? (() => false) },
      run: (ticket) => work(ticket).then(() => world.nowMs - startMs),
      refused: ({ cause }) => cause,
    });
  };
  /** Callers of one client that ask again and again. Counts what they get done. */
  const press = (callers: number, plan?: Ask, work?: () => Promise<unknown>) => {
    const client = { served: 0 };
    times(callers, async () => {
      for (;;) {
        if (typeof (await ask(client, plan, work)) === 'number') client.served += 1;
        else await runtime.timers.sleep(50);
      }
    });
    return client;
  };
  const settled = async <Outcome>(calls: Promise<Outcome>[], ms = 20_000) => {
    await world.advance(ms);
    return Promise.all(calls);
  };
  return { ask, admission, press, settled, sleep: (ms: number) => runtime.timers.sleep(ms), store, world };
}

const times = <Item>(count: number, make: (at: number) => Item) => Array.from({ length: count }, (_, at) => make(at));

test('the requests under way stay few, however many clients press, and the store never idles', async () => {
  const { press, store, world } = controlledStore(0.25);
  times(16, () => press(200));
  await world.advance(2_000);
  store.mostUnderWay = 0;
  await world.advance(2_000);
  expect(store.mostUnderWay).toBeLessThan(400);
  expect(store.served).toBeGreaterThan(15_900);
});

test('the limit rises until a long link is full', async () => {
  const { press, store, world } = controlledStore(0.05, 100);
  press(4_000);
  await world.advance(5_000);
  const before = store.served;
  await world.advance(1_000);
  expect(store.served - before).toBeGreaterThan(19_000);
});

test('a light client waits for no flood', async () => {
  const { ask, press, settled, world } = controlledStore(0.25);
  press(3_000);
  await world.advance(2_000);
  const light = {};
  const [first, second] = await settled([ask(light), ask(light)], 1_000);
  expect(first).toBeLessThan(100);
  expect(second).toBeLessThan(100);
});

test('clients get equal parts, however many requests each sends', async () => {
  const { press, world } = controlledStore(0.25);
  const [few, many] = [press(400), press(2_000)];
  await world.advance(5_000);
  expect(few.served / many.served).toBeGreaterThan(0.9);
});

test("one client's slow requests do not come to fill the limit", async () => {
  const { press, sleep, world } = controlledStore(0);
  press(2_000, {}, () => sleep(150));
  const quick = press(2_000, {}, () => sleep(2));
  await world.advance(1_000);
  expect(quick.served).toBeGreaterThan(20_000);
});

test('large requests take the room of many', async () => {
  const { ask, store } = controlledStore(10);
  const client = {};
  times(100, () => ask(client, { bytes: 200_000 }));
  expect(store.underWay).toBe(21);
});

test('what finishes begun work never waits, and new work gives way to it', async () => {
  const { ask, admission, store } = controlledStore(1);
  const client = {};
  times(2_000, () => ask(client, { rank: 'finishing' }));
  void ask(client);
  expect([store.underWay, admission.stats().workQueues.writes.waiting]).toEqual([2_000, 1]);
});

test('bulk requests go one at a time while reads wait, and are not starved', async () => {
  const { press, sleep, world } = controlledStore(0.1);
  let [underWay, most] = [0, 0];
  press(2_000, { rank: 'read' });
  await world.advance(500);
  const scans = press(120, { rank: 'bulk' }, async () => {
    most = Math.max(most, ++underWay);
    await sleep(5);
    underWay -= 1;
  });
  await world.advance(500);
  expect([most, scans.served]).toEqual([1, expect.closeTo(99, -1)]);
});

test('requests that are answered at once leave the event loop a turn after each limit', async () => {
  const { ask, admission, settled } = controlledStore(0);
  const client = {};
  const reader = async () => {
    for (let reads = 0; reads < 600; reads += 1) await ask(client, { rank: 'read' }, async () => {});
  };
  const readers = times(2, reader);
  for (let steps = 0; steps < 10_000; steps += 1) await undefined;
  expect(admission.stats().workQueues.reads.waiting).toBeGreaterThan(0);
  await settled(readers, 1);
});

test('a region that serves nothing keeps its own requests waiting, in their order, and no others', async () => {
  const { ask, settled, sleep, world } = controlledStore(0.1);
  const client = {};
  const begun: number[] = [];
  const stuck = times(2_000, (n) =>
    ask(client, {}, () => {
      begun.push(n);
      return sleep(Math.max(1, 900 - world.nowMs));
    }),
  );
  const others = times(2_000, () => ask(client, { regionId: 2 }));
  await world.advance(899);
  expect(Math.max(...((await Promise.all(others)) as number[]))).toBeLessThan(450);
  expect(begun).toHaveLength(512);
  await settled(stuck);
  expect(begun).toEqual(times(2_000, (n) => n));
});

test('requests that wait for a lock keep out nobody, and so not its holder', async () => {
  const { ask, settled, sleep } = controlledStore(1);
  const client = {};
  times(5_000, () => ask(client, {}, (ticket) => Promise.resolve(ticket.setAside()).then(() => sleep(3_000))));
  expect(await settled([ask(client)])).toEqual([1]);
});

test('a wait ends with its patience or its caller, and a client with a backlog is refused at once', async () => {
  const { ask, admission, settled, store, world } = controlledStore(2);
  const client = {};
  const burst = times(1_500, () => ask(client));
  const short = [ask(client, { patienceMs: 100 }), ask(client, { isGone: () => true })];
  await world.advance(1_001);
  expect(await ask(client)).toBe('backlog');
  expect(admission.spell.report).toBeUndefined();
  await world.advance(200);
  expect(await ask(client)).toBe('backlog');
  expect(admission.spell.report).toEqual({ refusals: 3, forMs: 1_101 });
  expect(await settled(short)).toEqual(['deadline', 'gone']);
  expect((await Promise.all(burst)).every((outcome) => typeof outcome === 'number')).toBe(true);
  expect([store.served, admission.spell.report]).toEqual([1_500, undefined]);
});

test('the bytes that wait are bounded, and a further client still finds room', async () => {
  const { ask, admission, settled } = controlledStore(1);
  const [flood, other] = [{}, {}];
  const calls = times(200, () => ask(flood, { bytes: 4 * 1024 * 1024 }));
  expect(admission.stats().workQueues.writes.waitingBytes).toBe(256 * 1024 * 1024);
  expect(await settled([calls.at(-1)!, ...times(2, () => ask(other))])).toEqual([
    'memory',
    expect.any(Number),
    expect.any(Number),
  ]);
});

test('every call of a store has a rank, and a refusal that its method can carry', () => {
  const store = Object.assign(new FakeStore(), { purgeFiles() {}, purgeLog() {} });
  const paths = [...storeHandlers(store as never, defaultServerConfig, {} as TransactionStore).keys()];
  expect(paths.filter((path) => !demands.has(path))).toEqual([]);
  const { Commits, Machines, RawBatch, Transactions } = flotillapb;
  const methods = [tinykvpb.TinyKv, Commits, Machines, RawBatch, Transactions].flatMap((one) => Object.values(one));
  for (const { path, requestDeserialize, responseDeserialize, responseSerialize } of methods) {
    if (demandOf(path, requestDeserialize(Buffer.alloc(0))) === undefined) continue;
    const answer = responseDeserialize(responseSerialize(refusedAnswer(path, { cause: 'backlog', retryAfterMs: 70 })));
    expect(answer.regionError.serverIsBusy, path).toMatchObject({ reason: 'overloaded', retryAfterMs: 70 });
  }
});

test('the renewal of a lease does not pass admission, and the end of one never waits', () => {
  const rankOf = (payload: Uint8Array, isRead: boolean) =>
    demandOf(flotillapb.Machines.call.path, flotillapb.MachineCallRequest.create({ payload, isRead }))?.rank;
  const { Command, Query } = coordinationpb;
  expect(
    rankOf(Query.encode(Query.create({ leaseKeepAlive: etcdserverpb.LeaseKeepAliveRequest.create() })), true),
  ).toBeUndefined();
  expect(rankOf(Query.encode(Query.create({ leaseLeases: {} })), true)).toBe('read');
  expect(rankOf(Command.encode(Command.create({ leaseRevoke: etcdserverpb.LeaseRevokeRequest.create() })), false)).toBe(
    'finishing',
  );
});

test("a request waits for half of its caller's time at most", () => {
  const contexts = [{}, { maxExecutionDurationMs: 600 }, { maxExecutionDurationMs: 600, maxWaitMs: 0 }];
  expect(contexts.map((fields) => patienceOf({ context: kvrpcpb.Context.create(fields) }))).toEqual([Infinity, 300, 0]);
});

test("an unpaced client's burst succeeds whole, although it arrives over seconds", async () => {
  const { ask, settled, world } = controlledStore(1);
  const [client, calls] = [{}, []] as [object, Promise<number | string>[]];
  for (let step = 0; step < 30; step += 1) {
    calls.push(...times(300, () => ask(client, { isUnpaced: true })));
    await world.advance(100);
  }
  expect((await settled(calls)).filter((outcome) => typeof outcome !== 'number')).toEqual([]);
});

test.each([
  { name: 'waits for its whole patience', perStep: 300, lastingFromStep: 130 },
  { name: 'piles up', perStep: 1_000, lastingFromStep: 70 },
])("once an unpaced client's flood $name, its calls end quickly, and later bursts may wait again", async (plan) => {
  const { ask, settled, store, world } = controlledStore(1);
  const [client, late] = [{}, []] as [object, Promise<number | string>[]];
  const call = () => ask(client, { isUnpaced: true, patienceMs: 5_000 });
  for (let step = 0; step < 160; step += 1) {
    const calls = times(plan.perStep, call);
    if (step >= plan.lastingFromStep) late.push(...calls);
    await world.advance(100);
  }
  expect(store.served).toBeGreaterThan(15_000);
  const doneMs = (await settled(late, 2_000)).filter((outcome) => typeof outcome === 'number');
  expect(doneMs.length).toBeGreaterThan(2_000);
  expect(Math.max(...doneMs)).toBeLessThan(1_000);
  expect((await settled(times(3_000, call))).filter((outcome) => typeof outcome !== 'number')).toEqual([]);
});

test('an overloaded client is turned away unread while it has more waiting than can begin in time', async () => {
  const { ask, admission, settled, world } = controlledStore(1);
  const client = {};
  const call = () => ask(client, { isUnpaced: true, patienceMs: 1_000 });
  const isTurnedAway = () => admission.tenantOf(client).isTurnedAway('write', 1);
  times(3_000, call);
  await world.advance(900);
  expect(isTurnedAway()).toBe(false);
  await world.advance(200);
  const calls = [];
  let turnedAway = 0;
  for (let step = 0; step < 500; step += 1) {
    for (let at = 0; at < 50; at += 1) {
      if (isTurnedAway()) turnedAway += 1;
      else calls.push(call());
    }
    await world.advance(10);
  }
  const outcomes = await settled(calls, 2_000);
  expect(turnedAway).toBeGreaterThan(17_000);
  expect(outcomes.filter((outcome) => typeof outcome === 'number').length).toBeGreaterThan(4_500);
  expect(isTurnedAway()).toBe(false);
});
