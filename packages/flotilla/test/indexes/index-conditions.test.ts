import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { allOf, gt, gte, lt, lte, open, type Page, path, type TupleKey } from '../../src/index.ts';
import { closedAfterTest } from '../databases.ts';

const noon = Date.parse('2026-05-01T12:00Z');
const instant = Temporal.Instant.fromEpochMilliseconds(noon);
const big = 2n ** 60n;

const numbers = [
  -1,
  0,
  5,
  5n,
  5.5,
  2 ** 60,
  big - 1n,
  big,
  big + 1n,
  -big - 1n,
  10n ** 400n,
  -(10n ** 400n),
  noon,
  noon + 1,
];
const utcTexts = [
  '2026-05-01',
  '2026-05-01T12:00Z',
  '2026-05-01T12:00:00.000Z',
  '2026-05-01T12:00:00.5Z',
  '2026-05-01T00:00',
];
const displacedTexts = [
  '2026-05-01 12:00:00+00',
  '2026-05-02T01:00+14:00',
  '2026-04-30T24:00Z',
  '2026-04-30T23:30-13:00',
  '+012026-01-01T00:00Z',
];
const plainFields = ['', 'a', '2026-05-01Tea', true, false];
const times = [
  new Date(noon),
  new Date(noon + 1),
  instant,
  instant.add({ nanoseconds: 1 }),
  instant.subtract({ nanoseconds: 1 }),
];
const plainTimes = [
  Temporal.PlainDate.from('2026-05-01'),
  Temporal.PlainDateTime.from('2026-05-01T12:00:00.000000001'),
  Temporal.PlainTime.from('12:00'),
];
const isLow = (one: unknown) => (typeof one === 'number' || typeof one === 'bigint') && one < 1e11;
const operators = { gt, gte, lt, lte };

test('limits select the same entries with and without an index, in a scan, a count, pages, a transaction and a clear', async () => {
  const db = closedAfterTest(await open(':memory:'));
  let runs = 0;
  const limit = fc.constantFrom<unknown>(
    ...numbers,
    ...utcTexts,
    ...displacedTexts,
    ...plainFields.slice(1),
    ...times,
    ...plainTimes,
  );
  const cases = fc.tuple(fc.boolean(), fc.boolean(), fc.boolean()).chain(([isJson, isUtc, hasLowNumbers]) => {
    const shared = [...utcTexts, ...(isUtc ? [] : displacedTexts), ...plainFields, null, undefined, { no: 'order' }];
    const own = isJson
      ? numbers.filter((one) => typeof one === 'number')
      : [...numbers, Number.NaN, Number.POSITIVE_INFINITY, Buffer.of(1), new Date(noon), new Date(noon + 1)];
    // Both kinds of call refuse a time of day for JSON.
    const possible = limit.filter((one) => !isJson || one !== plainTimes.at(-1));
    const stored = [...shared, ...own].filter((one) => hasLowNumbers || !isLow(one));
    return fc.record({
      isJson: fc.constant(isJson),
      fields: fc.array(fc.constantFrom<unknown>(...stored), { minLength: 12, maxLength: 24 }),
      descending: fc.boolean(),
      isBuiltLater: fc.boolean(),
      limits: fc.array(fc.tuple(fc.constantFrom('gt', 'gte', 'lt', 'lte'), possible, fc.boolean()), {
        minLength: 6,
        maxLength: 6,
      }),
    });
  });
  const property = fc.asyncProperty(cases, async ({ descending, fields, isBuiltLater, isJson, limits }) => {
    const rows = db.collection<unknown>(`rows${runs++}`, { values: isJson ? 'json' : ('structured' as 'json') });
    const create = () => rows.createIndex('both', { on: ['owner', { path: 'field', descending }] });
    if (!isBuiltLater) await create();
    for (const [at, field] of fields.entries())
      await rows.put(`k${at}`, { owner: 'ada', ...(field !== undefined && { field }) });
    await create();
    const index = rows.by('both');
    const sorted = async (keys: AsyncIterable<string>) => (await Array.fromAsync(keys)).sort();
    expect(await index.count('ada')).toBe(fields.length);
    expect(await sorted(index.keys(['ada', null]))).toEqual(await sorted(rows.keys({ where: { field: null } })));
    for (const [at, [name, bound, isClosed]] of limits.entries()) {
      const other = name.startsWith('gt') ? 'lte' : 'gte';
      const range = { equals: 'ada', [name]: bound, ...(isClosed && { [other]: bound }) };
      const tests = [name, ...(isClosed ? [other] : [])].map((one) => operators[one as 'gt'](bound as number));
      const where = allOf(...tests.map((field) => ({ field })));
      const wanted = await sorted(rows.keys({ where })).catch((error) => void expect(error.message).toContain('1e11'));
      if (wanted === undefined) {
        for (const call of [() => sorted(index.keys(range)), () => index.count(range), () => index.clear(range)])
          await expect(call()).rejects.toThrow('below 1e11');
        continue;
      }
      const found = await Array.fromAsync(index.keys(range));
      expect(found.toSorted()).toEqual(wanted);
      expect(await index.count(range)).toBe(wanted.length);
      const paged: string[] = [];
      for (let cursor: string | undefined = ''; cursor !== undefined;) {
        const page: { entries: { key: string }[]; cursor?: string } = await index.page({
          ...range,
          cursor,
          limit: 3,
          reverse: true,
        });
        paged.push(...page.entries.map(({ key }) => key));
        cursor = page.cursor;
      }
      expect(paged.reverse()).toEqual(found);
      await using tx = await db.begin();
      tx.in(rows).put('k0', { owner: 'ada', field: displacedTexts[1] });
      expect(await sorted(tx.in(rows).by('both').keys(range))).toEqual(await sorted(tx.in(rows).keys({ where })));
      if (at < limits.length - 1) continue;
      expect(await index.clear(range)).toBe(wanted.length);
      expect([await rows.count({ where }), await rows.count()]).toEqual([0, fields.length - wanted.length]);
    }
    expect(await rows.checkIndex('both')).toMatchObject({ missing: 0, stray: 0 });
  });
  await fc.assert(property, { numRuns: 30 });
});

