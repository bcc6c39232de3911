import { afterAll, beforeAll, expect, expectTypeOf, test } from 'vitest';
import * as z from 'zod';
import {
  type Collection,
  type Database,
  DuplicateError,
  type Index,
  open,
  type Queue,
  type Snapshot,
  type Transaction,
} from '../../src/index.ts';

interface Message {
  channel: string;
  seq: number;
  state?: 'open' | 'done';
  tags?: string[];
  lines?: { sku: number }[];
  meta?: { at: Date };
}
type Key = [string, number];

const indexes = {
  thread: { on: ['channel', 'seq'] },
  newest: { on: { path: 'seq', descending: true } },
  work: { on: [{ path: 'state', nulls: true }, { path: 'tags', each: true }, 'meta.at'] },
  sku: { on: { path: 'lines.sku', each: true }, unique: true },
} as const satisfies Database.Indexes<Message>;

let db: Database;
beforeAll(async () => {
  db = await open();
});
afterAll(() => db.close());

const refusal = (message: string) => ({ code: 'invalidArgument', message: expect.stringContaining(message) });
const messagesOf = (name: string) => db.collection<Message, Key, typeof indexes>(name, { keys: 'tuple', indexes });

test('ensureIndexes builds the missing indexes, and leaves the others', async () => {
  const messages = messagesOf('ensured');
  await db.collection('ensured', { keys: 'tuple' }).put(['a', 1], { channel: 'a', seq: 1 });
  await messages.createIndex('thread', indexes.thread);
  await messages.createIndex('other', { on: 'channel' });
  const built = new Set<string>();
  const infos = await messages.ensureIndexes({ onProgress: ({ index }) => built.add(index) });
  expect([...built]).toEqual(['newest', 'work', 'sku']);
  expect(infos.map(({ name, state }) => `${name} ${state}`)).toEqual(Object.keys(indexes).map((one) => `${one} ready`));
  expect(await messages.ensureIndexes()).toEqual(infos);
  expect([(await messages.indexes()).length, await messages.by('newest').count(1)]).toEqual([5, 1]);
});

test('ensureIndexes builds nothing if a stored index differs, and tells of duplicates', async () => {
  const messages = messagesOf('differing');
  await messages.createIndex('sku', { on: 'seq' });
  await expect(messages.ensureIndexes()).rejects.toMatchObject(
    refusal(
      `index 'sku' is declared as { on: [{"path":"lines.sku","each":true}], unique: true }, but exists as { on: ["seq"]`,
    ),
  );
  expect(await messages.indexes()).toHaveLength(1);
  await messages.dropIndex('sku');
  const plain = db.collection('differing', { keys: 'tuple' });
  for (const seq of [1, 2]) await plain.put(['a', seq], { channel: 'a', seq, lines: [{ sku: 7 }] });
  await expect(messages.ensureIndexes()).rejects.toBeInstanceOf(DuplicateError);
});

