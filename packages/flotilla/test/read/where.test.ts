import { afterAll, beforeAll, expect, expectTypeOf, test } from 'vitest';
import * as z from 'zod';
import {
  allOf,
  anyOf,
  type Collection,
  type CollectionView,
  type Database,
  gt,
  gte,
  has,
  type Index,
  lt,
  not,
  oneOf,
  open,
  path,
  startsWith,
  type Where,
} from '../../src/index.ts';
import { collect } from '../databases.ts';

interface Order {
  status: 'open' | 'done';
  cents: number;
  at: string;
  buyer?: { name: string; joined: number } | null;
  tags: string[];
  lines: { sku: string; count: number }[];
}

let db: Database;
const ordersOf = () => db.collection<Order, [string, number]>('orders', { keys: 'tuple' });
const refusal = (message: string) => ({ code: 'invalidArgument', message: expect.stringContaining(message) });

beforeAll(async () => {
  db = await open();
  const orders = ordersOf();
  await orders.createIndex('status', { on: 'status' });
  const rest = { tags: [], lines: [] };
  const lines = [
    { sku: 'a', count: 1 },
    { sku: 'b', count: 5 },
  ];
  const buyer = { name: 'Ada', joined: 1833 };
  await orders.put(['x', 1], { status: 'open', cents: 10, at: '2024-01-31T23:30:00Z', buyer, tags: ['gift'], lines });
  await orders.put(['x', 2], { status: 'done', cents: 20, at: '2024-02-01T12:00:00Z', buyer: null, ...rest });
  await orders.put(['y', 3], { status: 'open', cents: 40, at: '2024-01-05T12:00:00Z', ...rest });
});
afterAll(() => db.close());

test.each<[Where<Order>, number[]]>([
  [{}, [1, 2, 3]],
  [{ status: 'open', cents: gt(10) }, [3]],
  [{ 'buyer.joined': lt(1900) }, [1]],
  [{ 'buyer.joined': not(lt(1900)) }, [2, 3]],
  [{ buyer: null }, [2, 3]],
  [{ cents: allOf(gte(10), lt(40)), status: startsWith('d') }, [2]],
  [{ cents: oneOf(new Set([10, 40])) }, [1, 3]],
  [{ cents: oneOf([]) }, []],
  [{ tags: has('gift') }, [1]],
  [{ tags: not(has(startsWith(''))) }, [2, 3]],
  [{ 'lines.count': has(allOf(gt(1), lt(5))) }, []],
  [{ 'lines.sku': has('b'), 'lines.0.sku': 'a' }, [1]],
  [{ tags: 'gift' }, [1]],
  [{ tags: not('gift') }, [2, 3]],
  [{ 'lines.sku': null }, []],
  [{ 'lines.sku': not('a') }, [2, 3]],
  [{ 'lines.sku': 'a', 'lines.count': 5 }, [1]],
  [{ lines: has({ sku: 'a', count: 5 }) }, []],
  [{ lines: has({ sku: 'b', count: gt(1) }) }, [1]],
  [{ lines: has(anyOf({ sku: 'c' }, not({ count: 1 }))) }, [1]],
  [{ cents: gte(20n) }, [2, 3]],
  [{ at: gte('2024-02-01 00:30+01') }, [1, 2]],
  [{ at: new Date('2024-02-01T12:00Z') }, [2]],
  [{ at: lt(Temporal.PlainDate.from('2024-02-01')) }, [1, 3]],
  [{ at: gt(Temporal.ZonedDateTime.from('2024-02-01T00:30[Europe/Paris]')) }, [2]],
  [anyOf({ status: 'done' }, { cents: anyOf(40, lt(0)) }), [2, 3]],
  [not({ status: 'open', cents: 10 }), [2, 3]],
])('where %o selects %o', async (where, numbers) => {
  expect((await collect(ordersOf().keys({ where }))).map(([, number]) => number)).toEqual(numbers);
  expect(await ordersOf().by('status').count({ where })).toBe(numbers.length);
});

