import { metapb } from '@flotilla/protocol';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { ClusterVersionTracker, SchedulerError, versionFieldsOf } from '@flotilla/scheduler-client';
import { expect, test, vi } from 'vitest';
import { CallTime } from '../src/call-time.ts';
import { requireFeature } from '../src/required-feature.ts';

const runtime = createSystemRuntime({ logger: silentLogger });
const timeOf = (timeoutMs: number) => new CallTime({ config: { timeoutMs }, runtime });
const unfounded = new SchedulerError('notBootstrapped', 'the cluster is not bootstrapped');

test('a cluster that is being founded is waited for, but not beyond the timeout', async () => {
  const getAllStores = vi.fn(async () => [metapb.Store.create({ id: 1, hasCollections: true })]);
  const requireCollections = (time: CallTime) =>
    requireFeature(new ClusterVersionTracker({ getAllStores }, runtime), 'collections', time);
  getAllStores.mockRejectedValueOnce(unfounded).mockRejectedValueOnce(unfounded);
  await requireCollections(timeOf(200_000));
  expect(getAllStores).toHaveBeenCalledTimes(3);
  getAllStores.mockRejectedValue(unfounded);
  await expect(requireCollections(timeOf(1))).rejects.toMatchObject({ cause: unfounded });
});

test('a client that was refused a feature has it with its first call after the upgrade, and then asks no more', async () => {
  const getAllStores = vi.fn(async () => [metapb.Store.create({ id: 1, hasCollections: true })]);
  const tracker = new ClusterVersionTracker({ getAllStores }, runtime);
  await expect(requireFeature(tracker, 'indexes', timeOf(200_000))).rejects.toMatchObject({ code: 'unsupported' });
  expect(requireFeature(tracker, 'collections', timeOf(200_000))).toBeUndefined();
  getAllStores.mockResolvedValue([metapb.Store.create({ id: 1, ...versionFieldsOf() })]);
  await requireFeature(tracker, 'indexes', timeOf(200_000));
  expect(tracker.allows('reservations')).toBe(true);
  expect(getAllStores).toHaveBeenCalledTimes(2);
});
