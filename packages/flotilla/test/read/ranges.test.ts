import { afterAll, beforeAll, expect, expectTypeOf, test } from 'vitest';
import * as z from 'zod';
import { type Change, type ChangeWithPrevious, type Database, open } from '../../src/index.ts';
import { collect } from '../databases.ts';

let db: Database;
beforeAll(async () => {
  db = await open();
});
afterAll(() => db.close());

const refusal = (message: string) => ({ code: 'invalidArgument', message: expect.stringContaining(message) });
const days = [1, 2, 3];
const dateOf = (day: number) => new Date(Date.UTC(2027, 0, day));
/** Limits, and the days that meet them. */
const limits: readonly (readonly [Record<string, number>, number[]])[] = [
  [{ gt: 2 }, [3]],
  [{ gte: 2 }, [2, 3]],
  [{ lt: 2 }, [1]],
  [{ lte: 2 }, [1, 2]],
  [{ gte: 1, gt: 1, lt: 3 }, [2]],
  [{ gte: 3, lt: 2 }, []],
];

/** Three days of three tenants whose names begin alike. */
async function visitsOf(name: string) {
  const visits = db.collection<{ tenant: string; at: Date }, [string, number, string]>(name, {
    keys: 'tuple',
    values: 'structured',
  });
  await visits.batch(
    ['re', 'red', 'red\0'].flatMap((tenant) =>
      days.map((day) => ({
        type: 'put' as const,
        key: [tenant, day, 'x'] as [string, number, string],
        value: { tenant, at: dateOf(day) },
      })),
    ),
  );
  return visits;
}

test('every call on a range keeps to equals, and refuses what would widen it', async () => {
  const visits = await visitsOf('equals');
  const watched = async (range: never) => {
    let puts = 0;
    for await (const { type } of visits.watch(range, { initial: true })) {
      if (type === 'current') break;
      puts += 1;
    }
    return puts;
  };
  const calls: ((range: never) => Promise<number>)[] = [
    async (range) => (await collect(visits.scan(range))).length,
    async (range) => (await visits.page(range)).entries.length,
    (range) => visits.count(range),
    (range) => db.transaction(async (tx) => (await collect(tx.in(visits).keys(range))).length),
    watched,
    (range) => visits.clear(range),
  ];
  for (const call of calls) {
    for (const equals of [undefined, null, {}, [], [[]], [undefined], Promise.resolve('red')])
      await expect(call({ equals } as never)).rejects.toMatchObject(refusal('equals'));
    await expect(call({ equals: 'red', prefix: [] } as never)).rejects.toMatchObject(refusal('cannot be combined'));
    expect(await call({ equals: 'red' } as never)).toBe(3);
  }
  expect([await visits.count(), await visits.count({ equals: ['re', 2] })]).toEqual([6, 1]);
  await expect(watched({ key: ['re', 1, 'x'], equals: 're' } as never)).rejects.toThrow('cannot be combined');
});

test('a key of text is one part', async () => {
  const words = db.collection<number>('words');
  for (const key of ['re', 'red', 'red\0']) await words.put(key, 1);
  expect(await collect(words.keys({ equals: 'red' }))).toEqual(['red']);
  // @ts-expect-error: keys of text take no limits
  await expect(words.count({ gt: 'a' })).rejects.toMatchObject(refusal('no tuples'));
});

test('comparisons limit the part behind equals by its value, in keys and in every kind of index', async () => {
  const visits = await visitsOf('comparisons');
  await visits.createIndex('up', { on: ['tenant', 'at'] });
  await visits.createIndex('unique', { on: ['tenant', 'at'], unique: true });
  await visits.createIndex('down', { on: ['tenant', { path: 'at', descending: true }] });
  for (const [range, expected] of limits) {
    expect((await collect(visits.keys({ equals: 'red', ...range }))).map((key) => key[1])).toEqual(expected);
    const dates = Object.fromEntries(Object.entries(range).map(([name, day]) => [name, dateOf(day)]));
    for (const name of ['up', 'unique', 'down']) {
      const { entries } = await visits.by(name).page({ equals: 'red', ...dates, reverse: name === 'down' });
      expect(entries.map(({ key }) => key[1])).toEqual(expected);
    }
  }
  expect([await visits.by('down').count({ gt: 'red' }), await visits.count({ lte: 'red' })]).toEqual([3, 6]);
});

