import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { keepHeapSmall } from '../src/heap-keeper.ts';

/** The most megabytes of a heap with 50 MB alive, over ten minutes in which V8 collects only when it is asked. */
async function highestMb(garbageMbPerSecond: number, cores: number): Promise<{ mb: number; collections: number }> {
  const world = new SimulatedWorld(1);
  const runtime = world.createRuntime('node');
  const result = { mb: 0, collections: 0 };
  let collectedAtMs = 0;
  const oldBytes = () => 50e6 + (world.nowMs - collectedAtMs) * garbageMbPerSecond * 1_000;
  const collect = async () => {
    await runtime.timers.sleep(15_000);
    result.mb = Math.max(result.mb, oldBytes() / 1e6);
    result.collections += 1;
    collectedAtMs = world.nowMs;
  };
  const keeper = keepHeapSmall({ oldBytes, collect, cpuMs: () => world.nowMs * cores }, runtime);
  await world.advance(600_000);
  keeper.cancel();
  return result;
}

test('a light load keeps the heap close to what is alive', async () => {
  const { collections, mb } = await highestMb(0.3, 0.2);
  expect(collections).toBeGreaterThan(10);
  expect(mb).toBeLessThan(65);
});

test('an idle node and a busy one ask for no collection', async () => {
  expect((await highestMb(0, 0.02)).collections).toBe(0);
  expect((await highestMb(5, 0.9)).collections).toBe(0);
});
