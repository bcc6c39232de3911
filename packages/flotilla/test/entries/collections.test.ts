import type { CollectionCalls, TransactionBody, TupleKey } from '@flotilla/transaction';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, test } from 'vitest';
import * as z from 'zod';
import { ConditionError, type Database, FlotillaError, open } from '../../src/index.ts';

let db: Database;
beforeAll(async () => {
  db = await open();
});
afterAll(() => db.close());

async function all<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const list: Item[] = [];
  for await (const item of items) list.push(item);
  return list;
}

test('a value that JSON would change is refused with its path, and an unknown option by its name', async () => {
  const orders = db.collection('refusals');
  const cycle: Record<string, unknown> = {};
  cycle['self'] = [cycle];
  for (const [value, message] of [
    [{ lines: [{ price: Number.NaN }] }, 'value.lines[0].price: NaN'],
    [{ 'a b': 1n }, 'value["a b"]: a bigint'],
    [{ notes: [undefined] }, 'value.notes[0]: undefined'],
    [{ at: new Date(0) }, 'value.at: an instance of Date'],
    [cycle, 'value.self[0]: a cycle'],
  ] as const) {
    await expect(orders.put('a', value)).rejects.toThrow(message);
  }
  await expect(orders.put('a', 1, { ttl: 5 } as never)).rejects.toThrow("unknown option 'ttl'");
  await expect(all(orders.scan({ gte: 'a' } as never))).rejects.toThrow("unknown option 'gte'");
  await expect(
    orders.batch([
      { type: 'put', key: 'a', value: 1 },
      { type: 'put', key: 'b', value: undefined },
    ]),
  ).rejects.toThrow('batch[1]');
  expect(() => db.collection('')).toThrow(FlotillaError);
  expect(await orders.count()).toBe(0);
});

test('a schema checks values on the way in, also an asynchronous one in a transaction', async () => {
  const ships = db.collection('ships', { values: z.object({ crew: z.number().refine(async (crew) => crew > 0) }) });
  await expect(ships.put('a', { crew: 0 })).rejects.toThrow('value.crew');
  await expect(db.transaction(async (tx) => tx.in(ships).put('a', { crew: 0 }))).rejects.toThrow('value.crew');
  await db.transaction(async (tx) => {
    tx.in(ships).put('a', { crew: 28 });
    expect(await tx.in(ships).get('a')).toEqual({ crew: 28 });
  });
  expect((await ships.get('a'))?.crew).toBe(28);
});

test('tuples come back as they are and sort part by part, and a prefix matches whole parts', async () => {
  const events = db.collection('events', { keys: 'tuple' });
  const ordered = [
    [Buffer.of(0)],
    ['a'],
    ['a', -1.5],
    ['a', 2],
    ['a', 10],
    ['a', -256n],
    ['a', -1n],
    ['a', 256n],
    ['a', true],
    ['a\0'],
    ['ab'],
  ];
  await events.batch(ordered.toReversed().map((key) => ({ type: 'put', key, value: 1 })));
  expect(await all(events.keys())).toEqual(ordered);
  expect(await all(events.keys({ prefix: ['a'], after: ['a', 2], limit: 2 }))).toEqual(ordered.slice(4, 6));
  expect(await events.count({ prefix: ['a'] })).toBe(8);
  const doubles = await fc.sample(fc.double({ noNaN: true }), { seed: 1, numRuns: 200 });
  const numbers = doubles.map((number) => (number === 0 ? 0 : number));
  await events.batch(numbers.map((number) => ({ type: 'put', key: ['n', number], value: 1 })));
  expect((await all<TupleKey>(events.keys({ prefix: ['n'] }))).map(([, number]) => number)).toEqual(
    [...new Set(numbers)].sort((a, b) => a - b),
  );
});

test('concurrent writes all count, and each has a version of its own from which a watch resumes', async () => {
  const hits = db.collection<number>('hits');
  await Promise.all(
    Array.from({ length: 200 }, (_, at) => (at < 150 ? hits.increment('a') : hits.update('b', (n = 0) => n + 1))),
  );
  expect(await hits.getMany(['a', 'b'])).toEqual([150, 50]);
  const versions = (await Promise.all(Array.from({ length: 50 }, (_, at) => hits.put(`k${at % 20}`, at)))).sort();
  const seen: string[] = [];
  for await (const { type, version } of hits.watch({}, { after: versions[9] })) {
    if (type === 'current') break;
    seen.push(version);
  }
  expect(seen).toEqual(versions.slice(10));
  await expect(hits.put('a', 0, { ifVersion: versions[0] as string })).rejects.toBeInstanceOf(ConditionError);
});

