import { schedulerpb } from '@flotilla/protocol';
import { SimulatedWorld } from '@flotilla/runtime';
import { versionFieldsOf } from '@flotilla/scheduler-client';
import { expect, test } from 'vitest';
import { checkMerge, planBusyMerge } from '../src/checker/merge-checker.ts';
import { openCore, peer, region, report, store } from './fixtures.ts';

const mib = 2 ** 20;
const growing = { regionMaxBytes: 144 * mib, grownRegionBytes: 4096 * mib };
const fixed = { ...growing, grownRegionBytes: 0 };

// Store 1 lets regions grow. `other` is the heartbeat of store 2, and `sizes` are those of two neighbours in MiB.
test.each([
  { name: 'large regions', other: growing, sizes: [600, 900], grows: true, merges: true, undoes: true },
  { name: 'regions near the limit', other: growing, sizes: [1500, 1500], grows: true },
  { name: 'a neighbour of unknown size', other: growing, sizes: [10, 0], grows: true },
  { name: "an operator's limit", other: growing, settings: { maxMergeTargetMiB: 50 }, sizes: [96, 96], grows: true },
  { name: 'small regions of a fixed size', other: fixed, sizes: [10, 96], merges: true, undoes: true },
  { name: 'regions that would be cut again', other: fixed, sizes: [10, 140] },
  { name: 'a silent store', sizes: [96, 96], grows: true },
])('splits, merges and the undoing of splits agree on $name', async (given) => {
  const { grows = false, merges = false, other, settings, sizes, undoes = false } = given;
  const { core } = await openCore(new SimulatedWorld(1).createRuntime('scheduler'));
  await core.bootstrap({ ...store(2), ...versionFieldsOf() }, undefined);
  await core.putStore({ ...store(1), ...versionFieldsOf() });
  await core.control.changeSettings({ splitMergeIntervalSec: 0, mergeScheduleLimit: 0, maxReplicas: 2, ...settings });
  core.storeHeartbeat(schedulerpb.StoreStats.create({ storeId: 1, canMerge: true, ...growing }));
  if (other) core.storeHeartbeat(schedulerpb.StoreStats.create({ storeId: 2, canMerge: true, ...other }));
  const [answer] = [
    { id: 100, end: 'm' },
    { id: 200, start: 'm' },
  ].map((range, at) => {
    const one = region({ ...range, peers: [peer(range.id + 1, 1), peer(range.id + 2, 2)] });
    return core.regionHeartbeat({ ...report(one), approximateSize: sizes[at]! * mib });
  });
  const [left, right, view] = [core.getRegionById(100)!, core.getRegionById(200)!, core.placement.view()];
  expect({
    grows: answer?.type === 'answered' && answer.response.mayGrow === true,
    merges: checkMerge(left, view, () => {}) !== undefined,
    undoes: planBusyMerge(left, right, '', view, () => {}) !== undefined,
  }).toEqual({ grows, merges, undoes });
});
