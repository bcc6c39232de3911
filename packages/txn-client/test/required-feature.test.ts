import { metapb } from '@flotilla/protocol';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { ClusterVersionTracker, SchedulerError, versionFieldsOf } from '@flotilla/scheduler-client';
import { expect, test, vi } from 'vitest';
import { requireFeature } from '../src/client/required-feature.ts';
import { CallTime } from '../src/time/call-time.ts';

const runtime = createSystemRuntime({ logger: silentLogger });
const timeOf = (timeoutMs: number) => new CallTime({ config: { timeoutMs }, runtime });
const unfounded = new SchedulerError('notBootstrapped', 'the cluster is not bootstrapped');

test('a cluster that is being founded is waited for, but not beyond the timeout', async () => {
  const getAllStores = vi.fn(async () => [metapb.Store.create({ id: 1, ...versionFieldsOf() })]);
  const requireRows = (time: CallTime) =>
    requireFeature(new ClusterVersionTracker({ getAllStores }, runtime), 'indexRows', time);
  getAllStores.mockRejectedValueOnce(unfounded).mockRejectedValueOnce(unfounded);
  await requireRows(timeOf(200_000));
  expect(getAllStores).toHaveBeenCalledTimes(3);
  getAllStores.mockRejectedValue(unfounded);
  await expect(requireRows(timeOf(1))).rejects.toMatchObject({ cause: unfounded });
});

test('a client that was refused a feature has it with its first call after the upgrade, and then asks no more', async () => {
  const getAllStores = vi.fn(async () => [metapb.Store.create({ id: 1, ...versionFieldsOf(6) })]);
  const tracker = new ClusterVersionTracker({ getAllStores }, runtime);
  await expect(requireFeature(tracker, 'indexRows', timeOf(200_000))).rejects.toMatchObject({ code: 'unsupported' });
  getAllStores.mockResolvedValue([metapb.Store.create({ id: 1, ...versionFieldsOf() })]);
  await requireFeature(tracker, 'indexRows', timeOf(200_000));
  expect(tracker.allows('comparisons')).toBe(true);
  expect(getAllStores).toHaveBeenCalledTimes(2);
});