test('a handle stores no value until its declared unique indexes are ready', async () => {
  const email = { on: 'email', unique: true } as const;
  const users = db.collection<{ email: string }>('unique', { indexes: { email } });
  const plain = db.collection('unique');
  const value = { email: 'ada@example.org' };
  await plain.put('ada', value);
  await plain.put('eve', { email: 'eve@example.org' });
  const writes = [
    () => users.put('eve', value),
    () => users.put('eve', value, { keepTtl: true }),
    () => users.add(value),
    () => users.update('eve', () => value),
    () => users.patch('eve', { set: value }),
    () => users.batch([{ type: 'put', key: 'eve', value }]),
    () => users.rewrite('same', () => value),
    () => db.transaction(async (tx) => tx.in(users).put('eve', value)),
    () => db.transaction(async (tx) => tx.in(users).patch('eve', { set: value })),
    () => db.transaction(async (tx) => void tx.in(users).update('eve', () => value)),
  ];
  const expectAll = async (error: object) => {
    for (const write of writes) await expect(write()).rejects.toMatchObject(error);
  };
  await expectAll(refusal('await ensureIndexes()'));
  await users.delete('bob');
  await users.batch([{ type: 'delete', key: 'bob' }]);
  await db.collection('unique', { indexes: { email: { on: 'email' } } }).put('bob', {});
  await plain.createIndex('email', { on: 'email' });
  await expectAll(refusal('exists as'));
  await plain.createIndex('other name', email);
  await expectAll({ code: 'duplicate' });
  await plain.dropIndex('other name');
  await plain.dropIndex('email');
  await expectAll(refusal('does not exist'));
  const stop = new AbortController();
  await expect(users.ensureIndexes({ signal: stop.signal, onProgress: () => stop.abort() })).rejects.toThrow();
  // The database finishes the build by itself, at any moment.
  await expect(users.put('eve', value)).rejects.toMatchObject({ code: expect.stringMatching(/unavailable|duplicate/) });
  await users.ensureIndexes();
  await users.put('bob', { email: 'bob@example.org' });
  expect(await users.by('email').count()).toBe(3);
});

test('a wrong declaration is refused at once', async () => {
  for (const wrong of [[], null, { a: 'a' }, { a: {} }, { a: { on: 'a', uniqe: true } }, { '': { on: 'a' } }])
    expect(() => db.collection('wrong', { indexes: wrong as never }), JSON.stringify(wrong)).toThrow(/^indexes: /);
  await expect(db.collection('plain').ensureIndexes()).rejects.toMatchObject(refusal('without the option indexes'));
});

test('a clear among parts of mixed kinds can be repeated when all of its kind are gone', async () => {
  const chat = db.collection('chat', { keys: 'tuple', indexes: { at: { on: 'at' } } });
  await chat.ensureIndexes();
  for (const at of [1, 2, 'title']) await chat.put(['a', at], { at });
  for (const count of [2, 0]) expect(await chat.clear({ equals: 'a', gte: 0, lt: 5 })).toBe(count);
  expect(await chat.by('at').clear({ gte: 0, lt: 5 })).toBe(0);
  expect(await chat.count()).toBe(1);
});

