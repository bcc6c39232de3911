// One rule for all writes: the schema gets the whole new value, and its output is stored with the stored fields that the schema strips.
import { setImmediate } from 'node:timers/promises';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, expectTypeOf, onTestFinished, test } from 'vitest';
import * as z from 'zod';
import * as mini from 'zod/mini';
import { type Database, open, outside } from '../../src/index.ts';
import { collect } from '../databases.ts';

let db: Database;
beforeAll(async () => {
  db = await open(':memory:');
});
afterAll(() => db.close());

// biome-ignore lint/suspicious/noExplicitAny: the tests write values of several releases
type Any = any;
type Handle = Database.Collection<Any>;
type Write = (of: Handle, value: Any) => Promise<unknown>;

/** The value as `update` has to spell it: with `undefined` for each field that it removes. */
const replacing = (value: Any) => (old: Any) => ({
  ...Object.fromEntries(Object.keys(old).map((name) => [name, undefined])),
  ...value,
});

/** A patch may set no field that the schema strips, so it sets only those that differ. */
async function patchTo(of: Handle, value: Any) {
  const old = await of.get('a');
  const differs = ([name, field]: [string, unknown]) => JSON.stringify(old[name]) !== JSON.stringify(field);
  const set = Object.fromEntries(Object.entries(value).filter(differs));
  return { set, remove: Object.keys(old).filter((name) => !(name in value)) };
}

let serial = 0;

/** Each way to give the key `a`, which exists, a new value. */
const writes: Record<string, Write> = {
  put: (of, value) => of.put('a', value),
  'put with ifVersion': async (of, value) => of.put('a', value, { ifVersion: (await of.getEntry('a'))!.version }),
  batch: (of, value) => of.batch([{ type: 'put', key: 'a', value }]),
  update: (of, value) => of.update('a', replacing(value)),
  patch: async (of, value) => of.patch('a', await patchTo(of, value)),
  rewrite: (of, value) => of.rewrite(`step ${++serial}`, () => value),
  'put in a transaction': (of, value) => db.transaction(async (tx) => tx.in(of).put('a', value)),
  'put after a scan in a transaction': (of, value) =>
    db.transaction(async (tx) => {
      await collect(tx.in(of).scan());
      tx.in(of).put('a', value);
    }),
  'update in a transaction': (of, value) => db.transaction((tx) => tx.in(of).update('a', replacing(value))),
  'patch in a transaction': async (of, value) => {
    const patch = await patchTo(of, value);
    await db.transaction(async (tx) => tx.in(of).patch('a', patch));
  },
};

/** A collection whose key `a` has a value that another release has written. */
async function holding(stored: unknown, schema: object, values = 'json'): Promise<Handle> {
  const name = `entries ${++serial}`;
  await db.collection(name, { values } as object).put('a', stored);
  return db.collection(name, { schema, values } as object);
}

const later = (schema: z.ZodType) => ({
  '~standard': { validate: async (value: unknown) => schema['~standard'].validate(value) },
});

test('the stored value depends only on the schema, the stored entry and the new value', async () => {
  const Line = z.object({ sku: z.string().trim(), count: z.coerce.number().default(1) });
  const Pay = z.discriminatedUnion('kind', [
    z.object({ kind: z.literal('card'), pan: z.int() }),
    z.object({ kind: z.literal('cash') }),
  ]);
  const Order = z
    .object({ lines: z.array(Line), pay: Pay })
    .transform((order) => ({ ...order, total: order.lines.reduce((sum, { count }) => sum + count, 0) }));
  const unknown = fc.constantFrom(1, 2, { deep: [1] }, { deep: [2] });
  const line = fc.record(
    { sku: fc.constantFrom('oar', ' oar', 'rope '), count: fc.constantFrom(2, '3'), mark: unknown },
    { requiredKeys: ['sku'], noNullPrototype: true },
  );
  const order = fc.record(
    {
      lines: fc.array(line, { maxLength: 3 }),
      pay: fc.record({ kind: fc.constantFrom('card', 'cash'), pan: fc.constantFrom(1, 2) }, { noNullPrototype: true }),
      channel: unknown,
      total: fc.constantFrom(0, 2),
    },
    { requiredKeys: ['lines', 'pay'], noNullPrototype: true },
  );
  const isSame = (one: unknown, other: unknown) => JSON.stringify(one) === JSON.stringify(other);
  const model = (stored: Any, value: Any) => {
    const { lines, pay, total } = Order.parse(value);
    const markOf = ({ mark }: Any) => (stored.lines.some((old: Any) => isSame(old.mark, mark)) ? mark : undefined);
    return {
      total,
      lines: lines.map((one, at) => ({ ...one, mark: markOf(value.lines[at]) })),
      pay: isSame(stored.pay, value.pay) ? value.pay : pay,
      channel: isSame(stored.channel, value.channel) ? value.channel : undefined,
    };
  };
  const reads: ((of: Handle) => unknown)[] = [() => {}, (of) => of.get('a'), (of) => of.page()];
  const schemas = fc.constantFrom<object>(Order, later(Order));
  const formats = fc.constantFrom('json', 'structured');
  await fc.assert(
    fc.asyncProperty(order, order, schemas, formats, fc.constantFrom(...reads), async (stored, value, ...how) => {
      const [schema, values, read] = how;
      const orders = await holding(stored, schema, values);
      const raw = db.collection(orders.name, { values });
      const setsUnknown = value.channel !== undefined && !isSame(stored.channel, value.channel);
      for (const [way, write] of Object.entries(writes)) {
        await raw.put('a', stored);
        await read(orders);
        const writing = write(orders, value);
        const isRefused = setsUnknown && way.startsWith('patch');
        await (isRefused ? expect(writing).rejects.toThrow("not keep the field 'channel'") : writing);
        expect(await raw.get('a'), way).toEqual(isRefused ? stored : model(stored, value));
      }
    }),
    { numRuns: 25, seed: 1 + Number(process.env['FLOTILLA_PROPERTY_SEED'] ?? 0) },
  );
});

