import { MemoryDisk } from '@flotilla/engine';
import { metapb, schedulerpb } from '@flotilla/protocol';
import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { checkRegion, type SchedulerCore } from '../src/index.ts';
import { openCore, peer, region, report, store } from './fixtures.ts';

const { AddToRoster, MarkInRoster, PromoteInRoster, RemoveFromRoster, UpdateInRoster } = schedulerpb.RosterChange;
const { LearnerNotReady, NoRosterRefusal, PeerUrlTaken, TooFewStarted, TooManyLearners, Unhealthy } =
  schedulerpb.RosterRefusal;

const member = (id: number): metapb.Store => ({
  ...store(id),
  etcdMember: { name: `m${id}`, clientUrls: [], holdsAllData: true },
});
const voter = (id: number) => peer(100 + id, id);
const learner = (id: number) => ({ ...voter(id), role: metapb.PeerRole.Learner });

/** A cluster whose stores each have a voter of the only region, which store 1 leads. */
async function clusterOf(ids: readonly number[], storeOf = member) {
  const [disk, world] = [new MemoryDisk(), new SimulatedWorld(1)];
  const runtime = world.createRuntime('scheduler');
  // A node that registers at the address of another store is the only process there, and serves no store yet.
  const { core, engine } = await openCore(runtime, disk, async () => 0);
  await core.bootstrap(storeOf(1), region());
  await core.control.changeSettings({ maxReplicas: Math.min(3, ids.length) });
  let confVer = 1;
  const cluster = {
    core,
    world,
    async start(started: metapb.Store) {
      await core.putStore(started);
      core.storeHeartbeat(schedulerpb.StoreStats.create({ storeId: started.id }));
    },
    report(peers: readonly metapb.Peer[], pendingPeers: readonly metapb.Peer[] = [], unheardPeerIds: number[] = []) {
      confVer += 10;
      core.regionHeartbeat({ ...report(region({ peers, confVer })), pendingPeers, unheardPeerIds });
      core.cancelOperators(100);
    },
    steps: () => checkRegion(core.getRegionById(100)!, core.placement.view())?.steps,
    async restart(): Promise<SchedulerCore> {
      await core.close();
      await engine.close();
      return (await openCore(runtime, disk)).core;
    },
    async add(memberId: number, more = {}) {
      const peerUrls = [`http://${store(memberId).address}`];
      return (await core.roster({ change: AddToRoster, memberId, peerUrls, ...more })).refusal;
    },
    async remove(memberId: number, silentIds: readonly number[] = []) {
      return (await core.roster({ change: RemoveFromRoster, memberId, silentIds })).refusal;
    },
    listed: async () => (await core.roster({})).members.map(({ id }) => id),
    replicas: () => core.control.settings.maxReplicas,
  };
  for (const id of ids) await cluster.start(storeOf(id));
  cluster.report(ids.map(voter));
  return cluster;
}

test('an added member raises the number of replicas, and its node gets its id, also after a restart', async () => {
  const cluster = await clusterOf([1, 2, 3]);
  expect([await cluster.add(4000), await cluster.add(4000)]).toEqual([NoRosterRefusal, NoRosterRefusal]);
  await cluster.core.roster({ change: UpdateInRoster, memberId: 4000, peerUrls: ['https://four:2380'] });
  const core = await cluster.restart();
  expect(core.control.settings.maxReplicas).toBe(4);
  expect(await core.allocateId(store(4000).address)).not.toBe(4000);
  expect(await core.allocateId('four:2380')).toBe(4000);
  await core.putStore({ ...member(4000), address: 'four:2380' });
  expect(await core.allocateId('four:2380')).not.toBe(4000);
  expect((await core.roster({})).members.map(({ votes }) => votes)).toEqual([true, true, true, false]);
});

test('additions are refused as etcd refuses them, and a member that has not started can be removed', async () => {
  const cluster = await clusterOf([1]);
  expect(await cluster.add(2, { peerUrls: [`https://${store(1).address}`] })).toBe(PeerUrlTaken);
  expect([await cluster.add(2), await cluster.add(3)]).toEqual([NoRosterRefusal, TooFewStarted]);
  expect([await cluster.remove(1), await cluster.remove(2)]).toEqual([TooFewStarted, NoRosterRefusal]);
  expect([await cluster.listed(), cluster.replicas()]).toEqual([[1], 1]);
  const asLearner = { isLearner: true };
  expect([await cluster.add(2, asLearner), await cluster.add(3, asLearner)]).toEqual([
    NoRosterRefusal,
    TooManyLearners,
  ]);
  expect(await (await clusterOf([1, 2, 3])).add(4, { silentIds: [3] })).toBe(Unhealthy);
});

test('a dead member of three leaves without a successor, and is listed until it has no vote', async () => {
  const cluster = await clusterOf([1, 2, 3]);
  expect(await cluster.remove(2, [3])).toBe(Unhealthy);
  expect(await cluster.remove(3)).toBe(NoRosterRefusal);
  expect([await cluster.listed(), cluster.replicas()]).toEqual([[1, 2, 3], 2]);
  expect(cluster.steps()).toMatchObject([{ type: 'removePeer', peer: { storeId: 3 } }]);
  cluster.report([voter(1), voter(2)]);
  await cluster.remove(3);
  expect(await cluster.listed()).toEqual([1, 2]);
  expect(await cluster.add(4, { peerUrls: [`http://${store(3).address}`] })).toBe(NoRosterRefusal);
});

