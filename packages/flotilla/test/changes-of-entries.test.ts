// What `update`, `patch` and `rewrite` leave alone.
import { afterAll, beforeAll, describe, expect, expectTypeOf, test } from 'vitest';
import * as z from 'zod';
import { type Database, deleteEntry, open } from '../src/index.ts';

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
    'only increment and initial let a patch create an entry, with %o',
    async (options) => {
      const sessions: Handle = db.collection(`sessions ${way}`, options as object);
      await sessions.clear();
      await sessions.put('expired', { user: 'ada' }, { expiresAt: new Date(0) });
      for (const key of ['absent', 'expired']) {
        for (const refused of [{ set: { seenAt: 1 } }, { remove: ['user'] }, { increment: {}, set: { seenAt: 1 } }])
          await expect(patch(sessions, key, refused)).rejects.toMatchObject({ code: 'notFound' });
      }
      expect(await sessions.count()).toBe(0);
      await patch(sessions, 'absent', { set: { seenAt: 1 }, initial: {} });
      await patch(sessions, 'expired', { increment: { n: 1 } });
      expect(await sessions.getMany(['absent', 'expired'])).toEqual([{ seenAt: 1 }, { n: 1 }]);
    },
  );

  test.each([{ schema: Order }, { updateSchema: Order }, { schema: Order, values: 'structured' }])(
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
      expect(await after(({ lines, note, to, views }) => ({ lines, note, to, views }))).toEqual(order);
      expect(await after(({ note: _, ...old }) => old)).toEqual({ ...order, note: undefined });
      expect(await after((old) => ({ ...old, currency: undefined }))).toEqual({ ...order, currency: undefined });
      // What the schema has not checked never gets a new value.
      expect(await after((old) => ({ ...old, currency: 'EUR', isAdmin: true }))).toEqual(order);
      for (const linesOf of [(old: Any) => old.lines, (old: Any) => structuredClone(old.lines)]) {
        const changed = (change: (lines: Any[]) => unknown) =>
          after((old) => ({ ...old, lines: change(linesOf(old)) }));
        expect(await changed((lines) => lines.toReversed())).toEqual(withLines(sail, rope));
        expect(await changed((lines) => [oar, ...lines])).toEqual(withLines(oar, rope, sail));
        expect(await changed((lines) => [{ ...lines[1], count: 3 }])).toEqual(withLines({ ...sail, count: 3 }));
      }
    },
  );

  test('no object gets or loses the unknown fields of another', async () => {
    const Member = z.object({ id: z.number() });
    const schema = z.object({ members: z.array(Member), left: z.array(Member), owner: z.object({ name: z.string() }) });
    const teams: Handle = db.collection(`teams ${way}`, { schema } as object);
    const [admin, guest] = [
      { id: 1, role: 'admin' },
      { id: 2, role: 'guest' },
    ];
    const team = { members: [admin, guest], left: [], owner: { name: 'ada', token: 'ADA' } };
    const after = async (change: (old: Any) => object) => {
      await db.collection(teams.name).put('a', team);
      return update(teams, 'a', (old) => ({ ...old, ...change(old) }));
    };
    const input = { id: 3, role: 'admin' };
    for (const [path, change] of [
      ['members[0]', () => ({ members: [{ id: 7 }, { id: 8 }] })],
      ['members[0]', () => ({ members: [{ id: 2 }, { id: 3 }] })],
      ['members[0]', ({ members }) => ({ members: members.map(({ id }: Any) => ({ id })) })],
      ['members[1]', ({ members }) => ({ members: [members[1], { id: 3 }] })],
      ['members[1]', ({ members }) => ({ members: [members[0], { ...members[1], ...input }] })],
      ['members[1]', ({ members }) => ({ members: [input, ...structuredClone(members)] })],
      ['owner', () => ({ owner: { name: 'bob' } })],
      ['owner', () => ({ owner: { name: 'bob', token: 'BOB' } })],
    ] as [string, (old: Any) => object][]) {
      await expect(after(change)).rejects.toThrow(`value.${path}: update cannot tell`);
      expect(await teams.get('a')).toEqual(team);
    }
    for (const [change, changed] of [
      [({ members }) => ({ members: [input, ...members] }), { members: [{ id: 3 }, admin, guest] }],
      [({ members }) => ({ members: [Object.assign(members[1], input)] }), { members: [{ ...guest, id: 3 }] }],
      [({ members }) => ({ left: [members.shift()] }), { members: [guest], left: [admin] }],
      [({ members }) => ({ left: [{ ...members.shift() }] }), { members: [guest], left: [admin] }],
      [() => ({ members: [] }), { members: [] }],
      [() => ({ owner: { name: 'bob', token: undefined } }), { owner: { name: 'bob' } }],
    ] as [(old: Any) => object, object][])
      expect(await after(change)).toEqual({ ...team, ...changed });
    await patch(teams, 'a', { set: { members: [{ id: 7, role: 'other' }] } });
    expect((await teams.get('a')).members).toEqual([{ id: 7 }]);
  });

  test('unknown fields follow their elements through a schema that sorts', async () => {
    const schema = z
      .array(z.object({ id: z.number(), at: z.object({}) }))
      .transform((all) => all.toSorted((a, b) => a.id - b.id));
    const lists: Handle = db.collection(`sorted ${way}`, { schema } as object);
    const [one, two, three] = [1, 2, 3].map((id) => ({ id, role: id, at: { zip: id } }));
    await db.collection(lists.name).put('a', [three, one, two]);
    expect(await update(lists, 'a', (old) => old.slice(0, 2))).toEqual([one, three]);
    await db.collection(lists.name).put('a', [three, one, { id: 5, at: {} }]);
    await patch(lists, 'a', { set: { '2.id': 2 } });
    expect(await lists.get('a')).toEqual([one, { id: 2, at: {} }, three]);
  });

  test.each(['schema', 'updateSchema'])(
    'an update takes no fallback of its %s into an untouched field',
    async (option) => {
      const plan = z.enum(['free', 'pro']).catch('free');
      const schema = z.object({ n: z.number(), plan, seats: z.array(z.object({ plan })) });
      const accounts: Handle = db.collection(`plans ${way}`, { [option]: schema });
      const seats = [{ plan: 'free' }, { plan: 'pro' }, { plan: 'team' }];
      await db.collection(accounts.name).put('a', { n: 1, plan: 'enterprise', seats });
      const changed = await update(accounts, 'a', (old) => ({ ...old, n: 2, seats: old.seats.toReversed() }));
      expect(changed).toEqual({ n: 2, plan: 'enterprise', seats: seats.toReversed() });
      expect(await update(accounts, 'a', (old) => ({ ...old, plan: 'other' }))).toMatchObject({ plan: 'free' });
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

  test('an update does not replace an object with the result of an assignment', async () => {
    const users: Handle = db.collection(`slips ${way}`);
    const user = { n: 1, tags: [], boss: null };
    await users.put('a', user);
    const slips = [(old: Any) => old.n++, (old: Any = {}) => old.tags.push('x')];
    for (const slip of [...slips, (old: Any) => old.boss])
      await expect(update(users, 'a', slip)).rejects.toThrow('in the place of an object');
    for (const slip of slips) await expect(users.rewrite('slip', slip)).rejects.toThrow('has changed its argument');
    expect(await users.get('a')).toEqual(user);
    expect(await update(users, 'a', () => 1)).toBe(1);
  });

  test('a patch takes no default, trimming or fallback into a field that it does not name', async () => {
    const schema = z
      .object({
        n: z.number(),
        name: z.string().trim(),
        state: z.enum(['open']).catch('open'),
        tag: z.string().default(''),
      })
      .transform((item) => ({ ...item, double: 2 * item.n }));
    const items: Handle = db.collection(`tidied ${way}`, { schema } as object);
    await db.collection(items.name).put('a', { n: 1, name: ' a', state: 'parked', double: 2 });
    await patch(items, 'a', { increment: { n: 1 } });
    expect(await items.get('a')).toEqual({ n: 2, name: ' a', state: 'parked', double: 4 });
    await patch(items, 'a', { set: { name: ' b' } });
    expect(await items.get('a')).toMatchObject({ name: 'b' });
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
});

test('a put keeps the unknown fields of the value that was read from its key', async () => {
  const orders: Handle = db.collection('read and put', { schema: Order } as object);
  const change = (old: Any) => Object.assign(old, { views: 1, currency: 'EUR', isAdmin: true });
  const inTransaction = (read: 'get' | 'getForUpdate', made: (old: Any) => unknown) => () =>
    db.transaction(async (tx) => tx.in(orders).put('a', made(await tx.in(orders)[read]('a'))));
  for (const write of [
    async () => orders.put('a', change(await orders.get('a'))),
    async () => orders.batch([{ type: 'put', key: 'a', value: change((await orders.getEntry('a'))?.value) }]),
    inTransaction('get', change),
    inTransaction('get', (old) => change({ ...old })),
    inTransaction('getForUpdate', (old) => change({ ...old })),
  ]) {
    await db.collection(orders.name).put('a', order);
    await write();
    expect(await orders.get('a')).toEqual({ ...order, views: 1 });
  }
  await orders.put('b', await orders.get('a'));
  await inTransaction('get', (old) => Order.parse(old))();
  expect(await orders.getMany(['a', 'b'])).toEqual(Array(2).fill(Order.parse({ ...order, views: 1 })));
});

test('a transaction does not convert the copy of a value that it has read again', async () => {
  const schema = z.object({ n: z.number(), price: z.number().transform((euros) => euros * 100) });
  const items = db.collection('copied', { schema });
  await items.put('a', { n: 1, price: 12 });
  const putWith = (part: object, deletes = false) =>
    db.transaction(async (tx) => {
      const old = await tx.in(items).get('a');
      if (deletes) tx.in(items).delete('a');
      tx.in(items).put('a', { ...old!, ...part });
    });
  await expect(putWith({ n: 2 })).rejects.toThrow('value.price: this part equals the stored one');
  await putWith({ price: 13 });
  await putWith({ price: 1300 }, true);
  expect(await items.get('a')).toEqual({ n: 1, price: 130_000 });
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
