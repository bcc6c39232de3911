import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Database, type IndexOptions, open } from '../../src/index.ts';

interface Issue {
  title?: string;
  status?: 'open' | 'closed';
  tags?: string[] | Set<string>;
  lines?: { sku: string }[];
  assignee?: string | null;
  priority?: number;
  deletedAt?: Date | null;
}

let db: Database;
beforeAll(async () => {
  db = await open();
});
afterAll(() => db.close());

const issuesIn = (name: string) => db.collection<Issue>(name, { values: 'structured' });
const refusal = (text: string) => ({ code: 'invalidArgument', message: expect.stringContaining(text) });

async function keysOf(entries: AsyncIterable<{ readonly key: string }>): Promise<string> {
  const keys: string[] = [];
  for await (const { key } of entries) keys.push(key);
  return keys.join(' ');
}

test('each finds an entry by any of its elements, and gives it once', async () => {
  const issues = issuesIn('each');
  await issues.put('a', { tags: ['ui', 'bug', 'bug'], priority: 2, lines: [{ sku: 'x' }, { sku: 'y' }] });
  await issues.createIndex('byTag', { on: [{ path: 'tags', each: true }, 'priority'] });
  await issues.createIndex('sku', { on: { path: 'lines.sku', each: true }, unique: true });
  await issues.put('b', { tags: new Set(['bug', 'db']), priority: 1 });
  await issues.put('c', { tags: [], priority: 1 });
  const byTag = issues.by('byTag');
  expect([await keysOf(byTag.scan('bug')), await byTag.count('bug')]).toEqual(['b a', 2]);
  expect([await keysOf(byTag.scan()), await byTag.count()]).toEqual(['b a', 2]);
  expect(await keysOf(byTag.scan({ reverse: true }))).toBe('a b');
  const { cursor, entries } = await byTag.page({ limit: 1 });
  expect([entries, await byTag.page({ cursor })]).toMatchObject([[{ key: 'b' }], { entries: [{ key: 'a' }] }]);
  await expect(issues.put('d', { lines: [{ sku: 'z' }, { sku: 'y' }] })).rejects.toMatchObject({
    keys: ['a', 'd'],
    message: expect.stringContaining('would have the same fields'),
  });
  await issues.update('a', (issue) => ({ ...issue, tags: ['db', 'ui'] }));
  expect([await keysOf(byTag.scan('bug')), await keysOf(byTag.scan('db'))]).toEqual(['b', 'b a']);
  expect(await issues.checkIndex('byTag')).toEqual({ entries: 3, indexed: 2, missing: 0, stray: 0, faults: [] });
});

test('an entry may have 1,000 distinct elements', async () => {
  const issues = issuesIn('many');
  const tags = Array.from({ length: 1_001 }, (_, at) => `t${at}`);
  const byTag = { on: { path: 'tags', each: true } } as const;
  const tooMany = refusal("key 'a' of collection 'many': its field has more than 1000 distinct elements");
  await issues.put('a', { tags });
  await expect(issues.createIndex('byTag', byTag)).rejects.toMatchObject(tooMany);
  await issues.put('a', { tags: [...tags.slice(1), 't1'] });
  await issues.createIndex('byTag', byTag);
  await expect(issues.put('a', { tags })).rejects.toMatchObject(tooMany);
  expect([await issues.by('byTag').count('t1000'), await issues.by('byTag').count()]).toEqual([1, 1]);
});

test('a soft delete frees a unique field that ignores case', async () => {
  const issues = issuesIn('soft');
  const options = { on: { path: 'title', ignoreCase: true }, unique: true, where: { deletedAt: null } } as const;
  await issues.createIndex('title', options);
  await issues.put('a', { title: 'Caf\u00e9' });
  const twin = { title: 'CAFE\u0301', deletedAt: null };
  await expect(issues.put('b', twin)).rejects.toMatchObject({ code: 'duplicate' });
  await issues.update('a', (issue) => ({ ...issue, deletedAt: new Date(1) }));
  await issues.put('b', twin);
  expect(await issues.by('title').get('caf\u00e9')).toEqual(twin);
  expect(await keysOf(issues.by('title').scan({ prefix: 'cA' }))).toBe('b');
  expect(await issues.createIndex('title', options)).toEqual({
    name: 'title',
    on: ['title'],
    fields: [{ path: 'title', ignoreCase: true }],
    where: { deletedAt: null },
    unique: true,
    state: 'ready',
  });
  await expect(issues.createIndex('title', { ...options, where: {} })).rejects.toMatchObject(
    refusal('exists as { on: [{"path":"title","ignoreCase":true}], unique: true, where: { deletedAt: null } }'),
  );
});

