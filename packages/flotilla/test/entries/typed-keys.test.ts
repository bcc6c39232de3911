// Schemas of keys, and the calls that do not compile because they could never work.
import { afterAll, beforeAll, expect, expectTypeOf, test } from 'vitest';
import * as z from 'zod';
import { type Database, open, type TupleKey } from '../../src/index.ts';

let db: Database;
beforeAll(async () => {
  db = await open();
});
afterAll(() => db.close());

const keys = z.tuple([z.string().min(2), z.int()]);
const Line = z.object({ cents: z.number(), unit: z.string().default('piece') });
type Line = z.infer<typeof Line>;
type Key = [string, number];

test('a schema types the keys, beside a schema of the values', async () => {
  const lines = db.collection('typed', { keys, schema: Line });
  await lines.put(['acme', 1], { cents: 5 });
  await db.transaction(async (tx) => tx.in(lines).put(['acme', 2], { cents: 6 }));
  const entries = await Array.fromAsync(lines.scan({ equals: 'acme', gt: 1.5 }));
  expect(entries).toMatchObject([{ key: ['acme', 2], value: { cents: 6, unit: 'piece' } }]);
  expectTypeOf(entries.map(({ key }) => key)).toEqualTypeOf<Key[]>();
  expectTypeOf(entries.map(({ value }) => value)).toEqualTypeOf<Line[]>();
  expect([await lines.count({ prefix: ['acme'] }), await lines.count({ start: ['a'], end: ['b'] })]).toEqual([2, 2]);
  const indexed = db.collection('typed', { keys, values: Line, indexes: { byUnit: { on: 'unit' } } });
  await indexed.ensureIndexes();
  const found = await indexed.by('byUnit').getEntry('piece');
  expectTypeOf(found?.key).toEqualTypeOf<Key | undefined>();
  expectTypeOf(found?.value).toEqualTypeOf<Line | undefined>();
  expectTypeOf(db.collection('t', { keys, values: 'text' }).keys).returns.toEqualTypeOf<AsyncGenerator<Key>>();
  expectTypeOf(db.collection('t', { keys }).get).parameter(0).toEqualTypeOf<Key>();
  expectTypeOf(db.collection<Line>('t', { keys }).get).returns.resolves.toEqualTypeOf<Line | undefined>();
  expectTypeOf(db.collection('t', { keys, schema: Line }).get)
    .parameter(0)
    .toEqualTypeOf<Key>();
  // @ts-expect-error: the schema describes no tuple
  db.collection('t', { keys: z.string() });
});

test('every call checks its key, and writes nothing', async () => {
  const counts = db.collection('checked', { keys });
  const key: Key = ['acme', 1.5];
  const inTransaction = (call: (view: Database.TransactionCollection<unknown, Key>) => unknown) => () =>
    db.transaction(async (tx) => call(tx.in(counts)));
  const calls = [
    () => counts.put(key, 1),
    () => counts.update(key, () => 1),
    () => counts.increment(key),
    () => counts.patch(key, { increment: 1 }),
    () => counts.touch(key, 1_000),
    () => counts.delete(key),
    () => counts.get(key),
    () => counts.getMany([key]),
    () => counts.batch([['acme', 1] as Key, key].map((one) => ({ type: 'put', key: one, value: 1 }) as const)),
    inTransaction((view) => view.put(key, 1)),
    inTransaction((view) => view.update(key, () => 1)),
    inTransaction((view) => view.increment(key)),
    inTransaction((view) => view.patch(key, { increment: 1 })),
    inTransaction((view) => view.delete(key)),
    inTransaction((view) => view.getForUpdate(key)),
  ];
  const refusal = { code: 'invalidArgument', message: expect.stringContaining('[1]: '), issues: [{ path: [1] }] };
  for (const call of calls) await expect(call()).rejects.toMatchObject(refusal);
  expect(await counts.count()).toBe(0);
});

test('a schema of keys may neither convert nor be asynchronous', async () => {
  const lower = db.collection('converted', { keys: z.tuple([z.string().toLowerCase()]) });
  await expect(lower.put(['Acme'], 1)).rejects.toThrow("turns [ 'Acme' ] into [ 'acme' ]");
  await lower.put(['acme'], 1);
  const late = db.collection('converted', { keys: z.tuple([z.string().refine(async () => true)]) });
  await expect(late.put(['zeta'], 1)).rejects.toThrow('asynchronous');
  expect(await lower.count()).toBe(1);
});

