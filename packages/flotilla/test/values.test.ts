import { deserialize, serialize } from 'node:v8';
import { structuredText } from '@flotilla/transaction';
import { afterAll, beforeAll, expect, expectTypeOf, test } from 'vitest';
import * as z from 'zod';
import { type Database, open, type Snapshot, type Transaction, TransactionError } from '../src/index.ts';
import { FlotillaKeyv } from '../src/keyv.ts';
import { closedAfterTest, collect } from './databases.ts';

let db: Database;
beforeAll(async () => {
  db = await open();
});
afterAll(() => db.close());

test('a structured value comes back as it went in, or is refused with its path', async () => {
  const things = db.collection('structured', { values: 'structured' });
  const value = {
    dates: [new Date(1_001), new Date(-1), new Date(8.64e15 - 1), new Date(1_097_000_000_123)],
    map: new Map<unknown, unknown>([[{ a: 1 }, new Set([1n, -(2n ** 70n)])]]),
    bytes: [Buffer.from('ab'), Uint8Array.of(1), Buffer.alloc(0), Float64Array.of(0.5)],
    numbers: [-0, Number.NaN, Number.NEGATIVE_INFINITY, 2 ** 53 + 2, 0.1],
    absent: undefined,
    others: [undefined, null, '\ufeff🚢', /a/gu],
  };
  await things.put('a', value);
  expect(await things.get('a')).toStrictEqual(value);
  await expect(things.put('a', { to: new Set([new URL('file:///a')]) })).rejects.toThrow(
    'value.to[0]: an instance of URL',
  );
  await expect(things.put('a', ['🚢'.slice(0, 1)])).rejects.toThrow('value[0]: half of a surrogate pair');
  await expect(db.collection('structured').get('a')).rejects.toThrow("values: 'structured'");
  await db.collection('structured').put('json', { kept: 1, absent: undefined });
  expect(await things.get('json')).toStrictEqual({ kept: 1 });
  await things.put('n', 1);
  expect(await things.increment('n')).toBe(2);
});

test('a structured value is stored as self-described CBOR, which the tools print', async () => {
  const schema = z.object({ at: z.date() });
  await db.collection('cbor', { values: 'structured', schema }).put('a', { at: new Date(1_500) });
  expectTypeOf(await db.collection('cbor', { values: 'structured', schema }).get('a')).toEqualTypeOf<
    { at: Date } | undefined
  >();
  const stored = (await db.collection('cbor', { values: 'bytes' }).get('a')) as Buffer;
  expect(stored.toString('hex')).toBe('d9d9f7a1626174c1f93e00');
  expect(structuredText(stored)).toBe('{ at: 1970-01-01T00:00:01.500Z }');
  expect(structuredText(stored.subarray(0, 6))).toBeUndefined();
});

test("a program's codec is used by every call, and its failures are named", async () => {
  const errors = db.collection<unknown>('codec', { values: { encode: serialize, decode: deserialize } });
  await errors.put('a', new RangeError('far'));
  expect(await errors.get('a')).toBeInstanceOf(RangeError);
  expect([await errors.increment('n', 2), await errors.get('n')]).toEqual([2, 2]);
  await expect(errors.put('a', () => {})).rejects.toMatchObject({ code: 'invalidArgument', cause: expect.anything() });
  const wrong = db.collection('codec', { values: { encode: () => 1 as never, decode: String } });
  await expect(wrong.put('a', '')).rejects.toThrow('encode must return a string or bytes');
});

