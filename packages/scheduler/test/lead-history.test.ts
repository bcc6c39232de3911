import { MemoryDisk, MemoryEngine } from '@flotilla/engine';
import { physicalAt, timeOfPhysical } from '@flotilla/protocol';
import { SimulatedWorld } from '@flotilla/runtime';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { noAncestry, timestampAfterLoss } from '../src/ancestry.ts';
import { SchedulerCore } from '../src/scheduler-core.ts';
import { answer } from './fixtures.ts';

/** A scheduler whose clock may be set, and the true times of the physical parts that it has given. */
async function start() {
  const world = new SimulatedWorld(1);
  const runtime = world.createRuntime('scheduler');
  const trueClock = world.createRuntime('truth').clock;
  const disk = new MemoryDisk();
  const open = () => SchedulerCore.open({ engine: new MemoryEngine(disk), runtime, looksAfterRegions: false });
  let core = await open();
  return {
    world,
    clock: runtime.clock,
    history: () => core.timestamps.leadHistory,
    leap: (byMs: number) => answer(world, core.inherit(trueClock.wallMs() + byMs, noAncestry)),
    async read() {
      const { leadMs = 0, physical: physicalMs } = await answer(world, core.timestamps.allocate());
      const timeMs = trueClock.wallMs();
      await world.advance(2);
      return { leadMs, physicalMs, timeMs };
    },
    async crash() {
      disk.crash();
      core = await open();
    },
  };
}

test('each time finds its physical part, across leaps, crashes and the end of the lead', async () => {
  const step = fc.record({
    what: fc.constantFrom('read', 'read', 'read', 'leap', 'crash'),
    ms: fc.oneof(fc.nat(20), fc.nat(1_000), fc.nat(30_000)),
  });
  const play = fc.property(fc.array(step, { minLength: 10, maxLength: 40 }), async (steps) => {
    const scheduler = await start();
    const readings = [];
    for (const { ms, what } of steps) {
      if (what === 'leap') await scheduler.leap(ms);
      else await scheduler.world.advance(ms);
      if (what === 'crash') await scheduler.crash();
      readings.push(await scheduler.read());
    }
    for (const { leadMs, physicalMs, timeMs } of readings) {
      expect(physicalMs - leadMs).toBe(timeMs);
      expect(physicalMs - Number(physicalAt(scheduler.history(), timeMs))).toBeOneOf(leadMs <= 2 ? [0, leadMs] : [0]);
      if (leadMs > 500)
        expect(Math.abs(timeOfPhysical(scheduler.history(), physicalMs) - timeMs)).toBeLessThanOrEqual(1);
    }
  });
  await fc.assert(play, { numRuns: 20, seed: 1 });
});

test('a right clock leaves no history', async () => {
  const scheduler = await start();
  for (const pauseMs of [0, 100, 5_000]) {
    await scheduler.world.advance(pauseMs);
    await scheduler.crash();
    await scheduler.read();
  }
  expect(scheduler.history()).toEqual([]);
});

test.each([
  { errorMs: 600_000, restarts: false },
  { errorMs: 600_000, restarts: true },
  { errorMs: -600_000, restarts: false },
])('no physical part is given for the time in which the clock was wrong: %o', async ({ errorMs, restarts }) => {
  const scheduler = await start();
  const setClock = async (byMs: number) => {
    await scheduler.world.advance(3_000);
    scheduler.clock.jumpWall(byMs);
    if (restarts) await scheduler.crash();
    return scheduler.read();
  };
  const before = await scheduler.read();
  const wrong = await setClock(errorMs);
  const after = await setClock(-errorMs);
  expect(physicalAt(scheduler.history(), wrong.timeMs)).toMatchObject({ toMs: after.timeMs });
  expect(physicalAt(scheduler.history(), after.timeMs)).toBe(after.physicalMs);
  if (errorMs > 0) expect(physicalAt(scheduler.history(), before.timeMs - 1)).toBe(before.physicalMs - 1);
});

test('a duration does not count the step of a clock that had long been ahead', async () => {
  const scheduler = await start();
  await scheduler.read();
  await scheduler.world.advance(100_000);
  const before = await scheduler.read();
  await scheduler.world.advance(1_000);
  await scheduler.read();
  scheduler.clock.jumpWall(-30_000);
  await scheduler.read();
  expect(physicalAt(scheduler.history(), before.timeMs - 30_000, true)).toBe(before.physicalMs);
});

test('the history is bounded, and says which times it has forgotten', async () => {
  const scheduler = await start();
  await scheduler.leap(3_600_000);
  const first = await scheduler.read();
  for (let count = 0; count < 200; count += 1) {
    scheduler.clock.jumpWall(50);
    await scheduler.read();
  }
  expect(scheduler.history()).toHaveLength(128);
  expect(physicalAt(scheduler.history(), first.timeMs)).toMatchObject({ fromMs: 1 });
});

test.each([
  [0, 60_000],
  [55_000, 65_000],
  [70_000, 70_000],
  [600_000, 600_000],
])('a cluster that was %d ms ahead has a successor that is %d ms ahead', (leadMs, nextLeadMs) => {
  expect(timestampAfterLoss({ timestampMs: 1e12 + leadMs, atMs: 1e12 }, 1e12 + 5_000)).toBe(1e12 + 5_000 + nextLeadMs);
});
