import { EngineError } from '@flotilla/engine';
import { errorOf, headerOf, putCommand, TestCluster } from '@flotilla/test-harness';
import { expect, test, vi } from 'vitest';

test.each([
  [1_000, 10, 1],
  [1_000, 1_000, 0],
  [0, 10, 0],
])('with a limit of %i, a put of %i bytes is urgent on %i of three stores', async (urgentEntryBytes, bytes, stores) => {
  const cluster = await TestCluster.start(3, { config: { urgentEntryBytes } });
  await cluster.put('k', 'v');
  const count = () => cluster.nodes.reduce((sum, { store }) => sum + store!.metrics().urgentEntries!, 0);
  const before = count();
  await cluster.put('k', 'w'.repeat(bytes));
  expect(await cluster.get('k')).toBe('w'.repeat(bytes));
  await cluster.world.advance(100);
  expect(count() - before).toBe(stores);
  await cluster.close();
});

test('an urgent entry is not acknowledged if the engine refuses its writes at once', async () => {
  const cluster = await TestCluster.start(1);
  const node = cluster.nodes[0]!;
  await cluster.put('k', 'v');
  vi.spyOn(node.kvEngine, 'write').mockRejectedValue(new EngineError('engineFailed', 'an earlier write failed'));
  const result = await cluster.execute(node, putCommand(headerOf(cluster.regionOn(node)), 'k', 'w'));
  expect(errorOf(result)?.outcomeUnknown).toBeDefined();
});
