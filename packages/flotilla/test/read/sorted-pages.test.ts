// Sorted pages and groups as a program sees them. `where-model.test.ts` compares them with a model across regions and in transactions.
import { afterAll, beforeAll, expect, expectTypeOf, test } from 'vitest';
import { type Database, open } from '../../src/index.ts';

interface Order {
  readonly status: 'open' | 'paid';
  readonly cents: number;
  readonly buyer: { readonly name: string };
}

let db: Database;
const keysOf = ({ entries }: { entries: readonly { key: unknown }[] }) => entries.map(({ key }) => key).join('');
const refusal = (message: string) => ({ code: 'invalidArgument', message: expect.stringContaining(message) });
const putsOf = <Value>(values: Record<string, Value>) =>
  Object.entries(values).map(([key, value]) => ({ type: 'put', key, value }) as const);

async function ordersOf(name: string) {
  const orders = db.collection<Order>(name);
  const order = (status: Order['status'], cents: number, buyer: string) => ({ status, cents, buyer: { name: buyer } });
  await orders.batch(
    putsOf({
      a: order('paid', 30, 'ada'),
      b: order('open', 10, 'bob'),
      c: order('paid', 30, 'bob'),
      d: order('open', 50, 'cy'),
      e: order('paid', 20, 'ada'),
    }),
  );
  return orders;
}

beforeAll(async () => {
  db = await open();
});
afterAll(() => db.close());

test('a cursor keeps its place while entries come and go, and serves both directions', async () => {
  const orders = await ordersOf('cursor');
  const list = { orderBy: { cents: 'desc' }, limit: 2, total: true } as const;
  const first = await orders.page(list);
  expect([keysOf(first), first.total]).toEqual(['da', 5]);
  const { cursor } = first;
  expect(cursor).toMatch(/^[\w-]+$/);
  expect(keysOf(await orders.page({ ...list, cursor, reverse: true }))).toBe('ad');
  await orders.delete('a');
  await orders.delete('d');
  const second = await orders.page({ ...list, cursor }, { maxStaleMs: 1_000 });
  expect([keysOf(second), second.total]).toEqual(['ce', 3]);

  const plain = (await orders.page({ limit: 1 })).cursor;
  for (const foreign of [{ cursor }, { cursor, orderBy: { cents: 'asc' } }, { ...list, cursor: plain }] as const)
    await expect(orders.page(foreign)).rejects.toMatchObject(refusal('another orderBy'));
  await expect((await ordersOf('other')).page({ ...list, cursor })).rejects.toMatchObject(refusal('damaged'));
});

test('a filter sees the entries in their order', async () => {
  const orders = await ordersOf('filter');
  const list = {
    orderBy: { cents: 'asc' },
    maxExamined: 3,
    filter: ({ key }: { key: string }) => key !== 'e',
  } as const;
  const first = await orders.page(list);
  expect([keysOf(first), keysOf(await orders.page({ ...list, cursor: first.cursor }))]).toEqual(['ba', 'cd']);
  const endingAtHidden = await orders.page({ ...list, maxExamined: 2 });
  expect(endingAtHidden.cursor).toBe((await orders.page({ orderBy: list.orderBy, limit: 1 })).cursor);
  expect(keysOf(await orders.page({ ...list, maxExamined: 1, filter: ({ key }) => key === 'd' }))).toBe('d');
});

test('an entry that expires between the sort and its read does not end the list', async () => {
  const numbers = db.collection<number>('expiring');
  const key = (n: number) => String(n).padStart(3, '0');
  await numbers.batch(Array.from({ length: 300 }, (_, n) => ({ type: 'put', key: key(n), value: n }) as const));
  const expiresAt = Date.now() + 200;
  await numbers.put(key(270), 270, { expiresAt });
  const { cursor, entries } = await numbers.page({
    orderBy: { '': 'asc' },
    limit: 280,
    maxExamined: 280,
    filter: async ({ value }) => {
      while (value === 0 && (await numbers.has(key(270)))) await new Promise((resolve) => setTimeout(resolve, 20));
      return true;
    },
  });
  expect([entries.length, entries.at(-1)?.value, typeof cursor]).toEqual([280, 280, 'string']);
});

test('fields of all kinds have one order, and an array sorts by the element that would come first', async () => {
  const things = db.collection<{ at?: unknown }>('kinds', { values: 'structured' });
  const fields = [undefined, null, Uint8Array.of(1), 'x', -Infinity, 5n, 5, 2n ** 70n, true, new Date(0)];
  await things.batch(fields.map((at, key) => ({ type: 'put', key: String(key), value: { at } }) as const));
  let [walked, cursor]: [string, string | undefined] = ['', ''];
  while (cursor !== undefined) {
    const page: Awaited<ReturnType<typeof things.page>> = await things.page({
      orderBy: { at: 'asc' },
      limit: 1,
      cursor,
    });
    [walked, cursor] = [walked + keysOf(page), page.cursor];
  }
  expect(walked).toBe('0123456789');

  const lists = db.collection('arrays');
  await lists.batch(putsOf({ a: { n: [2, 3] }, b: { n: [9, 1] }, c: { n: 4 }, d: { n: [] } }));
  expect(keysOf(await lists.page({ orderBy: { n: 'asc' } }))).toBe('dbac');
  expect(keysOf(await lists.page({ orderBy: { n: 'desc' }, limit: Infinity }))).toBe('bcad');
});

