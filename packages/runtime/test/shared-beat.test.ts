import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import { withSharedBeat } from '../src/shared-beat.ts';
import { SimulatedWorld } from '../src/simulated-world.ts';

function setUp() {
  const world = new SimulatedWorld(1);
  const runtime = world.createRuntime('n1');
  const every = vi.spyOn(runtime.timers, 'every');
  return { world, every, timers: withSharedBeat(runtime).timers };
}

it('runs periodic work from one timer, never early, and at most a beat late', async () => {
  const series = fc.record({ pauseMs: fc.nat(250), periodMs: fc.constantFrom(100, 200, 500, 1_000) });
  await fc.assert(
    fc.property(fc.array(series, { minLength: 1, maxLength: 5 }), async (all) => {
      const { world, every, timers } = setUp();
      const runs = [];
      for (const { pauseMs, periodMs } of all) {
        await world.advance(pauseMs);
        const times = [world.nowMs];
        timers.every(periodMs, () => times.push(world.nowMs));
        runs.push({ periodMs, times });
      }
      await world.advance(3_100);
      expect(every).toHaveBeenCalledOnce();
      for (const { periodMs, times } of runs) {
        const [first, ...gaps] = times.slice(1).map((time, index) => time - times[index]!);
        expect(first).toBeGreaterThanOrEqual(periodMs - 2);
        expect(first).toBeLessThan(periodMs + 100);
        expect(new Set(gaps)).toEqual(new Set([periodMs]));
      }
    }),
  );
});

it('leaves other periods their own timers, and stops beating when nothing is left', async () => {
  const { world, timers } = setUp();
  const times: number[] = [];
  const handles = [30, 100, 150].map((periodMs) => timers.every(periodMs, () => times.push(world.nowMs)));
  await world.advance(110);
  for (const handle of [...handles, ...handles]) handle.cancel();
  await world.runUntilIdle(1_000);
  expect([times, world.nowMs]).toEqual([[30, 60, 90, 100], 110]);
  timers.every(100, () => times.push(world.nowMs));
  await world.advance(100);
  expect(times.at(-1)).toBe(210);
});

it('ends the long pauses of loops on the beat, and other sleeps on time', async () => {
  const { world, timers } = setUp();
  const ticks = timers.every(100, () => {});
  await world.advance(30);
  const ends: Record<number, number> = {};
  for (const delayMs of [200, 350, 500])
    void timers.sleep(delayMs).then(() => Object.assign(ends, { [delayMs]: world.nowMs }));
  const stop = new AbortController();
  const stopped = timers.sleep(60_000, stop.signal);
  stop.abort(new Error('stopped'));
  await expect(stopped).rejects.toThrow('stopped');
  ticks.cancel();
  await world.advance(1_000);
  expect(ends).toEqual({ 200: 230, 350: 380, 500: 600 });
});
