import { expect, test } from 'vitest';
import { connect, type Database, type OpenOptions, open } from '../../src/index.ts';
import { closedAfterTest, collect, temporaryDirectory } from '../databases.ts';

const calls = 3_000;

const opened = async (options: OpenOptions, directory: string) => closedAfterTest(await open(directory, options));

const statOf = async (database: Database, name: string): Promise<number> =>
  Number(new RegExp(`^flotilla_${name}\\S* (\\S+)$`, 'm').exec(await database.metrics())?.[1]);

const kinds: Record<string, (database: Database) => [(key: string) => Promise<unknown>, () => Promise<number>]> = {
  'raw put': (db) => [(key) => db.put(key, 'x'), async () => (await collect(db.scan())).length],
  put: (db) => [(key) => db.collection('c').put(key, 1), () => db.collection('c').count()],
  transaction: (db) => [
    (key) => db.transaction(async (tx) => tx.in(db.collection('c')).put(key, 1)),
    () => db.collection('c').count(),
  ],
  // Jobs of this size share a transaction with only a few others.
  add: (db) => [() => db.queue('q').add('x'.repeat(20_000)), async () => (await db.queue('q').counts()).waiting],
};

test.each(Object.keys(kinds))('with maxWaitMs, each %s of a burst is done or refused without effect', async (kind) => {
  const database = await opened({ maxWaitMs: 0, timeoutMs: 60_000 }, await temporaryDirectory());
  const [call, count] = kinds[kind]!(database);
  const outcomes = await Promise.allSettled(Array.from({ length: calls }, (_, n) => call(String(n))));
  const errors = outcomes.flatMap((outcome) => (outcome.status === 'rejected' ? [outcome.reason] : []));
  expect(errors.length).toBeGreaterThan(0);
  for (const error of new Set(errors)) {
    expect(error).toMatchObject({ code: 'unavailable', reason: 'overloaded', isRetryable: true });
    expect(error.retryAfterMs).toBeGreaterThan(0);
  }
  expect(await count()).toBe(calls - errors.length);
  expect(await statOf(database, 'client_refused_calls_total')).toBeGreaterThanOrEqual(errors.length);
  expect(await statOf(database, 'client_waiting_calls')).toBe(0);
});

test('the processes of a shared directory pass its admission', async () => {
  const directory = await temporaryDirectory();
  const holder = await opened({ shared: true }, directory);
  const others = await Promise.all([1, 2, 3, 4].map(() => opened({ shared: true, timeoutMs: 120_000 }, directory)));
  const value = 'x'.repeat(30_000);
  const puts = others.flatMap((db, at) =>
    Array.from({ length: 400 }, (_, n) => db.collection('c').put(`${at}/${n}`, value)),
  );
  await Promise.all(puts);
  expect(await holder.collection('c').count()).toBe(1_600);
  expect(await statOf(holder, 'admission_waits_total')).toBeGreaterThan(0);
});

test.each([-1, Number.NaN, '500', null])('a maxWaitMs of %j is refused', async (maxWaitMs) => {
  const refusal = {
    code: 'invalidConfig',
    message: expect.stringContaining('maxWaitMs: must be a number of at least 0'),
  };
  await expect(open(':memory:', { maxWaitMs } as never)).rejects.toMatchObject(refusal);
  await expect(connect('127.0.0.1:1', { maxWaitMs } as never)).rejects.toMatchObject(refusal);
});
