// A transaction beyond its limits is refused before it has done all its work, and the work of many patches is linear. The tests count that work.
import { TestCluster } from '@flotilla/test-harness';
import { oneOf } from '@flotilla/transaction';
import { IndexRows } from '@flotilla/txn-format';
import { expect, onTestFinished, test, vi } from 'vitest';
import { intercepting } from '../faulty-channels.ts';

type Client = ReturnType<TestCluster['createTransactionClient']>;
type Tx = Pick<Awaited<ReturnType<Client['begin']>>, 'in'>;
type Counts = Record<string, number>;

const tooLarge = { code: 'transactionTooLarge' };
const numbers = (length: number) => Array.from({ length }, (_, at) => at);
const words = numbers(50).map((at) => `w${at}`);
const docsOf = (db: Client) => db.collection<{ words: string[]; views?: number }>('docs');
const puts = (count: number, views = 0) =>
  numbers(count).map((at) => ({ type: 'put', key: `${at}`, value: { words, views } }) as const);

/** Counts how often the rows of an entry in one index are made. */
function spyOnRows() {
  const spy = vi.spyOn(IndexRows.prototype, 'rowsOf');
  onTestFinished(() => spy.mockRestore());
  return () => spy.mock.calls.filter(([entry]) => entry !== undefined).length;
}

async function withWordIndexes(cluster: TestCluster, count: number, config: object) {
  const db = cluster.createTransactionClient('client', { config });
  for (const at of numbers(count))
    await cluster.run(docsOf(db).createIndex(`word${at}`, { on: { path: 'words', each: true } }));
  await cluster.run(docsOf(db).put('first', { words: [] }));
  return db;
}

test.each([{ maxTransactionKeys: 500 }, { maxTransactionBytes: 20_000 }])(
  'rows are counted while they are made, under %o',
  async (config) => {
    await using cluster = await TestCluster.start(1);
    const db = await withWordIndexes(cluster, 1, config);
    const made = spyOnRows();
    await expect(cluster.run(docsOf(db).batch(puts(40)))).rejects.toMatchObject(tooLarge);
    expect(made()).toBeLessThan(15);
    const lookUp = async (tx: Tx) => {
      for (const { key, value } of puts(40)) tx.in(docsOf(db)).put(key, value);
      await tx.in(docsOf(db)).by('word0').count({ equals: 'w1' });
    };
    await expect(cluster.run(db.transaction(lookUp))).rejects.toMatchObject(tooLarge);
    expect(made()).toBeLessThan(30);
    expect(await cluster.run(docsOf(db).count())).toBe(1);
  },
);

test('the rows of one entry are counted index by index', async () => {
  await using cluster = await TestCluster.start(1);
  const db = await withWordIndexes(cluster, 8, { maxTransactionKeys: 120 });
  const made = spyOnRows();
  await expect(cluster.run(docsOf(db).batch(puts(1)))).rejects.toMatchObject(tooLarge);
  expect(made()).toBe(3);
});

test('only the rows that a transaction writes count, each once', async () => {
  await using cluster = await TestCluster.start(1);
  const admin = await withWordIndexes(cluster, 1, {});
  const db = cluster.createTransactionClient('small', { config: { maxTransactionKeys: 4 } });
  await cluster.run(docsOf(admin).batch(puts(4)));
  await cluster.run(docsOf(db).batch(puts(4, 1)));

  const seats = db.collection<{ row: number }>('seats');
  const seat = (rows: number[]) => seats.batch(rows.map((row, at) => ({ type: 'put', key: `${at}`, value: { row } })));
  await cluster.run(admin.collection('seats').createIndex('row', { on: 'row', unique: true }));
  await cluster.run(seat([1, 2]));
  await cluster.run(seat([2, 1]));

  await cluster.run(docsOf(admin).dropIndex('word0'));
  await cluster.run(docsOf(db).batch([{ type: 'put', key: 'new', value: { words } }]));
});

const codecOf = () => ({ encode: vi.fn(() => 'x'.repeat(1_000)), decode: () => 0 });
const hundredValues: Record<string, (db: Client, values: ReturnType<typeof codecOf>) => Promise<unknown>> = {
  'a batch': (db, values) =>
    db.collection('values', { values }).batch(numbers(100).map((at) => ({ type: 'put', key: `${at}`, value: 0 }))),
  'puts that wait for their turn': (db, values) =>
    db.transaction(async (tx) => {
      for (const at of numbers(100)) tx.in(db.collection('values', { values })).put(`${at}`, 0, { keepTtl: true });
    }),
  'a list of jobs': (db, values) => db.queue('jobs', { values }).addMany(numbers(100).map((value) => ({ value }))),
  'jobs in a transaction': (db, values) =>
    db.transaction(async (tx) => {
      for (const at of numbers(100)) tx.in(db.queue('jobs', { values })).add(at);
    }),
};

test.each(Object.entries(hundredValues))(
  '%s: the refusal comes with the first value that has no room',
  async (_, write) => {
    await using cluster = await TestCluster.start(1);
    const db = cluster.createTransactionClient('client', { config: { maxTransactionBytes: 9_900 } });
    const values = codecOf();
    await expect(cluster.run(write(db, values))).rejects.toMatchObject(tooLarge);
    expect(values.encode).toHaveBeenCalledTimes(10);
  },
);

