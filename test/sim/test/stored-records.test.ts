import { slowDisks, TestCluster } from '@flotilla/test-harness';
import { expect, it } from 'vitest';
import { readStoredRecords } from '../src/hostile/stored-records.ts';

it('finds each version once while commits move versions to the history', async () => {
  await using cluster = await TestCluster.start(1);
  const items = cluster.createTransactionClient('writer').collection('items');
  const disks = cluster.nodes.map(({ kvDisk }) => kvDisk);
  slowDisks(disks, { ms: 3, of: 'read' }, cluster.clock.timers);
  let isWriting = true;
  const writing = (async () => {
    for (let value = 0; value < 100; value += 1) await items.put('key', value);
    isWriting = false;
  })();
  let most = 0;
  for (; isWriting; await cluster.sleep(1)) {
    const { versions } = await readStoredRecords(cluster);
    for (const all of versions.values()) {
      expect(all).toEqual([...new Set(all)]);
      most = Math.max(most, all.length);
    }
  }
  await cluster.run(writing);
  expect(most).toBeGreaterThan(50);
});