test('an update applies defaults and trimming but no conversion a second time, and resolves with what is stored', async () => {
  const schema = z.object({
    price: z.number().transform((euros) => euros * 100),
    name: z.string().trim(),
    sold: z.number().min(0).default(0),
  });
  const items = db.collection('items', { values: schema });
  type Item = z.output<typeof schema>;
  expect(await items.update('a', () => ({ price: 5, name: ' rope' }))).toEqual({ price: 500, name: 'rope', sold: 0 });
  expect(await items.update('a', (old) => ({ ...(old as Item), sold: 1 }))).toMatchObject({ price: 500, sold: 1 });
  const raise = (old: Item | undefined) => Object.assign(old as Item, { price: 600, name: 'line ' });
  await db.transaction((tx) => tx.in(items).update('a', raise));
  expect(await items.get('a')).toEqual({ price: 600, name: 'line', sold: 1 });
  await expect(items.update('a', (old) => ({ ...(old as Item), sold: -1 }))).rejects.toThrow('value.sold');
  expectTypeOf(await items.get('a')).toEqualTypeOf<Item | undefined>();
  const hashed = z.object({ password: z.string().transform((text) => `hash(${text})`), logins: z.number() });
  const accounts = db.collection('accounts', { values: hashed });
  await accounts.put('a', { password: 'one', logins: 0 });
  expect(await accounts.update('a', (old) => ({ ...old!, logins: 1 }))).toEqual({ password: 'hash(one)', logins: 1 });
  expect(await accounts.update('a', (old) => ({ ...old!, password: 'two' }))).toMatchObject({ password: 'hash(two)' });
  await items.put('b', { price: 1, name: 'without sold' });
  await db.transaction(async (tx) => tx.in(items).put('b', { price: 1, name: 'without sold' }));
  expectTypeOf(db.collection<Item>('items', { values: schema }).put)
    .parameter(1)
    .toEqualTypeOf<Item>();
  expectTypeOf(await db.transaction((tx) => tx.in(items).get('b'))).toEqualTypeOf<Item | undefined>();
  const lengths = db.collection('lengths', { values: z.string().transform((text) => text.length) });
  await lengths.put('a', 'four');
  expect(await lengths.update('a', () => 'three')).toBe(5);
  await expect(lengths.update('a', (old) => old)).rejects.toThrow('write the entry with put');
});

test('an update does not transform elements that it has only moved, and advises no number that would be misread', async () => {
  const hashed = z.string().transform((text) => `hash(${text})`);
  const lists = db.collection('lists', { values: z.array(z.object({ code: hashed, uses: z.number() })) });
  await lists.put(
    'a',
    [...'abc'].map((code) => ({ code, uses: 0 })),
  );
  const moved = await lists.update('a', (old) => [...old!.slice(1), { code: 'd' }].map((one) => ({ ...one, uses: 1 })));
  expect(moved.map(({ code }) => code)).toEqual(['hash(b)', 'hash(c)', 'hash(d)']);
  const price = z
    .number()
    .max(500)
    .transform((euros) => euros * 100);
  const capped = db.collection('capped', { values: z.object({ price }) });
  await capped.put('a', { price: 10 });
  await expect(capped.update('a', (old) => old)).rejects.toThrow('write the entry with put');
});

const cents = z.number().transform((euros) => Math.round(euros * 100));

test('an update does not transform the stored elements of a Map or a Set again', async () => {
  const hashed = z.string().transform((text) => `hash(${text})`);
  const schema = z.object({ prices: z.map(hashed, z.object({ cents })), codes: z.set(hashed), fees: z.set(cents) });
  const shops = db.collection('shops', { values: 'structured', schema });
  await shops.put('a', { prices: new Map([['rope', { cents: 2 }]]), codes: new Set(['x']), fees: new Set([1]) });
  await shops.update('a', (old) => {
    old!.prices.get('hash(rope)')!.cents += 1;
    return { prices: old!.prices.set('sail', { cents: 700 }), codes: old!.codes.add('y'), fees: old!.fees.add(7) };
  });
  expect(await shops.get('a')).toEqual({
    prices: new Map(Object.entries({ 'hash(rope)': { cents: 201 }, 'hash(sail)': { cents: 700 } })),
    codes: new Set(['hash(x)', 'hash(y)']),
    fees: new Set([100, 7]),
  });
});

test('an update does not guess about a number where the schema refuses its own output for another field', async () => {
  const pairs = db.collection('pairs', { values: z.object({ capped: z.number().max(500).pipe(cents), free: cents }) });
  await pairs.put('a', { capped: 3, free: 2 });
  expect(await pairs.update('a', (old) => ({ ...old!, capped: old!.capped + 1 }))).toEqual({ capped: 301, free: 200 });
  await expect(pairs.update('a', (old) => ({ ...old!, free: 201 }))).rejects.toThrow('value.free: the schema changes');
});

