import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Database, open, type Page, type PageOptions } from '../../src/index.ts';
import { collect } from '../databases.ts';

interface Note {
  readonly owner: string;
  readonly n: number;
}
type Read<Value = Note> = (options: PageOptions<Value>) => Promise<Page<Value>>;

let db: Database;
const keys = Array.from({ length: 12 }, (_, n) => `k${String(n).padStart(2, '0')}`);
const refusal = (message: string) => ({ code: 'invalidArgument', message: expect.stringContaining(message) });

/** Ada has the twelve keys, between the notes of two others. */
async function notesOf(name: string) {
  const notes = db.collection<Note>(name);
  const ofAda = keys.map((key, n) => ({ type: 'put', key, value: { owner: 'ada', n } }) as const);
  await notes.batch([
    ...ofAda,
    { type: 'put', key: 'a', value: { owner: 'ad', n: 0 } },
    { type: 'put', key: 'z', value: { owner: 'adam', n: 0 } },
  ]);
  await notes.createIndex('owner', { on: 'owner' });
  return notes;
}

/** The keys of each page. */
async function walk<Value = Note>(read: Read<Value>, options: PageOptions<NoInfer<Value>>): Promise<string[][]> {
  const pages: string[][] = [];
  let cursor: string | undefined;
  do {
    const page = await read({ ...options, cursor });
    pages.push(page.entries.map(({ key }) => key));
    cursor = page.cursor;
    if ('cursor' in page) expect(cursor).toMatch(/^[\w-]+$/);
  } while (cursor !== undefined);
  return pages;
}

let notes: Awaited<ReturnType<typeof notesOf>>;
beforeAll(async () => {
  db = await open();
  notes = await notesOf('notes');
});
afterAll(() => db.close());

const ways: Record<string, Read> = {
  'a collection': (options) => notes.page({ prefix: 'k', ...options }),
  'an index': (options) => notes.by('owner').page({ equals: 'ada', ...options }),
  'a collection in a snapshot': async (options) => (await db.snapshot()).in(notes).page({ prefix: 'k', ...options }),
  'an index in a transaction': (options) =>
    db.transaction((tx) =>
      tx
        .in(notes)
        .by('owner')
        .page({ prefix: ['ada'], ...options }),
    ),
};

test.for(Object.entries(ways))('%s has pages in both directions, with a filter and its budget', async ([, read]) => {
  expect(await walk(read, { limit: 6 })).toEqual([keys.slice(0, 6), keys.slice(6)]);
  expect(await walk(read, { limit: 7, reverse: true })).toEqual([keys.slice(5).reverse(), keys.slice(0, 5).reverse()]);
  expect(await walk(read, { limit: 2, filter: async ({ value }) => value.n % 3 === 0 })).toEqual([
    ['k00', 'k03'],
    ['k06', 'k09'],
  ]);
  let examined = 0;
  const filter = ({ key }: { readonly key: string }) => ++examined > 0 && key === 'k09';
  expect([await walk(read, { filter, maxExamined: 4 }), examined]).toEqual([[['k09'], []], 12]);
  const two = ({ key }: { readonly key: string }) => key === 'k01' || key === 'k09';
  expect(await walk(read, { filter: two, maxExamined: 4 })).toEqual([['k01'], ['k09'], []]);
  // A cursor can be decoded, so it must not depend on the entries that are left out.
  expect((await read({ filter: two, maxExamined: 4 })).cursor).toBe((await read({ limit: 2 })).cursor);
  const { cursor } = await read({ limit: 3, cursor: null });
  const back = await read({ limit: 3, cursor, reverse: true });
  expect([back.entries.map(({ key }) => key), back.cursor]).toEqual([['k02', 'k01', 'k00'], undefined]);
});

test('entries that do not change are neither skipped nor repeated, and a transaction pages its own writes', async () => {
  const own = await notesOf('changing');
  const first = await own.by('owner').page({ equals: 'ada', limit: 3 });
  await own.batch([
    { type: 'delete', key: 'k02' },
    { type: 'delete', key: 'k00' },
  ]);
  await db.transaction(async (tx) => {
    tx.in(own).put('k03a', { owner: 'ada', n: 0 });
    const second = await tx.in(own).by('owner').page({ equals: 'ada', limit: 3, cursor: first.cursor });
    expect(second.entries.map(({ key }) => key)).toEqual(['k03', 'k03a', 'k04']);
    expect(await walk((options) => tx.in(own).page({ prefix: 'k03', ...options }), { limit: 1 })).toEqual([
      ['k03'],
      ['k03a'],
    ]);
  });
});

