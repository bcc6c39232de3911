import { afterAll, expect, test } from 'vitest';
import { connect, open } from '../../src/index.ts';

/** The sources see a span as a number. The declarations of the package take a Duration too. */
const span = (text: string) => Temporal.Duration.from(text) as unknown as number;
const minute = span('PT1M');
const limits = { timeoutMs: minute };

const db = await open(':memory:', {
  ...limits,
  maxWaitMs: minute,
  versionLifetimeMs: span('PT1H'),
  slowCallMs: minute,
  onSlowCall() {},
});
afterAll(() => db.close(limits));
const items = db.collection<{ n: number }>('items');
await items.createIndex('n', { on: 'n', ...limits });
const [index, jobs, item] = [items.by('n'), db.queue('jobs'), { n: 1 }];
await items.put('a', item);

const calls: Record<string, (timeoutMs: number) => unknown> = {
  'raw put': (timeoutMs) => db.put('a', 'b', { timeoutMs }),
  'raw scan': (timeoutMs) => Array.fromAsync(db.scan({}, { timeoutMs })),
  deletePrefix: (timeoutMs) => db.deletePrefix('z', { timeoutMs }),
  ping: (timeoutMs) => db.ping({ timeoutMs }),
  ready: (timeoutMs) => db.ready({ timeoutMs }),
  metrics: (timeoutMs) => db.metrics({ timeoutMs }),
  collections: (timeoutMs) => db.collections({ timeoutMs }),
  queues: (timeoutMs) => db.queues({ timeoutMs }),
  migrate: (leaseMs) => db.migrate({ 1: async () => {} }, { leaseMs, ...limits }),
  transaction: (timeoutMs) => db.transaction(async (tx) => tx.get('a'), { timeoutMs }),
  begin: async (timeoutMs) => (await db.begin({ timeoutMs })).rollback(limits),
  getForUpdate: (waitMs) => db.transaction((tx) => tx.in(items).getForUpdate('a', { waitMs })),
  'getForUpdate of a key': (waitMs) => db.transaction((tx) => tx.getForUpdate('a', { waitMs })),
  'put in a transaction': (ttlMs) => db.transaction(async (tx) => tx.in(items).put('b', item, { ttlMs })),
  snapshot: (maxStaleMs) => db.snapshot({ maxStaleMs, ...limits }),
  get: (maxStaleMs) => items.get('a', { maxStaleMs, ...limits }),
  getMany: (timeoutMs) => items.getMany(['a'], { timeoutMs }),
  put: (timeoutMs) => items.put('b', item, { timeoutMs }),
  update: (timeoutMs) => items.update('b', () => item, { timeoutMs }),
  patch: (timeoutMs) => items.patch('b', { increment: item }, { timeoutMs }),
  increment: (timeoutMs) => db.collection<number>('counters').increment('a', 1, { timeoutMs }),
  touch: (ttlMs) => items.touch('b', ttlMs, limits),
  batch: (ttlMs) => items.batch([{ type: 'put', key: 'b', value: item, ttlMs }], limits),
  scan: (timeoutMs) => Array.fromAsync(items.scan({ timeoutMs })),
  page: (timeoutMs) => items.page({ timeoutMs }),
  count: (timeoutMs) => items.count({ timeoutMs }),
  aggregate: (timeoutMs) => items.aggregate({ sum: 'n', timeoutMs }),
  clear: (timeoutMs) => items.clear({ prefix: 'z', timeoutMs }),
  rewrite: (timeoutMs) => items.rewrite('same', (value) => value, { timeoutMs }),
  watch: async (timeoutMs) => {
    for await (const _ of items.watch({ initial: true, timeoutMs })) break;
  },
  'get by an index': (timeoutMs) => index.get(1, { timeoutMs }),
  'scan by an index': (timeoutMs) => Array.fromAsync(index.scan({ timeoutMs })),
  'page by an index': (maxStaleMs) => index.page({ maxStaleMs }, limits),
  'count by an index': (timeoutMs) => index.count({ timeoutMs }),
  'clear by an index': (timeoutMs) => index.clear({ equals: 9, timeoutMs }),
  'add of a job': (delayMs) => jobs.add(1, { delayMs, id: 'a', keepIdMs: minute, ...limits }),
  addMany: (delayMs) => jobs.addMany([{ value: 1, delayMs }], limits),
  list: (timeoutMs) => jobs.list({ timeoutMs }),
  failed: (timeoutMs) => jobs.failed({ timeoutMs }),
  drained: (timeoutMs) => jobs.drained({ ignoreDelayed: true, timeoutMs }),
  work: (perMs) =>
    jobs.work(() => {}, { leaseMs: minute, backoffMs: minute, rate: { jobs: 1, perMs }, ...limits }).close(limits),
  lock: async (ttlMs) => (await db.locks.acquire('a', { ttlMs, ...limits })).release(limits),
  renew: (ttlMs) => db.locks.withLock('b', (lock) => lock.renew(ttlMs), limits),
  campaign: async (ttlMs) => (await db.election('a').campaign('me', { ttlMs, ...limits })).resign(),
  register: async (ttlMs) =>
    (
      await db.services.register({ name: 'a', instanceId: 'a', address: '127.0.0.1:1' }, { ttlMs, check: 'none' })
    ).close(limits),
  checkIndex: (timeoutMs) => items.checkIndex('n', { timeoutMs }),
  config: (timeoutMs) => db.config.set('a', 'b', { timeoutMs }),
  'list of the configuration': (timeoutMs) => db.config.list('', { timeoutMs }),
  discover: (maxAgeMs) => db.services.discover('a', { maxAgeMs }),
};

test.each(Object.entries(calls))('%s takes a Duration, unless that has months or is negative', async (name, call) => {
  await call(minute);
  await expect(async () => call(span('P1M'))).rejects.toThrow('months and years have no fixed length');
  // These two take a negative number for a time that is over.
  if (name === 'metrics' || name === 'discover') return;
  await expect(async () => call(span('-PT1M'))).rejects.toThrow(/Ms\b/);
});

test('a Duration is as long as it says, and the options stay as they were given', async () => {
  const options = Object.freeze({ ttlMs: span('P1W1DT1H') });
  const before = Date.now();
  await items.put('c', item, options);
  const beganMs = ((await items.getEntry('c'))?.expiresAt?.getTime() ?? 0) - (8 * 24 + 1) * 3_600_000;
  expect(Math.abs(beganMs - before)).toBeLessThan(600_000);
  await using _held = await db.locks.acquire('held');
  await expect(db.locks.acquire('held', { timeoutMs: span('PT0.0200001S') })).rejects.toThrow('21 ms');
  await expect(connect('127.0.0.1:1', { timeoutMs: span('P1Y') })).rejects.toThrow('timeoutMs: months and years');
});

test('a Duration in a value is no option', async () => {
  const values = db.collection<typeof limits>('values', { values: 'structured' });
  await values.put('a', limits, limits);
  expect(String((await values.get('a'))?.timeoutMs)).toBe('PT1M');
});
