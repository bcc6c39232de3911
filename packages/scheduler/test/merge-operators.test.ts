import { schedulerpb } from '@flotilla/protocol';
import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { checkMerge } from '../src/checker/merge-checker.ts';
import { keptNotes } from '../src/checker/notes.ts';
import { openCore, peer, region, report, store } from './fixtures.ts';

test('small regions merge where every store can, unless their keys stay apart', async () => {
  const { core } = await openCore(new SimulatedWorld(1).createRuntime('scheduler'));
  await core.bootstrap(store(1), undefined);
  await core.control.changeSettings({ splitMergeIntervalSec: 0, mergeScheduleLimit: 0, maxReplicas: 1 });
  const reportBoth = (neverMerges: boolean, canMerge: boolean): void => {
    core.storeHeartbeat(schedulerpb.StoreStats.create({ storeId: 1, canMerge }));
    const small = { approximateSize: 1000, approximateKeys: 10 };
    core.regionHeartbeat({ ...report(region({ id: 100, end: 'm', peers: [peer(101, 1)] })), ...small });
    const right = region({ id: 200, start: 'm', peers: [peer(201, 1)] });
    core.regionHeartbeat({ ...report(right), ...small, neverMerges });
  };
  const consider = (): readonly string[] => {
    const notes = keptNotes();
    const plan = checkMerge(core.getRegionById(100)!, core.placement.view(), notes.add);
    return plan === undefined ? notes.lines : [`merges into ${plan.companion?.regionId}`];
  };
  reportBoth(false, false);
  expect(consider()).toEqual([expect.stringContaining('store 1, which cannot merge regions yet')]);
  reportBoth(true, true);
  expect(consider()).toEqual([expect.stringContaining('region 200, has keys that stay in a region of their own')]);
  reportBoth(false, true);
  expect(consider()).toEqual(['merges into 200']);
});

test('the operators of a merge end when the first news of it is a split of the merged region', async () => {
  const { core } = await openCore(new SimulatedWorld(1).createRuntime('scheduler'));
  await core.bootstrap(store(1), undefined);
  await core.control.changeSettings({ splitMergeIntervalSec: 0, mergeScheduleLimit: 0, maxReplicas: 1 });
  core.storeHeartbeat(schedulerpb.StoreStats.create({ storeId: 1, canMerge: true }));
  const small = { approximateSize: 1000, approximateKeys: 10 };
  core.regionHeartbeat({ ...report(region({ id: 100, end: 'm', peers: [peer(101, 1)] })), ...small });
  core.regionHeartbeat({ ...report(region({ id: 200, start: 'm', peers: [peer(201, 1)] })), ...small });
  const { operators } = core.placement;
  operators.submit(checkMerge(core.getRegionById(100)!, core.placement.view(), () => {})!, () => 7);
  expect(operators.unended()).toHaveLength(2);
  core.reportSplit([
    region({ id: 200, end: 'f', version: 4, peers: [peer(201, 1)] }),
    region({ id: 300, start: 'f', version: 4, peers: [peer(301, 1)] }),
  ]);
  expect(core.getRegionById(100)).toBeUndefined();
  expect(operators.unended()).toEqual([]);
});
