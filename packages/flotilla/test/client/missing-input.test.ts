import { create } from '@flotilla/coordination';
import { expect, test } from 'vitest';
import { allOf, anyOf, connect, gte, has, lt, not, open, startsWith } from '../../src/index.ts';
import { FlotillaKeyv } from '../../src/keyv.ts';
import { FlotillaLevel } from '../../src/level.ts';
import { closedAfterTest, collect } from '../databases.ts';

const unset = undefined as string | undefined;
const refusal = (text: string) => ({ code: 'invalidArgument', message: expect.stringContaining(text) });

/** Two days of two tenants, under keys of text and under tuples. */
async function tenants() {
  const db = closedAfterTest(await open());
  type Visit = { owner: string; day: number; tags: string[] };
  const notes = db.collection<Visit>('notes');
  const visits = db.collection<Visit, [string, number]>('visits', { keys: 'tuple' });
  await notes.createIndex('owner', { on: ['owner', 'day'] });
  for (const owner of ['acme', 'zeta']) {
    for (const day of [1, 2]) {
      await notes.put(`${owner}/${day}`, { owner, day, tags: ['new'] });
      await visits.put([owner, day], { owner, day, tags: ['new'] });
    }
  }
  const counts = async () => [await notes.count(), await visits.count()];
  return { db, notes, visits, index: notes.by('owner'), counts };
}

test('a place that is undefined opens nothing', async () => {
  // @ts-expect-error The variable may be unset.
  await expect(open(unset)).rejects.toThrow("open(':memory:')");
  // @ts-expect-error The variable may be unset.
  await expect(open(unset, { timeoutMs: 1_000 })).rejects.toThrow(TypeError);
  // @ts-expect-error The variable may be unset.
  await expect(connect(unset, { signal: AbortSignal.abort() })).rejects.toThrow('the address must be');
  await expect(create({ dataDirectory: unset })).rejects.toThrow('dataDirectory: is undefined');
});

test('increment adds 1 only without an amount', async () => {
  const db = closedAfterTest(await open());
  const hits = db.collection<number>('hits');
  const by = undefined as number | undefined;
  // @ts-expect-error The amount may be missing.
  await expect(hits.increment('a', by)).rejects.toMatchObject(refusal('write 1'));
  // @ts-expect-error The amount may be missing.
  await expect(db.transaction((tx) => tx.in(hits).increment('a', by, {}))).rejects.toMatchObject(refusal('write 1'));
  expect([await hits.increment('a'), await db.transaction((tx) => tx.in(hits).increment('a'))]).toEqual([1, 2]);
});

test('clear refuses a range or a condition that is missing or empty', async () => {
  const { counts, index, notes, visits } = await tenants();
  const conditions = [{}, undefined, { owner: undefined }, { owner: startsWith('') }, { day: 1, owner: gte('') }];
  const nested = [{ tags: has(startsWith('')) }, anyOf({ day: 7 }, { owner: not(lt('')) }), allOf()];
  const ranges = [
    ...[undefined, null, {}, { prefx: undefined }, { equals: 'acme', lt: undefined }],
    ...[{ signal: undefined }, { signal: new AbortController().signal }, { timeoutMs: 60_000 }],
    ...[{ all: false }, { all: undefined }, { all: true, equals: 'acme' }],
    ...['prefix', 'start', 'after', 'end', 'gt', 'gte', 'lt', 'lte'].flatMap((name) =>
      [undefined, '', []].map((bound) => ({ [name]: bound })),
    ),
    ...[...conditions, ...nested].map((where) => ({ where })),
  ];
  for (const calls of [notes, visits, index]) {
    for (const range of ranges) {
      if (calls === index && range === null) continue;
      const clear = calls.clear.bind(calls) as (range: unknown) => Promise<number>;
      await expect(clear(range), JSON.stringify(range)).rejects.toMatchObject({ code: 'invalidArgument' });
    }
  }
  // @ts-expect-error The range may be missing.
  await expect(notes.clear(undefined)).rejects.toThrow('write clear() for all entries');
  expect(await counts()).toEqual([4, 4]);
  expect(await notes.clear({ prefix: 'acme/', signal: undefined })).toBe(2);
  expect([await notes.clear(), await visits.clear({ all: true, timeoutMs: 60_000 })]).toEqual([2, 4]);
});