test('a bound that cannot work is refused', async () => {
  const visits = await visitsOf('mistakes');
  await visits.createIndex('up', { on: ['tenant', 'at'] });
  const index = visits.by('up');
  const at = dateOf(2);
  expect(await index.count({ equals: 'red', start: ['red', at], end: ['red', dateOf(3)] })).toBe(1);
  for (const name of ['start', 'after', 'end']) {
    await expect(index.count({ equals: 'red', [name]: at })).rejects.toMatchObject(
      refusal(`${name} does not begin with`),
    );
    await expect(visits.count({ equals: 'red', [name]: [2] })).rejects.toMatchObject(
      refusal(`${name} does not begin with`),
    );
  }
  await expect(index.count({ equals: 'red', gte: at, lt: 5 })).rejects.toMatchObject(refusal('lt: expected a time'));
  await expect(index.count({ equals: ['red', at], lt: 5 })).rejects.toMatchObject(refusal('none follows'));
  await expect(index.count({ prefix: 'r', lt: 's' })).rejects.toMatchObject(refusal('cannot be combined'));
  const json = db.collection<{ at: string }>('json');
  await json.createIndex('at', { on: 'at' });
  await json.put('a', { at: at.toISOString() });
  expect(await json.by('at').count({ gte: at })).toBe(1);
  for (const name of ['equals', 'start', 'after', 'end']) {
    await expect(json.by('at').count({ [name]: at })).rejects.toMatchObject(refusal('the values are JSON'));
  }
});

test('a bound beside the beginning of a text is refused if it leaves nothing, or is no text', async () => {
  const days = db.collection<{ tenant: string }>('beginnings', { values: 'structured' });
  await days.createIndex('tenant', { on: 'tenant' });
  for (const calls of [days, days.by('tenant')]) {
    await calls.count({ prefix: 'red/', after: '', end: '~' });
    await calls.count({ prefix: 'red/', start: 'red/2027-01', end: 'red/2027-02' });
    await expect(calls.count({ prefix: 'red/', end: '2027-02' })).rejects.toMatchObject(
      refusal('excludes all entries;'),
    );
    await expect(calls.count({ prefix: 'red/', start: 'today' })).rejects.toMatchObject(
      refusal('excludes all entries;'),
    );
  }
  await expect(days.by('tenant').count({ prefix: 'red', end: dateOf(1) })).rejects.toMatchObject(
    refusal('all entries or none'),
  );
  await expect(days.count({ equals: 'red', start: '2027-01' })).rejects.toMatchObject(refusal('all entries or none'));
});

test('Infinity in after is refused exactly where it leaves entries that it was meant to skip', async () => {
  const after = ['red', Number.POSITIVE_INFINITY];
  const players = db.collection<{ team: string; score: number; at: Date; isFit: boolean }>('players', {
    values: 'structured',
  });
  for (const team of ['red', 'white']) await players.put(team, { team, score: 1, at: dateOf(1), isFit: true });
  for (const path of ['score', 'at', 'isFit'] as const) await players.createIndex(path, { on: ['team', path] });
  await players.createIndex('best', { on: ['team', { path: 'score', descending: true }] });
  expect(await players.by('score').count({ after })).toBe(1);
  expect(await players.by('best').count({ equals: 'red', after })).toBe(1);
  await expect(players.by('at').count({ after })).rejects.toMatchObject(refusal('{ gt: value }'));
  await expect(players.by('isFit').page({ after, reverse: true })).rejects.toMatchObject(refusal('{ gt: value }'));
  await expect(db.transaction((tx) => collect(tx.in(players).by('best').scan({ after })))).rejects.toMatchObject(
    refusal('{ gt: value }'),
  );
});

test('a collection has a schema and a typed tuple key together', async () => {
  const schema = z.object({ n: z.number().default(0) });
  type Note = z.output<typeof schema>;
  const notes = db.collection<Note, [string, number], z.input<typeof schema>>('typed', { keys: 'tuple', schema });
  await notes.put(['red', 1], {});
  const entry = await db.transaction((tx) => tx.in(notes).getEntry(['red', 1]));
  expectTypeOf(entry?.key).toEqualTypeOf<[string, number] | undefined>();
  expect(entry?.value).toEqual({ n: 0 });
  const checked = db.collection<Note, [string]>('typed', { keys: 'tuple', values: schema });
  // @ts-expect-error The key has the wrong part.
  await checked.get([1]);
});

test('a change narrows by one check after another', () => {
  const keyOf = (change: Change<number> | ChangeWithPrevious<number>): string => {
    if (change.type === 'reset') return '';
    if (change.type === 'current') return '';
    if (change.type === 'delete') return change.key;
    if (change.type === 'expire') return change.key;
    return change.key.repeat(change.value);
  };
  expectTypeOf(keyOf).returns.toBeString();
});
