import { logEntryKey } from '@flotilla/engine';
import { TestCluster } from '@flotilla/test-harness';
import { expect, it } from 'vitest';
import { smallLog } from './laggard.ts';

it('answers writes while a compaction is being synced, and deletes its entries only afterwards', async () => {
  const cluster = await TestCluster.start(1, { config: smallLog });
  await cluster.put('first', 'value');
  const node = await cluster.awaitLeader();
  const { lastIndex, region } = cluster.statusOf(node)!;
  const hasEntry = (): boolean => node.raftDisk.pairs.has(logEntryKey(region!.id, lastIndex));
  let release = (): void => {};
  const held = new Promise<undefined>((resolve) => {
    release = () => resolve(undefined);
  });
  node.kvDisk.faults = { sync: () => held };
  for (let number = 0; number < 30; number += 1) await cluster.put(`k${number}`, 'value');
  await cluster.until('the log is compacted', () => cluster.statusOf(node)!.firstIndex > lastIndex);
  await cluster.put('meanwhile', 'value');
  await cluster.world.advance(500);
  expect(hasEntry()).toBe(true);
  release();
  await cluster.until('the entry is deleted', () => !hasEntry());
  await cluster.close();
});