describe.each(Object.entries(writes))('%s', (_, write) => {
  test.each<[string, z.ZodType, unknown, string]>([
    ['converts a small number', z.number().transform((euros) => euros * 100), 12, 'changes'],
    ['converts a large number', z.number().transform((euros) => euros * 100), 1e7, 'changes'],
    ['changes the type', z.string().transform((text) => text.length), 'four', 'refuses'],
    ['throws at its output', z.any().transform((text) => text.trim().length), 'four', 'refuses'],
    ['changes its argument', z.any().transform((part) => Object.assign(part, [part[0] * 2])), [1], 'changes'],
    ['sets the time', z.number().transform(() => Date.now()), 1, 'changes'],
  ])('is refused under a schema that %s', async (_name, part, given, action) => {
    const items = await holding({ part: 0 }, z.object({ part }));
    for (let round = 0; round < 2; round += 1) {
      await expect(write(items, { part: given })).rejects.toThrow(
        new RegExp(`value.part(.0.)?: the schema ${action} its own output.*before the write`),
      );
    }
    expect(await items.get('a')).toEqual({ part: 0 });
  });

  test('keeps derived fields current', async () => {
    const Ticket = z
      .object({ subject: z.string(), isOpen: z.boolean() })
      .transform((one) => ({ ...one, words: one.subject.toLowerCase().split(' '), ...(one.isOpen && { queue: 1 }) }));
    const stored = { subject: 'On Fire', isOpen: true, words: ['On', 'Fire'], queue: 1 };
    const tickets = await holding(stored, Ticket);
    await write(tickets, { ...stored, isOpen: false });
    expect(await tickets.get('a')).toEqual({ subject: 'On Fire', isOpen: false, words: ['on', 'fire'] });
  });

  test('keeps the fields of a later release in an entry that it mends', async () => {
    const items = await holding({ n: 'one', later: true }, z.object({ n: z.number() }));
    await write(items, { n: 1, later: true });
    expect(await items.get('a')).toEqual({ n: 1, later: true });
  });

  test("drops the fields of a union's former variant in an entry that it mends", async () => {
    const pay = z.discriminatedUnion('by', [
      z.object({ by: z.literal('card'), pan: z.string() }),
      z.object({ by: z.literal('cash') }),
    ]);
    const stored = { name: '', pay: { by: 'card', pan: '4111' }, later: true };
    const items = await holding(stored, z.object({ name: z.string().min(1), pay }));
    await write(items, { name: 'Ann', pay: { by: 'cash', pan: '4111' }, later: true });
    expect(await items.get('a')).toEqual({ name: 'Ann', pay: { by: 'cash' }, later: true });
  });

  test('keeps the fields of elements whose derived fields swap their values', async () => {
    const Line = z.object({ n: z.number() }).transform(({ n }) => ({ n, twice: 2 * n }));
    const lines = (...ns: number[]) => ns.map((n, at) => ({ n, twice: 2 * n, color: at }));
    const lists = await holding({ lines: lines(1, 2) }, z.object({ lines: z.array(Line) }));
    await write(lists, { lines: lines(1, 2).map((line) => ({ ...line, n: 3 - line.n })) });
    expect(await lists.get('a')).toEqual({ lines: lines(2, 1) });
  });

  test('gives no element the field of another, where the schema sorts what it has trimmed', async () => {
    const lines = z
      .array(z.object({ id: z.string().trim() }))
      .transform((all) => all.sort((a, b) => a.id.localeCompare(b.id)));
    const stored = ['a', 'b'].map((id) => ({ id, role: id }));
    const lists = await holding({ lines: stored }, z.object({ lines }));
    const swapped = stored.map(({ id, role }) => ({ id: `${id} `, role })).reverse();
    await expect(write(lists, { lines: swapped })).rejects.toThrow('value.lines: the schema sorts, filters');
  });

  test('gives no element the field of another, where the schema sorts or filters', async () => {
    const Line = z.object({ id: z.number() });
    const lines = z.array(Line).transform((all) => all.filter(({ id }) => id > 0).sort((a, b) => a.id - b.id));
    const [one, two] = [1, 2].map((id) => ({ id, role: id }));
    const lists = await holding({ lines: [one, two] }, z.object({ lines }));
    for (const changed of [
      [two, one],
      [{ id: 0 }, one, two],
    ])
      await expect(write(lists, { lines: changed })).rejects.toThrow('value.lines: the schema sorts, filters');
    await write(lists, { lines: [two, { id: 3 }] });
    expect(await lists.get('a')).toEqual({ lines: [two, { id: 3 }] });
    await write(lists, { lines: [{ id: 3 }, { id: 1, role: 'new' }] });
    expect(await lists.get('a')).toEqual({ lines: [{ id: 1 }, { id: 3 }] });
  });
});

