import { metapb } from '@flotilla/protocol';
import { describe, expect, it } from 'vitest';
import { drawBalancingPlan } from '../src/balancing/balancing-plan.ts';
import { type BalancingOptions, simulateBalancing } from '../src/balancing/balancing-simulation.ts';
import { judgePlacement } from '../src/balancing/placement-watch.ts';

const { Voter, Learner, IncomingVoter, DemotingVoter } = metapb.PeerRole;

describe('real stores under the real scheduler', () => {
  it('split, merge, move and repair regions', async () => {
    const work = new Set<string>();
    for (const seed of [1, 2, 3]) {
      const { failure, splits, finishedOperators } = await simulateBalancing(drawBalancingPlan(seed));
      expect(failure).toBeUndefined();
      expect(splits).toBeGreaterThan(0);
      for (const { kind, steps } of finishedOperators) work.add(`${kind} ${steps.at(-1)?.type}`);
    }
    const wanted = ['merge mergeRegion', 'balance removePeer', 'balance transferLeader', 'replica removePeer'];
    expect([...work]).toEqual(expect.arrayContaining(wanted));
    expect([...work]).toContainEqual(expect.stringMatching(/^hot-region /));
  });

  it('have one history for one seed', async () => {
    const play = () => simulateBalancing(drawBalancingPlan(4), { keepsHistory: true });
    expect(await play()).toEqual(await play());
  });
});

describe('the checks of the profile balancing', () => {
  async function failureAfter(sabotage: NonNullable<BalancingOptions['sabotage']>): Promise<string | undefined> {
    const plan = { ...drawBalancingPlan(1), stores: 3, busyMs: 25_000, meanPauseMs: 1_000, clients: 1 };
    return (await simulateBalancing(plan, { sabotage })).failure?.message;
  }

  it('notice a lost write', async () => {
    const failure = await failureAfter(async (cluster) => {
      await cluster.sleep(600_000);
      const thief = cluster.createClient('thief');
      for (const { key } of await thief.scan()) await thief.delete(key);
    });
    expect(failure).toMatch(/an acknowledged write is lost/);
  });

  it('notice a scheduler that takes voters away', async () => {
    expect(await failureAfter((_, { core }) => core.control.changeSettings({ maxReplicas: 2 }))).toMatch(/^voters:/);
  });

  it('notice a scheduler that never rests', async () => {
    const failure = await failureAfter((_, { core }) => core.control.addScheduler({ type: 'shuffle-leader' }));
    expect(failure).toMatch(/^rest:.*operator/);
  });

  it('notice two peers on a store, and voters of which no majority has a replica', () => {
    const judge = (stores: number[], holders: number[], roles: metapb.PeerRole[] = []) => {
      const peers = stores.map((storeId, at) => ({ id: 10 + at, storeId, role: roles[at] ?? Voter }));
      return judgePlacement(metapb.Region.create({ id: 1, peers }), (storeId) => holders.includes(storeId));
    };
    expect(judge([1, 2, 3], [1, 2])).toBeUndefined();
    expect(judge([1, 2, 2], [1, 2])).toMatch(/^two-peers:/);
    expect(judge([1, 2, 3, 4], [1, 2], [Learner])).toMatch(/^quorum:/);
    expect(judge([1, 2, 3, 4], [1, 3], [DemotingVoter, IncomingVoter])).toMatch(/^quorum:/);
  });
});
