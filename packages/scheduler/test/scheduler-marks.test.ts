import { MemoryEngine } from '@flotilla/engine';
import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { SchedulerCore } from '../src/scheduler-core.ts';
import { answer } from './fixtures.ts';

const dayMs = 86_400_000;

function setUp() {
  const world = new SimulatedWorld(1);
  const runtime = world.createRuntime('scheduler');
  const open = (engine: MemoryEngine, recordedMarks?: Uint8Array) =>
    answer(world, SchedulerCore.open({ engine, runtime, recordedMarks, looksAfterRegions: false }));
  const now = async (core: SchedulerCore) => (await answer(world, core.timestamps.allocate())).physical;
  return { now, open, world };
}

test('an older copy of the database goes on behind the timestamps and the ids of the original', async () => {
  const { now, open, world } = setUp();
  const [engine, copy] = [new MemoryEngine(), new MemoryEngine()];
  const core = await open(engine);
  const startMs = await now(core);
  const batch = copy.batch();
  for (const { key, value } of await engine.scan({ start: new Uint8Array(0) })) batch.put(key, value);
  await copy.write(batch, { sync: true });
  await answer(world, core.timestamps.raise(startMs + dayMs));
  const [lastMs, lastId] = [await now(core), await core.ids.allocate()];

  const older = await open(copy, core.marks);
  expect(await now(older)).toBeGreaterThan(lastMs);
  expect(await older.ids.allocate()).toBeGreaterThan(lastId);
});

test('a close that gives its reservation back does not make the database look older', async () => {
  const { now, open, world } = setUp();
  const engine = new MemoryEngine();
  const core = await open(engine);
  const lastMs = await now(core);
  const { marks } = core;
  await answer(world, core.close());
  expect((await now(await open(engine, marks))) - lastMs).toBeLessThan(100);
});
