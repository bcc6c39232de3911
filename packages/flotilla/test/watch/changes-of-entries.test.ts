// What `update`, `patch` and `rewrite` leave alone.
import { afterAll, beforeAll, describe, expect, expectTypeOf, test } from 'vitest';
import * as z from 'zod';
import { type Database, deleteEntry, open } from '../../src/index.ts';

let db: Database;
beforeAll(async () => {
  db = await open();
});
afterAll(() => db.close());

// biome-ignore lint/suspicious/noExplicitAny: the tests write values of several releases
type Any = any;
type Handle = Database.Collection<Any>;

const ways = {
  single: {
    update: (of: Handle, key: string, change: (old: Any) => unknown) => of.update(key, change),
    patch: (of: Handle, key: string, patch: Any): Promise<unknown> => of.patch(key, patch),
  },
  transaction: {
    update: (of: Handle, key: string, change: (old: Any) => unknown) =>
      db.transaction((tx) => tx.in(of).update(key, change)),
    patch: (of: Handle, key: string, patch: Any): Promise<unknown> =>
      db.transaction(async (tx) => tx.in(of).patch(key, patch)),
  },
};

const Line = z.object({ sku: z.string(), unit: z.string().optional(), count: z.number() });
const Order = z.object({
  views: z.number(),
  note: z.string().optional(),
  to: z.object({ city: z.string() }),
  lines: z.array(Line),
});
const [rope, sail] = [
  { sku: 'rope', unit: 'm', count: 1, discount: 5 },
  { sku: 'sail', unit: 'm', count: 1, discount: 7 },
] as const;
const order = { views: 0, currency: 'USD', note: 'n', to: { city: 'Oslo', zip: '0150' }, lines: [rope, sail] };