const Named = z.object({ name: z.string() });
const ada = { name: 'ada', plan: 'pro' };

test.each(Object.keys(writes).filter((way) => !way.startsWith('patch') && !way.includes('ifVersion')))(
  '%s does not bring back a field that another writer removes meanwhile',
  async (way) => {
    let hasRemoved = false;
    const validate = async (value: Any) => {
      // Only the pass over the stored entry sees this name, and it comes after the read.
      if (value.name === 'ada' && !hasRemoved) {
        hasRemoved = true;
        await removal();
      }
      return Named['~standard'].validate(value);
    };
    const users = await holding(ada, { '~standard': { validate } });
    const removal = () =>
      outside(() => db.collection(users.name).batch([{ type: 'put', key: 'a', value: { name: 'x' } }]));
    await writes[way]!(users, { ...ada, name: 'eve' });
    expect([hasRemoved, await users.get('a')]).toEqual([true, { name: 'eve' }]);
  },
);

test.each([Named, later(Named)])("a put's stored entry is what the earlier writes have left (%#)", async (schema) => {
  const users = await holding(ada, schema);
  const raw: Handle = db.collection(users.name);
  const expiresAt = new Date(Date.now() + 3_600_000);
  await raw.batch([...'bcde'].map((key) => ({ type: 'put', key, value: ada, expiresAt })));
  await db.transaction(async (tx) => {
    tx.in(users).delete('a');
    tx.in(raw).patch('b', { set: { plan: 'free' } });
    tx.in(raw).put('c', { name: 'ada', plan: 'free' });
    for (const key of 'abcd') tx.in(users).put(key, { name: 'eve', plan: key === 'a' ? 'pro' : 'free' });
    tx.in(users).put('e', { ...ada, name: 'eve' }, { keepTtl: true });
    tx.in(raw).patch('d', { set: { plan: 'free' } });
    tx.in(raw).patch('e', { set: { name: 'bob' } });
  });
  const free = { name: 'eve', plan: 'free' };
  expect(await users.getMany([...'abcde'])).toEqual([{ name: 'eve' }, free, free, free, { ...ada, name: 'bob' }]);
  expect([(await users.getEntry('d'))?.expiresAt, (await users.getEntry('e'))?.expiresAt]).toEqual([
    undefined,
    expiresAt,
  ]);
  await users.batch([{ name: 'eve' }, free].map((value) => ({ type: 'put', key: 'b', value })));
  expect(await users.get('b')).toEqual({ name: 'eve' });
});

test('an update has to keep a stripped field at the top level, or set it to undefined', async () => {
  for (const name of ['ada', 7]) {
    const users = await holding({ name, note: 'n', ssn: '1' }, Named.extend({ note: z.string().optional() }));
    for (const change of [({ ssn: _, ...user }: Any) => ({ ...user, name: 'eve' }), () => ({ name: 'eve' })])
      await expect(users.update('a', change)).rejects.toThrow('value.ssn: the result of update leaves out');
    expect(await users.update('a', () => ({ name: 'eve', ssn: undefined }))).toEqual({ name: 'eve' });
  }
});

test('stripped fields stay in Maps, Sets and instances, and a put copies its value at once', async () => {
  const Crew = z.object({ at: z.date(), byId: z.map(z.number(), Named), all: z.set(Named) });
  const crew = () => ({ at: new Date(1), byId: new Map([[1, { ...ada }]]), all: new Set([{ ...ada }]), since: 1n });
  const crews = await holding(crew(), Crew, 'structured');
  const value = crew();
  const putting = crews.put('a', value);
  value.at.setTime(2);
  value.byId.get(1)!.plan = 'free';
  await putting;
  expect(await crews.get('a')).toEqual(crew());
  await crews.put('a', Object.assign(new (class Dto {})(), crew()));
  expect(await crews.get('a')).toEqual(crew());
});