test('patched values are counted while their keys are locked', async () => {
  await using cluster = await TestCluster.start(1);
  const admin = cluster.createTransactionClient('admin');
  const keys = numbers(700).map(String);
  const value = { text: 'x'.repeat(2_000) };
  await cluster.run(admin.collection('docs').batch(keys.map((key) => ({ type: 'put', key, value }))));
  let requests = 0;
  const through = intercepting('KvPessimisticLock', (send, count) => {
    requests = count;
    return send();
  });
  const db = cluster.createTransactionClient('client', { through, config: { maxTransactionBytes: 100_000 } });
  const patchAll = (patch: object) =>
    db.transaction(async (tx) => {
      for (const key of keys) tx.in(db.collection('docs')).patch(key, patch);
    });
  await expect(cluster.run(patchAll({ increment: { views: 1 } }))).rejects.toMatchObject(tooLarge);
  expect(requests).toBe(2);
  await cluster.run(patchAll({ remove: ['text'] }));
  expect(await cluster.run(admin.collection('docs').getMany(['0', '699']))).toEqual([{}, {}]);
});

const anything = { '~standard': { validate: (value: unknown) => ({ value: value as Counts }) } };

test.each(
  [{}, { values: anything }].flatMap((options) =>
    ['nothing', 'a put', 'reads'].map((beside) => ({
      beside,
      options,
      under: 'values' in options ? 'a schema' : 'none',
    })),
  ),
)('many patches of one key beside $beside, under $under, decode its value a few times', async ({ beside, options }) => {
  await using cluster = await TestCluster.start(1);
  const db = cluster.createTransactionClient('client', { config: { onePhaseCommit: false } });
  const days = () => db.collection<Counts>('days', options as object);
  await cluster.run(days().put('today', { marker: 0 }));
  const parse = vi.spyOn(JSON, 'parse');
  onTestFinished(() => parse.mockRestore());
  await cluster.run(
    db.transaction(async (tx) => {
      if (beside === 'a put') tx.in(days()).put('today', { marker: 0 });
      for (const at of numbers(400)) {
        tx.in(days()).patch('today', { increment: { [`item${at}`]: 1, all: 1 } });
        if (beside === 'reads') await tx.in(days()).get(at % 100 === 0 ? 'today' : 'other');
      }
    }),
  );
  expect(parse.mock.calls.filter(([text]) => String(text).includes('marker')).length).toBeLessThan(100);
  expect(await cluster.run(days().get('today'))).toMatchObject({ marker: 0, item0: 1, item399: 1, all: 400 });
});

test.each([{}, { values: anything }])(
  'a long series of patches keeps every bound and the last expiry (%#)',
  async (options) => {
    await using cluster = await TestCluster.start(1);
    const db = cluster.createTransactionClient('client', { config: { onePhaseCommit: false } });
    const days = db.collection<Counts>('days', options as object);
    const expiresAt = new Date(4e12);
    const series = (max: number) =>
      db.transaction(async (tx) => {
        for (const at of numbers(40))
          tx.in(days).patch(
            'today',
            { increment: { all: at < 30 ? 1 : -1 }, max, initial: {} },
            at === 25 ? { expiresAt, keepTtl: false } : {},
          );
      });
    await expect(cluster.run(series(29))).rejects.toMatchObject({ code: 'outOfBounds' });
    await cluster.run(series(30));
    expect(await cluster.run(days.getEntry('today'))).toMatchObject({ value: { all: 20 }, expiresAt });
  },
);

test('a transaction stores what it has read of its patches, also where a schema fills a field in', async () => {
  await using cluster = await TestCluster.start(1);
  const db = cluster.createTransactionClient('client');
  const validate = (value: unknown) => {
    const counts = value as Counts;
    return { value: counts['opened'] === undefined ? counts : { credit: 5, ...counts } };
  };
  const days = db.collection('days', { values: { '~standard': { validate } } });
  for (const earlier of [0, 30]) {
    const read = await cluster.run(
      db.transaction(async (tx) => {
        const patch = (field: string) => tx.in(days).patch(`${earlier}`, { increment: { [field]: 1 }, initial: {} });
        for (const _ of numbers(earlier)) patch('all');
        patch('opened');
        if (earlier > 0) await tx.in(days).get(`${earlier}`);
        patch('credit');
        return tx.in(days).get(`${earlier}`);
      }),
    );
    expect([read, await cluster.run(days.get(`${earlier}`))]).toMatchObject([{ credit: 6 }, { credit: 6 }]);
  }
});

test('a patch cannot nest a structured value more deeply than a put', async () => {
  await using cluster = await TestCluster.start(1);
  const trees = cluster.createTransactionClient('client').collection('trees', { values: 'structured' });
  const nested = (levels: number) => numbers(levels).reduce<unknown>((inner) => [inner], 0);
  const path = numbers(100)
    .map(() => 'a')
    .join('.');
  await cluster.run(trees.put('a', {}));
  await cluster.run(trees.patch('a', { set: { [path]: nested(900) } }));
  await expect(cluster.run(trees.patch('a', { set: { [path]: nested(901) } }))).rejects.toThrow(
    'more than 1000 levels',
  );
});

test('a long path and a long list are refused by their limits', async () => {
  await using cluster = await TestCluster.start(1);
  const values = cluster.createTransactionClient('client').collection('values');
  const path = 'a'.repeat(257);
  for (const call of [
    () => values.patch('a', { increment: { [path]: 1 } }),
    () => values.count({ where: { [path]: 1 } }),
    () => values.aggregate({ sum: path }),
    () => values.aggregate({ groupBy: path }),
    () => values.createIndex('a', { on: path }),
  ])
    await expect(cluster.run(call())).rejects.toThrow('a path has 257 characters, the limit is 256');
  // Whoever reads the list to its end meets a value that no condition takes.
  const list = [...numbers(50_000), {} as number];
  await expect(cluster.run(values.count({ where: { a: oneOf(list) } }))).rejects.toThrow('the limit is 262144');
});
