import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { Admission } from '../src/admission/admission.ts';
import type { AdmittedCall } from '../src/admission/admitted-call.ts';
import type { RegionCallOptions } from '../src/region-request.ts';

const errors = {
  timeout: (message: string) => new Error(message),
  cancelled: () => new Error('cancelled'),
  closed: () => new Error('closed'),
};

function admissionOf(callsAtOnce: number, timeoutMs = 10_000) {
  const world = new SimulatedWorld(1);
  const runtime = world.createRuntime('client');
  const admission = new Admission({ runtime, callsAtOnce, timeoutMs });
  const sleep = (ms: number) => runtime.timers.sleep(ms);
  /** Resolves with the time at which the call has ended, or with the message of its error. */
  const run = (work: (call: AdmittedCall) => Promise<unknown>, limits?: RegionCallOptions, weight = 1) =>
    admission.run(weight, limits, errors, work).then(
      () => world.nowMs,
      (error: Error) => error.message,
    );
  const all = async <Outcome>(calls: Promise<Outcome>[]) => {
    expect(await world.runUntilIdle()).toBe(true);
    return Promise.all(calls);
  };
  return { admission, all, run, sleep, world };
}

const times = <Item>(count: number, make: (at: number) => Item) => Array.from({ length: count }, (_, at) => make(at));

test('calls begin in their order, and a heavy call takes the room of several', async () => {
  const { all, run, sleep } = admissionOf(4);
  const calls = [4, 1, 1, 1].map((weight) => run(() => sleep(10), undefined, weight));
  expect(await all(calls)).toEqual([10, 20, 20, 20]);
});