test('a removal does not wait for a member that has not started, and counts none without the data', async () => {
  const cluster = await clusterOf([1, 2, 3]);
  await cluster.add(4);
  expect(await cluster.remove(3)).toBe(NoRosterRefusal);
  expect(cluster.steps()).toMatchObject([{ type: 'removePeer', peer: { storeId: 3 } }]);
  await cluster.start(member(4));
  expect(await cluster.remove(2)).toBe(Unhealthy);
});

test('a leaving leader that has no heir yet costs no other member its replica', async () => {
  const cluster = await clusterOf([1, 2]);
  cluster.report([voter(2), voter(1)], [voter(1)]);
  await cluster.remove(2);
  expect(cluster.steps()).toBeUndefined();
});

test('a learner gets the data, and a vote only once it has caught up and is promoted', async () => {
  const cluster = await clusterOf([1]);
  const promote = async (silentIds: number[] = []) =>
    (await cluster.core.roster({ change: PromoteInRoster, memberId: 2, silentIds })).refusal;
  await cluster.add(2, { isLearner: true });
  expect(await promote()).toBe(LearnerNotReady);
  await cluster.start(member(2));
  expect(cluster.steps()).toMatchObject([{ type: 'addLearner', peer: { storeId: 2 } }]);
  cluster.report([voter(1), learner(2)], [learner(2)]);
  expect(await promote()).toBe(LearnerNotReady);
  cluster.report([voter(1), learner(2)]);
  expect([cluster.steps(), cluster.replicas(), await promote([2])]).toEqual([undefined, 1, LearnerNotReady]);
  await expect(cluster.core.retireStore(1)).rejects.toMatchObject({ code: 'impossible' });
  expect([await promote(), cluster.replicas()]).toEqual([NoRosterRefusal, 2]);
  expect(cluster.steps()).toMatchObject([{ type: 'promoteLearner', peer: { storeId: 2 } }]);
});

test('a learner that a new leader has not heard from is judged as before, and votes only once it has answered', async () => {
  const cluster = await clusterOf([1]);
  const promote = async () => (await cluster.core.roster({ change: PromoteInRoster, memberId: 2 })).refusal;
  const reportUnheard = () => cluster.report([voter(1), learner(2)], [learner(2)], [learner(2).id]);
  await cluster.add(2, { isLearner: true });
  await cluster.start(member(2));
  for (const _ of ['newly added', 'lagging before']) {
    reportUnheard();
    expect(await promote()).toBe(LearnerNotReady);
  }
  cluster.report([voter(1), learner(2)]);
  reportUnheard();
  expect([await promote(), cluster.steps()]).toEqual([NoRosterRefusal, undefined]);
  cluster.report([voter(1), learner(2)]);
  expect(cluster.steps()).toMatchObject([{ type: 'promoteLearner' }]);
});

test('a new leader of the scheduler, which has no reports yet, takes a learner to have its data', async () => {
  const cluster = await clusterOf([1]);
  await cluster.add(2, { isLearner: true });
  await cluster.start(member(2));
  cluster.report([voter(1), learner(2)]);
  const core = await cluster.restart();
  expect((await core.roster({ change: PromoteInRoster, memberId: 2 })).refusal).toBe(NoRosterRefusal);
});

test('a member that was added as a learner cannot take a region from its sole voter', async () => {
  const cluster = await clusterOf([1]);
  await cluster.add(2, { isLearner: true });
  for (const id of [2, 3]) await cluster.start(member(id));
  await cluster.world.advance(500);
  for (const storeId of [1, 2]) cluster.core.storeHeartbeat(schedulerpb.StoreStats.create({ storeId }));
  cluster.report([voter(1), learner(2)]);
  await expect(cluster.core.retireStore(1)).rejects.toThrow('no other store that answers could take region 100');
});

test('a learner does not take the place of a voter that joins beside it', async () => {
  const cluster = await clusterOf([1]);
  await cluster.add(2, { isLearner: true });
  for (const id of [2, 3]) await cluster.start(member(id));
  cluster.report([voter(1), learner(2)]);
  expect(cluster.steps()).toMatchObject([{ peer: { storeId: 3 } }, { type: 'promoteLearner' }]);
});

test('a node that has lost its disk gets the data at once, and its former store leaves when it is down', async () => {
  const cluster = await clusterOf([1, 2, 3]);
  await cluster.start({ ...member(4), address: store(3).address });
  expect(cluster.steps()).toMatchObject([{ peer: { storeId: 4 } }, { type: 'promoteLearner' }]);
  for (let elapsedMs = 0; elapsedMs <= 10_000; elapsedMs += 100) {
    for (const storeId of [1, 2, 4]) cluster.core.storeHeartbeat(schedulerpb.StoreStats.create({ storeId }));
    await cluster.world.advance(100);
  }
  expect([cluster.core.getStore(3)?.store.state, cluster.replicas()]).toEqual([metapb.StoreState.Offline, 3]);
});

test('other clusters keep their number of replicas, until all their stores run as members of etcd', async () => {
  const cluster = await clusterOf([1, 2, 3], store);
  expect([await cluster.remove(3), await cluster.add(4)]).toEqual([TooFewStarted, NoRosterRefusal]);
  await cluster.start(member(4));
  for (const memberId of [1, 2, 3]) {
    expect(cluster.replicas()).toBe(3);
    await cluster.core.roster({ change: MarkInRoster, memberId });
  }
  expect(cluster.replicas()).toBe(4);
});
