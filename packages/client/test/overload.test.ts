import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { Admission } from '../src/admission/admission.ts';
import { Pace } from '../src/admission/pace.ts';
import { RetryBudget } from '../src/admission/retry-budget.ts';
import { Destination } from '../src/admission/workload.ts';
import type { ClientError } from '../src/client-error.ts';

const errors = {
  timeout: (message: string) => new Error(message),
  cancelled: () => new Error('cancelled'),
  closed: () => new Error('closed'),
};

interface Outcome {
  readonly atMs: number;
  readonly tookMs: number;
  readonly error?: ClientError;
}

/** A client of a store that serves 1,000 requests a second. */
function clientOf(maxWaitMs?: number) {
  const world = new SimulatedWorld(1);
  const runtime = world.createRuntime('client');
  const sleep = (ms: number) => runtime.timers.sleep(ms);
  const reports: number[] = [];
  const onRefused = (calls: number) => void reports.push(calls);
  const admission = new Admission({ runtime, callsAtOnce: 16, timeoutMs: 10_000, maxWaitMs, onRefused });
  const region = new Destination();
  const store = { freeAtMs: 0, costMs: 1 };
  const outcomes: Outcome[] = [];
  const work = async (): Promise<void> => {
    const request = admission.workload.begin(region);
    store.freeAtMs = Math.max(store.freeAtMs, world.nowMs) + store.costMs;
    await sleep(store.freeAtMs - world.nowMs);
    admission.workload.end(request, true);
  };
  const call = (timeoutMs?: number): Promise<unknown> => {
    const atMs = world.nowMs;
    return admission.run(1, { timeoutMs }, errors, work).then(
      () => outcomes.push({ atMs, tookMs: world.nowMs - atMs }),
      (error: ClientError) => outcomes.push({ atMs, tookMs: world.nowMs - atMs, error }),
    );
  };
  const offer = async (perSecond: number, forMs: number, timeoutMs?: number): Promise<void> => {
    for (let ms = 0; ms < forMs; ms += 10) {
      for (let left = perSecond / 100; left > 0; left -= 1) void call(timeoutMs);
      await world.advance(10);
    }
  };
  const madeIn = (fromMs: number, toMs = Number.POSITIVE_INFINITY) => {
    const made = outcomes.filter(({ atMs }) => atMs >= fromMs && atMs < toMs);
    return { served: made.filter(({ error }) => !error), refused: made.filter(({ error }) => error) };
  };
  return { admission, call, madeIn, offer, reports, store, world };
}

const slowest = (outcomes: readonly Outcome[]) => outcomes.reduce((most, { tookMs }) => Math.max(most, tookMs), 0);

test.each([
  [10, 6_000],
  [3, 6_000],
  [1.5, 11_000],
])('at %s times the capacity, calls are quick again after %i ms, and all of the work is done', async (factor, ms) => {
  const { admission, madeIn, offer } = clientOf();
  await offer(factor * 1_000, ms + 4_000);
  await offer(300, 2_000);
  const { refused, served } = madeIn(ms, ms + 4_000);
  expect(served.length).toBeGreaterThan(3_900);
  expect(slowest([...served, ...refused])).toBeLessThan(650);
  expect(refused[0]?.error).toMatchObject({ code: 'unavailable', reason: 'overloaded', isRetryable: true });
  expect(refused[0]?.error?.retryAfterMs).toBeGreaterThanOrEqual(100);
  expect(madeIn(ms + 4_000).refused).toEqual([]);
  expect(admission.stats().refused).toBe(madeIn(0).refused.length);
});

test.each([
  ['at once', 900_000, 10],
  ['over three seconds', 3_000, 3_000],
  ['over eight seconds', 1_200, 8_000],
])('a burst that fits into its timeout succeeds whole, made %s', async (_, perSecond, forMs) => {
  const { madeIn, offer, world } = clientOf();
  await offer(perSecond, forMs);
  await world.advance(10_000);
  expect(madeIn(0).served).toHaveLength((perSecond * forMs) / 1_000);
});

test('lasting overload keeps only the calls that can be served, and refuses the others sooner', async () => {
  const { admission, madeIn, offer } = clientOf();
  await offer(10_000, 8_000);
  expect(admission.stats().waiting).toBeLessThan(250);
  const { refused } = madeIn(7_000, 7_800);
  expect(refused.filter(({ tookMs }) => tookMs <= 50).length).toBeGreaterThan(0.9 * refused.length);
});

test('calls that pile up are reported before any is refused, and a burst that was made at once is not', async () => {
  const [flooded, burst] = [clientOf(), clientOf()];
  await flooded.offer(3_000, 3_000);
  expect(new Set(flooded.reports)).toEqual(new Set([0]));
  await burst.offer(900_000, 10);
  await burst.world.advance(10_000);
  expect(burst.reports).toEqual([]);
});

