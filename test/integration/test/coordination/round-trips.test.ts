// Counts the round trips for which a lock waits, as `../transaction/client/round-trips.test.ts` does for the other calls.
import { createCoordinationMachine, DistributedLock } from '@flotilla/coordination';
import { expect, test } from 'vitest';
import { DistantCluster } from '../transaction/distant-cluster.ts';
import { connectProcess } from './coordination-cluster.ts';

test('a lock and its release wait for four round trips', async () => {
  await using cluster = await DistantCluster.create('best', { machines: [createCoordinationMachine()] });
  const locks = new DistributedLock(connectProcess(cluster, 'holder'));
  const roundTrips = await cluster.roundTripsOf(async () => (await locks.acquire('job')).release(), 3);
  expect(roundTrips).toBeCloseTo(4, 1);
});
