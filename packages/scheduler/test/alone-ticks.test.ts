import { MemoryDisk } from '@flotilla/engine';
import { SimulatedWorld } from '@flotilla/runtime';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { answer, openCore } from './fixtures.ts';

/** One opening of a database. One that is not alone writes what an earlier release does. */
const opening = fc.record({
  isAlone: fc.boolean(),
  jumpMs: fc.integer({ min: -20_000, max: 5_000 }),
  pausesMs: fc.array(fc.integer({ min: 0, max: 400 }), { maxLength: 4 }),
  crashes: fc.boolean(),
});

test('the ticks of dead processes are those of the latest openings alone, and never those of any other opening', async () => {
  const property = fc.asyncProperty(fc.array(opening, { minLength: 2, maxLength: 8 }), async (openings) => {
    const world = new SimulatedWorld(1);
    const runtime = world.createRuntime('scheduler');
    const disk = new MemoryDisk();
    const mayLive: number[] = [];
    let dead: number[] = [];
    let isInterrupted = false;
    for (const { crashes, isAlone, jumpMs, pausesMs } of openings) {
      runtime.clock.jumpWall(jumpMs);
      const { core, engine } = await openCore(runtime, disk);
      const span = isAlone ? core.timestamps.serveAlone() : undefined;
      const own: number[] = [];
      for (const pauseMs of pausesMs) {
        await world.advance(pauseMs);
        own.push((await answer(world, core.timestamps.allocate())).physical);
      }
      if (span !== undefined) {
        const isDead = (tick: number) => tick >= span.from && tick < span.until;
        expect([...mayLive, ...own].filter(isDead)).toEqual([]);
        expect(dead.filter(isDead)).toEqual(dead);
      }
      if (!isAlone) mayLive.push(...own);
      else if (own.length > 0) dead = isInterrupted ? own : [...dead, ...own];
      if (own.length > 0) isInterrupted = !isAlone;
      if (crashes) disk.crash();
      else
        await answer(
          world,
          core.close().then(() => engine.close()),
        );
    }
  });
  await fc.assert(property, { seed: 86, numRuns: 30 });
});