test('the compiler knows the names and fields of declared indexes', () => {
  const check = (tx: Database.Transaction, snapshot: Database.Snapshot, text: string) => {
    const messages = messagesOf('typed');
    const thread = messages.by('thread');
    const schema = z.object({ email: z.string(), age: z.number().default(0) });
    const users = db.collection('users', { schema, indexes: { age: { on: ['age', 'email'] } } });
    const loose = db.collection('loose', { indexes: { pair: { on: ['a', 'b'] } } });
    expectTypeOf(thread.get(['a', 1])).resolves.toEqualTypeOf<Message | undefined>();
    expectTypeOf(tx.in(messages).by('thread').keys('a')).toEqualTypeOf<AsyncGenerator<Key>>();
    expectTypeOf(tx.in(users).get('a')).resolves.toEqualTypeOf<z.output<typeof schema> | undefined>();
    return [
      thread.count(),
      thread.count({ gte: 'a' }),
      thread.scan({ equals: 'a', gt: 5, limit: 1, where: { state: 'open' }, timeoutMs: 1 }),
      thread.page({ equals: ['a'], after: ['a', 1, ['a', 1]], cursor: text }),
      thread.aggregate({ equals: 'a', sum: 'seq' }).then(({ sum }) => sum + 1),
      thread.clear({ prefix: text }),
      messages.by('work').count({ equals: [null, 'bug'], lt: new Date() }),
      messages.by('sku').get(7),
      messages.count({ prefix: ['a'] }),
      tx.in(users).put('a', { email: text }),
      snapshot.in(users).by('age').count({ equals: 1, gt: 'a' }),
      loose.by('pair').get([1, 'a']),
      db.changes([{ collection: messages, equals: 'a' }]),
      db.collection<Message>('unnamed', { indexes: { a: { on: 'seq' } } }).by(text),
      // @ts-expect-error: a misspelt name
      messages.by('thraed'),
      // @ts-expect-error: a misspelt name
      tx.in(messages).by('thraed'),
      // @ts-expect-error: a misspelt name
      snapshot.in(users).by('aeg'),
      // @ts-expect-error: a misspelt name
      loose.by('piar'),
      // @ts-expect-error: swapped fields
      thread.count({ equals: [5, 'a'] }),
      // @ts-expect-error: swapped fields
      tx.in(messages).by('thread').scan([5, 'a']),
      // @ts-expect-error: a text for a number
      thread.count({ equals: 'a', gt: '5' }),
      // @ts-expect-error: a text for a number
      snapshot.in(messages).by('thread').page({ equals: 'a', gt: text }),
      // @ts-expect-error: a text for a number
      users.by('age').aggregate({ gt: '5' }),
      // @ts-expect-error: a text for a number
      thread.clear({ after: ['a', '5'] }),
      // @ts-expect-error: a text for a number
      messages.by('sku').get('7'),
      // @ts-expect-error: the first field is no number
      thread.count({ gt: 5 }),
      // @ts-expect-error: no field follows
      thread.count({ equals: ['a', 5], gt: 5 }),
      // @ts-expect-error: get takes all fields
      thread.get('a'),
      // @ts-expect-error: the field has no nulls
      thread.count(null),
      // @ts-expect-error: no such state
      messages.by('work').count('opne'),
      // @ts-expect-error: only outside transactions
      tx.in(messages).by('thread').clear(),
      // @ts-expect-error: no such path
      db.collection('users', { schema, indexes: { a: { on: 'mail' } } }),
      // @ts-expect-error: no such path
      db.collection<Message>('unnamed', { indexes: { a: { on: 'sqe' } } }),
      // @ts-expect-error: the keys are texts
      db.collection<Message, Key, typeof indexes>('keys', { indexes }),
    ];
  };
  expectTypeOf(check).toBeFunction();
});

test('the types of Database name what programs receive, and fit the former names', () => {
  const check = async (tx: Database.Transaction, any: ReturnType<typeof JSON.parse>) => [
    db.collection<Message>('a') satisfies Database.Collection<Message>,
    messagesOf('a') satisfies Database.Collection<Message, Key>,
    messagesOf('a') satisfies Database.Collection<Message, Key, Message, typeof indexes>,
    messagesOf('a') satisfies Collection<Message, Key>,
    messagesOf('a').by('thread') satisfies Database.Index<Message, Key, typeof indexes.thread>,
    messagesOf('a').by('thread') satisfies Database.Index<Message, Key>,
    tx.in(messagesOf('a')) satisfies Database.TransactionCollection<Message, Key, Message, typeof indexes>,
    tx.in(db.queue<number>('q')) satisfies Database.TransactionQueue<number>,
    tx.in(any).by('any'),
    db.collection('a', any).by('any').count({ gt: 1 }),
    db.queue<number>('q') satisfies Database.Queue<number>,
    (await db.begin()) satisfies Database.ManualTransaction,
    (await db.snapshot()).in(db.collection('a')) satisfies Database.CollectionView,
    db.transaction(async (given): Promise<[Database.Transaction, Transaction]> => [given, tx]),
    <Value>(one: Database.Collection<Value>, value: Value) => [one.add(value), one.page(), tx.in(one).put('a', value)],
    (one: Database.Collection<Message>): [Collection<Message>, Index<Message>] => [one, one.by('a')],
    (one: Database.Queue<number>, view: Database.Snapshot): [Queue<number>, Snapshot] => [one, view],
    (one: Collection<Message>): Database.Collection<Message> => one,
  ];
  expectTypeOf(check).toBeFunction();
});