test('a wait ends with its deadline, its signal or the client, and the call never begins', async () => {
  const { admission, all, run, sleep, world } = admissionOf(1);
  const caller = new AbortController();
  const never = () => expect.unreachable();
  const calls = [
    run(() => sleep(500)),
    run(never, { timeoutMs: 100 }),
    run(never, { signal: caller.signal }),
    run(never, { timeoutMs: Number.POSITIVE_INFINITY }),
  ];
  await world.advance(100);
  caller.abort();
  admission.close();
  const late = expect.stringMatching(/^the call was not done within 100 ms: it waited for this client's earlier calls/);
  expect(await all(calls)).toEqual([500, late, 'cancelled', 'closed']);
});

test('a call with hardly any time left does not begin, even before anything is known of durations', async () => {
  const { all, run, sleep } = admissionOf(1);
  const calls = [
    run(() => sleep(500)),
    run(() => expect.unreachable(), { timeoutMs: 520 }),
    run(() => sleep(50), { timeoutMs: Number.POSITIVE_INFINITY }),
  ];
  expect(await all(calls)).toEqual([500, expect.stringContaining('not done within 520 ms'), 550]);
});

test('where most calls wait in vain, those that begin have time enough to outlast a pause', async () => {
  const { all, run, sleep, world } = admissionOf(1, 1_600);
  await world.advance(3_000);
  const timesLeft: number[] = [];
  // A burst that the program has taken three seconds to make.
  const calls = times(3_000, (sinceMs) => {
    const work = () => {
      timesLeft.push(sinceMs + 1_600 - world.nowMs);
      return sleep(50);
    };
    return run(work, { sinceMs });
  });
  await all(calls);
  // The first call found room, and did not wait.
  expect(Math.min(...timesLeft.slice(1, 10))).toBeGreaterThan(600);
});

test('a burst that nearly fits is served in its order to the end, although further calls come', async () => {
  const { all, run, sleep } = admissionOf(1, 1_000);
  const short = run(() => sleep(50)).then(() => run(() => sleep(50), { timeoutMs: 60 }));
  const burst = times(100, () => run(() => sleep(50)));
  const trickle = times(9, (at) => sleep(100 * at).then(() => run(() => sleep(50))));
  const ends = (await all([...burst, short, ...trickle])).slice(0, 100);
  expect(Math.max(...ends.filter((end) => typeof end === 'number'))).toBeGreaterThan(700);
});

test('of a burst that is ten times too large, nearly as many calls finish as fit into a timeout', async () => {
  const { all, run, sleep, world } = admissionOf(32, 1_600);
  // The calls take turns on a processor that finishes one in each millisecond.
  let freeAtMs = 0;
  const work = () => {
    freeAtMs = Math.max(freeAtMs, world.nowMs) + 1;
    return sleep(freeAtMs - world.nowMs);
  };
  await world.advance(3_000);
  // The program has taken three seconds to make the burst, and its last calls have their whole time left.
  const ends = await all(times(16_000, (at) => run(work, { sinceMs: (at * 3_000) / 16_000 })));
  const done = ends.filter((end) => typeof end === 'number');
  expect(done.length).toBeGreaterThan(0.85 * 1_600);
  expect(Math.max(...done)).toBeLessThan(3_000 + 1_600);
});

test.each([50, 150, 300, 500])(
  'the last calls of a burst end in time where each takes %i ms however few they are',
  async (ms) => {
    const { all, run, sleep } = admissionOf(8, 1_600);
    const done = (await all(times(5_000, () => run(() => sleep(ms))))).filter((end) => typeof end === 'number');
    expect(done.length).toBeGreaterThan(8);
    expect(Math.max(...done)).toBeLessThan(1_600);
  },
);

test('the refusals of a huge burst leave the thread to the calls that still wait, for one timeout at most', async () => {
  const { all, run, sleep, world } = admissionOf(1, 100);
  let refused = 0;
  const patient = times(100, () => run(() => sleep(400), { timeoutMs: Number.POSITIVE_INFINITY }));
  const burst = times(2_000, () => run(() => expect.unreachable()).then(() => (refused += 1)));
  await world.advance(150);
  expect(refused).toBeGreaterThan(0);
  expect(refused).toBeLessThan(500);
  await world.advance(70);
  expect(refused).toBe(2_000);
  await all([...patient, ...burst]);
});

test('the limit rises where calls only wait for the network, and falls back after the burst', async () => {
  const { all, run, sleep, world } = admissionOf(4);
  expect((await all(times(60, () => run(() => sleep(100))))).at(-1)).toBe(400);
  const startMs = world.nowMs;
  expect((await all(times(5, () => run(() => sleep(100))))).at(-1)).toBe(startMs + 200);
});

test('the limit hardly rises where more calls at a time only take longer', async () => {
  const { all, run, sleep, world } = admissionOf(8);
  let [freeAtMs, longestMs] = [0, 0];
  const work = () => {
    freeAtMs = Math.max(freeAtMs, world.nowMs) + 1;
    longestMs = Math.max(longestMs, freeAtMs - world.nowMs);
    return sleep(freeAtMs - world.nowMs);
  };
  expect((await all(times(2_000, () => run(work)))).at(-1)).toBe(2_000);
  expect(longestMs).toBeLessThanOrEqual(2 * 8);
});

test('the last calls of a burst begin with a sixteenth of their time, where calls take far less', async () => {
  const { all, run, sleep } = admissionOf(4, 1_600);
  const done = (await all(times(20_000, () => run(() => sleep(5))))).filter((end) => typeof end === 'number');
  expect(Math.max(...done)).toBeGreaterThanOrEqual(1_500);
  expect(Math.max(...done)).toBeLessThanOrEqual(1_505);
});

test('the limit falls until calls that share a processor take a small part of their time', async () => {
  const { all, run, sleep } = admissionOf(32, 1_600);
  let running = 0;
  const work = async () => {
    running += 1;
    await sleep(20 * running);
    running -= 1;
  };
  const limits = { timeoutMs: 1_600 };
  const caller = async () => {
    for (let call = 0; call < 4; call += 1) await run(work, limits);
  };
  const callers = times(40, caller);
  const seen = sleep(2_000).then(() => running);
  await all(callers);
  expect(await seen).toBeGreaterThan(2);
  expect(await seen).toBeLessThan(8);
});

test('the limit does not stay low where calls are slow however few they are', async () => {
  const { all, run, sleep } = admissionOf(8, 1_600);
  let ended = 0;
  const caller = async () => {
    for (let call = 0; call < 15; call += 1) if (typeof (await run(() => sleep(200))) === 'number') ended += 1;
  };
  await all(times(16, caller));
  expect(ended).toBe(16 * 15);
});

test('stuck calls keep others waiting for a second', async () => {
  const { all, run, sleep } = admissionOf(2);
  const calls = [9_000, 9_000, 10].map((ms) => run(() => sleep(ms)));
  expect(await all(calls)).toEqual([9_000, 9_000, 1_010]);
});

test('functions that wait for something else keep nobody waiting', async () => {
  const { all, run, sleep } = admissionOf(2);
  const calls = times(20, () => run((call) => call.runFunction(sleep, 3_000)));
  expect(await all(calls)).toEqual(times(20, () => 3_000));
});

test('the calls of a function go ahead of calls that have not begun', async () => {
  const { all, run, sleep } = admissionOf(2);
  const nested = async () => {
    for (let step = 0; step < 3; step += 1) await run(() => sleep(1));
  };
  const work = async (call: AdmittedCall) => {
    await sleep(1);
    await call.runFunction(nested, undefined);
  };
  const ends = await all(times(200, () => run(work)));
  expect(ends[0]).toBeLessThan(10);
  expect(ends.at(-1)).toBeGreaterThan(50);
});
