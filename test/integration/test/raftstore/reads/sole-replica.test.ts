import { getCommand, headerOf, TestCluster } from '@flotilla/test-harness';
import { expect, test } from 'vitest';

test.each([
  [0, 0],
  [2, 2],
  [8, 5],
])('with bursts of %i, %i of five reads wait for a turn and need no round', async (soleReadsPerBurst, direct) => {
  const cluster = await TestCluster.start(1, { config: { soleReadsPerBurst, soleReadBurstMs: 1 } });
  await cluster.put('k', 'v');
  await cluster.world.advance(10);
  const node = cluster.nodes[0]!;
  const store = node.store!;
  const before = store.metrics().soleReplicaReads ?? 0;
  const command = getCommand(headerOf(cluster.regionOn(node)), 'k');
  const results = await cluster.run(Promise.all(Array.from({ length: 5 }, () => store.execute(command))));
  const values = results.map(({ response }) => Buffer.from(response.responses[0]?.get?.value ?? []).toString());
  expect(values).toEqual(['v', 'v', 'v', 'v', 'v']);
  expect((store.metrics().soleReplicaReads ?? 0) - before).toBe(direct);
  await cluster.close();
});