describe.each(Object.entries(ways))('as a %s', (way, { patch, update }) => {
  test('update deletes only for deleteEntry', async () => {
    const users: Handle = db.collection(`users ${way}`);
    await users.put('ada', { n: 1 });
    await expect(update(users, 'ada', (user) => void user.n++)).rejects.toMatchObject({
      code: 'invalidArgument',
      message: expect.stringContaining('deleteEntry'),
    });
    expect(await users.get('ada')).toEqual({ n: 1 });
    for (const result of [deleteEntry, deleteEntry, undefined]) {
      expect(await update(users, 'ada', async () => result)).toBeUndefined();
      expect(await users.has('ada')).toBe(false);
    }
  });

  test.each([{}, { schema: z.any() }, { values: 'structured' }])(
    'only initial lets a patch create an entry, with %o',
    async (options) => {
      const sessions: Handle = db.collection(`sessions ${way}`, options as object);
      await sessions.clear();
      await sessions.put('expired', { user: 'ada' }, { expiresAt: new Date(0) });
      for (const key of ['absent', 'expired']) {
        for (const refused of [
          { set: { seenAt: 1 } },
          { remove: ['user'] },
          { increment: { hits: 1 } },
          { increment: 1 },
        ])
          await expect(patch(sessions, key, refused)).rejects.toMatchObject({ code: 'notFound' });
      }
      expect(await sessions.count()).toBe(0);
      await patch(sessions, 'absent', { set: { seenAt: 1 }, initial: {} });
      await patch(sessions, 'expired', { increment: { n: 1 }, initial: {} });
      expect(await sessions.getMany(['absent', 'expired'])).toEqual([{ seenAt: 1 }, { n: 1 }]);
    },
  );

  test.each([{ schema: Order }, { schema: Order, values: 'structured' }])(
    'the fields of a later release stay (%#)',
    async (options) => {
      const name = `orders ${way}`;
      const earlier: Handle = db.collection(name, options as object);
      const later: Handle = db.collection(name, { values: options.values ?? 'json' } as object);
      const after = async (change: object | ((old: Any) => unknown)) => {
        await later.put('a', order);
        await (typeof change === 'function' ? update(earlier, 'a', change as Any) : patch(earlier, 'a', change));
        return later.get('a');
      };
      const withLines = (...lines: object[]) => ({ ...order, lines });
      const oar = { sku: 'oar', count: 1 };
      expect(await after({ increment: { 'lines.1.count': 1 } })).toEqual(withLines(rope, { ...sail, count: 2 }));
      expect(await after({ set: { 'to.city': 'Bergen' } })).toEqual({ ...order, to: { city: 'Bergen', zip: '0150' } });
      expect(await after({ set: { to: { city: 'Bergen' } } })).toEqual({ ...order, to: { city: 'Bergen' } });
      expect(await after({ remove: ['currency'] })).toEqual({ ...order, currency: undefined });
      expect(await after((old) => ({ ...old, views: 1 }))).toEqual({ ...order, views: 1 });
      await expect(after(({ lines, note, to, views }) => ({ lines, note, to, views }))).rejects.toThrow(
        'value.currency: the result of update leaves out',
      );
      expect(await after((old) => ({ ...old, to: { city: 'Bergen' } }))).toEqual({ ...order, to: { city: 'Bergen' } });
      expect(await after(({ note: _, ...old }) => old)).toEqual({ ...order, note: undefined });
      expect(await after((old) => ({ ...old, currency: undefined }))).toEqual({ ...order, currency: undefined });
      // What the schema has not checked never gets a new value.
      expect(await after((old) => ({ ...old, currency: 'EUR', isAdmin: true }))).toEqual({
        ...order,
        currency: undefined,
      });
      for (const linesOf of [(old: Any) => old.lines, (old: Any) => structuredClone(old.lines)]) {
        const changed = (change: (lines: Any[]) => unknown) =>
          after((old) => ({ ...old, lines: change(linesOf(old)) }));
        expect(await changed((lines) => lines.toReversed())).toEqual(withLines(sail, rope));
        expect(await changed((lines) => [oar, ...lines])).toEqual(withLines(oar, rope, sail));
        expect(await changed((lines) => [{ ...lines[1], count: 3 }])).toEqual(withLines({ ...sail, count: 3 }));
      }
    },
  );

  test('a patch is refused, with its key, for a field that the schema strips or forbids', async () => {
    const orders: Handle = db.collection(`typos ${way}`, { schema: Order } as object);
    await db.collection(orders.name).put('a', order);
    for (const path of ['typo', 'to.typo', 'typo.city', 'lines.0.discount']) {
      for (const kind of ['set', 'increment'])
        await expect(patch(orders, 'a', { [kind]: { [path]: 2 } })).rejects.toThrow(`not keep the field '${path}'`);
    }
    const strict: Handle = db.collection(orders.name, { schema: Order.strict() } as object);
    await expect(patch(strict, 'a', { set: { views: 2 } })).rejects.toMatchObject({
      message: expect.stringContaining(`key 'a' of collection '${orders.name}'`),
      issues: [{ code: 'unrecognized_keys' }],
    });
    expect(await orders.get('a')).toEqual(order);
  });

  test('an object may become only an object, unless a schema accepts the result', async () => {
    const users: Handle = db.collection(`slips ${way}`, { values: 'structured' });
    const user = { n: 1, tags: [], boss: null, old: false };
    await users.put('a', user);
    for (const slip of [
      (old: Any) => old.n++,
      (old: Any = {}) => old.tags.push('x'),
      (old: Any) => old.tags.sort(),
      (old: Any) => old.boss,
      (old: Any) => old.old && { ...old, old: false },
      (old: Any) => (old.seenAt = new Date()),
      () => 1,
    ]) {
      await expect(update(users, 'a', slip)).rejects.toThrow('in the place of an object');
      await expect(users.rewrite('slip', slip)).rejects.toThrow('in the place of an object');
    }
    expect(await users.get('a')).toEqual(user);
    await users.put('b', [1]);
    await expect(update(users, 'b', (list) => list.push(2))).rejects.toThrow('in the place of an object');
    const nullable: Handle = db.collection(users.name, { values: 'structured', schema: z.object({}).nullable() });
    await expect(update(nullable, 'a', (old) => old.n)).rejects.toMatchObject({ issues: [{ code: 'invalid_type' }] });
    expect(await update(nullable, 'a', (old) => old.boss)).toBeNull();
    await users.put('b', user);
    await nullable.rewrite('vacate', () => null);
    expect(await users.getMany(['a', 'b'])).toEqual([null, null]);
  });

  test.each([{}, { schema: z.object({ likes: z.number(), author: z.number() }) }])(
    'numbers keep their digits (%#)',
    async (options) => {
      const posts: Handle = db.collection(`posts ${way}`, options as object);
      const texts = db.collection(posts.name, { values: 'text' });
      const [first, second] = ['1500000000000000121', '1500000000000000122'];
      const textWith = (likes: number) =>
        `{"likes":${likes},"author":${first},"far":1e400,"price":12.50,"seen":[${second},${first},-0]}`;
      await texts.put('a', textWith(0));
      await patch(posts, 'a', { increment: { likes: 1 } });
      await update(posts, 'a', (post) => ({ ...post, likes: post.likes + 1 }));
      expect(await texts.get('a')).toBe(textWith(2));
      await expect(patch(posts, 'a', { increment: { author: -1.5e18 } })).rejects.toThrow('not exact');
      const wide: Handle = db.collection(posts.name, { values: 'structured' });
      await expect(patch(wide, 'a', { increment: { likes: 1 } })).rejects.toThrow('would round');
      await expect(update(wide, 'a', (post) => post)).rejects.toThrow('would round');
      await patch(posts, 'a', { set: { author: Number(first) } });
      expect(await texts.get('a')).toContain('"author":1500000000000000000,');
    },
  );

  test('a long integer that has moved keeps its digits, unless it could be another', async () => {
    const posts: Handle = db.collection(`moved ${way}`);
    const texts = db.collection(posts.name, { values: 'text' });
    await texts.put('a', '{"by":9007199254740993,"seen":[1500000000000000121,1500000000000000122]}');
    await expect(update(posts, 'a', ({ seen }) => ({ seen: seen.slice(1) }))).rejects.toThrow('several long integers');
    await update(posts, 'a', ({ by, seen }) => ({ author: by, seen: [0, ...seen] }));
    expect(await texts.get('a')).toBe('{"author":9007199254740993,"seen":[0,1500000000000000121,1500000000000000122]}');
  });

  test('numbers keep their digits in elements that have moved or changed', async () => {
    const lists: Handle = db.collection(`elements ${way}`);
    const texts = db.collection(lists.name, { values: 'text' });
    const textOf = (...lines: [string, string, number][]) =>
      `[${lines.map(([id, rate, n]) => `{"id":150000000000000012${id},"rate":${rate},"n":${n}}`)}]`;
    const rate = '0.12345678901234567890';
    await texts.put('a', textOf(['1', rate, 1], ['2', '2.50', 2]));
    await update(lists, 'a', (old) => old.toReversed());
    await update(lists, 'a', ([first, second]) => [first, { ...second, n: 3 }]);
    expect(await texts.get('a')).toBe(textOf(['2', '2.50', 2], ['1', rate, 3]));
    const counted = (old: Any[]) => old.map((line) => ({ ...line, n: 0 }));
    await expect(update(lists, 'a', counted)).rejects.toThrow('several long integers');
    await texts.put('a', `[{"rate":${rate},"n":1},{"rate":2.50,"n":2}]`);
    await update(lists, 'a', counted);
    expect(await texts.get('a')).toBe(`[{"rate":${rate},"n":0},{"rate":2.50,"n":0}]`);
  });
});

