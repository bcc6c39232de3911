import { isSchedulerError } from '@flotilla/scheduler-client';
import type { TestNode } from '@flotilla/test-harness';
import { ViolationError } from '../violation-error.ts';
import type { Setback, Stage } from './stage.ts';

/** The scheduler knows that coordination's region cannot be split. Only a leader knows that an empty region has no middle. */
export const impossibleSplits: Setback = {
  description: 'splits that cannot work are ordered, and then a store is removed',
  async play(stage) {
    const { cluster, scheduler } = stage;
    const middle = { type: 'splitRegion', keys: [] } as const;
    const refusal = await stage.order('m', middle).catch((error: unknown) => error);
    if (!isSchedulerError(refusal, 'impossible'))
      throw new ViolationError("a split of coordination's region is accepted");
    await expectRefusal(stage, await stage.order('x', middle), 'has no middle', 2_000);
    const leaving = stage.nodesAt('m').at(-1) as TestNode;
    await stage.addSpare();
    await cluster.run(scheduler.core.removeStore(leaving.storeId));
    await stage.expect('the store is emptied', () => leaving.store?.status().length === 0);
    cluster.lose(leaving);
  },
};

/** The scheduler has not heard yet that a voter is down, and the leader refuses for as long as it is. */
export const removalWithoutMajority: Setback = {
  description: 'a replica is to be removed while the region cannot do without it',
  async play(stage) {
    const { cluster } = stage;
    const [, follower, down] = stage.nodesAt('m') as [TestNode, TestNode, TestNode];
    cluster.crash(down);
    await cluster.sleep(2_000);
    const removal = await stage.order('m', { type: 'removePeer', peer: { storeId: follower.storeId } });
    // Refusals have to last for 20 s. The order, the first refusal and the last one may each wait 10 s for a heartbeat.
    await expectRefusal(stage, removal, 'too few voters', 20_000 + 3 * 10_000);
    await cluster.restart(down);
  },
};

async function expectRefusal(stage: Stage, operatorId: number, words: string, withinMs: number): Promise<void> {
  const { createdAtMs, endedAtMs = 0, reason } = await stage.endOf(operatorId);
  if (reason.includes(words) && endedAtMs - createdAtMs <= withinMs) return;
  throw new ViolationError(`a refused order ends after ${Math.round(endedAtMs - createdAtMs)} ms with "${reason}"`);
}
