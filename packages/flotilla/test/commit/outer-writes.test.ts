// A write that passes a running closure's transaction by would outlast a rollback, and be repeated with each run.
import { cp } from 'node:fs/promises';
import { describe, expect, test } from 'vitest';
import { connect, type Database, open, outside } from '../../src/index.ts';
import { closedAfterTest, databases, startNode, temporaryDirectory } from '../databases.ts';

const refusal = (advice: string) => ({
  code: 'invalidArgument',
  message: expect.stringMatching(
    new RegExp(`inside the function of a transaction.*${RegExp.escape(advice)}.*tx\\.outside`),
  ),
});

/** Every call that writes, with a part of the advice that its refusal gives. */
function writesOf(db: Database): [advice: string, write: () => Promise<unknown>][] {
  const [items, jobs] = [db.collection<{ n: number }>('items'), db.queue<string>('jobs')];
  const elsewhere = 'before or after the transaction';
  const nested = 'the enclosing transaction';
  return [
    ['tx.in(collection).put', () => items.put('a', { n: 2 })],
    ['tx.in(collection).add', () => items.add({ n: 2 })],
    ['tx.in(collection).update', () => items.update('a', () => ({ n: 2 }))],
    ['tx.in(collection).patch', () => items.patch('a', { increment: { n: 1 } })],
    ['tx.in(collection).increment', () => db.collection<number>('counts').increment('a')],
    ['tx.in(collection).update', () => items.touch('a', 60_000)],
    ['tx.in(collection).put', () => items.batch([{ type: 'put', key: 'b', value: { n: 2 } }])],
    [elsewhere, () => items.rewrite('double', ({ n }: { n: number }) => ({ n: 2 * n }))],
    ['tx.in(collection).delete', () => items.by('n').clear({ equals: 1 })],
    ['tx.in(collection).delete', () => items.delete('a')],
    ['tx.in(collection).delete', () => items.clear()],
    [elsewhere, () => items.createIndex('other', { on: 'n' })],
    [elsewhere, () => db.collection('declaring', { indexes: { n: { on: 'n' } } }).ensureIndexes()],
    [elsewhere, () => items.dropIndex('n')],
    ['tx.in(queue).add', () => jobs.add('mail')],
    ['tx.in(queue).add', () => jobs.addMany([{ value: 'mail' }])],
    ['tx.in(queue).remove', () => jobs.remove('job')],
    [elsewhere, () => jobs.retry('job')],
    [elsewhere, () => jobs.clear({ prefix: 'j' })],
    [elsewhere, () => jobs.schedule('hourly', { cron: '0 * * * *' }, 'mail')],
    [elsewhere, () => jobs.unschedule('hourly')],
    [elsewhere, () => db.put('raw', 'new')],
    [elsewhere, () => db.delete('raw')],
    [elsewhere, () => db.deletePrefix('r')],
    [elsewhere, () => db.config.namespace('app').set('mode', 'new')],
    [elsewhere, () => db.migrate({ 1: () => items.put('migrated', { n: 3 }) })],
    [nested, () => db.transaction(async (inner) => inner.put('key', 'new'))],
    [nested, () => db.bytes.transaction(async (inner) => inner.put('key', 'new'))],
    [nested, () => db.begin().then((inner) => inner.rollback())],
    [nested, () => db.bytes.begin().then((inner) => inner.rollback())],
  ];
}

describe.each(databases)('%s', (_name, database) => {
  test('a closure may read through the outer handle, and write through it only in tx.outside', async () => {
    const db = await database();
    const [items, jobs] = [db.collection<{ n: number }>('items'), db.queue<string>('jobs')];
    await items.createIndex('n', { on: 'n' });
    await Promise.all([items.put('a', { n: 1 }), jobs.add('first', { id: 'job' }), db.put('raw', 'old')]);
    const state = () =>
      Promise.all([
        Array.fromAsync(items.scan()),
        items.by('n').count(),
        items.indexes(),
        jobs.counts().then(({ waiting }) => waiting),
        jobs.schedules(),
        db.get('raw'),
        db.config.list().then(({ values }) => values),
        db.snapshot().then((snapshot) => snapshot.get('key')),
        db.collections(),
      ]);
    const before = await state();

    await db.transaction(async () => {
      for (const [advice, write] of writesOf(db))
        await expect(write(), String(write)).rejects.toMatchObject(refusal(advice));
      expect(await state()).toEqual(before);
    });
    await db.bytes.transaction(() => expect(items.clear()).rejects.toMatchObject(refusal('delete')));

    const failing = db.transaction(async (tx) => {
      for (const [, write] of writesOf(db)) await tx.outside(write);
      await expect(items.clear()).rejects.toMatchObject(refusal('delete'));
      throw new Error('given up');
    });
    await expect(failing).rejects.toThrow('given up');
    expect(await items.get('migrated')).toEqual({ n: 3 });
  });
});

test('what a run has started may write once that run has ended', async () => {
  await using db = await open();
  const items = db.collection<number>('items');
  const [lost, ended] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const late: Promise<unknown>[] = [];
  await db.transaction(async (tx) => {
    await tx.in(items).increment('count');
    if (tx.attempt === 1) {
      await tx.outside(() => items.increment('count'));
      late.push(lost.promise.then(() => items.put('after the lost run', 1)));
      return;
    }
    lost.resolve();
    await late[0];
    late.push(ended.promise.then(() => items.put('after the commit', 1)));
  });
  ended.resolve();
  await Promise.all(late);
  expect(await Array.fromAsync(items.keys())).toEqual(['after the commit', 'after the lost run', 'count']);
});