test('other scans never meet a collection, in either direction', async () => {
  const edges = [Buffer.of(0), Buffer.alloc(9, 0xff)];
  await db.bytes.transaction(async (tx: TransactionBody<Uint8Array> & CollectionCalls) => {
    for (const key of edges) tx.put(key, 'x');
    tx.in(db.collection('hidden')).put('a', 1);
  });
  const snapshot = await db.bytes.snapshot();
  expect((await all<{ key: Uint8Array }>(snapshot.scan())).map(({ key }) => key)).toEqual(edges);
  expect((await all<{ key: Uint8Array }>(snapshot.scan({ reverse: true }))).map(({ key }) => key)).toEqual(
    edges.toReversed(),
  );
  expect(await all(db.bytes.scan())).toEqual([]);
  expect(await db.collections()).toContain('hidden');
});

test('a former holder of a lock cannot commit once its successor has, even if it began first', async () => {
  const jobs = db.collection('jobs');
  const first = await db.locks.acquire('worker');
  const write = (holder: typeof first, key: string) =>
    db.transaction(async (tx) => {
      tx.fence(holder);
      tx.in(jobs).put(key, 1);
    });
  await write(first, 'a');
  const slow = await db.begin();
  slow.fence(first);
  slow.in(jobs).put('b', 1);
  await first.release();
  await write(await db.locks.acquire('worker'), 'c');
  await expect(slow.commit()).rejects.toMatchObject({ code: 'conflict' });
  await expect(write(first, 'd')).rejects.toMatchObject({ code: 'fenced' });
  expect(await all(jobs.keys())).toEqual(['a', 'c']);
});

type Jobs = {
  put(key: string, value: { n: number }): unknown;
  patch(key: string, patch: { increment: { n: number } }): unknown;
};

test.each([
  ['a put', (jobs: Jobs) => jobs.put('late', { n: 1 })],
  ['a patch', (jobs: Jobs) => jobs.patch('early', { increment: { n: 1 } })],
  ['no write', () => {}],
])('a holder whose lock is revoked cannot commit %s, although it does not know that yet', async (name, write) => {
  const jobs = db.collection<{ n: number }>(`revoked with ${name}`);
  const lock = await db.locks.acquire(name);
  const commit = (body: (own: Jobs) => unknown) =>
    db.transaction(async (tx) => {
      tx.fence(lock);
      await body(tx.in(jobs));
    });
  await commit((own) => own.put('early', { n: 0 }));
  await commit((own) => own.patch('early', { increment: { n: 1 } }));
  const { backend } = db.coordinator;
  const revoking = async (own: Jobs) => {
    for (const lease of await backend.leases()) await backend.revokeLease(lease);
    write(own);
  };
  await expect(commit(revoking)).rejects.toMatchObject({ code: 'fenced' });
  expect(await jobs.getMany(['early', 'late'])).toEqual([{ n: 1 }, undefined]);
});

test('a watch resumes from the cursor of any change, also within a commit or the present entries', async () => {
  const stock = db.collection<number>('resumed');
  const after = await stock.put('start', 0);
  await stock.batch(['c', 'a', 'b'].map((key) => ({ type: 'put', key, value: 1 })));
  await stock.delete('a');
  const read = async (options: { after: string } | { initial: true }) => {
    const changes = [];
    for await (const change of stock.watch({}, options)) {
      if (changes.push(change) && change.type === 'current') break;
    }
    return changes;
  };
  const changes = await read({ after });
  expect(changes.map((change) => ('key' in change ? change.key : change.type))).toEqual([
    'a',
    'b',
    'c',
    'a',
    'current',
  ]);
  for (const [at, { cursor }] of changes.entries())
    expect((await read({ after: cursor })).slice(0, -1)).toEqual(changes.slice(at + 1, -1));
  const [entry] = await read({ initial: true });
  const again = await read({ after: entry!.cursor });
  expect(again.map(({ type }) => type)).toEqual(['reset', 'put', 'put', 'put', 'current']);
  expect((await read({ after: again[0]!.cursor }))[0]?.type).toBe('reset');
});