test('null is a first field only with nulls', async () => {
  const issues = issuesIn('work');
  await issues.createIndex('work', {
    on: [
      { path: 'assignee', nulls: true },
      { path: 'priority', descending: true },
    ],
  });
  await issues.put('a', { assignee: 'ada', priority: 9 });
  await issues.put('b', { assignee: null, priority: 1 });
  await issues.put('c', { priority: 2 });
  await issues.createIndex('open', { on: { path: 'status', nulls: true } });
  expect(await keysOf(issues.by('open').scan({ equals: null }))).toBe('a b c');
  const work = issues.by('work');
  expect([await keysOf(work.scan()), await keysOf(work.scan(null))]).toEqual(['c b a', 'c b']);
  expect((await work.getEntry([null, 1]))?.key).toBe('b');
  await issues.createIndex('plain', { on: 'priority' });
  await expect(issues.by('plain').count(null)).rejects.toMatchObject(refusal('only a field with nulls: true'));
});

test.each<[IndexOptions, string | undefined]>([
  [{ on: 'tags' }, "{ path: 'tags', each: true }"],
  [{ on: ['state', 'lines.sku'], unique: true }, "{ path: 'lines.sku', each: true }"],
  [{ on: 'state', where: { tags: 'rush' } }, undefined],
  [{ on: { path: 'lines', each: true } }, "the elements of the field 'lines' that are objects"],
  [{ on: 'tags.0' }, undefined],
  [{ on: { path: 'lines.sku', each: true } }, undefined],
  [{ on: { path: 'tags', each: true } }, undefined],
  [{ on: 'state', where: { tags: null } }, undefined],
  [{ on: 'state', where: { tags: 'rush', state: 'closed' } }, undefined],
])('a build and a write are refused if lookups would miss elements: %j', async (options, message) => {
  const orders = db.collection(`elements ${JSON.stringify(options)}`);
  const order = { state: 'open', tags: ['rush', null], lines: [{ sku: 'x' }] };
  const check = async (call: Promise<unknown>) =>
    message === undefined ? call : expect(call).rejects.toMatchObject(refusal(message));
  await orders.put('a', order);
  await check(orders.createIndex('built', options));
  expect(await orders.indexes()).toHaveLength(message === undefined ? 1 : 0);
  await orders.put('a', {});
  await orders.createIndex('kept', options);
  await check(orders.put('a', order));
  await check(orders.patch('a', { set: order }));
  await check(db.transaction(async (tx) => tx.in(orders).patch('a', { set: order })));
  await check(orders.batch([{ type: 'put', key: 'a', value: order }]));
  expect(await orders.get('a')).toEqual(message === undefined ? order : {});
});

test('a wrong definition does not compile, or is refused with its cause', async () => {
  const typed: IndexOptions<Issue>[] = [
    { on: { path: 'lines.sku', each: true }, where: { status: 'open', deletedAt: null } },
    // @ts-expect-error The type has no such field.
    { on: { path: 'titel', ignoreCase: true } },
    // @ts-expect-error An array needs each.
    { on: { path: 'tags' } },
    // @ts-expect-error Its elements are objects.
    { on: { path: 'lines', each: true } },
    // @ts-expect-error The type has no such field.
    { on: 'title', where: { deleted: null } },
    // @ts-expect-error The field has no such value.
    { on: 'title', where: { status: 'opne' } },
  ];
  await issuesIn('wrong').createIndex('typed', typed[0] as IndexOptions<Issue>);
  const each = { path: 'tags', each: true };
  for (const [options, text] of [
    [{ on: [each, each] }, 'only one field of an index can have each'],
    [{ on: { path: 'a', ignorecase: true } }, "unknown option 'ignorecase'"],
    [{ on: { path: 'a', nulls: 'first' } }, 'nulls must be true or false'],
    [{ on: { each: true } }, 'as the path of a field, got undefined'],
    [{ on: 'a', where: { b: undefined } }, "'b' can only be compared with"],
    [{ on: 'a', where: { b: { $ne: 1 } } }, "'b' can only be compared with"],
    [{ on: 'a', where: () => true }, 'where: expected an object'],
    [{ on: 'a', where: { b: 'x'.repeat(257) } }, 'longer than 256 characters'],
  ] as const) {
    await expect(db.collection('wrong').createIndex('i', options as IndexOptions)).rejects.toMatchObject(refusal(text));
  }
});