test('others write while a closure runs: callers, a worker that it has started, and the listener of slow calls', async () => {
  const noted = Promise.withResolvers<unknown>();
  const db: Database = closedAfterTest(
    await open(':memory:', {
      slowCallMs: 0,
      onSlowCall: ({ operation }) => operation === 'has' && noted.resolve(items.put('slow', 1)),
    }),
  );
  const [items, jobs] = [db.collection<number>('items'), db.queue<string>('jobs')];
  const [running, handled] = [Promise.withResolvers<void>(), Promise.withResolvers<unknown>()];
  // A burst waits for admission, and shares requests with the closure's reads.
  const others = running.promise.then(() =>
    Promise.all([
      jobs.add('job'),
      ...Array.from({ length: 200 }, (_, at) =>
        items.update(`other ${at}`, () => 1).then(() => items.increment('count')),
      ),
    ]),
  );
  await db.transaction(async () => {
    jobs.work(({ value }) => handled.resolve(items.put(value, 1)));
    running.resolve();
    await Promise.all([others, handled.promise, noted.promise, ...Array.from({ length: 200 }, () => items.has('a'))]);
  });
  expect(await items.getMany(['count', 'job', 'slow'])).toEqual([200, 1, 1]);
});

test('the function of an update in the transaction, and a closure in tx.outside, are closures too', async () => {
  await using db = await open();
  const items = db.collection<number>('items');
  const refused = () => expect(items.put('b', 1)).rejects.toMatchObject(refusal('put'));
  await db.transaction(async (tx) => {
    await tx.in(items).update('a', () => refused().then(() => 1));
    await tx.outside(() => db.transaction(refused));
    expect(() => tx.outside(Promise.resolve() as never)).toThrow('outside: expected a function');
  });
  await using byHand = await db.begin();
  await items.put('c', 1);
  expect(byHand.outside(() => 7)).toBe(7);
});

test('another database takes writes, even a copy of this one', async () => {
  const [directory, copied] = [await temporaryDirectory(), await temporaryDirectory()];
  await (await open(directory)).close();
  await cp(directory, copied, { recursive: true });
  await using db = await open(directory);
  await using copy = await open(copied);
  await db.transaction(async () => {
    await Promise.all([copy.put('raw', 'new'), copy.collection('items').put('a', 1)]);
    await copy.transaction(async (inner) => {
      await inner.outside(() => copy.put('raw', 'newer'));
      await expect(inner.outside(() => db.put('raw', 'new'))).rejects.toMatchObject(refusal('after'));
    });
  });
  expect([await db.get('raw'), await copy.get('raw')]).toEqual([undefined, 'newer']);
});

test('a second connection to the cluster is the same database', async () => {
  const { scheduler } = (await startNode()).addresses;
  await using db = await connect(scheduler);
  await using second = await connect(scheduler);
  await db.transaction(() => expect(second.collection('items').put('a', 1)).rejects.toMatchObject(refusal('put')));
});

test.each(['update', 'rewrite'] as const)('the function of %s writes only in outside', async (call) => {
  await using db = await open();
  const [orders, items] = [db.collection<number>('orders'), db.collection<{ n: number }>('items')];
  await Promise.all([orders.put('a', 1), items.createIndex('n', { on: 'n' })]);
  let names = 0;
  const run = (change: () => number | Promise<number>) =>
    call === 'update' ? orders.update('a', change) : orders.rewrite(`step ${names++}`, change);
  const refused = {
    code: 'invalidArgument',
    message: expect.stringMatching(`inside the function of ${call}.*outside`),
  };

  await run(async () => {
    for (const [, write] of writesOf(db)) await expect(write(), String(write)).rejects.toMatchObject(refused);
    await outside(() => items.put('meant', { n: 1 }));
    return 2;
  });
  // A thenable that begins its work late, as a query builder does.
  // biome-ignore lint/suspicious/noThenProperty: that is the case under test
  const lazy = { then: (...ends: []) => items.put('lazy', { n: 1 }).then(...ends) } as never;
  await expect(run(() => lazy)).rejects.toMatchObject(refused);

  const ended = Promise.withResolvers<void>();
  const writes: Promise<unknown>[] = [];
  await run(() => {
    writes.push(expect(items.put('at once', { n: 1 })).rejects.toMatchObject(refused));
    writes.push(ended.promise.then(() => items.put('afterwards', { n: 1 })));
    return 3;
  });
  ended.resolve();
  await Promise.all(writes);
  expect([await orders.get('a'), await Array.fromAsync(items.keys())]).toEqual([3, ['afterwards', 'meant']]);
});

test('outside needs no tx, and leaves the transactions of all databases', async () => {
  await using db = await open();
  await using other = await open();
  await db.transaction(() =>
    other.transaction(() => outside(() => Promise.all([db.put('raw', 'one'), other.put('raw', 'two')]))),
  );
  expect([await db.get('raw'), await other.get('raw'), outside(() => 7)]).toEqual(['one', 'two', 7]);
  expect(() => outside(Promise.resolve() as never)).toThrow('outside: expected a function');
});
