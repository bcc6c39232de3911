import { SpanKind, SpanStatusCode } from '@opentelemetry/api';
import { AlwaysOffSampler } from '@opentelemetry/sdk-trace';
import { describe, expect, test } from 'vitest';
import { gte, type OpenOptions, open } from '../../src/index.ts';
import { closedAfterTest, collect, databases } from '../databases.ts';
import { named, recordTraces } from '../traces.ts';

const inMemory = async (options?: OpenOptions) => closedAfterTest(await open(':memory:', options));

describe.each([databases[0], databases[2]] as typeof databases)('%s', (_name, make) => {
  test('a lookup tells its collection, its index, and the rows that it has examined and returned', async () => {
    const db = await make();
    const items = db.collection<{ n: number; group: string }>('items');
    await items.createIndex('group', { on: 'group' });
    await items.batch(
      Array.from({ length: 50 }, (_, n) => ({ type: 'put', key: `k${n}`, value: { n, group: `g${n % 5}` } })),
    );
    const traces = recordTraces();
    const traceId = await traces.request(async () => {
      await collect(items.scan({ where: { n: gte(47) } }));
      await items.count({ where: { n: gte(47) } });
      await items.by('group').page({ equals: 'g1' });
      await items.getMany(['k1', 'none', 'k2']);
    });
    const spans = traces.take();
    const scan = named(spans, 'scan items');
    expect(scan.kind).toBe(SpanKind.CLIENT);
    expect(scan.parentSpanContext?.spanId).toBe(named(spans, 'request').spanContext().spanId);
    expect(scan.attributes).toMatchObject({
      'db.system.name': 'flotilla',
      'db.operation.name': 'scan',
      'db.collection.name': 'items',
      'flotilla.examined_rows': 50,
      'db.response.returned_rows': 3,
    });
    expect(scan.attributes['flotilla.time.leader_ms']).toBeGreaterThan(0);
    expect(named(spans, 'count items').attributes['flotilla.examined_rows']).toBe(50);
    // Ten rows, their entries, and the catalog of indexes.
    expect(named(spans, 'page items').attributes).toMatchObject({
      'flotilla.index.name': 'group',
      'flotilla.examined_rows': 21,
      'db.response.returned_rows': 10,
    });
    expect(named(spans, 'getMany items').attributes).toMatchObject({
      'db.operation.batch.size': 3,
      'db.response.returned_rows': 2,
    });
    expect(spans.map((span) => span.spanContext().traceId)).toEqual(new Array(5).fill(traceId));
  });

  test('a repeated query tells that its rows came from the column cache, also with structured values and by an index', async () => {
    const db = await make();
    const items = db.collection<{ n: number; at: Date }>('cached', { values: 'structured' });
    await items.createIndex('n', { on: 'n' });
    await items.batch(
      Array.from({ length: 1_400 }, (_, n) => ({ type: 'put', key: `k${n}`, value: { n, at: new Date(n) } })),
    );
    const traces = recordTraces();
    const cachedBy = async (query: () => Promise<number>) => {
      let count = 0;
      await traces.request(async () => {
        count = await query();
      });
      return [count, named(traces.take(), 'count cached').attributes['flotilla.cached_rows']];
    };
    expect(await cachedBy(() => items.count({ where: { at: gte(new Date(100)) } }))).toEqual([1_300, 0]);
    expect(await cachedBy(() => items.by('n').count())).toEqual([1_400, 0]);
    await items.put('new', { n: 2_000, at: new Date(2_000) });
    expect(await cachedBy(() => items.count({ where: { at: gte(new Date(250)) } }))).toEqual([1_151, 1_401]);
    // The first page of an index comes with the snapshot's timestamp.
    expect(await cachedBy(() => items.by('n').count())).toEqual([1_401, 1_401 - 1_024]);
  });

  test('a read for update counts the entries that it finds as examined', async () => {
    const db = await make();
    const items = db.collection<number>('locked');
    for (const key of ['a', 'b', 'c']) await items.put(key, 1);
    const traces = recordTraces();
    await traces.request(async () => {
      const tx = await db.begin();
      await tx.in(items).getForUpdate('a');
      await tx.in(items).getManyForUpdate(['b', 'c', 'none']);
      await tx.rollback();
    });
    const spans = traces.take();
    expect(named(spans, 'getForUpdate locked').attributes['flotilla.examined_rows']).toBe(1);
    expect(named(spans, 'getManyForUpdate locked').attributes['flotilla.examined_rows']).toBe(2);
  });

  test('a job is linked to the request that added it, in each attempt', async () => {
    const db = await make();
    const [mails, sent] = [db.queue<string>('mails'), db.collection<string>('sent')];
    const traces = recordTraces();
    const [first, second, third, fourth] = await Promise.all([
      traces.request(() => mails.add('first')),
      traces.request(() => mails.add('second'.repeat(2_000), { id: 'secret', delayMs: 1 })),
      traces.request(() => db.transaction(async (tx) => tx.in(mails).add('third'))),
      traces.request(() => mails.addMany(Array.from({ length: 20 }, () => ({ value: 'fourth' })))),
    ]);
    const producers = traces.take().filter(({ kind }) => kind === SpanKind.PRODUCER);
    expect(named(producers, 'addMany mails').attributes).toMatchObject({
      'messaging.system': 'flotilla',
      'messaging.destination.name': 'mails',
      'messaging.operation.type': 'send',
      'messaging.batch.message_count': 20,
    });
    const handle = async ({ attempt, id, value }: { attempt: number; id: string; value: string }) => {
      if (attempt === 1) throw new RangeError('secret');
      await sent.put(id, value);
    };
    await traces.request(async () => mails.work(handle, { backoffMs: 1, concurrency: 8, onError() {} }));
    await mails.drained();
    const spans = traces.take();
    const jobs = spans.filter(({ name }) => name === 'process mails');
    const expected = [first, second, third, ...new Array(20).fill(fourth)];
    for (const attempt of [1, 2]) {
      const ofAttempt = jobs.filter(({ attributes }) => attributes['flotilla.job.attempt'] === attempt);
      expect(ofAttempt.map(({ links }) => links[0]?.context.traceId).sort()).toEqual(expected.sort());
      expect(ofAttempt[0]?.attributes['error.type']).toBe(attempt === 1 ? 'RangeError' : undefined);
    }
    const attributeOf = (some: typeof spans, name: string) => new Set(some.map(({ attributes }) => attributes[name]));
    expect(attributeOf(jobs, 'server.address')).toEqual(attributeOf(producers, 'server.address'));
    expect(attributeOf([...producers, ...jobs], 'db.response.returned_rows')).toEqual(new Set([undefined]));
    const idsOf = (some: typeof spans) => some.map((span) => span.spanContext().spanId);
    for (const job of jobs) {
      expect([job.kind, job.parentSpanContext]).toEqual([SpanKind.CONSUMER, undefined]);
      expect(idsOf(producers)).toContain(job.links[0]?.context.spanId);
    }
    expect(idsOf(jobs)).toContain(spans.find(({ name }) => name === 'put sent')?.parentSpanContext?.spanId);
    // The worker's own rounds, and the looks of `drained`, are no calls.
    expect(new Set(spans.map(({ name }) => name))).toEqual(
      new Set(['request', 'process mails', 'put sent', 'drained mails']),
    );
    expect(JSON.stringify(spans.map(({ attributes, status }) => [attributes, status]))).not.toContain('secret');
  });
});

