import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { TestCluster } from '@flotilla/test-harness';
import type * as present from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { buildRelease } from '../../compat/src/index.ts';

test('a client of 0.7 writes and builds beside a dropped index whose rows are still there', async (context) => {
  const { root } =
    (await buildRelease('0.7')) ?? context.skip('the history of this checkout does not have release 0.7');
  const released: typeof present = await import(pathToFileURL(join(root, 'packages/transaction/dist/index.js')).href);
  await using cluster = await TestCluster.start(1);
  const runtime = cluster.world.createRuntime('older');
  const older = released
    .createTransactionClient(cluster.transactionClientOptions('older', { runtime }))
    .collection('users');
  const db = cluster.createTransactionClient('newer');
  const newer = db.collection('users');
  await cluster.run(newer.batch(['a', 'b', 'c'].map((key) => ({ type: 'put', key, value: { team: 1, name: key } }))));
  await cluster.run(newer.createIndex('by', { on: 'team' }));
  expect(await cluster.run(older.by('by').count(1))).toBe(3);

  await cluster.run(newer.dropIndex('by'));
  await cluster.run(older.put('d', { team: 1, name: 'd' }));
  await expect(cluster.run(older.by('by').count(1))).rejects.toThrow('has no index');
  await cluster.run(older.createIndex('by', { on: 'name' }));
  await cluster.sleep(20_000);
  await cluster.run(db.collect(10_000));
  for (const users of [older, newer])
    expect(await cluster.run(users.checkIndex('by'))).toMatchObject({ entries: 4, indexed: 4, faults: [] });
});
