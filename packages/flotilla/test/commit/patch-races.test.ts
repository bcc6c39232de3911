import { expect, test } from 'vitest';
import * as z from 'zod';
import { open, outside } from '../../src/index.ts';
import { closedAfterTest } from '../databases.ts';

// A schema makes the client apply the patches, under locks and later than the transaction's snapshot.
const schema = z.object({ place: z.number() });

async function begin() {
  const db = closedAfterTest(await open());
  const items = db.collection('items', { schema });
  await items.createIndex('place', { on: 'place', unique: true });
  await items.batch(['a', 'b'].map((key, place) => ({ type: 'put', key, value: { place } })));
  return { db, items };
}

test.each(['serializable', 'snapshot'] as const)(
  'a %s transaction whose patch meets a value that was taken after its read runs again',
  async (isolation) => {
    const { db, items } = await begin();
    let attempts = 0;
    await db.transaction(
      async (tx) => {
        const [last] = (await tx.in(items).by('place').page({ reverse: true, limit: 1 })).entries;
        const place = last!.value.place + 1;
        if (++attempts === 1) await outside(() => items.put('b', { place }));
        tx.in(items).patch('a', { set: { place } });
      },
      { isolation },
    );
    expect([attempts, await items.getMany(['a', 'b'])]).toEqual([2, [{ place: 3 }, { place: 2 }]]);
  },
);

test('of concurrent calls that find or create an entry and patch another, one creates it and none fails', async () => {
  const { db, items } = await begin();
  const totals = db.collection('totals', { schema: z.object({ items: z.number() }) });
  await totals.put('all', { items: 2 });
  const findOrCreate = (key: string) =>
    db.transaction(async (tx) => {
      if ((await tx.in(items).by('place').get(9)) !== undefined) return;
      tx.in(items).put(key, { place: 9 });
      tx.in(totals).patch('all', { increment: { items: 1 } });
    });
  await Promise.all(['u', 'v', 'w', 'x'].map(findOrCreate));
  expect([await items.count(), await totals.get('all')]).toEqual([3, { items: 3 }]);
});

test('a patch to a value that was taken before the transaction is a duplicate at the first attempt', async () => {
  const { db, items } = await begin();
  let attempts = 0;
  const moving = db.transaction(async (tx) => {
    attempts += 1;
    tx.in(items).patch('a', { set: { place: (await tx.in(items).get('b'))!.place } });
  });
  await expect(moving).rejects.toMatchObject({ code: 'duplicate' });
  expect(attempts).toBe(1);
});
