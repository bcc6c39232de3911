import { getEventListeners } from 'node:events';
import { expect, it } from 'vitest';
import { CloseWaits, Closing, closeOptionCheck, SimulatedWorld, SingleClose } from '../src/index.ts';

const never = new Promise<void>(() => {});

function setUp() {
  const world = new SimulatedWorld(1);
  const runtime = world.createRuntime('program');
  const warnings: string[] = [];
  const waits = new CloseWaits(runtime, (text) => warnings.push(text));
  /** The outcome of a promise, and the simulated time that it has taken. */
  const timed = async <T>(promise: Promise<T>) => {
    const startMs = world.nowMs;
    let isDone = false;
    void promise.then(() => {
      isDone = true;
    });
    expect(await world.runUntil(() => isDone, 100_000)).toBe(true);
    return [await promise, world.nowMs - startMs] as const;
  };
  const waitFor = (work: Promise<unknown>, options = {}, probe?: () => Promise<boolean>) => {
    waits.follow(work, probe);
    return timed(waits.wait(work, Closing.of(runtime, options)));
  };
  return { runtime, timed, waitFor, waits, warnings, world };
}

it('shares one time among the steps of a close, and leaves a late step its least', async () => {
  const { runtime, world } = setUp();
  const closing = Closing.of(runtime, undefined);
  expect(Closing.of(runtime, closing)).toBe(closing);
  expect(closing.step({ reserveMs: 2_000 }).timeoutMs).toBe(5_000);
  expect(closing.step({ usualMs: 100 }).timeoutMs).toBe(100);
  expect(Closing.of(runtime, { timeoutMs: 30_000 }).step({ reserveMs: 2_000, usualMs: 100 }).timeoutMs).toBe(28_000);
  expect(Closing.of(runtime, { timeoutMs: 700 }).step({ reserveMs: 2_000 }).timeoutMs).toBeCloseTo(500);
  expect(Closing.of(runtime, { signal: AbortSignal.abort() }).step({ leastMs: 500 }).timeoutMs).toBe(0);
  await world.advance(60_000);
  expect([closing.timeoutMs, closing.step({ leastMs: 500 }).timeoutMs]).toEqual([0, 500]);
});

it('refuses limits that cannot be', () => {
  const check = closeOptionCheck('close');
  for (const timeoutMs of [-1, Number.NaN, '5']) expect(() => check({ timeoutMs })).toThrow(/close: timeoutMs must/);
  expect(() => check({ signal: {} })).toThrow('close: signal must be an AbortSignal');
});

it('closes once, lets a later call shorten the close, and leaves no timer or listener', async () => {
  const { runtime, timed, world } = setUp();
  const once = new SingleClose(runtime);
  const { signal } = new AbortController();
  let runs = 0;
  const close = async (closing: Closing) => {
    runs += 1;
    await closing.wait(never);
  };
  const first = once.run({ signal }, close);
  void once.run({ timeoutMs: 60_000 }, close);
  expect(once.run({ timeoutMs: 250 }, close)).toBe(first);
  expect(await timed(first)).toEqual([undefined, 250]);
  expect([runs, getEventListeners(signal, 'abort'), await world.runUntilIdle(1)]).toEqual([1, [], true]);
});

it('waits for a silent cluster once, unless the caller has given a time', async () => {
  const { waitFor } = setUp();
  expect(await waitFor(never)).toEqual(['silence', 4_000]);
  expect(await waitFor(never)).toEqual(['silence', 0]);
  expect(await waitFor(Promise.resolve())).toEqual([undefined, 0]);
  expect(await waitFor(never, { timeoutMs: 9_000 })).toEqual(['timeout', 9_000]);
  expect(await waitFor(never, { signal: AbortSignal.abort() })).toEqual(['signal', 0]);
});

it('gives a cluster that was silent a while ago a new chance', async () => {
  const { runtime, waitFor, world } = setUp();
  await waitFor(never);
  await world.advance(5_000);
  expect(await waitFor(runtime.timers.sleep(200))).toEqual([undefined, 200]);
});

it('waits for long work while a probe is answered', async () => {
  const { runtime, waitFor } = setUp();
  expect(await waitFor(runtime.timers.sleep(6_000), {}, async () => true)).toEqual([undefined, 6_000]);
  expect((await waitFor(never, {}, async () => false))[0]).toBe('silence');
});

it('names all that is given up together in one warning', async () => {
  const { runtime, timed, waits, warnings } = setUp();
  const closing = Closing.of(runtime, { timeoutMs: 10 });
  await timed(Promise.all([...'abcdefghij'].map((name) => waits.waitOrWarn(never, closing, name))));
  expect(warnings).toEqual([expect.stringContaining('for a; b; c; d; e; f; g; h; 2 more, because the time was over')]);
});
