import { TestCluster } from '@flotilla/test-harness';
import { expect, test } from 'vitest';

test('no value of Temporal is stored while a node is of release 0.8, and every write works afterwards', async () => {
  await using cluster = await TestCluster.start(1);
  const present = cluster.scheduler.getAllStores();
  let stores = present.map((store) => ({ ...store, binaryVersion: 8, readyVersion: 8 }) as typeof store);
  Object.assign(cluster.scheduler, { getAllStores: () => stores });
  const db = cluster.createTransactionClient('client');
  const items = db.collection<{ at: unknown }>('items', { values: 'structured' });
  const jobs = db.queue('jobs', { values: 'structured' });
  const value = { at: new Temporal.Instant(1n) };
  const writes = [
    () => items.put('a', value),
    () => items.update('a', () => value),
    () => items.patch('a', { set: value }),
    () => items.batch([{ type: 'put', key: 'a', value }]),
    () => db.transaction(async (tx) => tx.in(items).put('a', value)),
    () => db.transaction(async (tx) => tx.in(items).patch('a', { set: value })),
    () => jobs.add(value),
    () => jobs.addMany([{ value }]),
    () => jobs.schedule('daily', { cron: '0 0 * * *' }, value),
  ];
  const run = async () => {
    await items.put('a', { at: new Date(1) });
    for (const write of writes) await expect(write()).rejects.toMatchObject({ code: 'unsupported' });
    expect(await items.get('a')).toEqual({ at: new Date(1) });
    const together = await Promise.allSettled([jobs.add(1), jobs.add(value), jobs.add(2)]);
    expect(together.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'fulfilled']);
    stores = present;
    for (const write of writes) await write();
    expect(String((await items.get('a'))?.at)).toBe(String(value.at));
  };
  await cluster.run(run());
});