test('what comes from a request stays a value, and mistakes are refused by every call', async () => {
  const orders = db.collection<unknown, [string, number]>('orders', { keys: 'tuple' });
  const parsed = JSON.parse(JSON.stringify(not(null)));
  const cyclic = anyOf();
  (cyclic.operands as unknown[]).push(cyclic);
  const wrong: [unknown, string][] = [
    [undefined, 'where: expected an object of paths and values, or an operator; got undefined'],
    ["status = 'open'", 'expected an object of paths'],
    [[{ status: 'open' }], 'expected an object of paths'],
    [{ status: undefined }, "where: 'status': expected null, a string"],
    [{ status: parsed }, 'Operators are functions'],
    [{ status: not({ a: 1 }) }, 'Operators are functions'],
    [{ tags: has({}) }, "'tags': has: an object needs at least one path"],
    [{ tags: has({ a: { b: 1 } }) as never }, "'tags': has: 'a': expected null"],
    [{ status: ['open'] }, 'oneOf takes a list'],
    [parsed, "'operands'"],
    [{ ...anyOf({ cents: 1 }), status: 'open' }, "'operands'"],
    [{ cents: gte(undefined as never) }, "'cents': gte: expected"],
    [{ cents: gte(null as never) }, 'gte takes a value that is not null'],
    [{ cents: Number.NaN }, 'got NaN'],
    [{ cents: oneOf([1, undefined as never]) }, 'oneOf: expected'],
    [{ status: oneOf('open' as never) }, 'oneOf takes one array of values'],
    [{ at: gte(Buffer.of(1)) }, 'the values are JSON, so no field is bytes'],
    [{ at: gte(Temporal.Duration.from('P1D') as never) }, 'gte: expected'],
    [{ 'a..b': 1 }, 'expected a path'],
    [cyclic, 'more than 16 levels'],
    [anyOf(...Array.from({ length: 300 }, (_, cents) => ({ cents }))), 'more than 256 operators'],
    [{ status: 'x'.repeat(300_000) }, 'the limit is 262144'],
  ];
  const view = (await db.snapshot()).in(orders);
  for (const [where, message] of wrong) {
    for (const target of [orders, view, orders.by('status'), view.by('status')] as (typeof view)[]) {
      const range = { where: where as Where };
      const calls = [
        target.scan(range).next(),
        target.keys(range).next(),
        target.page(range),
        target.count(range),
        target.aggregate(range),
      ];
      await Promise.all(calls.map((call) => expect(call).rejects.toMatchObject(refusal(message))));
    }
  }
});

test('a condition counts as it is at the call', async () => {
  const cents = [10];
  const range = { where: { cents: oneOf(cents) } };
  const scans = [ordersOf().keys(range), ordersOf().by('status').keys(range)];
  cents.push(20);
  for (const scan of scans) expect(await collect(scan)).toEqual([['x', 1]]);
});

test('aggregate gives the totals that were asked for, with their types', async () => {
  const orders = ordersOf();
  expect(await orders.aggregate()).toEqual({ count: 3 });
  const all = await orders.aggregate({ sum: 'cents', min: 'at', max: ['cents', 'buyer.name'] });
  expect(all).toEqual({ count: 3, sum: 70, min: '2024-01-05T12:00:00Z', max: { cents: 40, 'buyer.name': 'Ada' } });
  expectTypeOf(all.sum).toEqualTypeOf<number>();
  expectTypeOf(all.min).toEqualTypeOf<string | null>();
  expectTypeOf(all.max.cents).toEqualTypeOf<number | null>();
  expect(await orders.aggregate({ equals: 'z', sum: 'cents', min: 'cents' })).toEqual({ count: 0, sum: 0, min: null });
  expect(await orders.aggregate({ equals: 'z', groupBy: 'status' })).toEqual([]);
  const byStatus = await orders.aggregate({ groupBy: 'status', sum: 'cents' });
  expect(byStatus).toEqual([
    { group: 'done', count: 1, sum: 20 },
    { group: 'open', count: 2, sum: 50 },
  ]);
  expectTypeOf(byStatus[0]!.group).toEqualTypeOf<'open' | 'done' | null>();
  const monthly = await orders
    .by('status')
    .aggregate({ equals: 'open', groupBy: [{ month: 'at', timeZone: 'Europe/Berlin' }, { keyPart: 1 }] });
  expect(monthly.map(({ group }) => group)).toEqual([
    ['2024-01', 3],
    ['2024-02', 1],
  ]);
  expectTypeOf(monthly[0]!.group).toEqualTypeOf<readonly [string | null, number | null]>();
});