test('pages over several elements of arrays give each entry once', async () => {
  const tagged = db.collection<{ tags: string[] }>('tagged');
  await tagged.createIndex('tag', { on: { path: 'tags', each: true } });
  for (const key of ['abc', 'bd', 'cd', 'e']) await tagged.put(key, { tags: [...key] });
  const read = (options: PageOptions<{ tags: string[] }>) => tagged.by('tag').page(options);
  expect(await walk(read, { limit: 1 })).toEqual([['abc'], ['bd'], ['cd'], ['e']]);
  expect(await walk(read, { limit: 1, reverse: true })).toEqual([['e'], ['cd'], ['bd'], ['abc']]);
});

test('pages follow an index with null and a descending field', async () => {
  const work = db.collection<{ assignee: string | null; priority: number }>('work');
  await work.createIndex('work', {
    on: [
      { path: 'assignee', nulls: true },
      { path: 'priority', descending: true },
    ],
  });
  for (const priority of [1, 3, 2]) await work.put(`p${priority}`, { assignee: null, priority });
  await work.put('taken', { assignee: 'ada', priority: 9 });
  for (const range of [{ prefix: [null] }, { equals: null }]) {
    const read = (options: PageOptions<{ assignee: string | null; priority: number }>) =>
      work.by('work').page({ ...range, ...options });
    expect(await walk(read, { limit: 2 })).toEqual([['p3', 'p2'], ['p1']]);
  }
});

test('a damaged or foreign cursor is refused, and one of another range stays inside the range', async () => {
  const other = await notesOf('other');
  const owner = notes.by('owner');
  const { cursor = '' } = await notes.page({ limit: 1 });
  for (const wrong of [`${cursor}A`, cursor.slice(1), `${cursor}=`, 'x', 'A'.repeat(100_000)])
    await expect(notes.page({ cursor: wrong })).rejects.toMatchObject(refusal('is damaged, or comes from another'));
  await expect(other.page({ cursor })).rejects.toMatchObject(refusal('another collection or index'));
  await expect(owner.page({ cursor })).rejects.toMatchObject(refusal('another collection or index'));
  const before = (await owner.page({ limit: 1 })).cursor;
  const behind = (await owner.page({ limit: 1, reverse: true })).cursor;
  const ownersOf = async (options: PageOptions<Note>) =>
    (await owner.page(options)).entries.map(({ value }) => value.owner);
  expect(await ownersOf({ equals: 'adam', cursor: before } as never)).toEqual(['adam']);
  expect(await ownersOf({ equals: 'ad', cursor: behind, reverse: true } as never)).toEqual(['ad']);
  expect(await ownersOf({ equals: 'ad', cursor: behind } as never)).toEqual([]);
});

test.for([
  [{ limit: 0 }, 'limit: must be a whole number of at least 1'],
  [{ limit: '20' }, 'limit: must be a whole number of at least 1'],
  [{ maxExamined: 0.5 }, 'maxExamined: must be'],
  [{ cursor: {} }, 'cursor: must be a string'],
  [{ filter: { n: 1 } }, 'filter: must be a function'],
  [{ offset: -1 }, 'offset: must be a whole number'],
  [{ offset: '3' }, 'offset: must be a whole number'],
  [{ offset: 3, filter: Boolean }, 'offset: cannot be combined with filter'],
  [{ total: 1 }, 'total: must be true or false'],
  [{ total: true, filter: Boolean }, 'total: cannot be combined with filter'],
  [{ orderBy: 'n' }, 'orderBy: expected an object'],
  [{ orderBy: { n: -1 } }, "orderBy: 'n': expected 'asc' or 'desc'"],
  [{ orderBy: { n: undefined } }, "orderBy: 'n': expected 'asc' or 'desc'"],
  [{ orderBy: { 'a..b': 'asc' } }, 'orderBy: expected a path'],
  [{ orderBy: { n: 'asc', 2: 'asc' } }, 'give a list'],
  [{ orderBy: Array(9).fill({ n: 'asc' }) }, 'the limit is 8'],
  [{ orderBy: { n: 'asc' }, offset: 999_999, limit: 2 }, 'the limit is 1000000'],
] as const)('a page refuses %j', async ([options, message]) => {
  for (const read of Object.values(ways)) await expect(read(options as never)).rejects.toMatchObject(refusal(message));
});

test('nothing that a request can hold widens equals', async () => {
  const owner = notes.by('owner');
  expect([await owner.count({ equals: 'ad' }), await owner.count({ equals: '' })]).toEqual([1, 0]);
  for (const equals of [{}, [], [[]], null, undefined, { prefix: '' }, Promise.resolve('ada')] as never[]) {
    for (const call of [
      () => owner.count({ equals }),
      () => owner.page({ equals }),
      () => collect(owner.scan({ equals })),
    ])
      await expect(call()).rejects.toMatchObject(refusal('equals: expected'));
  }
  await expect(owner.count({ equals: 'ada', prefix: 'a' })).rejects.toMatchObject(refusal('cannot be combined'));
});
