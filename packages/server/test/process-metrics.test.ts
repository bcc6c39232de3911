import { SimulatedWorld } from '@flotilla/runtime';
import { Registry } from 'prom-client';
import { expect, it, vi } from 'vitest';
import { EventLoopLag } from '../src/metrics/event-loop-lag.ts';
import { registerProcessMetrics } from '../src/metrics/process-metrics.ts';

/** A simulated runtime whose clock can run on while no timer fires, as when something holds the thread. */
function setUp() {
  const world = new SimulatedWorld(1);
  const { clock, timers } = world.createRuntime('n1');
  let heldMs = 0;
  const monotonicMs = vi.fn(() => clock.monotonicMs() + heldMs);
  const hold = (ms: number): void => {
    heldMs += ms;
  };
  return { world, hold, monotonicMs, runtime: { timers, clock: { monotonicMs, wallMs: () => clock.wallMs() } } };
}

it.each([
  ['idle', 0.02, 10],
  ['busy', 0.5, 100],
])('samples the lag of a process that is %s, at a share %f of a core, %d times a second', async (_, share, rate) => {
  const { world, hold, monotonicMs, runtime } = setUp();
  const lag = new EventLoopLag(runtime, () => share * world.nowMs);
  await world.advance(2_000);
  monotonicMs.mockClear();
  await world.advance(1_000);
  expect(monotonicMs).toHaveBeenCalledTimes(rate);
  expect(lag.take().max).toBeCloseTo(0.01, 3);
  hold(700);
  await world.advance(1_000);
  expect(lag.take()).toMatchObject({ p50: expect.closeTo(0.01, 3), max: expect.closeTo(0.71, 2) });
  lag.close();
  await world.advance(1_000);
  expect(lag.take().max).toBe(0);
});

it("serves that lag under the library's names, each time since the last scrape", async () => {
  const { world, hold, runtime } = setUp();
  const registry = new Registry();
  const stop = registerProcessMetrics(registry, runtime);
  const longest = async (): Promise<number> => {
    await world.advance(100);
    return Number(/^nodejs_eventloop_lag_max_seconds (.+)/m.exec(await registry.metrics())?.[1]);
  };
  hold(300);
  expect(await longest()).toBeCloseTo(0.31, 2);
  expect(await longest()).toBeCloseTo(0.01, 3);
  stop();
});
