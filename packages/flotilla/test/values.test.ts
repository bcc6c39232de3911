import { deserialize, serialize } from 'node:v8';
import { runInNewContext } from 'node:vm';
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

const marked = <Value extends object>(value: Value) => Object.assign(value, { mark: 1 });

test.each<[string, unknown]>([
  [': an instance of Path', new (class Path extends Array {})()],
  [': an instance of Day', new (class Day extends Date {})()],
  [': an instance of Bits', new (class Bits extends Uint8Array {})()],
  [': an instance of Buffer', new (class Buffer {})()],
  [': an instance of a class', Object.create(marked(Object.create(null)))],
  ['.index: a property of an instance of Array', Object.assign(['a'], { index: 0 })],
  ['[Symbol(id)]: a property whose key is a symbol', { [Symbol('id')]: 1 }],
])('JSON and structured values refuse value.part%s', async (message, part) => {
  for (const values of ['json', 'structured'] as const)
    await expect(db.collection('lossy', { values }).put('a', { part })).rejects.toThrow(`value.part${message}`);
  const checked = db.collection('lossy-checked', { values: z.any() });
  await checked.put('a', {});
  await expect(checked.update('a', () => ({ part }))).rejects.toThrow(`value.part${message}`);
});

test.each<[string, unknown]>([
  ['.mark: a property of an instance of Date', marked(new Date(0))],
  ['.mark: a property of an instance of Map', marked(new Map())],
  ['.mark: a property of an instance of Set', marked(new Set())],
  ['.mark: a property of an instance of RegExp', marked(/a/)],
  ['.mark: a property of an instance of Buffer', marked(Buffer.from('ab'))],
  ['.mark: a property of an instance of Float64Array', marked(Float64Array.of(Number.NaN))],
  ['[1][1]: half of a surrogate pair', new Map<number, unknown>().set(1, []).set(2, new RegExp('🚢'.slice(1)))],
  ['[0]: a hole in an array', new Array(1)],
  [': the lastIndex of a RegExp', Object.assign(/a/g, { lastIndex: 1 })],
])('structured values refuse value%s', async (message, value) => {
  await expect(db.collection('lossy', { values: 'structured' }).put('a', value)).rejects.toThrow(`value${message}`);
});

test('JSON refuses an object whose toJSON would take its place', async () => {
  const part = Object.defineProperty({ a: 1 }, 'toJSON', { value: () => 'other' });
  await expect(db.collection('lossy').put('a', [part])).rejects.toThrow('value[0]: an object with a method toJSON');
});

test.each(['json', 'structured'] as const)(
  'raw JSON is refused in %s values, since it would not come back',
  async (values) => {
    await using db = await open(':memory:');
    const items = db.collection<{ id: unknown }>('items', { values });
    const id = (JSON as unknown as { rawJSON(text: string): unknown }).rawJSON('12345678901234567890');
    const refusal = { code: 'invalidArgument', message: expect.stringContaining('JSON.rawJSON') };
    await items.put('a', { id: 1 });
    await expect(items.put('a', { id })).rejects.toMatchObject(refusal);
    await expect(items.patch('a', { set: { id } })).rejects.toMatchObject(refusal);
    await expect(items.update('a', () => ({ id }))).rejects.toMatchObject(refusal);
    expect(await items.get('a')).toEqual({ id: 1 });
  },
);