test('aggregate refuses wrong options, and too many groups', async () => {
  const numbers = db.collection<number>('numbers');
  await numbers.batch(Array.from({ length: 10_001 }, (_, value) => ({ type: 'put', key: `${value}`, value })));
  expect(await numbers.aggregate({ where: lt(4), sum: '' })).toEqual({ count: 4, sum: 6 });
  const wrong: [object, string][] = [
    [{ groupBy: '' }, 'more than 10000 groups'],
    [{ groupBy: { keyPart: 0 } }, "keys: 'tuple'"],
    [{ groupBy: { day: '' } }, 'expected { day, timeZone }'],
    [{ groupBy: { day: '', timeZone: 'Mars' } }, 'expected a time zone'],
    [{ groupBy: { week: '' } }, 'groupBy: expected a path'],
    [{ sum: [] }, 'sum: a list has 1 to 8 items'],
    [{ min: 5 }, 'min: expected a path'],
    [{ limit: 5 }, 'limit: applies to group'],
  ];
  for (const [options, message] of wrong)
    await expect(numbers.aggregate(options)).rejects.toMatchObject(refusal(message));
});

test('a condition sees what a schema has given, what a codec decodes, and the types of structured values', async () => {
  const users = db.collection('users', { values: z.object({ role: z.string().default('guest') }) });
  await users.put('ada', {});
  expect(await users.count({ where: { role: 'guest' } })).toBe(1);

  const values = {
    encode: ({ n }: { n: number }) => `{"n":${-n}}`,
    decode: (bytes: Buffer) => ({ n: -JSON.parse(`${bytes}`).n }),
  };
  const coded = db.collection('coded', { values });
  for (const n of [1, 2, 3]) await coded.put(`${n}`, { n });
  expect(await collect(coded.keys({ where: { n: gt(1) }, limit: 1 }))).toEqual(['2']);
  expect(await coded.aggregate({ where: { n: gt(1) }, sum: 'n' })).toEqual({ count: 2, sum: 5 });

  const events = db.collection<{ at: Date; wei: bigint; tags: Set<string> }>('events', { values: 'structured' });
  for (const n of [1, 2]) await events.put(`${n}`, { at: new Date(n), wei: 2n ** 70n, tags: new Set([`t${n}`]) });
  expect(await collect(events.keys({ where: { at: gt(new Date(1)), tags: has('t2') } }))).toEqual(['2']);
  const totals = await events.aggregate({ sum: 'wei', max: 'at' });
  expect(totals).toEqual({ count: 2, sum: 2n ** 71n, max: new Date(2) });
  expectTypeOf(totals.sum).toEqualTypeOf<bigint | 0>();
});

test('clear deletes no field of another kind than its limit, and nothing for a path that every element has', async () => {
  const logs = db.collection('logs');
  const now = new Date();
  await logs.put('text', { at: now.toISOString(), grants: [{ user: 'u1' }] });
  await logs.put('number', { at: now.getTime(), grants: [] });
  await logs.put('old', { at: '2001-01-01 00:00:00+00', grants: [{ user: 'u2' }] });
  const monthAgo = now.getTime() - 30 * 86_400_000;
  expect(await logs.clear({ where: { at: lt(monthAgo / 1_000) } })).toBe(0);
  expect(await logs.clear({ where: { 'grants.user': null } })).toBe(0);
  expect(await logs.clear({ where: { at: lt(new Date(monthAgo)) } })).toBe(1);
  expect(await collect(logs.keys())).toEqual(['number', 'text']);
});