test("the client sorts the values of a program's own codec", async () => {
  const values = {
    encode: ({ n }: { n: number }) => Uint8Array.of(n),
    decode: (bytes: Uint8Array) => ({ n: bytes[0] as number }),
  };
  const coded = db.collection('coded', { values });
  await coded.batch(putsOf({ a: { n: 2 }, b: { n: 3 }, c: { n: 1 }, d: { n: 3 } }));
  const page = await coded.page({ orderBy: { n: 'desc' }, offset: 1, total: true });
  expect([keysOf(page), page.total]).toEqual(['dac', 4]);
  expect(await coded.page({ where: { n: 3 }, offset: 1, total: true })).toMatchObject({
    entries: [{ key: 'd' }],
    total: 2,
  });
});

test('groups sort by their totals, and then by the group', async () => {
  const orders = await ordersOf('groups');
  const byBuyer = { groupBy: 'buyer.name', sum: 'cents' } as const;
  const groupsOf = async (groups: Promise<{ group: unknown }[]>) => (await groups).map(({ group }) => group).join();
  expect(await groupsOf(orders.aggregate({ ...byBuyer, orderBy: { sum: 'desc' } }))).toBe('ada,cy,bob');
  expect(await groupsOf(orders.aggregate({ ...byBuyer, orderBy: { count: 'desc', sum: 'asc' } }))).toBe('bob,ada,cy');
  expect(await groupsOf(orders.aggregate({ ...byBuyer, orderBy: { group: 'desc' }, limit: 1 }))).toBe('cy');
  expect(await groupsOf(orders.aggregate({ ...byBuyer, limit: 2 }))).toBe('ada,bob');
  const several = { groupBy: 'status', min: ['cents', 'buyer.name'] } as const;
  expect(await groupsOf(orders.aggregate({ ...several, orderBy: { min: { 'buyer.name': 'asc' } } }))).toBe('paid,open');
  for (const [asked, message] of [
    [{ ...several, orderBy: { min: 'asc' } }, 'min has several paths'],
    [{ ...several, orderBy: { min: { n: 'asc' } } }, "got 'n'"],
    [{ ...byBuyer, orderBy: { max: 'asc' } }, 'max needs the option max'],
    [{ ...byBuyer, orderBy: { cents: 'asc' } }, 'groups sort by count, sum, min, max or group'],
    [{ ...byBuyer, limit: 0 }, 'limit: must be a whole number'],
    [{ sum: 'cents', limit: 1 }, 'needs groupBy'],
  ] as const)
    await expect(orders.aggregate(asked as never)).rejects.toMatchObject(refusal(message));
});

test('with a limit there may be more than 10,000 groups, and long fields take several answers', async () => {
  const lines = db.collection<{ product: string; n: number }>('many');
  const product = (n: number) => String(n).padEnd(500, '.');
  for (let from = 0; from < 10_500; from += 1_500) {
    const numbers = Array.from({ length: 1_500 }, (_, at) => from + at);
    await lines.batch(numbers.map((n) => ({ type: 'put', key: String(n), value: { product: product(n), n } })));
  }
  await expect(lines.aggregate({ groupBy: 'n' })).rejects.toMatchObject(refusal('give a limit'));
  expect(await lines.aggregate({ groupBy: 'product', sum: 'n', orderBy: { sum: 'desc' }, limit: 1 })).toEqual([
    { group: product(10_499), count: 1, sum: 10_499 },
  ]);
  const last = await lines.page({ orderBy: { product: 'asc' }, offset: 10_499, total: true });
  expect([keysOf(last), last.total]).toEqual(['9999', 10_500]);
});

test('the types check the paths and the totals', () => {
  const orders = db.collection<Order>('types');
  void (async () => {
    expectTypeOf((await orders.page({ orderBy: { 'buyer.name': 'asc' }, total: true })).total).toEqualTypeOf<number>();
    expectTypeOf((await orders.by('a').page({ total: true })).total).toEqualTypeOf<number>();
    expectTypeOf((await orders.page({ offset: 1 })).total).toEqualTypeOf<number | undefined>();
    // @ts-expect-error no such field
    await orders.page({ orderBy: { cent: 'asc' } });
    // @ts-expect-error no such field beside one that exists
    await orders.page({ orderBy: { cents: 'asc', cent: 'asc' } });
    // @ts-expect-error an object has no order
    await orders.by('a').page({ orderBy: { buyer: 'asc' } });
    // @ts-expect-error no such direction
    await (await db.snapshot()).in(orders).page({ orderBy: { cents: 'down' } });
    // @ts-expect-error the sum was not asked for
    await orders.aggregate({ groupBy: 'status', orderBy: { sum: 'desc' } });
  });
});