test('far dates, deep values and those of another realm come back, or are refused', async () => {
  const things = db.collection('far', { values: 'structured' });
  const refusals = new Set<string>();
  for (let ms = 4.45e15; ms < 4.45e15 + 40; ms += 1) {
    const stored = await things.update('a', () => new Date(ms)).catch((error) => void refusals.add(error.message));
    expect(stored ?? new Date(ms)).toEqual(new Date(ms));
  }
  expect([...refusals]).toEqual([expect.stringContaining('the milliseconds of a date')]);
  let nested: unknown = 1;
  for (let depth = 0; depth < 1_000; depth += 1) nested = new Map([[0, nested]]);
  expect(await things.update('a', () => nested)).toBeInstanceOf(Map);
  await expect(things.put('a', [nested])).rejects.toThrow(/^value(\[\d\]){32}…: nesting of more than 1000 levels/);
  const source = '({ list: [new Date(1), new Map([[1, new Set([/a/])]]), Int8Array.of(1)] })';
  await things.put('a', runInNewContext(source));
  expect(await things.get('a')).toEqual({ list: [new Date(1), new Map([[1, new Set([/a/])]]), Int8Array.of(1)] });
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

const converts = (place: string) => `${place}: the schema converts this part`;

test('an update applies defaults and trimming but no conversion a second time, and resolves with what is stored', async () => {
  const schema = z.object({
    price: z.number().transform((euros) => euros * 100),
    name: z.string().trim(),
    sold: z.number().min(0).default(0),
  });
  const items = db.collection('items', { values: schema });
  type Item = z.output<typeof schema>;
  await expect(items.update('a', () => ({ price: 5, name: ' rope' }))).rejects.toThrow(converts('value.price'));
  await items.put('a', { price: 5, name: ' rope' });
  expect(await items.update('a', (old) => ({ ...(old as Item), sold: 1 }))).toMatchObject({ price: 500, sold: 1 });
  const change = (part: Partial<Item>) => (old: Item | undefined) => Object.assign(old as Item, part);
  await db.transaction((tx) => tx.in(items).update('a', change({ name: 'line ' })));
  await expect(items.update('a', change({ price: 600 }))).rejects.toThrow(converts('value.price'));
  await expect(items.patch('a', { increment: { price: 1 } })).rejects.toThrow(converts('value.price'));
  expect(await items.get('a')).toEqual({ price: 500, name: 'line', sold: 1 });
  await expect(items.update('a', (old) => ({ ...(old as Item), sold: -1 }))).rejects.toThrow('value.sold');
  expectTypeOf(await items.get('a')).toEqualTypeOf<Item | undefined>();
  const hashed = z.object({ password: z.string().transform((text) => `hash(${text})`), logins: z.number() });
  const accounts = db.collection('accounts', { values: hashed });
  await accounts.put('a', { password: 'one', logins: 0 });
  expect(await accounts.update('a', (old) => ({ ...old!, logins: 1 }))).toEqual({ password: 'hash(one)', logins: 1 });
  await expect(accounts.update('a', (old) => ({ ...old!, password: 'two' }))).rejects.toThrow('updateSchema');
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
  const moved = await lists.update('a', (old) => old!.slice(1).map((one) => ({ ...one, uses: 1 })));
  expect(moved.map(({ code }) => code)).toEqual(['hash(b)', 'hash(c)']);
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
  const stored = await shops.get('a');
  expect(await shops.update('a', (old) => old)).toEqual(stored);
  await expect(shops.update('a', (old) => ({ ...old!, fees: old!.fees.add(7) }))).rejects.toThrow(
    converts('value.fees[1]'),
  );
});

test('an update does not guess about a number where the schema refuses its own output for another field', async () => {
  const pairs = db.collection('pairs', { values: z.object({ capped: z.number().max(500).pipe(cents), free: cents }) });
  await pairs.put('a', { capped: 3, free: 2 });
  await expect(pairs.update('a', (old) => ({ ...old!, capped: 301 }))).rejects.toThrow(converts('value.capped'));
  await expect(pairs.update('a', (old) => ({ ...old!, free: 201 }))).rejects.toThrow(converts('value.free'));
});

test('an update is refused where the schema would move or rename converted numbers', async () => {
  const byName = (one: { name: string }, other: { name: string }) => one.name.localeCompare(other.name);
  const sorted = z.array(z.object({ name: z.string(), price: cents })).transform((lines) => lines.sort(byName));
  const orders = db.collection('sorted', { values: sorted });
  await orders.put('a', [{ name: 'rope', price: 2 }]);
  const sail = { name: 'sail', price: 900 };
  await expect(orders.update('a', (old) => [sail, ...old!])).rejects.toThrow('the schema moves');
  const prices = db.collection('renamed', { values: z.record(z.string().toLowerCase(), cents) });
  await prices.put('a', { Rope: 2 });
  await expect(prices.update('a', (old) => ({ ...old, Sail: 300 }))).rejects.toThrow('value.sail');
});

test('an update renews a time that the schema sets', async () => {
  let now = 0;
  const stamped = z.object({ price: cents }).transform((item) => ({ ...item, at: ++now }));
  const items = db.collection('stamped', { values: stamped });
  await items.put('a', { price: 2 });
  expect(await items.update('a', (old) => old)).toEqual({ price: 200, at: 2 });
});

test.each<[string, (ms: number) => unknown]>([
  ['an ISO text', (ms) => new Date(ms).toISOString()],
  ['a number', (ms) => ms],
  ['a Date', (ms) => new Date(ms)],
  ['digits', (ms) => String(ms)],
  ['a text of its own', (ms) => `day ${Math.floor(ms / 86_400_000)}`],
])('an update renews a time that is %s, between whichever runs of the schema the clock ticks', async (name, timeAt) => {
  const day = 86_400_000;
  let now = 20_000 * day;
  let runsToTick = 0;
  const stamp = z.unknown().transform(() => timeAt(--runsToTick === 0 ? ++now : now));
  const capped = z.number().max(500).pipe(cents);
  for (const price of name === 'a text of its own' ? [z.number()] : [z.number(), capped]) {
    const items = db.collection(name, { values: 'structured', schema: z.object({ at: stamp, price }) });
    await items.put('a', { at: 0, price: 3 });
    for (let tick = 1; tick < 8; tick += 1) {
      now = (Math.floor(now / day) + 3) * day - 1;
      runsToTick = tick;
      const expected = timeAt(tick === 1 ? now + 1 : now);
      expect(await items.update('a', (old) => old)).toEqual({ at: expected, price: price === capped ? 300 : 3 });
    }
  }
});

test('an update never adds the time to a stored time again', async () => {
  let runs = 0;
  let step = 0;
  const leases = db.collection('leases', {
    values: z.object({ end: z.number().transform((ms) => ms + 1.7e12 + step * ++runs) }),
  });
  await leases.put('a', { end: 5 });
  for (step of [0, 1]) expect(await leases.update('a', (old) => old)).toEqual({ end: 1.7e12 + 5 });
});

test('a converting schema without an updateSchema refuses an increment, also of an absent key', async () => {
  const sums = db.collection('converted', { values: z.number().pipe(cents) });
  await expect(sums.increment('a')).rejects.toThrow(converts('value'));
  await sums.put('a', 2);
  await expect(sums.increment('a')).rejects.toThrow(converts('value'));
  expect(await sums.get('a')).toBe(200);
});

test('put refuses a value that was read, if the schema would convert it again', async () => {
  const values = z.object({ price: cents, name: z.string().trim() });
  const items = db.collection('read-and-put', { values, updateSchema: z.object({ price: z.int(), name: z.string() }) });
  await items.put('a', { price: 12, name: 'rope' });
  const item = Object.assign((await items.get('a'))!, { name: 'line' });
  for (const write of [
    () => items.put('a', item),
    () => items.batch([{ type: 'put', key: 'b', value: item }]),
    () => db.transaction(async (tx) => tx.in(items).put('a', (await tx.in(items).getEntry('a'))!.value)),
  ])
    await expect(write()).rejects.toThrow('value.price: this value was read');
  expect(await items.getMany(['a', 'b'])).toEqual([{ price: 1200, name: 'rope' }, undefined]);
  const tidy = db.collection('read-and-put', { values: values.extend({ price: z.number() }) });
  await tidy.put('a', Object.assign((await tidy.get('a'))!, { name: ' line ' }));
  expect(await items.get('a')).toEqual({ price: 1200, name: 'line' });
});

test('put refuses the copy of a value that was read, if the schema would convert it again', async () => {
  const values = z.object({ price: cents, name: z.string().trim() });
  const items = () => db.collection('read-and-copied', { values });
  const reads = [
    () => items().get('a'),
    async () => (await items().getMany(['a']))[0],
    async () => (await collect(items().scan()))[0]?.value,
    () => items().update('a', (old) => old),
  ];
  for (const read of reads) {
    await items().put('a', { price: 12, name: 'rope' });
    const copy = { ...(await read())!, name: 'line' };
    for (const write of [
      () => items().put('a', copy),
      () => items().batch([{ type: 'put', key: 'a', value: structuredClone(copy) }]),
      () => db.transaction(async (tx) => tx.in(items()).put('a', copy)),
    ])
      await expect(write()).rejects.toThrow('value.price: this part equals the stored one');
    expect(await items().get('a')).toEqual({ price: 1200, name: 'rope' });
  }
  const sums = db.collection('read-numbers', { values: z.number().pipe(cents) });
  await sums.put('a', 2);
  await expect(sums.put('a', (await sums.get('a'))!)).rejects.toThrow('value: this part equals the stored one');
});

test('put takes new input for a key that was read', async () => {
  const items = db.collection('read-and-new', { values: z.object({ price: cents, name: z.string().trim() }) });
  const value = { price: 100, name: ' rope ' };
  const put = { type: 'put', key: 'a', value } as const;
  for (const write of [
    () => items.put('a', { ...value, price: 5 }).then(() => items.put('a', value)),
    () => items.delete('a').then(() => items.put('a', value)),
    () => items.batch([{ type: 'delete', key: 'a' }, put]),
    () =>
      db.transaction(async (tx) => {
        tx.in(items).delete('a');
        tx.in(items).put('a', value);
      }),
  ]) {
    await items.put('a', { price: 1, name: 'rope' });
    await items.put('a', { ...(await items.get('a'))!, price: 1 });
    expect(await items.get('a')).toEqual({ price: 100, name: 'rope' });
    await write();
    expect(await items.get('a')).toEqual({ price: 10_000, name: 'rope' });
  }
});

test('an updateSchema alone checks the results of update and increment, once each', async () => {
  let runs = 0;
  const items = db.collection('explicit', {
    values: z.object({ price: z.string().transform((euros) => Number(euros) * 100), run: z.number().default(0) }),
    updateSchema: z.object({ price: z.number().min(100) }).transform((item) => ({ ...item, run: ++runs })),
  });
  expect(await items.update('absent', () => ({ price: 120 }))).toEqual({ price: 120, run: 1 });
  await items.batch([{ type: 'put', key: 'a', value: { price: '2' } }]);
  const raised = await db.transaction((tx) => tx.in(items).update('a', (old) => ({ ...old!, price: old!.price + 1 })));
  expect(raised).toEqual({ price: 201, run: 2 });
  expectTypeOf(raised).toEqualTypeOf<{ price: number; run: number }>();
  await expect(items.update('a', () => ({ price: 99 }))).rejects.toMatchObject({ issues: [{ path: ['price'] }] });
  const stock = db.collection('explicit-stock', { updateSchema: z.number().min(0) });
  expectTypeOf(await stock.get('a')).toEqualTypeOf<number | undefined>();
  await expect(stock.increment('a', -1)).rejects.toMatchObject({ issues: [{ code: 'too_small' }] });
  await expect(db.transaction((tx) => tx.in(stock).increment('a', -1))).rejects.toThrow('value:');
  await stock.put('a', -1);
  // @ts-expect-error Its output is no value of the collection.
  db.collection('explicit', { values: z.number(), updateSchema: z.string() });
  expect(() => db.collection('explicit', { updateSchema: {} as never })).toThrow('updateSchema: must be');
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
  const right = { price: 200, count: 1, code: 'hash(x, 1)', total: 200 };
  expect(await lines.update('a', (old) => old)).toEqual(right);
  const fees = db.collection('fees', { values: z.array(cents).transform((all) => all.filter((fee) => fee > 0)) });
  await fees.put('a', [1]);
  await expect(fees.update('a', (old) => [...old!, 0])).rejects.toThrow(converts('value'));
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