test('a burst succeeds whole just after an overload, and a call with a long timeout during one', async () => {
  const { call, madeIn, offer, world } = clientOf();
  await offer(3_000, 7_000);
  await world.advance(1);
  void call(600_000);
  await world.advance(399);
  await offer(500_000, 10);
  await world.advance(10_000);
  expect([madeIn(7_001).served.length, madeIn(7_001).refused.length]).toEqual([5_001, 0]);
});

test('an import with a long timeout is not refused for running ahead', async () => {
  const { madeIn, offer, world } = clientOf();
  await offer(2_000, 15_000, 60_000);
  await world.advance(20_000);
  expect(madeIn(0).served).toHaveLength(30_000);
});

test('the calls of a burst that cannot be served are refused long before their deadline', async () => {
  const { madeIn, offer, world } = clientOf();
  await offer(5_000_000, 10);
  await world.advance(10_000);
  const { refused, served } = madeIn(0);
  expect(served.length).toBeGreaterThan(9_400);
  expect(refused.filter(({ tookMs }) => tookMs < 2_000).length).toBeGreaterThan(30_000);
  expect(refused.every(({ error }) => error?.reason === 'overloaded')).toBe(true);
});

test('a fixed number of callers are not refused however long they wait, nor for ever after an overload', async () => {
  const { call, madeIn, offer, world } = clientOf();
  for (let callers = 0; callers < 1_000; callers += 1)
    void (async () => {
      for (;;) await call();
    })();
  await world.advance(12_000);
  expect(madeIn(0).refused).toEqual([]);
  await offer(3_000, 6_000);
  await world.advance(14_000);
  expect(madeIn(12_000).refused.length).toBeGreaterThan(0);
  expect(madeIn(29_000).refused).toEqual([]);
});

test('a pause of the store is no overload', async () => {
  const { admission, call, madeIn, store, world } = clientOf();
  for (let calls = 0; calls < 6_000; calls += 1) void call();
  await world.advance(20);
  store.freeAtMs = 3_000;
  await world.advance(10_000);
  expect([madeIn(0).served.length, admission.stats().refused]).toEqual([6_000, 0]);
});

test('maxWaitMs bounds the wait of a burst too', async () => {
  const { madeIn, offer, world } = clientOf(200);
  await offer(100_000, 10);
  await world.advance(2_000);
  const { refused, served } = madeIn(0);
  expect([served.length, slowest(refused)]).toEqual([expect.closeTo(215, -1), 200]);
  expect(refused[0]?.error).toMatchObject({ reason: 'overloaded', message: expect.stringContaining('maxWaitMs') });
});

function paceOf() {
  const clock = { nowMs: 0, monotonicMs: () => clock.nowMs };
  const pace = new Pace(256, clock);
  /** Answers the limit's weight of requests, each of which has taken `tripMs`. */
  const rounds = (count: number, waitedMs: number, tripMs: (limit: number) => number = () => waitedMs + 1) => {
    for (let round = 0; round < count; round += 1) {
      const [sentMs, { limit }] = [clock.nowMs, pace];
      clock.nowMs += tripMs(limit);
      for (let sent = 0; sent < limit; sent += 1) pace.noteAnswer(1, sentMs, waitedMs, true);
    }
    return Math.round(pace.limit);
  };
  return { clock, pace, rounds };
}

test('the limit falls while stores tell of waits, and returns when they tell of none', () => {
  const { rounds } = paceOf();
  expect([rounds(10, 10), rounds(1, 60), rounds(10, 500), rounds(25, 0)]).toEqual([256, 128, 2, 256]);
});

test('the refusals of one round halve the limit once', () => {
  const { clock, pace } = paceOf();
  clock.nowMs = 1;
  for (let refused = 0; refused < 100; refused += 1) pace.noteRefusal(0);
  expect(pace.limit).toBe(128);
});

test('the limit falls when requests delay each other on the way, and not for a delay that it does not cause', () => {
  expect(paceOf().rounds(30, 0, (limit) => limit)).toBe(40);
  expect(paceOf().rounds(30, 0, () => 100)).toBe(256);
});

test('once the budget is spent, retries add a tenth to what is served', () => {
  const budget = new RetryBudget(10, { monotonicMs: () => 0 });
  const taken = () => Array.from({ length: 100 }, () => budget.take()).filter(Boolean).length;
  expect(taken()).toBe(10);
  for (let served = 0; served < 55; served += 1) budget.noteServed();
  expect(taken()).toBe(5);
});