test('a stored value of another kind is named by its key, and a watch can go on behind it', async () => {
  const notes = db.collection('mixed');
  const first = await notes.put('a', 1);
  const stray = await db.collection('mixed', { values: 'text' }).put('b', 'no JSON');
  const named = "key 'b' of collection 'mixed': the stored value is no JSON";
  await expect(notes.get('b')).rejects.toThrow(named);
  await expect(notes.getMany(['a', 'b'])).rejects.toThrow(named);
  await expect(all(notes.scan())).rejects.toThrow(named);
  await expect(db.transaction((tx) => tx.in(notes).get('b'))).rejects.toThrow(named);
  await expect(db.transaction((tx) => tx.in(notes).getForUpdate('b'))).rejects.toThrow(named);
  await expect(all(db.collection('mixed', { keys: 'tuple' }).keys())).rejects.toThrow('key <Buffer 61> of');
  await notes.put('b', 2);
  await expect(notes.watch({}, { after: first }).next()).rejects.toThrow(new RegExp(`${named}.*after: '${stray}'`));
  const resumed = notes.watch({}, { after: stray });
  expect((await resumed.next()).value).toMatchObject({ type: 'put', key: 'b', value: 2 });
  await resumed.return?.();
});

test('a failed condition of a batch names its key, also an absent one', async () => {
  const berths = db.collection('berths');
  const ifVersion = await berths.put('a', 1);
  const writes = ['a', 'b'].map((key) => ({ type: 'delete' as const, key, ifVersion }));
  await expect(berths.batch(writes)).rejects.toThrow("key 'b' of collection 'berths' has the version");
});

test("a watch lets the program's other work run between the transactions of a long history", async () => {
  const bulk = db.collection('bulk');
  const after = await bulk.put('first', 0);
  await bulk.batch(Array.from({ length: 1_500 }, (_, at) => ({ type: 'put', key: `k${at}`, value: at })));
  await bulk.put('last', -1);
  const values = new Set();
  let givenAtTurn = 0;
  for await (const change of bulk.watch({}, { after })) {
    if (change.type !== 'put') break;
    if (values.size === 0) setImmediate(() => (givenAtTurn = values.size));
    values.add(change.value);
  }
  expect([givenAtTurn, values.size]).toEqual([1_500, 1_501]);
});

test('a watch resumes from far behind what the leader remembers, in the order of versions and not of keys', async () => {
  const log = db.collection<number>('backlog');
  const after = await log.put('first', 0);
  const written: string[] = [];
  for (let batch = 0; batch < 40; batch += 1) {
    const keys = Array.from({ length: batch === 20 ? 2_000 : 100 }, (_, at) => `${1_000 + at}/${99 - batch}`);
    const version = await log.batch(keys.map((key) => ({ type: 'put', key, value: batch })));
    written.push(...keys.map((key) => `${version} ${key} ${batch}`));
  }
  const seen: string[] = [];
  for await (const change of log.watch({}, { after })) {
    if (change.type !== 'put') break;
    seen.push(`${change.version} ${change.key} ${change.value}`);
  }
  expect(seen).toEqual(written);
});

test('an error shows a key of bytes as the text or the tuple that it is', async () => {
  await db.collection('by bytes', { values: 'text' }).put('ada', 'no JSON');
  await db.collection('by bytes', { keys: 'tuple', values: 'text' }).put(['eu', 7], 'no JSON');
  const asBytes = db.collection('by bytes', { keys: 'bytes' });
  await expect(asBytes.get(Buffer.from('ada'))).rejects.toThrow("key 'ada' of collection");
  await expect(all(asBytes.scan())).rejects.toThrow("key [ 'eu', 7 ] of collection");
});

test('ifVersion: undefined is refused, since it would switch the condition off', async () => {
  const hits = db.collection<number>('conditions');
  await hits.put('a', 1);
  const condition = { ifVersion: (await hits.getEntry('b'))?.version } as never as object;
  for (const write of [
    () => hits.put('a', 2, condition),
    () => hits.put('a', 2, { ...condition, keepTtl: true }),
    () => hits.delete('a', condition),
    () => hits.batch([{ type: 'put', key: 'a', value: 2, ...condition }]),
    () => hits.batch([{ type: 'delete', key: 'a', ...condition }]),
  ]) {
    await expect(write()).rejects.toMatchObject({
      code: 'invalidArgument',
      message: expect.stringMatching(/ifVersion is undefined.*\?\? null/),
    });
  }
  expect(await hits.get('a')).toBe(1);
});
