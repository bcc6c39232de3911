import { EngineError } from '@flotilla/engine';
import { errorOf, headerOf, putCommand, TestCluster } from '@flotilla/test-harness';
import { expect, test, vi } from 'vitest';

test('a put is not acknowledged if the engine refuses its writes at once', async () => {
  const cluster = await TestCluster.start(1);
  const node = cluster.nodes[0]!;
  await cluster.put('k', 'v');
  vi.spyOn(node.kvEngine, 'write').mockRejectedValue(new EngineError('engineFailed', 'an earlier write failed'));
  const result = await cluster.execute(node, putCommand(headerOf(cluster.regionOn(node)), 'k', 'w'));
  expect(errorOf(result)?.outcomeUnknown).toBeDefined();
});