test('an index is cleared as a whole only on request', async () => {
  const { index } = await tenants();
  expect(await index.clear({ all: true, timeoutMs: 60_000 })).toBe(4);
});

test('clear deletes nothing by a limit of another kind', async () => {
  const { counts, index, notes, visits } = await tenants();
  const clears = [
    () => notes.clear({ where: { day: gte('5' as never) } }),
    () => notes.clear({ where: { owner: lt(5 as never) } }),
    () => index.clear({ equals: 'acme', where: { day: gte('5' as never) } }),
  ];
  for (const clear of clears) expect(await clear(), String(clear)).toBe(0);
  await expect(visits.clear({ equals: 'zeta', start: ['5'] })).rejects.toMatchObject(refusal('excludes all'));
  await expect(notes.clear({ equals: 'zeta/1', start: '5' })).rejects.toMatchObject(refusal('excludes all'));
  expect(await counts()).toEqual([4, 4]);
  expect(await notes.clear({ where: { day: gte(2) } })).toBe(2);
});

test('no read takes a missing prefix, or an empty tuple, for all entries', async () => {
  const { db, index, notes, visits } = await tenants();
  const snapshot = await db.snapshot();
  const views = [notes, visits, index, snapshot.in(visits), snapshot.in(notes).by('owner')] as (typeof notes)[];
  const reads = [
    ...views.flatMap((view) => [
      (range: never) => collect(view.scan(range)),
      (range: never) => collect(view.keys(range)),
      (range: never) => view.page(range),
      (range: never) => view.count(range),
      (range: never) => view.aggregate(range),
    ]),
    (range: never) => visits.watch(range).next(),
    (range: never) => db.changes([{ collection: visits, ...(range as object) }]).next(),
  ];
  for (const read of reads) {
    for (const range of [{ prefix: undefined }, { prefix: [] }, { equals: undefined }, { equals: [] }])
      await expect(read(range as never), String(read)).rejects.toMatchObject(refusal(Object.keys(range).join()));
  }
  for (const read of reads.slice(10, 15)) await expect(read([] as never)).rejects.toMatchObject(refusal('got []'));
  const range = { prefix: unset } as never;
  await expect(collect(db.scan(range))).rejects.toThrow('prefix is undefined');
  await expect(db.transaction(async (tx) => collect(tx.scan(range)))).rejects.toThrow('prefix is undefined');
  expect(() => snapshot.scan(range)).toThrow('prefix is undefined');
  // @ts-expect-error The prefix may be missing.
  await expect(db.config.list(unset)).rejects.toMatchObject({ code: 'validation' });
  expect(() => db.config.watchPrefix(unset as string)).toThrow('prefix: must be a string');
  expect([await notes.count({ prefix: '', after: unset }), (await db.config.list()).values]).toEqual([4, []]);
});

test('the adapters still clear open ranges', async () => {
  const db = closedAfterTest(await open());
  const keyv = new FlotillaKeyv(db, 'keyv');
  await keyv.set('', 'a');
  expect(await keyv.delete('')).toBe(true);
  await keyv.set('b', 'b');
  await keyv.clear();
  expect(await keyv.has('b')).toBe(false);
  const level = closedAfterTest(new FlotillaLevel(db, 'level'));
  for (const [range, left] of [
    [{}, []],
    [{ gte: '' }, []],
    [{ lt: '' }, ['b']],
    [{ gt: 'a' }, []],
  ] as const) {
    await level.put('b', 'b');
    await level.clear(range);
    expect(await level.keys().all()).toEqual(left);
  }
});