test('calls that could never work do not compile', async () => {
  const lines = db.collection<{ cents: number }, [tenant: string, order: number]>('never', { keys: 'tuple' });
  await lines.put(['acme', 1], { cents: 1 });
  // @ts-expect-error: the first part is a string
  expect(await lines.count({ equals: 5 })).toBe(0);
  // @ts-expect-error: the second part is a number
  expect(await lines.count({ equals: 'acme', gte: '5' })).toBe(0);
  // @ts-expect-error: without equals, a limit is for the first part
  expect(await lines.clear({ gte: 0 })).toBe(0);
  // @ts-expect-error: no part follows a whole key
  expect(await lines.count({ equals: ['acme', 1], gte: 0 })).toBe(0);
  // @ts-expect-error: keys of text take no limits
  await expect(db.collection('never').count({ gte: 'a' })).rejects.toThrow('no tuples');
  // @ts-expect-error: add makes no tuples
  await expect(lines.add({ cents: 1 })).rejects.toThrow('use put');
  // @ts-expect-error: the values are no numbers
  await expect(lines.increment(['acme', 1])).rejects.toThrow('not a number');
  await db.transaction(async (tx) => {
    // @ts-expect-error: the first part is a string
    expect(await tx.in(lines).count({ equals: 5 })).toBe(0);
    // @ts-expect-error: add makes no tuples
    expect(() => tx.in(lines).add({ cents: 1 })).toThrow('use put');
  });
  // @ts-expect-error: the values are no numbers
  await expect(db.transaction((tx) => tx.in(lines).increment(['acme', 1]))).rejects.toThrow('not a number');
});

test('generic functions and loosely typed ranges compile', async () => {
  const lines = db.collection<number, Key>('generic', { keys: 'tuple' });
  await lines.increment(['acme', 1]);
  const ofTenant = <Value, Of extends readonly [string, ...TupleKey]>(from: Database.Collection<Value, Of>) =>
    from.count({ equals: 'acme', gte: 1 });
  const ofAny = <Value, Of extends TupleKey>(from: Database.Collection<Value, Of>) => from.count({ equals: 'acme' });
  const all = <Value, Of>(from: Database.Collection<Value, Of>) => from.count({});
  const bump = <Value, Of>(from: Database.Collection<Value, Of>, key: NoInfer<Of>) => from.increment(key);
  const add = <Value, Of extends string>(to: Database.Collection<Value, Of>, value: Value) => to.add(value);
  const optional: { equals?: string } = {};
  const wide = db.collection('generic', { keys: 'tuple' });
  const counts = [ofTenant(lines), ofAny(lines), all(lines), lines.count(optional), wide.count({ gte: 'a' })];
  expect(await Promise.all(counts)).toEqual([1, 1, 1, 1, 1]);
  expect(await lines.count({ equals: ['acme'], gte: 1, lt: undefined })).toBe(1);
  expect(await bump(lines, ['acme', 1])).toBe(2);
  expect(await add(db.collection<number>('added'), 1)).toHaveLength(36);
});

test('getMany and batch take any iterable, but no string', async () => {
  const notes = db.collection<number>('many');
  const names = new Set(['a', 'b']);
  await notes.batch(names.values().map((key, value) => ({ type: 'put', key, value }) as const));
  expect(await notes.getMany(names)).toEqual([0, 1]);
  await using snapshot = await db.snapshot();
  expect(await snapshot.in(notes).getMany(names.values())).toEqual([0, 1]);
  await db.transaction(async (tx) => {
    expect(await tx.in(notes).getMany(names)).toEqual([0, 1]);
    expect(await tx.in(notes).getManyForUpdate(names.values())).toEqual([0, 1]);
    expect(await tx.getMany(names)).toEqual([undefined, undefined]);
  });
  // @ts-expect-error: a string is one key
  await expect(notes.getMany('ab')).rejects.toThrow('keys: must be an array or another iterable, got string');
  const once = names.values();
  await notes.getMany(once);
  await expect(notes.getMany(once)).rejects.toThrow('used this iterator up');
  const broken = new Error('the source has failed');
  function* failing() {
    yield { type: 'delete', key: 'a' } as const;
    throw broken;
  }
  await expect(notes.batch(failing())).rejects.toBe(broken);
  expect(await notes.count()).toBe(2);
});

test('a job is due at Unix milliseconds, and seconds are refused', async () => {
  const jobs = db.queue<string>('due');
  const at = Date.UTC(3000, 0);
  await jobs.add('late', { id: 'late', at });
  expect(await jobs.get('late')).toMatchObject({ state: 'delayed', dueAt: new Date(at) });
  await expect(jobs.add('early', { at: at / 1_000 })).rejects.toThrow('not seconds');
});

test('a list of collections can be counted and cleared by the first part of their keys', async () => {
  const tickets = db.collection<{ subject: string }, [string, number]>('tickets', { keys: 'tuple' });
  const agents = db.collection<{ name: string }, [string, string]>('agents', { keys: 'tuple' });
  await Promise.all([tickets.put(['acme', 1], { subject: 'refund' }), agents.put(['acme', 'ada'], { name: 'Ada' })]);
  for (const collection of [tickets, agents]) {
    // @ts-expect-error The first part is a string.
    expect(await collection.count({ equals: 7 })).toBe(0);
    expect([await collection.count({ equals: 'acme' }), await collection.clear({ equals: 'acme' })]).toEqual([1, 1]);
    expect([await collection.count(), await collection.clear()]).toEqual([0, 0]);
  }
});
