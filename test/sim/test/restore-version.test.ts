import { ClusterRecords } from '@flotilla/archive';
import { currentVersion, SchedulerError } from '@flotilla/scheduler-client';
import { TestCluster } from '@flotilla/test-harness';
import { expect, test, vi } from 'vitest';

const { signal } = new AbortController();

/** The check of a restore in a cluster that is founded after a second, and whose store tells these versions for five seconds. */
async function checkIn(cluster: TestCluster, versions: { binaryVersion: number; readyVersion: number }) {
  const reach = cluster.transactionClientOptions('restore');
  const { schedulerClient: scheduler } = reach;
  const stores = await cluster.run(scheduler.getAllStores());
  const beganMs = cluster.world.nowMs;
  const passedMs = () => cluster.world.nowMs - beganMs;
  const requireFounded = () => {
    if (passedMs() < 1_000) throw new SchedulerError('notBootstrapped', 'the cluster is not bootstrapped');
  };
  const scanRegions = scheduler.scanRegions.bind(scheduler);
  vi.spyOn(scheduler, 'scanRegions').mockImplementation(async (...args) => {
    requireFounded();
    return scanRegions(...args);
  });
  vi.spyOn(scheduler, 'getAllStores').mockImplementation(async () => {
    requireFounded();
    return passedMs() < 5_000 ? stores.map((store) => ({ ...store, ...versions })) : stores;
  });
  return cluster.run(new ClusterRecords(reach).requireVersion(currentVersion, signal));
}

test('a restore waits for a new cluster to be founded, and to take up the present version', async () => {
  await using cluster = await TestCluster.start(1);
  await expect(checkIn(cluster, { binaryVersion: currentVersion, readyVersion: 9 })).resolves.toBeUndefined();
});

test('a restore does not wait for the upgrade of an older store', async () => {
  await using cluster = await TestCluster.start(1);
  await expect(checkIn(cluster, { binaryVersion: 9, readyVersion: 9 })).rejects.toMatchObject({
    code: 'restoreRefused',
  });
});