test('a number and the equal bigint are one field, also in a unique index and in the condition of a partial one', async () => {
  const items = closedAfterTest(await open(':memory:')).collection('items', { values: 'structured' });
  await items.createIndex('id', { on: 'id', unique: true, where: { kind: 1 } });
  await items.put('a', { id: 5n, kind: 1n });
  expect(await items.by('id').getEntry(5)).toMatchObject({ key: 'a' });
  await expect(items.put('b', { id: 5, kind: 1 })).rejects.toMatchObject({ code: 'duplicate' });
});

test('long integers of JSON are indexed by their digits', async () => {
  const db = closedAfterTest(await open(':memory:'));
  const [posts, texts] = [db.collection('posts'), db.collection('posts', { values: 'text' })];
  await posts.createIndex('id', { on: 'id', unique: true });
  await texts.put('b', '{"id":1500000000000000121}');
  await texts.put('a', '{"id":1500000000000000122}');
  await posts.put('c', { id: 2 ** 60 });
  expect(await Array.fromAsync(posts.by('id').keys())).toEqual(['c', 'b', 'a']);
  const found = await Promise.all([1500000000000000122n, 2 ** 60, 15e17].map((id) => posts.by('id').getEntry(id)));
  expect(found.map((entry) => entry?.key)).toEqual(['a', 'c', undefined]);
});

test('start and end reach no field of another kind, but the last row of a read leads on to all', async () => {
  const tasks = closedAfterTest(await open(':memory:')).collection('tasks');
  await tasks.createIndex('due', { on: ['owner', 'due'] });
  for (const [key, due] of Object.entries({ a: null, b: 'soon', c: 5, d: 50, e: true }))
    await tasks.put(key, { owner: 'ada', due });
  const keys = async (range: object) =>
    (await Array.fromAsync(tasks.by('due').keys({ equals: 'ada', ...range }))).join('');
  expect(await keys({ end: ['ada', 10] })).toBe('c');
  expect(await keys({ start: ['ada', 10] })).toBe('d');
  expect(await keys({ after: ['ada', 'soon', 'b'] })).toBe('cde');
  expect(await tasks.by('due').clear({ start: 'ada', end: ['ada', 10] })).toBe(1);
});

test('a limit of tuple keys matches only parts of its own kind', async () => {
  const log = closedAfterTest(await open(':memory:')).collection('log', { keys: 'tuple' });
  for (const part of ['today', 5, 50, true]) await log.put(['ada', part], 1);
  const parts = async (range: object) =>
    (await Array.fromAsync(log.keys({ equals: 'ada', ...range }))).map((key) => key[1]);
  expect([await parts({ lt: 10 }), await parts({ gt: 10 }), await parts({ end: ['ada', 10] })]).toEqual([
    [5],
    [50],
    [5],
  ]);
  expect(await parts({ after: ['ada', 'today'] })).toEqual([5, 50, true]);
  expect(await log.clear({ equals: 'ada', lt: 0 })).toBe(0);
  expect(await log.clear({ prefix: ['ada'], after: ['ada', 'today'] })).toBe(0);
});