test('an update is refused where the schema would move or rename converted numbers', async () => {
  const byName = (one: { name: string }, other: { name: string }) => one.name.localeCompare(other.name);
  const sorted = z.array(z.object({ name: z.string(), price: cents })).transform((lines) => lines.sort(byName));
  const orders = db.collection('sorted', { values: sorted });
  await orders.put('a', [{ name: 'rope', price: 2 }]);
  const sail = { name: 'sail', price: 900 };
  await expect(orders.update('a', (old) => [sail, ...old!])).rejects.toThrow('the schema moves');
  expect(await orders.update('a', (old) => [...old!, sail])).toEqual([{ name: 'rope', price: 200 }, sail]);
  const prices = db.collection('renamed', { values: z.record(z.string().toLowerCase(), cents) });
  await prices.put('a', { Rope: 2 });
  await expect(prices.update('a', (old) => ({ ...old, Sail: 300 }))).rejects.toThrow('value.sail');
  expect(await prices.update('a', (old) => ({ ...old, sail: 300 }))).toEqual({ rope: 200, sail: 300 });
});

test('an update renews a time that the schema sets', async () => {
  let now = 0;
  const stamped = z.object({ price: cents }).transform((item) => ({ ...item, at: ++now }));
  const items = db.collection('stamped', { values: stamped });
  await items.put('a', { price: 2 });
  expect(await items.update('a', (old) => old)).toEqual({ price: 200, at: 2 });
});

test('an update is refused where it would leave a computed field stale, or transform a filtered array again', async () => {
  let salt = 0;
  const salted = z.string().transform((text) => `hash(${text}, ${++salt})`);
  const line = z.object({ price: cents, count: z.number(), code: salted, total: z.number().optional() });
  const lines = db.collection('lines', { values: line.transform((one) => ({ ...one, total: one.price * one.count })) });
  await lines.put('a', { price: 2, count: 1, code: 'x' });
  await expect(lines.update('a', (old) => ({ ...old!, count: 3 }))).rejects.toThrow(
    'value.total: the schema moves or computes',
  );
  const right = { price: 200, count: 3, code: 'hash(x, 1)', total: 600 };
  expect(await lines.update('a', (old) => ({ ...old!, count: 3, total: 600 }))).toEqual(right);
  expect(await lines.update('a', (old) => old)).toEqual(right);
  const fees = db.collection('fees', { values: z.array(cents).transform((all) => all.filter((fee) => fee > 0)) });
  await fees.put('a', [1]);
  await expect(fees.update('a', (old) => [...old!, 0])).rejects.toThrow('adds or drops elements');
  expect(await fees.get('a')).toEqual([100]);
});

test('increments keep to the schema, whose issues every write reports', async () => {
  const stock = db.collection('stock', { values: z.number().min(0) });
  await stock.put('rope', 10);
  const sales = await Promise.allSettled(Array.from({ length: 15 }, () => stock.increment('rope', -1)));
  expect([sales.filter(({ status }) => status === 'fulfilled').length, await stock.get('rope')]).toEqual([10, 0]);
  for (const write of [
    () => stock.increment('rope', -1),
    () => stock.batch([{ type: 'put', key: 'rope', value: -1 }]),
    () => db.transaction((tx) => tx.in(stock).increment('rope', -1)),
  ]) {
    const error: unknown = await write().catch((failure: unknown) => failure);
    expect(error instanceof TransactionError && error.issues).toMatchObject([{ code: 'too_small' }]);
  }
});

test('a transaction refuses a write that an earlier increment would undo', async () => {
  const counters = db.collection<number>('overtaken');
  await db.transaction(async (tx) => {
    const counting = tx.in(counters).increment('n');
    expect(() => tx.in(counters).put('n', 100)).toThrow('await it first');
    expect(() => tx.in(counters).delete('n')).toThrow('await it first');
    await counting;
    tx.in(counters).put('n', 100);
  });
  expect(await counters.get('n')).toBe(100);
});

