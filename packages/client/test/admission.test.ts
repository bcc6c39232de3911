import { nextTurn, SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { Admission, type CallKind } from '../src/admission/admission.ts';
import { Destination } from '../src/admission/workload.ts';
import type { RegionCallOptions } from '../src/region-request.ts';

const errors = {
  timeout: (message: string) => new Error(message),
  cancelled: () => new Error('cancelled'),
  closed: () => new Error('closed'),
};

function admissionOf(callsAtOnce: number, timeoutMs = 10_000) {
  const world = new SimulatedWorld(1);
  const runtime = world.createRuntime('client');
  const regions = [new Destination(), new Destination()] as const;
  const admission = new Admission({ runtime, callsAtOnce, timeoutMs, writesTo: ([at = 0]) => regions[at] });
  const sleep = (ms: number) => runtime.timers.sleep(ms);
  /** A request that a region answers after `ms`. */
  const ask = async (ms: number, region: 0 | 1 = 0, weight = 1) => {
    const request = admission.workload.begin(regions[region], weight);
    await sleep(ms);
    admission.workload.end(request, true);
  };
  let freeAtMs = 0;
  /** A request to a store that serves one after another, each in `ms`. */
  const askBusy = (ms: number) => {
    freeAtMs = Math.max(freeAtMs, world.nowMs) + ms;
    return ask(freeAtMs - world.nowMs);
  };
  /** Resolves with the time at which the call has ended, or with the message of its error. */
  const run = (work: () => Promise<unknown>, limits?: RegionCallOptions, kind?: CallKind, weight = 1) =>
    admission.run(weight, limits, errors, work, kind).then(
      () => world.nowMs,
      (error: Error) => error.message,
    );
  const all = async <Outcome>(calls: Promise<Outcome>[]) => {
    expect(await world.runUntilIdle()).toBe(true);
    return Promise.all(calls);
  };
  return { admission, all, ask, askBusy, regions, run, sleep, world };
}

const times = <Item>(count: number, make: (at: number) => Item) => Array.from({ length: count }, (_, at) => make(at));
const writeTo = (region: 0 | 1): CallKind => ({ line: 'writes', key: () => Uint8Array.of(region) });

test('calls begin in their order, and a heavy call takes the room of several', async () => {
  const { all, ask, run } = admissionOf(4);
  const calls = [4, 1, 1, 1].map((weight) => run(() => ask(10, 0, weight), undefined, undefined, weight));
  expect(await all(calls)).toEqual([10, 20, 20, 20]);
});

test('a wait ends with its deadline, its signal or the client, and the call never begins', async () => {
  const { admission, all, ask, run, world } = admissionOf(1);
  const caller = new AbortController();
  const never = () => expect.unreachable();
  const calls = [
    run(() => ask(150)),
    run(never, { timeoutMs: 100 }),
    run(never, { signal: caller.signal }),
    run(never, { timeoutMs: Number.POSITIVE_INFINITY }),
  ];
  await world.advance(100);
  caller.abort();
  admission.close();
  const late = expect.stringMatching(/^the call was not done within 100 ms: it waited for this client's earlier calls/);
  expect(await all(calls)).toEqual([150, late, 'cancelled', 'closed']);
});

test('a call with hardly any time left does not begin', async () => {
  const { all, ask, run } = admissionOf(1);
  const calls = [run(() => ask(100)), run(() => expect.unreachable(), { timeoutMs: 120 }), run(() => ask(50))];
  expect(await all(calls)).toEqual([100, expect.stringContaining('too little of its 120 ms'), 150]);
});

test.each([1, 4, 12])('of a burst that is too large, all calls that begin end in time, at %i ms each', async (ms) => {
  const { all, askBusy, run } = admissionOf(32, 4_000);
  const done = (await all(times(10_000, () => run(() => askBusy(ms))))).filter((end) => typeof end === 'number');
  expect(done.length).toBeGreaterThan(2_000 / ms);
  expect(Math.max(...done)).toBeLessThan(4_000);
});

test('the refusals of a huge burst leave turns to the calls that can still finish', async () => {
  const { all, ask, run, world } = admissionOf(1, 100);
  await world.advance(1_000);
  let refused = 0;
  const first = run(() => ask(1));
  const overdue = times(5_000, () => run(() => expect.unreachable(), { sinceMs: 0 }).then(() => (refused += 1)));
  const byNextTurn = overdue[0]!.then(() => nextTurn(world.createRuntime('program').timers)).then(() => refused);
  await all([first, ...overdue, byNextTurn]);
  expect(await byNextTurn).toBeLessThan(1_000);
});

test('calls that wait without a request keep nobody waiting', async () => {
  const { all, run, sleep } = admissionOf(2);
  expect(await all(times(1_000, () => run(() => sleep(3_000))))).toEqual(times(1_000, () => 3_000));
});

test('thousands of stuck requests keep other calls waiting once, for a moment', async () => {
  const { all, ask, run, sleep } = admissionOf(2);
  times(5_000, () => run(() => ask(9_000)));
  const other = () => run(() => ask(1, 1));
  const [first, second] = await all([other(), sleep(2_000).then(other)]);
  expect(first).toBeLessThan(700);
  expect(second).toBe(2_001);
});

test('a few stuck requests leave the limit in force for their destination', async () => {
  const { admission, all, ask, askBusy, run } = admissionOf(256);
  let most = 0;
  const work = () => {
    most = Math.max(most, admission.workload.weight);
    return askBusy(0.25);
  };
  await all([run(() => ask(9_000)), ...times(8_000, () => run(work))]);
  expect(most).toBeLessThan(2 * 256);
});

test('writes stay behind the stuck writes of their region, in their order, and the writes of others pass', async () => {
  const { all, ask, run, world } = admissionOf(2);
  const begun: number[] = [];
  const write = (n: number) => {
    begun.push(n);
    return ask(Math.max(1, 3_000 - world.nowMs));
  };
  const stuck = times(1_000, (n) => run(() => write(n), undefined, writeTo(0)));
  const other = run(() => ask(1, 1), undefined, writeTo(1));
  await world.advance(2_999);
  expect(await other).toBeLessThan(300);
  expect(begun).toEqual([0, 1]);
  await all([...stuck, run(() => write(1_000), undefined, writeTo(0))]);
  expect(begun).toEqual(times(1_001, (n) => n));
});

test.each([
  [false, /has not served/],
  [true, /overloaded/],
])('a write behind stuck writes fails of overload only if their store tells of a crowd: %s', async (tells, message) => {
  const { admission, all, ask, regions, run } = admissionOf(2, 2_000);
  const write = async () => {
    await ask(1_600);
    if (tells) admission.noteCrowd(regions[0]);
  };
  expect(await all(times(3, () => run(write, undefined, writeTo(0))))).toEqual([
    1_600,
    1_600,
    expect.stringMatching(message),
  ]);
});

test('a write fails of overload if the writes before it are slow enough to look stuck, and are served in turn', async () => {
  const { all, ask, run } = admissionOf(2, 4_000);
  const ends = await all(times(10, () => run(() => ask(1_800), undefined, writeTo(0))));
  expect(ends.slice(0, 4)).toEqual([1_800, 1_800, 3_600, 3_600]);
  expect(ends.slice(5)).toEqual(times(5, () => expect.stringMatching(/overloaded/)));
});

test('a burst of one kind hardly delays a call of another, and is not starved by those', async () => {
  const { all, askBusy, run } = admissionOf(2);
  const burst = times(200, () => run(() => askBusy(1)));
  const reader = async () => {
    const ends = [];
    for (let reads = 0; reads < 500; reads += 1) ends.push(await run(() => askBusy(1), undefined, { line: 'reads' }));
    return ends;
  };
  const [ends = []] = await all(times(10, reader));
  expect(ends[0]).toBeLessThan(10);
  expect((await all(burst)).at(-1)).toBeLessThan(2_500);
});

test("the requests of one long call, or of the client's own work, keep no call out", async () => {
  const { all, ask, run } = admissionOf(4);
  const busy = async () => {
    for (let step = 0; step < 500; step += 1) await ask(10);
  };
  void run(() => Promise.all(times(100, busy)));
  const snapshot = run(() => ask(1), undefined, { line: 'others', isRequestsOnly: true });
  const [read, opened] = await all([run(() => ask(1), undefined, { line: 'reads' }), snapshot]);
  expect(read).toBe(1);
  expect(opened).toBeLessThan(600);
});

test('the limit rises over a slow link, and falls with the first quick answer', async () => {
  const { admission, all, ask, run, world } = admissionOf(4);
  times(32, () => admission.noteTrip(world.nowMs - 40));
  expect((await all(times(32, () => run(() => ask(40))))).at(-1)).toBe(80);
  admission.noteTrip(world.nowMs - 1);
  const startMs = world.nowMs;
  expect((await all(times(8, () => run(() => ask(40))))).at(-1)).toBe(startMs + 80);
});

test('the slow first answers of a cold client do not raise the limit', () => {
  const { admission, world } = admissionOf(4);
  for (const tripMs of [130, 90, 60]) admission.noteTrip(world.nowMs - tripMs);
  expect(admission.stats().limit).toBe(4);
});

test('a transaction does not wait until a burst of earlier ones has begun', async () => {
  const { all, ask, askBusy, run, sleep } = admissionOf(4);
  const burst = times(2_000, () => run(() => askBusy(1)));
  const later = sleep(100).then(() => run(() => ask(1, 1)));
  const [endMs, ...others] = await all([later, ...burst]);
  expect(endMs).toBeLessThan(120);
  expect(Math.max(...(others as number[]))).toBe(2_000);
});

test('a write passes a burst of earlier writes, but none to its own key', async () => {
  const { all, ask, askBusy, run, sleep } = admissionOf(4);
  const burst = times(2_000, () => run(() => askBusy(1), undefined, writeTo(0)));
  const later = ([1, 0] as const).map((region) =>
    sleep(100).then(() => run(() => ask(10, region), undefined, writeTo(region))),
  );
  const [otherKeyMs, sameKeyMs] = await all([...later, ...burst]);
  expect(otherKeyMs).toBeLessThan(130);
  expect(sameKeyMs).toBeGreaterThan(2_000);
});

test.each([
  ['serves', 0],
  ['is stuck at first', 1_000],
])('a write passes the writes to one key that its own turn has made, while their region %s', async (_, stuckMs) => {
  const { all, ask, askBusy, run } = admissionOf(4);
  const hot = times(2_000, (at) => run(() => (at < 4 ? ask(stuckMs + 1) : askBusy(1)), undefined, writeTo(0)));
  const otherKey: CallKind = { line: 'writes', key: () => Uint8Array.of(0, 1) };
  const [endMs, ...hotMs] = await all([run(() => ask(10), undefined, otherKey), ...hot]);
  expect(endMs).toBeLessThan(stuckMs + 100);
  expect(hotMs).toEqual(hotMs.toSorted((a, b) => Number(a) - Number(b)));
});

test('a write does not wait for the writes to a hot key that its region serves slowly', async () => {
  const { all, ask, askBusy, run, sleep } = admissionOf(64, 60_000);
  const hot = times(500, () => run(() => askBusy(50), undefined, writeTo(0)));
  const otherKey: CallKind = { line: 'writes', key: () => Uint8Array.of(0, 1) };
  const [endMs] = await all([sleep(3_000).then(() => run(() => ask(10), undefined, otherKey)), ...hot]);
  expect(endMs).toBeLessThan(3_200);
});