test('each call makes one span', async () => {
  const db = await inMemory();
  const [items, jobs] = [db.collection<number>('items'), db.queue<number>('jobs')];
  const traces = recordTraces();
  const spansOf = async (call: () => unknown) => {
    await call();
    return traces.take().map(({ name }) => name);
  };
  const calls: Record<string, () => unknown> = {
    'put items': () => items.put('a', 1),
    'add items': () => items.add(2),
    'get items': () => items.get('a'),
    'has items': () => items.has('a'),
    'update items': () => items.update('a', () => 3),
    'increment items': () => items.increment('a'),
    'patch items': () => items.patch('a', { increment: 1 }),
    'batch items': () => items.batch([{ type: 'put', key: 'b', value: 1 }]),
    'keys items': async () => {
      for await (const _ of items.keys()) break;
    },
    'watch items': async () => {
      for await (const _ of items.watch({ initial: true })) break;
    },
    'aggregate items': () => items.aggregate(),
    'createIndex items': () => db.collection('items').createIndex('x', { on: 'x' }),
    'clear items': () => items.by('x').clear(),
    'add jobs': () => jobs.add(1, { id: 'one' }),
    'list jobs': async () => await jobs.list(),
    'clear jobs': () => jobs.clear({ prefix: 'o' }),
    'ended jobs': () => jobs.ended('one'),
    put: () => db.put('a', 'b'),
    get: () => db.get('a'),
    scan: () => collect(db.bytes.scan()),
    collections: () => db.collections(),
  };
  for (const [name, call] of Object.entries(calls)) expect(await spansOf(call)).toEqual([name]);
  expect(await spansOf(() => db.metrics())).toEqual([]);
  expect(await spansOf(async () => (await db.snapshot()).in(items).by('x').count())).toEqual([
    'snapshot',
    'count items',
  ]);
  const byHand = async () => {
    const tx = await db.begin();
    await tx.in(items).increment('a');
    tx.in(items).patch('b', { increment: 1 });
    tx.put('k', 'v');
    await tx.commit();
  };
  expect(await spansOf(byHand)).toEqual(['begin', 'increment items', 'patch items', 'put', 'commit']);
});