test('limits of tuple keys compare numbers and bigints by value, in every call that takes a range', async () => {
  const db = closedAfterTest(await open(':memory:'));
  const number = fc.constantFrom(...numbers, -5.5, -5n, -0, 0n, 6n, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY);
  const cases = fc.record({
    parts: fc.array(number, { minLength: 8, maxLength: 16 }),
    limits: fc.array(fc.tuple(fc.constantFrom('gt', 'gte', 'lt', 'lte'), number), { minLength: 1, maxLength: 2 }),
    reverse: fc.boolean(),
  });
  type Part = number | bigint;
  const holds = {
    gt: (part: Part, limit: Part) => part > limit,
    gte: (part: Part, limit: Part) => part >= limit,
    lt: (part: Part, limit: Part) => part < limit,
    lte: (part: Part, limit: Part) => part <= limit,
  };
  let runs = 0;
  const property = fc.asyncProperty(cases, async ({ limits, parts, reverse }) => {
    const log = db.collection<{ n: number }, TupleKey>(`log${runs++}`, { keys: 'tuple' });
    const bounds = { equals: 'ada', ...Object.fromEntries(limits) };
    const [watch, changes] = [log.watch(bounds), db.changes([{ collection: log, ...bounds }])];
    await db.transaction(async (tx) => {
      for (const [n, part] of [...parts, 'today', true].entries()) tx.in(log).put(['ada', part, n], { n });
    });
    const all = await Array.fromAsync(log.keys());
    const isWithin = (part: unknown) =>
      (typeof part === 'number' || typeof part === 'bigint') &&
      new Map(limits).entries().every(([name, limit]) => holds[name](part, limit));
    const ascending = all.filter(([, part]) => isWithin(part));
    const wanted = reverse ? ascending.toReversed() : ascending;
    const keysOf = (entries: readonly { key: unknown }[]) => entries.map(({ key }) => key);
    const range = { ...bounds, reverse };
    {
      await using tx = await db.begin();
      for (const view of [log, tx.in(log)] as (typeof log)[]) {
        for (const more of [{}, { where: { n: gte(0) } }]) {
          expect(await Array.fromAsync(view.keys({ ...range, ...more }))).toEqual(wanted);
          expect(keysOf(await Array.fromAsync(view.scan({ ...range, ...more, limit: 4 })))).toEqual(wanted.slice(0, 4));
          expect(await view.count({ ...bounds, ...more })).toBe(wanted.length);
        }
        const sum = wanted.reduce((total, [, , n]) => total + (n as number), 0);
        expect(await view.aggregate({ ...bounds, sum: 'n' })).toEqual({ count: wanted.length, sum });
        const paged: unknown[] = [];
        for (let cursor: string | undefined = ''; cursor !== undefined;) {
          const page: Page<unknown, unknown> = await view.page({ ...range, cursor, limit: 2 });
          paged.push(...keysOf(page.entries));
          cursor = page.cursor;
        }
        expect(paged).toEqual(wanted);
        const { entries, total } = await view.page({ ...range, offset: 3, total: true });
        expect([keysOf(entries), total]).toEqual([wanted.slice(3), wanted.length]);
        const sorted = await view.page({ ...bounds, orderBy: { n: 'asc' } });
        expect(keysOf(sorted.entries)).toEqual(wanted.toSorted((one, other) => Number(one[2]) - Number(other[2])));
      }
    }
    expect(await log.count({ ...bounds, maxStaleMs: 0 })).toBe(wanted.length);
    const watched: unknown[] = [];
    while (watched.length < wanted.length) {
      const { value } = await watch.next();
      if (value.type === 'put') watched.push(value.key);
    }
    expect(watched).toEqual(ascending);
    const committed: unknown[] = [];
    while (committed.length < wanted.length) committed.push(...keysOf((await changes.next()).value.changes ?? []));
    expect(committed).toEqual(ascending);
    await Promise.all([watch.return?.(), changes.return?.()]);
    expect(await log.clear(bounds)).toBe(wanted.length);
    expect(await Array.fromAsync(log.keys())).toEqual(all.filter(([, part]) => !isWithin(part)));
  });
  await fc.assert(property, { numRuns: 40 });
});

test('an index takes parts of the key, and names with dots', async () => {
  const db = closedAfterTest(await open(':memory:'));
  type User = { email: string; votes: Record<string, number> };
  const indexes = { email: { on: [{ keyPart: 0 }, 'email'], unique: true } } as const;
  const users = db.collection<User, [string, number], typeof indexes>('users', { keys: 'tuple', indexes });
  const fields = [{ path: 'key:0', keyPart: 0 }, { path: 'email' }];
  expect(await users.ensureIndexes()).toMatchObject([{ on: ['key:0', 'email'], fields }]);
  await users.put(['acme', 1], { email: 'ada@example.org', votes: { 'a.b': 3 } });
  await users.put(['zeta', 1], { email: 'ada@example.org', votes: {} });
  await expect(users.put(['acme', 2], { email: 'ada@example.org', votes: {} })).rejects.toMatchObject({
    code: 'duplicate',
  });
  expect((await users.by('email').getEntry(['zeta', 'ada@example.org']))?.key).toEqual(['zeta', 1]);
  expect(await users.ensureIndexes()).toHaveLength(1);

  const plain = db.collection('users', { keys: 'tuple' });
  await plain.createIndex('votes', { on: path('votes', 'a.b') });
  expect(await plain.by('votes').count(3)).toBe(1);
  await expect(plain.createIndex('email', { on: [{ keyPart: 1 }, 'email'], unique: true })).rejects.toThrow(
    'exists as',
  );
  await expect(plain.createIndex('other', { on: { keyPart: -1 } })).rejects.toThrow('keyPart is the position');
  await expect(db.collection('texts').createIndex('other', { on: { keyPart: 0 } })).rejects.toThrow("keys: 'tuple'");
});