test('a long integer of JSON compares and adds up by its digits, and a stored number finds itself', async () => {
  const [texts, posts] = [db.collection('posts', { values: 'text' }), db.collection<{ id: number }>('posts')];
  const id = 1500000000000000121n;
  for (const one of [id, id + 1n]) await texts.put(`${one}`, `{"id": ${one}}`);
  await posts.put('number', { id: 2 ** 60 });
  expect(await collect(posts.keys({ where: { id } }))).toEqual([`${id}`]);
  expect(await collect(posts.keys({ where: { id: 2 ** 60 } }))).toEqual(['number']);
  expect(await texts.aggregate({ where: { id: gte(id) }, sum: 'id' })).toEqual({ count: 2, sum: 2n * id + 1n });
  await expect(posts.aggregate({ where: { id: gte(id) }, sum: 'id' })).rejects.toThrow('would round');
  expect(await posts.aggregate({ where: { id: 2 ** 60 }, sum: 'id' })).toEqual({ count: 1, sum: 2 ** 60 });
  expect(await posts.aggregate({ min: 'id', max: 'id' })).toEqual({ count: 3, min: 2 ** 60, max: id + 1n });
});

test.each(['json', 'structured'] as const)(
  'a sum of numbers in %s is never a bigint, and never rounded',
  async (values) => {
    const sizes = db.collection<number>(`sizes-${values}`, { values });
    await sizes.put('a', Number.MAX_SAFE_INTEGER);
    await sizes.put('b', 2);
    await expect(sizes.aggregate({ sum: '' })).rejects.toThrow('a number would round it');
    await sizes.put('c', -3);
    expect(await sizes.aggregate({ sum: '' })).toEqual({ count: 3, sum: Number.MAX_SAFE_INTEGER - 1 });
  },
);

test('totals go through arrays, and sum names the entry whose field is no number', async () => {
  const totals = await ordersOf().aggregate({ sum: 'lines.count', max: 'lines.sku' });
  expect(totals).toEqual({ count: 3, sum: 6, max: 'b' });
  expectTypeOf(totals.max).toEqualTypeOf<string | null>();
  const bills = db.collection('bills');
  for (const [key, cents] of Object.entries({ a: 1, b: null, c: '12.50' })) await bills.put(key, { cents });
  await expect(bills.aggregate({ sum: 'cents' })).rejects.toMatchObject(refusal('"cents" of bills/c is a string'));
  expect(await bills.aggregate({ where: { cents: gte(-Infinity) }, sum: 'cents' })).toEqual({ count: 1, sum: 1 });
});

test('path reaches names with dots in patches, conditions and totals', async () => {
  const polls = db.collection<{ votes: Record<string, number>; 'v1.0'?: { n: number } }>('polls');
  const address: string = 'ada@example.org';
  await polls.put('a', { votes: { [address]: 1, '': 5 } });
  await polls.patch('a', { increment: { [path('votes', address)]: 1 }, set: { [path('v1.0', 'n')]: 7 } });
  expect(await polls.count({ where: { [path('votes', address)]: 2, [path('v1.0', 'n')]: gt(6) } })).toBe(1);
  const totals = await polls.aggregate({ sum: path('votes', address), max: path('v1.0', 'n') });
  expect(totals).toEqual({ count: 1, sum: 2, max: 7 });
  expectTypeOf(totals.max).toEqualTypeOf<number | null>();
  const both = polls.patch('a', { remove: [path('v1.0')], set: { [path('v1.0', 'n')]: 1 } });
  await expect(both).rejects.toMatchObject(refusal('changes both'));
  expect(await polls.patch('a', { remove: [path('votes', ''), path('v1.0')] })).toEqual({ votes: { [address]: 2 } });
  expect(() => path('votes', undefined as never)).toThrow('a name is a string');
});

