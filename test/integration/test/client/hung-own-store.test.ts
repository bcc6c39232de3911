import { TestCluster } from '@flotilla/test-harness';
import { expect, test } from 'vitest';

test('a client leaves a hung store of its own process once the region has another leader', async () => {
  await using cluster = await TestCluster.start(3, { fastPath: 'embedded' });
  // Each client draws the store in whose process it runs.
  const clients = Array.from({ length: 12 }, (_, at) => cluster.createClient(`program ${at}`, { keyPrefix: 'r' }));
  const putAll = () =>
    cluster.run(Promise.allSettled(clients.map(({ raw }) => raw.put(Buffer.from('key'), Buffer.from('value')))));
  await putAll();
  const leader = await cluster.awaitLeader();
  cluster.pause(leader);
  await putAll();
  await cluster.sleep(100);
  expect((await putAll()).filter(({ status }) => status === 'rejected')).toEqual([]);
  cluster.resume(leader);
});
