import { MemoryDisk } from '@flotilla/engine';
import { metapb, schedulerpb } from '@flotilla/protocol';
import { SimulatedWorld } from '@flotilla/runtime';
import { describeStep } from '@flotilla/scheduler-client';
import { expect, test } from 'vitest';
import { checkMerge } from '../src/checker/merge-checker.ts';
import { checkReplicas } from '../src/checker/replica-checker.ts';
import { planMoves, withPeerIds } from '../src/operator/operator-plan.ts';
import { requestFor } from '../src/operator/running-operator.ts';
import type { SchedulerCore } from '../src/scheduler-core.ts';
import { answer, openCore, peer, type RegionShape, region, report, store } from './fixtures.ts';

const motive = { source: 'test', reason: '' };

/** A scheduler with a store for each text, which is its labels, or after an `@` the machine of a store without labels. */
async function clusterOf(...stores: readonly string[]) {
  const world = new SimulatedWorld(1);
  const disk = new MemoryDisk();
  const { core, engine } = await openCore(world.createRuntime('scheduler'), disk);
  await core.bootstrap(store(1), undefined);
  for (const [position, text] of stores.entries()) {
    const id = position + 1;
    const [labels, machine = '127.0.0.1'] = text.split('@');
    await core.putStore(metapb.Store.create({ id, address: `${machine}:${id}`, labels: labels || undefined }));
    core.storeHeartbeat(schedulerpb.StoreStats.create({ storeId: id, canMerge: true }));
  }
  return { core, disk, engine, world };
}

function regionOn(storeIds: readonly number[], shape: RegionShape = {}) {
  const peers = storeIds.map((storeId) => peer((shape.id ?? 100) + storeId, storeId));
  const reported = region({ ...shape, peers });
  return {
    ...report(reported),
    neverMerges: false,
    region: reported,
    leader: peers[0],
    approximateSize: 1,
    approximateKeys: 1,
  };
}

const onHosts = (names: string): string[] => [...names].map((name) => `host=${name}`);
const levelsOf = (core: SchedulerCore): string => core.placement.view().settings.locationLabels.join();

/** The store to which the replica checker moves a replica of a region, if any. */
function relocation(core: SchedulerCore, ...storeIds: readonly number[]): number | undefined {
  const [step] = checkReplicas(regionOn(storeIds), core.placement.view(), () => {})?.steps ?? [];
  return step?.type === 'addLearner' ? step.peer.storeId : undefined;
}

test.each([
  ['one machine', onHosts('aaaa'), ''],
  ['two machines', onHosts('aaab'), ''],
  ['a node on each machine', onHosts('abcd'), ''],
  ['three machines', onHosts('aabc'), 'host'],
  ['one name in both letter cases', onHosts('aAbb'), ''],
  ['two zones', ['zone=x,host=a', 'zone=x,host=b', 'zone=y,host=c'], ''],
  ['three zones', ['zone=x,host=a', 'zone=x,host=a', 'zone=y,host=b', 'zone=z,host=c'], 'zone,host'],
])('without a setting, the levels of %s', async (_name, stores, levels) => {
  expect(levelsOf((await clusterOf(...stores)).core)).toBe(levels);
});

test('hosts come below the levels that are set, and the setting itself stays as it was set', async () => {
  const { core } = await clusterOf(...onHosts('aabc'));
  await core.control.changeSettings({ locationLabels: ['rack'] });
  expect([levelsOf(core), core.control.settings.locationLabels]).toEqual(['rack,host', ['rack']]);
});

test('a replica leaves a host that has two, but not on two machines unless that is set', async () => {
  expect(relocation((await clusterOf(...onHosts('aabc'))).core, 3, 1, 2)).toBe(4);
  const { core } = await clusterOf(...onHosts('aaab'));
  expect(relocation(core, 1, 2, 3)).toBeUndefined();
  await core.control.changeSettings({ locationLabels: ['host'] });
  expect(relocation(core, 1, 2, 3)).toBe(4);
});