test('paths and values are checked by the compiler, and collections still fit their wider types', () => {
  type Json = string | number | boolean | null | Json[] | { [name: string]: Json };
  const orders = ordersOf();
  const check = (view: CollectionView<Order>) => [
    // @ts-expect-error: no such path
    orders.scan({ where: { state: 'open' } }),
    // @ts-expect-error: no such path among the alternatives
    orders.count({ where: anyOf({ status: 'open', cent: 1 }) }),
    // @ts-expect-error: no such status
    orders.page({ where: { status: not(oneOf(['open', 'closed'])) } }),
    // @ts-expect-error: a number
    orders.by('status').scan({ where: { cents: gte('1') } }),
    // @ts-expect-error: the elements are strings
    view.keys({ where: { tags: 1 } }),
    // @ts-expect-error: the elements have no fields
    view.keys({ where: { tags: has({ sku: 'a' }) } }),
    // @ts-expect-error: no such path in an element
    view.keys({ where: { lines: has({ sku: 'a', cuont: 1 }) } }),
    // @ts-expect-error: a number
    view.keys({ where: { lines: has({ count: '1' }) } }),
    // @ts-expect-error: a status is no time
    view.keys({ where: { status: new Date() } }),
    // @ts-expect-error: no such path
    orders.aggregate({ sum: path('buyer.joined') }),
    // @ts-expect-error: the elements are objects
    orders.aggregate({ groupBy: 'lines' }),
    // @ts-expect-error: the elements are strings
    view.by('status').page({ where: { tags: has(1) } }),
    // @ts-expect-error: no number
    orders.aggregate({ sum: 'status' }),
    // @ts-expect-error: no sum was asked for
    view.aggregate({ min: 'cents' }).then(({ sum }) => sum),
    db.collection('any').aggregate({ where: anyOf({ 'a.b': has(1) }, { c: gte('x') }), sum: 'n', groupBy: 'g' }),
    db.collection<Json>('json').scan({ where: { 'a.b': 1 } }),
    db.collection<Record<string, number>>('record').scan({ where: { a: gte(1) } }),
    db.collection<Order>('o') satisfies Collection<Order>,
    (other: Collection<{ n: 1 }>) =>
      [other, db.collection<Order>('o')].map((one) => [one.count(), one.clear(), one.keys(), one.by('a').count()]),
    (one: Collection<Order>): Collection<Order & { more?: RegExp }> => one,
    (one: CollectionView<Order>): CollectionView<{ status: string }> => one,
    (one: Index<Order>): Index<unknown> => one,
    (one: CollectionView<Order>): CollectionView<unknown> => one,
  ];
  expectTypeOf(check).toBeFunction();
});

test('the compiler refuses a spread of an operator, has without an array, and filter beside a count', async () => {
  type Ticket = { subject: string; status: string; tags?: string[]; notes: { words: number }[] };
  const tickets = db.collection<Ticket>('slips');
  await tickets.put('a', { subject: 'a refund', status: 'open', tags: ['new'], notes: [{ words: 3 }] });
  const either = anyOf({ status: 'open' }, { status: 'new' });
  const filter = () => true;
  // @ts-expect-error allOf joins conditions.
  await expect(tickets.count({ where: { ...either, subject: 'a refund' } })).rejects.toThrow('operands');
  // @ts-expect-error A string has no elements.
  expect(await tickets.count({ where: { subject: has('refund') } })).toBe(0);
  // @ts-expect-error The nodes count, and do not see a filter.
  await expect(tickets.page({ filter, total: true })).rejects.toThrow('cannot be combined');
  // @ts-expect-error Nor can they skip by one.
  await expect(tickets.page({ filter, offset: 20 })).rejects.toThrow('cannot be combined');

  const where = allOf(either, { tags: has('new'), 'notes.words': has(3) });
  expect((await tickets.page({ where, filter, orderBy: { status: 'asc' } })).entries).toHaveLength(1);
  const variants = db.collection<Ticket | { status: 'merged'; into: string }>('slips');
  expect((await variants.page({ where: { tags: has('new') }, orderBy: { into: 'asc' } })).entries).toHaveLength(1);
  const byName: Record<string, string> = { status: 'open' };
  expect(await db.collection('slips').count({ where: byName })).toBe(1);
});