test('an update drops the fields of the variant that it leaves', async () => {
  const schema = z.union([
    z.object({ kind: z.literal('card'), pan: z.string() }),
    z.object({ kind: z.literal('cash') }),
  ]);
  const payments = db.collection('payments', { schema });
  await db.collection('payments').put('a', { kind: 'card', pan: '4242', currency: 'USD' });
  expect(await payments.update('a', (old) => ({ ...old, kind: 'cash' as const }))).toEqual({
    kind: 'cash',
    currency: 'USD',
  });
});

test('a rewrite drops the fields and entries that its function drops, and no others', async () => {
  const items = db.collection('rewritten', { schema: z.object({ n: z.number() }) });
  for (const n of [1, 2]) await db.collection('rewritten').put(`${n}`, { n, old: true, later: true });
  const result = await items.rewrite<{ n: number; old: true }>('strip', ({ old: _, ...item }) =>
    item.n === 2 ? deleteEntry : item,
  );
  expect(result).toEqual({ read: 2, changed: 2 });
  expect(await items.getMany(['1', '2'])).toEqual([{ n: 1, later: true }, undefined]);
});

test('the type of an update has undefined in the place of deleteEntry', async () => {
  const counts = db.collection<number>('typed');
  expectTypeOf(await counts.update('a', (n = 0) => n + 1)).toEqualTypeOf<number>();
  expectTypeOf(await counts.update('a', (n = 0) => (n > 1 ? n - 1 : deleteEntry))).toEqualTypeOf<number | undefined>();
  expectTypeOf(await counts.update('a', async () => deleteEntry)).toEqualTypeOf<undefined>();
  const inside = await db.transaction((tx) => tx.in(counts).update('a', () => deleteEntry));
  expectTypeOf(inside).toEqualTypeOf<number | undefined>();
  // @ts-expect-error No other symbol deletes.
  await expect(counts.update('a', () => Symbol('deleteEntry'))).rejects.toThrow('a symbol');
});
