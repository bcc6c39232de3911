import { SimulatedWorld } from '@flotilla/runtime';
import { Registry } from 'prom-client';
import { expect, test } from 'vitest';
import { registerSizeMetrics } from '../src/metrics/size-metrics.ts';

test('the largest collections have series of their own, and the others are added up', async () => {
  const queues = Array.from({ length: 3_000 }, (_, at) => ({ collection: `queue:${at}`, indexId: '', bytes: 10 }));
  const large = ['', '7', '9'].map((indexId) => ({ collection: 'a"\nb', indexId, bytes: 100 }));
  const registry = new Registry();
  registerSizeMetrics(
    registry,
    { ofStore: async () => [...queues, ...large] },
    new SimulatedWorld(1).createRuntime('node'),
  );
  const series = (await registry.metrics()).match(/(?<=^flotilla_collection_stored_bytes).*/gm);
  expect(series).toHaveLength(52);
  expect(series).toContain('{collection="a\\"\\nb",kind="index"} 200');
  expect(series).toContain('{collection="",kind="queue"} 29510');
});
