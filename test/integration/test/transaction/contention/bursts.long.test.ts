import { TestCluster } from '@flotilla/test-harness';
import { expect, test } from 'vitest';
import { type Kind, kinds, slowCalls, timeoutMs } from './burst-kinds.ts';

test.for(Object.keys(kinds) as Kind[])('at ten times the load, a database keeps most of its rate: %s', async (kind) => {
  await using cluster = await TestCluster.start(1);
  const { call, callMs } = await slowCalls(cluster, kind);
  // By the end of the first timeout the oldest waiting calls have no time left, which is the hard part.
  const [fromMs, untilMs] = [cluster.world.nowMs + timeoutMs, cluster.world.nowMs + 2 * timeoutMs];
  let done = 0;
  const count = (outcome: string): void => {
    if (outcome === 'done' && cluster.world.nowMs >= fromMs) done += 1;
  };
  while (cluster.world.nowMs < untilMs) {
    for (let calls = 0; calls < 10; calls += 1) void call().then(count);
    await cluster.sleep(callMs);
  }
  expect(done).toBeGreaterThan((0.6 * timeoutMs) / callMs);
});
