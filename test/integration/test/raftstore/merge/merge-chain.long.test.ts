import { headerOf, mergeCommand, TestCluster } from '@flotilla/test-harness';
import { expect, it } from 'vitest';
import { awaitRegions, getKey, leaderOfKey, putKey, splitAt } from '../split-cluster.ts';

const keys = ['a', 'm', 'z'];

it.each([
  { first: ['m', 'z'], second: ['a', 'm'] },
  { first: ['a', 'm'], second: ['m', 'z'] },
  { first: ['a', 'm'], second: ['m', 'a'] },
])('all keys are served after overlapping merges of $first and $second', async ({ first, second }) => {
  for (let delayMs = 0; delayMs < 16; delayMs += 1) {
    await using cluster = await TestCluster.start(3, { seed: delayMs + 1 });
    for (const bound of ['g', 's']) await splitAt(cluster, bound);
    await awaitRegions(cluster, 3);
    for (const key of keys) await putKey(cluster, key, '1');
    for (const pair of [first, second]) {
      const [source, target] = pair.map((key) => leaderOfKey(cluster, key));
      if (source && target) void source.node.store!.execute(mergeCommand(headerOf(source.region), target.region));
      await cluster.world.advance(delayMs);
    }
    await cluster.sleep(1_000);
    for (const key of keys) expect(await getKey(cluster, key)).toBe('1');
  }
});