test('a transaction has its runs, its commit, and its calls below it', async () => {
  const db = await inMemory();
  const items = db.collection<number>('items');
  await items.put('a', 0);
  const traces = recordTraces();
  await db.transaction(async (tx) => {
    const value = (await tx.in(items).get('a')) ?? 0;
    if (tx.attempt === 1) await tx.outside(() => items.increment('a'));
    tx.in(items).put('a', value + 1);
  });
  const spans = traces.take();
  const transaction = named(spans, 'transaction');
  expect(transaction.attributes).toMatchObject({ 'flotilla.runs': 2, 'flotilla.collections': ['items'] });
  expect(transaction.attributes['flotilla.time.commit_ms']).toBeGreaterThan(0);
  const inner = spans.filter((span) => span.parentSpanContext?.spanId === transaction.spanContext().spanId);
  expect(inner.map(({ name }) => name)).toEqual([
    'get items',
    'increment items',
    'put items',
    'get items',
    'put items',
  ]);
});

test.for([
  [undefined, [], ['secret']],
  ['keys', ['secret key', 'secret prefix'], ['secret value', 'secret condition']],
  ['values', ['secret key', 'secret prefix', 'secret value', 'secret condition'], []],
] as const)('with recordData %s, spans hold %j', async ([recordData, shown, hidden]) => {
  const db = await inMemory({ recordData });
  const users = db.collection<{ email: string }>('users');
  await users.createIndex('email', { on: 'email', unique: true });
  const traces = recordTraces();
  await users.put('secret key', { email: 'secret value' });
  await users.page({ prefix: 'secret prefix', where: { email: 'secret condition' } });
  await expect(users.add({ email: 'secret value' })).rejects.toMatchObject({ code: 'duplicate' });
  const spans = traces.take();
  expect(named(spans, 'add users')).toMatchObject({
    status: { code: SpanStatusCode.ERROR },
    attributes: { 'error.type': 'duplicate' },
  });
  const text = JSON.stringify(spans.map(({ attributes, events, name, status }) => [name, attributes, events, status]));
  for (const part of shown) expect(text).toContain(part);
  for (const part of hidden) expect(text).not.toContain(part);
});

test('the frames of the SDK do not push the caller out of the stack of a refused write', async () => {
  const db = await inMemory();
  recordTraces();
  await using tx = await db.begin();
  for (const write of [() => tx.in(db.collection('items')).put('a', 1n), () => tx.in(db.queue('jobs')).add(1n)]) {
    const handleRequest = () => write();
    expect(handleRequest).toThrow(expect.objectContaining({ stack: expect.stringContaining('handleRequest') }));
  }
});

test('tracing can be turned off', async () => {
  const traces = recordTraces();
  const db = await inMemory({ tracing: false });
  await db.collection('items').put('a', 1);
  expect(traces.take()).toEqual([]);
});

test('a job whose request is not sampled stores no trace, and one with a damaged trace runs', async () => {
  recordTraces(new AlwaysOffSampler());
  const db = await inMemory();
  const [jobs, records] = [db.queue<number>('jobs'), db.collection<object>('queue:jobs')];
  const id = await jobs.add(1);
  expect(await records.get(`due/${id}`)).toEqual({ bytes: 1, text: '1' });
  await records.update(`due/${id}`, (state) => ({ ...state, trace: { no: 'text' } }));
  const values: number[] = [];
  jobs.work(({ value }) => values.push(value));
  await jobs.drained();
  expect(values).toEqual([1]);
});
