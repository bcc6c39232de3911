import { deserialize, serialize } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { structuredText } from '@flotilla/transaction';
import { afterAll, beforeAll, expect, expectTypeOf, test } from 'vitest';
import * as z from 'zod';
import { type Database, open, type Snapshot, type Transaction, TransactionError } from '../../src/index.ts';
import { FlotillaKeyv } from '../../src/keyv.ts';
import { closedAfterTest, collect } from '../databases.ts';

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