test("a transaction's increments, updates and counts see its own writes, awaited or not", async () => {
  const counts = db.collection<number, [shop: string, day: number]>('counts', { keys: 'tuple' });
  await counts.put(['a', 1], 1);
  expectTypeOf((await db.snapshot()).in(counts).get)
    .parameter(0)
    .toEqualTypeOf<[shop: string, day: number]>();
  await db.transaction(async (tx: Transaction) => {
    const mine = tx.in(counts);
    expect(await Promise.all([mine.increment(['a', 1]), tx.in(counts).increment(['a', 1])])).toEqual([2, 3]);
    await expect(mine.update(['a', 1], () => Promise.reject(new Error('no')))).rejects.toThrow('no');
    await mine.update(['a', 2], async () => mine.get(['a', 1]));
    expect([await mine.has(['a', 2]), await mine.has(['b', 1]), await mine.count({ prefix: ['a'] })]).toEqual([
      true,
      false,
      2,
    ]);
    void mine.increment(['a', 2]);
  });
  const failing = db.transaction(async (tx) => {
    tx.in(counts).put(['a', 3], 1);
    void tx.in(counts).increment(['a', 1], Number.MAX_SAFE_INTEGER);
  });
  await expect(failing).rejects.toThrow('the sum would lie beyond');
  const snapshot: Snapshot = await db.snapshot();
  expect((await collect(snapshot.in(counts).scan({ prefix: ['a'] }))).map(({ value }) => value)).toEqual([3, 4]);
  expectTypeOf(counts.keys({ prefix: ['a'] })).toEqualTypeOf<AsyncGenerator<[shop: string, day: number]>>();
  // @ts-expect-error A prefix begins with the first part.
  counts.scan({ prefix: [1] });
});

test('a transaction and a snapshot refuse a collection of another database', async () => {
  const foreign = closedAfterTest(await open()).collection('foreign');
  await expect(db.transaction(async (tx) => tx.in(foreign).put('a', 1))).rejects.toThrow('another database');
  await expect(db.snapshot().then((snapshot) => snapshot.in(foreign))).rejects.toThrow('another database');
  await db.bytes.transaction(async (tx) => tx.in(db.collection('own')).put('a', 1));
});

test('every write can set the time of an expiry, or keep it', async () => {
  const keys = db.collection<number>('expiring');
  const expiresAt = new Date(Date.now() + 3_600_000);
  const expiryOf = async (key: string) => (await keys.getEntry(key))?.expiresAt;
  const ifVersion = await keys.put('a', 1, { expiresAt });
  await keys.put('a', 2, { keepTtl: true, ifVersion });
  await expect(keys.put('a', 2, { keepTtl: true, ifVersion })).rejects.toMatchObject({ entry: { value: 2 } });
  await keys.batch([{ type: 'put', key: 'a', value: 3, keepTtl: true }]);
  await db.transaction(async (tx) => {
    tx.in(keys).put('a', 4, { keepTtl: true });
    await tx.in(keys).increment('a');
    tx.in(keys).put('own', 1, { ttlMs: 60_000 });
    tx.in(keys).put('own', 2, { keepTtl: true });
  });
  expect(await keys.getEntry('a')).toMatchObject({ value: 5, expiresAt });
  expect(await keys.getEntry('own')).toMatchObject({ value: 2, expiresAt: expect.any(Date) });
  await keys.increment('b', 1, { expiresAt: expiresAt.getTime() });
  await keys.update('c', () => 1, { expiresAt });
  await keys.update('a', () => 1, { keepTtl: false });
  expect(await Promise.all(['a', 'b', 'c'].map(expiryOf))).toEqual([undefined, expiresAt, expiresAt]);
  await keys.put('b', 1, { expiresAt: new Date(0) });
  expect(await keys.has('b')).toBe(false);
  await expect(keys.put('a', 1, { expiresAt: 1_800_000_000 })).rejects.toThrow('not seconds');
  await expect(keys.put('a', 1, { keepTtl: true, ttlMs: 1 })).rejects.toThrow('cannot be combined');
  await new FlotillaKeyv(db, 'expiring').set('keyv', '1', '60000');
  expect(await expiryOf('keyv')).toBeInstanceOf(Date);
});