test('a cycle is stripped, or refused with its path', async () => {
  const user: Any = { name: 'ada', team: { members: [] } };
  user.team.members.push(user, { user });
  const users = await holding({ name: 'eve', team: 1 }, Named);
  await users.put('a', user);
  expect(await users.get('a')).toEqual({ name: 'ada' });
  await expect(db.collection(users.name, { schema: z.any() }).put('a', user)).rejects.toThrow('a cycle');
});

test('a schema runs once unless it changes the value, and a default may be a time', async () => {
  let passes = 0;
  const schema = z.object({ at: z.number().default(() => Date.now()) }).refine(() => ++passes);
  const items = db.collection('passes', { schema });
  await items.put('a', { at: 1 });
  await items.update('a', () => ({ at: 2 }));
  expect(passes).toBe(2);
  await items.put('a', {});
  expect([passes, await items.get('a')]).toEqual([4, { at: expect.any(Number) }]);
  expectTypeOf(await items.update('a', () => ({}))).toEqualTypeOf<{ at: number }>();
});

test('a schema that sets the time is refused however often it is tried', async () => {
  const items = db.collection('stamped', { schema: z.object({}).transform(() => ({ at: Date.now() })) });
  for (let round = 0; round < 300; round += 1) await expect(items.put('a', {})).rejects.toThrow('its own output');
});

test('what a schema throws in a transaction is no failure of the cluster', async () => {
  const cause = new Error('no such address');
  const items = await holding({ n: 1 }, z.object({ n: z.number().transform(() => Promise.reject(cause)) }));
  for (const write of [(view: Any) => view.put('a', { n: 2 }), (view: Any) => view.patch('a', { set: { n: 2 } })])
    await expect(db.transaction(async (tx) => write(tx.in(items)))).rejects.toMatchObject({
      code: 'invalidArgument',
      cause,
    });
});

test('updateSchema is refused', () => {
  // @ts-expect-error No collection takes it.
  expect(() => db.collection('old', { schema: Named, updateSchema: Named })).toThrow('updateSchema: one schema checks');
});

test("a queue's schema may convert", async () => {
  const jobs = db.queue('converted', { schema: z.string().transform((text) => text.length) });
  await jobs.add('four');
  const { promise, resolve } = Promise.withResolvers();
  await using _worker = jobs.work(({ value }) => resolve(value));
  expect(await promise).toBe(4);
});

const lookUp = async (name: string) => (name === 'ada' ? name : Promise.reject(new Error('no such user')));

test.each([
  ['zod', () => z.object({ n: z.number(), owner: z.string().transform(lookUp).optional() })],
  [
    'zod/mini',
    () =>
      mini.object({
        n: mini.number(),
        owner: mini.optional(mini.codec(mini.string(), mini.string(), { decode: lookUp, encode: lookUp })),
      }),
  ],
])('an asynchronous transform of %s that throws only rejects its call', async (name, schemaOf) => {
  const unhandled: unknown[] = [];
  const note = (reason: unknown) => unhandled.push(reason);
  process.on('unhandledRejection', note);
  onTestFinished(() => void process.off('unhandledRejection', note));
  const notes: Handle = db.collection(name, { schema: schemaOf() });
  const jobs: Database.Queue<Any> = db.queue(name, { schema: schemaOf() });
  const ofKeys = schemaOf();
  const keys = z.tuple([z.string()]).transform(([owner]) => ({ n: 1, ...(owner !== 'none' && { owner }) }));
  const keyed: Handle = db.collection(`${name} keys`, {
    keys: keys.pipe(ofKeys as Any).transform(() => ['none']) as Any,
  });
  // The schemas have been synchronous so far, and zod compiles them at their third use.
  for (let n = 0; n < 3; n += 1)
    await Promise.all([notes.put('a', { n }), jobs.add({ n }), keyed.get(['none'] as Any)]);
  const value = { n: 1, owner: 'bob' };
  for (const write of Object.values(writes)) await expect(write(notes, value)).rejects.toThrow('no such user');
  await expect(jobs.add(value)).rejects.toThrow('no such user');
  await expect(keyed.get(['bob'] as Any)).rejects.toThrow('the schema of keys is asynchronous');
  await expect(notes.put('a', { n: 'one', owner: 'ada' })).rejects.toMatchObject({ issues: [{ path: ['n'] }] });
  await setImmediate();
  expect(unhandled).toEqual([]);
});
