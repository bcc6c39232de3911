import { TestCluster } from '@flotilla/test-harness';
import { expect, test } from 'vitest';
import { addLearner, change, changeTogether } from './members.ts';

const seeds = Array.from({ length: 10 }, (_, at) => at + 1);

test.each([1, 2])(
  'two of three voters go on when the leader hands over just after it has promoted %d',
  async (count) => {
    for (const seed of seeds) {
      await using cluster = await TestCluster.start(3 - count, { seed, syncMs: { min: 1, max: 30 } });
      const learners = [];
      while (learners.length < count) learners.push(await addLearner(cluster, await cluster.addNode()));
      const promotions = learners.map((peer) => ['voter', peer] as const);
      await (count === 1 ? change(cluster, ...promotions[0]!) : changeTogether(cluster, promotions));
      const leader = await cluster.awaitLeader();
      await cluster.run(leader.store!.transferLeadershipAway(new AbortController().signal));
      await cluster.stop(leader);
      await cluster.put('k', 'v');
      expect(await cluster.get('k')).toBe('v');
    }
  },
);