test('stores without labels keep their replicas during an upgrade, and count by their addresses', async () => {
  const { core } = await clusterOf('@m1', '@m2', '@m3', 'host=a@m1', 'host=d@m4', 'host=e@m5', 'host=f@m6');
  expect(relocation(core, 1, 2, 3)).toBeUndefined();
  expect(relocation(core, 2, 1, 4)).toBe(3);
  expect(levelsOf((await clusterOf('', '', 'host=a', 'host=a')).core)).toBe('');
});

test('a store without a zone keeps its replicas', async () => {
  const { core } = await clusterOf('host=a', ...[...'xxyz'].map((zone, at) => `zone=${zone},host=h${at}`));
  expect(relocation(core, 1, 2, 4)).toBeUndefined();
});

test("a label that is set by the store's id wins until it is taken back", async () => {
  const { core } = await clusterOf('zone=x,host=a');
  const labels = () => Object.fromEntries(core.placement.view().stores.get(1)!.labels);
  await core.control.changeStore(1, { labels: { Host: 'b', rack: '7' } });
  expect(labels()).toEqual({ zone: 'x', host: 'b', rack: '7' });
  await core.control.changeStore(1, { labels: { Host: '' } });
  expect(labels()).toEqual({ zone: 'x', host: 'a', rack: '7' });
});

test('labels that an earlier scheduler has dropped come back with a heartbeat, and are durable', async () => {
  const { core, disk, engine, world } = await clusterOf('');
  core.storeHeartbeat(schedulerpb.StoreStats.create({ storeId: 1, labels: 'host=a' }));
  await answer(world, core.close());
  await answer(world, engine.close());
  const reopened = await answer(world, openCore(world.createRuntime('next'), disk));
  expect(reopened.core.getStore(1)?.store.labels).toBe('host=a');
});

test('within a host the vote passes in one change, and a leader hands over first', async () => {
  const { core } = await clusterOf(...onHosts('abca'));
  const plan = planMoves(regionOn([1, 2, 3]), [{ from: 1, to: 4 }], motive, core.placement.view(), 4);
  expect(plan?.steps.map(describeStep)).toEqual([
    'add the learner peer 0 on store 4',
    'hand leadership to peer 102 on store 2',
    'change at once: add the voter peer 0 on store 4, add the learner peer 101 on store 1',
    'remove peer 101 on store 1',
    'hand leadership to peer 0 on store 4',
  ]);
});

test('the vote does not pass to a learner that has fallen behind', async () => {
  const { core } = await clusterOf(...onHosts('abca'));
  const { steps = [] } = planMoves(regionOn([2, 1, 3]), [{ from: 1, to: 4 }], motive, core.placement.view()) ?? {};
  const exchange = withPeerIds(steps, () => 104)[1]!;
  const context = { isStoreDown: () => false, mayLead: () => true };
  const reported = { ...regionOn([2, 1, 3]), leader: peer(102, 2) };
  expect(requestFor(exchange, reported, context).changePeerV2?.changes[0]?.peer?.id).toBe(104);
  expect(requestFor(exchange, { ...reported, pendingPeers: [peer(104, 4)] }, context)).toEqual({});
});

test('before a merge, each replica moves within its host', async () => {
  const { core } = await clusterOf(...onHosts('abcabc'));
  await core.control.changeSettings({ splitMergeIntervalSec: 0 });
  const small = regionOn([1, 2, 3], { end: 'm' });
  core.placement.regions.replace(small);
  core.placement.regions.replace(regionOn([6, 4, 5], { id: 200, start: 'm' }));
  const { steps = [] } = checkMerge(small, core.placement.view(), () => {}) ?? {};
  const exchanges = steps.flatMap((step) =>
    step.type === 'changePeers' ? [step.known?.map(({ storeId }) => storeId)] : [],
  );
  expect(exchanges).toEqual([
    [5, 2],
    [6, 3],
    [4, 1],
  ]);
});
