import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { keepHeapSmall } from '../src/heap-keeper.ts';

/** The most megabytes of a heap with 50 MB alive, over some seconds in which V8 collects only when it is asked. */
async function highestMb(garbageMbPerSecond: number, cores: number, seconds = 600) {
  const world = new SimulatedWorld(1);
  const runtime = world.createRuntime('node');
  const result = { mb: 0, collections: 0 };
  let collectedAtMs = 0;
  const oldBytes = () => 50e6 + (world.nowMs - collectedAtMs) * garbageMbPerSecond * 1_000;
  const collect = async () => {
    await runtime.timers.sleep(500);
    result.mb = Math.max(result.mb, oldBytes() / 1e6);
    result.collections += 1;
    collectedAtMs = world.nowMs;
  };
  const keeper = keepHeapSmall({ oldBytes, collect, cpuMs: () => world.nowMs * cores }, runtime);
  await world.advance(1_000 * seconds);
  keeper.cancel();
  return result;
}

test('a light load keeps the heap close to what is alive', async () => {
  const { collections, mb } = await highestMb(0.3, 0.2);
  expect(collections).toBeGreaterThan(10);
  expect(mb).toBeLessThan(65);
});

test('a short burst has collections too', async () => {
  const { collections, mb } = await highestMb(9, 1.2, 20);
  expect(collections).toBeGreaterThan(2);
  expect(mb).toBeLessThan(120);
});

test('an idle node asks for no collection, and a busy one only at first', async () => {
  expect((await highestMb(0, 0.02)).collections).toBe(0);
  expect((await highestMb(5, 0.9)).collections).toBe((await highestMb(5, 0.9, 35)).collections);
});
