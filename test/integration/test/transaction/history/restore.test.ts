import { type BackupPage, restoreMarkKey } from '@flotilla/client';
import { TestCluster } from '@flotilla/test-harness';
import { expect, test } from 'vitest';
import { clientOf } from '../text-client.ts';

/** A cluster of one, with a client of transactions and one of the records beneath them, as `backup` and `restore` have it. */
async function start() {
  const cluster = await TestCluster.start(1, {
    transactionLimits: { minKeysPerDeadRange: 1, minKeysPerSavedRange: 1 },
  });
  const db = clientOf(cluster, 'client');
  const { raw } = cluster.createClient('records', { keyPrefix: '' });
  const readCut = async () => {
    const pages: BackupPage[] = [];
    for await (const page of (await raw.takeCut()).pages()) pages.push(page);
    return pages;
  };
  const readKeys = async () => {
    const keys: string[] = [];
    for await (const { key } of (await db.snapshot()).scan({})) keys.push(key);
    return keys;
  };
  return {
    cluster,
    db,
    raw,
    put: (key: string) => cluster.run(db.transaction(async (tx) => tx.put(key, 'v'))),
    remove: (key: string) => cluster.run(db.transaction(async (tx) => tx.delete(key))),
    keys: () => cluster.run(readKeys()),
    backUp: () => cluster.run(readCut()),
    restore: ({ columnFamily, pairs }: BackupPage) =>
      cluster.run(raw.putMany(pairs, { areRecords: true, columnFamily })),
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

test('a backup has the former layout, and no garbage is collected while it is half restored', async () => {
  await using source = await start();
  for (const key of ['gone', 'kept', 'kept']) await source.put(key);
  await source.remove('gone');
  const pages = await source.backUp();
  // Two pointers and four versions; the last two come from the history.
  expect(pages.map(({ columnFamily, pairs }) => [columnFamily, pairs.length])).toEqual([['write', 6]]);
  const { columnFamily, pairs } = pages[0]!;
  expect(pairs.filter(({ value }) => value.length === 16)).toHaveLength(2);

  await using target = await start();
  await target.cluster.sleep(source.cluster.world.nowMs + 5_000);
  await target.cluster.run(target.raw.put(restoreMarkKey, Buffer.from('id')));
  await target.restore({ columnFamily, pairs: pairs.slice(0, 4) });
  await target.cluster.run(target.db.collect(0));
  await target.restore({ columnFamily, pairs: pairs.slice(4) });
  await target.cluster.run(target.raw.delete(restoreMarkKey));
  expect(await target.keys()).toEqual(['kept']);
  await target.cluster.run(target.db.collect(0));
  expect(await target.keys()).toEqual(['kept']);
});

test('keys that are restored into a run of deleted keys are found, also by the next leader', async () => {
  await using source = await start();
  await source.put('b');
  await using target = await start();
  await target.cluster.sleep(source.cluster.world.nowMs + 5_000);
  for (const key of ['a', 'c']) await target.put(key);
  for (const key of ['a', 'c']) await target.remove(key);
  expect(await target.keys()).toEqual([]);
  await target.cluster.sleep(100);
  for (const page of await source.backUp()) await target.restore(page);
  expect(await target.keys()).toEqual(['b']);
  target.cluster.crash(target.cluster.nodes[0]!);
  await target.cluster.restart(target.cluster.nodes[0]!);
  expect(await target.keys()).toEqual(['b']);
});
