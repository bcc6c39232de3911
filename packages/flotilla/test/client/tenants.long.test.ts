import { describe, expect, expectTypeOf, test } from 'vitest';
import { open } from '../../src/index.ts';
import { closedAfterTest, collect, databases } from '../databases.ts';

const refused = { code: 'invalidArgument' };

describe.each(databases.slice(1))('a tenant %s', (_, openDatabase) => {
  test('loses its entries and its jobs, and another tenant loses none', async () => {
    const db = await openDatabase();
    const [bookings, mails] = [db.collection<{ tenant: string; day: number }>('bookings'), db.queue<number>('mails')];
    await bookings.createIndex('calendar', { on: ['tenant', 'day'] });
    await bookings.createIndex('day', { on: 'day', unique: true });
    const values = Array.from({ length: 400 }, (_, day) => ({ tenant: day % 4 === 0 ? 'acme2' : 'acme', day }));
    await bookings.batch(values.map((value) => ({ type: 'put', key: `${value.day}`, value })));
    await mails.addMany(values.map(({ day, tenant }) => ({ value: day, id: `${tenant}/${day}` })));
    const calendar = bookings.by('calendar');
    expect(await calendar.clear({ equals: 'acme', gte: 2, lt: 6 })).toBe(3);
    expect([await calendar.clear('acme'), await calendar.clear('acme')]).toEqual([297, 0]);
    expect(await calendar.count('acme2')).toBe(100);
    expect(await bookings.checkIndex('day')).toMatchObject({ entries: 100, faults: [] });
    expect([await mails.clear({ prefix: 'acme/' }), await mails.clear({ prefix: 'acme/' })]).toEqual([300, 0]);
    expect((await mails.list()).map(({ id }) => id.split('/')[0])).toEqual(Array(100).fill('acme2'));
    expect(await mails.counts()).toMatchObject({ waiting: 100 });
  });
});

test('an index clears the entries that its lookups give, each once', async () => {
  const notes = closedAfterTest(await open()).collection<{ tags?: string[]; name?: string }>('notes');
  await notes.createIndex('tag', { on: { path: 'tags', each: true, ignoreCase: true } });
  await notes.createIndex('name', { on: 'name', unique: true });
  const tags = { both: ['ab', 'AC'], other: ['b'], many: Array.from({ length: 300 }, (_, at) => `a${at}`) };
  for (const [key, list] of Object.entries(tags)) await notes.put(key, { tags: list });
  // The keys of these rows are written alike.
  for (const [key, name] of Object.entries({ x: '\ud800', y: '\ud801', z: '\ufffd' })) await notes.put(key, { name });
  expect([await notes.by('tag').clear({ prefix: 'A' }), await notes.by('name').clear('\ud801')]).toEqual([2, 1]);
  expect(await collect(notes.keys())).toEqual(['other', 'x', 'z']);
  expect([await notes.by('name').clear(), await collect(notes.keys())]).toEqual([2, ['other']]);
});

test('an index refuses to clear what may be more than was meant', async () => {
  const bookings = closedAfterTest(await open()).collection('bookings');
  await bookings.createIndex('calendar', { on: ['tenant', 'day'] });
  await bookings.put('1', { tenant: 'acme', day: true });
  for (const range of [
    ...[undefined, null, [], {}, [undefined], Promise.resolve('acme'), { tenant: undefined }, { tenant: 'acme' }],
    ...[{ equals: undefined }, { equals: [] }, { equals: {} }, { prefix: '' }, { prefix: [] }, { end: new Date() }],
    ...[{ lt: undefined }, { end: 'z' }, { limit: 1 }, { maxStaleMs: 1 }].map((more) => ({ equals: 'acme', ...more })),
    { after: ['acme', Number.POSITIVE_INFINITY] },
    { tenant: undefined, timeoutMs: 10_000 },
  ])
    await expect(bookings.by('calendar').clear(range as never), JSON.stringify(range)).rejects.toMatchObject(refused);
  await expect(bookings.by('missing').clear('acme')).rejects.toThrow('has no index');
  expect(await bookings.count()).toBe(1);
});

test("a transaction's index cannot be cleared, and still has a type that fits a collection's", async () => {
  const db = closedAfterTest(await open());
  const bookings = db.collection('bookings');
  await db.transaction(async (tx) => {
    const [inner, outer] = [tx.in(bookings).by('calendar'), bookings.by('calendar')];
    expectTypeOf(inner).toExtend<typeof outer>();
    expectTypeOf(outer).toExtend<typeof inner>();
    // @ts-expect-error
    await expect(inner.clear()).rejects.toMatchObject(refused);
  });
});

test('a queue clears nothing without a prefix, and no job whose id it has made up', async () => {
  const mails = closedAfterTest(await open()).queue('mails');
  const id = await mails.add(1, { delayMs: 3_600_000 });
  await mails.add(2, { id: 'acme/1' });
  for (const range of [undefined, null, 'acme/', {}, { prefix: '' }, { prefix: [] }, { prefix: 'a', state: 'failed' }])
    await expect(mails.clear(range as never)).rejects.toMatchObject(refused);
  expect([await mails.clear({ prefix: id.slice(0, 2) }), (await mails.list()).length]).toEqual([0, 2]);
});
