// Times have one order, whoever applies it: a condition, `orderBy`, an extreme, an index, and the column cache.
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { allOf, gt, gte, lt, lte, not, oneOf, open, startsWith } from '../../src/index.ts';
import { closedAfterTest, collect } from '../databases.ts';
import { recordTraces } from '../traces.ts';

const midnight = Temporal.Instant.from('2027-02-01T00:00Z');
const steps = [
  { hours: -13 },
  { nanoseconds: -1 },
  { hours: 0 },
  { microseconds: 500 },
  { milliseconds: 500 },
  { hours: 9 },
];
const instants = steps.map((step) => midnight.add(step));
const operators = { gt, gte, lt, lte };
const passes = { gt: [1], gte: [0, 1], lt: [-1], lte: [-1, 0] };

/** The ways to write an instant that lose none of its digits. */
function spellingsOf(instant: Temporal.Instant): string[] {
  const all = [
    instant.toString(),
    instant.toString({ timeZone: '+14:00' }),
    instant.toString({ timeZone: '-05:00', fractionalSecondDigits: 9 }),
    instant.toString({ timeZone: '+02:00' }).replace('T', ' ').slice(0, -3),
    instant.toZonedDateTimeISO('Asia/Tokyo').toString(),
  ];
  if (instant.epochNanoseconds % 1_000_000n === 0n) all.push(new Date(instant.epochMilliseconds).toISOString());
  return instant.equals(midnight) ? [...all, '2027-02-01', '2027-02-01T00', '2027-01-31T24:00Z'] : all;
}

const texts = instants.flatMap((instant, rank) => spellingsOf(instant).map((text) => ({ rank, text })));
const farTexts = [
  { rank: -2, text: '-000200-01-01T00:00Z' },
  { rank: -1, text: '-000100-01-01T00:00Z' },
  { rank: 8, text: '9999-12-31T23:30-05:00' },
  { rank: 9, text: new Date(8.64e15).toISOString() },
];
const text = fc.constantFrom(...texts, ...farTexts);
const operator = fc.constantFrom(...(Object.keys(operators) as (keyof typeof operators)[]));
const keyOf = (at: number) => `k${String(at).padStart(4, '0')}`;
const keysOf = ({ entries }: { entries: readonly { key: string }[] }) => entries.map(({ key }) => key);
const refused = (words: string) => ({ code: 'invalidArgument', message: expect.stringContaining(words) });

test('strings of ISO 8601 are selected and sorted by their times, with and without an index', async () => {
  const db = closedAfterTest(await open(':memory:'));
  let runs = 0;
  const cases = fc.record({
    fields: fc.array(text, { minLength: 15, maxLength: 25 }),
    kind: fc.record({ descending: fc.boolean(), ignoreCase: fc.boolean(), each: fc.boolean() }),
    isBuiltLater: fc.boolean(),
    limits: fc.array(fc.tuple(operator, text, fc.nat(22)), { minLength: 5, maxLength: 5 }),
  });
  const property = fc.asyncProperty(cases, async ({ fields, isBuiltLater, kind, limits }) => {
    const events = db.collection<{ at: string }>(`events${runs++}`);
    const create = () => events.createIndex('at', { on: { path: 'at', ...kind } });
    if (!isBuiltLater) await create();
    const model = fields.map((field, at) => ({ ...field, key: keyOf(at) }));
    await events.batch(model.map(({ key, text }) => ({ type: 'put', key, value: { at: text } })));
    await create();
    const index = events.by('at');
    const sorted = model.toSorted((left, right) => (left.rank - right.rank) * (kind.descending ? -1 : 1));
    const orderBy = { at: kind.descending ? 'desc' : 'asc' } as const;
    const expectBoth = async (range: object, where: object, isWanted: (one: (typeof model)[number]) => boolean) => {
      const wanted = sorted.filter(isWanted).map(({ key }) => key);
      expect(keysOf(await events.page({ where, orderBy }))).toEqual(wanted);
      expect(await collect(index.keys(range))).toEqual(wanted);
      expect(await collect(index.keys({ where }))).toEqual(wanted);
      expect([await index.count(range), await index.count({ where })]).toEqual([wanted.length, wanted.length]);
    };
    await expectBoth({}, {}, () => true);
    const ranks = model.map(({ rank }) => rank);
    const { max, min } = await events.aggregate({ min: 'at', max: 'at' });
    expect([min, max].map((one) => model.find(({ text }) => text === one)?.rank)).toEqual([
      Math.min(...ranks),
      Math.max(...ranks),
    ]);
    expect(await events.aggregate({ groupBy: 'at' })).toHaveLength(new Set(ranks).size);
    for (const [name, limit, length] of limits) {
      const isBeyond = ({ rank }: { rank: number }) => passes[name].includes(Math.sign(rank - limit.rank));
      await expectBoth({ [name]: limit.text }, { at: operators[name](limit.text) }, isBeyond);
      await expectBoth({ equals: limit.text }, { at: limit.text }, ({ rank }) => rank === limit.rank);
      const prefix = limit.text.slice(0, 1 + length);
      await expectBoth({ prefix }, { at: startsWith(prefix) }, ({ text }) => text.startsWith(prefix));
    }
    const kept = model.filter(({ text }) => !text.startsWith('2027-02-01')).map(({ key }) => key);
    await index.clear({ prefix: '2027-02-01' });
    expect(await collect(events.keys())).toEqual(kept);
    expect(await events.checkIndex('at')).toMatchObject({ faults: [] });
  });
  await fc.assert(property, { seed: 1, numRuns: 16, endOnFailure: true });
});

test('a time of any type selects the same times of every type from rows, from the column cache and by an index', async () => {
  const db = closedAfterTest(await open(':memory:'));
  const whole = [0, 2, 4, 5].map((rank) => ({ rank, instant: instants[rank] as Temporal.Instant }));
  const formsOf = (instant: Temporal.Instant): unknown[] => [
    ...spellingsOf(instant),
    instant.epochMilliseconds,
    BigInt(instant.epochMilliseconds),
    new Date(instant.epochMilliseconds),
    instant,
    instant.toZonedDateTimeISO('UTC').toPlainDateTime(),
    ...(instant.equals(midnight) ? [Temporal.PlainDate.from('2027-02-01')] : []),
  ];
  const times = whole.flatMap(({ instant, rank }) => formsOf(instant).map((at) => ({ at, rank })));
  const events = db.collection<{ at: unknown }>('events', { values: 'structured' });
  const model = Array.from({ length: 10 * times.length }, (_, at) => ({
    ...times[at % times.length]!,
    key: keyOf(at),
  }));
  await events.batch(model.map(({ at, key }) => ({ type: 'put', key, value: { at } })));
  await events.createIndex('at', { on: 'at' });
  const traces = recordTraces();
  const property = fc.asyncProperty(operator, fc.constantFrom(...times), async (name, limit) => {
    const wanted = model.filter(({ rank }) => passes[name].includes(Math.sign(rank - limit.rank)));
    const where = { at: operators[name](limit.at as Date) };
    const found = await collect(events.by('at').keys({ [name]: limit.at }));
    expect(found.toSorted()).toEqual(wanted.map(({ key }) => key));
    expect(await events.by('at').count({ [name]: limit.at })).toBe(wanted.length);
    await traces.request(async () => {
      expect(keysOf(await events.page({ where, orderBy: { at: 'asc' }, limit: 1_000 }))).toEqual(found);
      expect(await events.count({ where: not(where) })).toBe(model.length - wanted.length);
      const equal = model.filter(({ rank }) => rank === limit.rank);
      expect(await events.count({ where: { at: limit.at as Date } })).toBe(equal.length);
    });
  });
  await fc.assert(property, { seed: 1, numRuns: 30, endOnFailure: true });
  expect(traces.take().some(({ attributes }) => Number(attributes['flotilla.cached_rows']) > 0)).toBe(true);
});

test('a day also matches the other strings, and a time of day does not', async () => {
  const orders = closedAfterTest(await open(':memory:')).collection<{ id: string }>('orders');
  await orders.createIndex('id', { on: 'id' });
  const ids = ['', '2027-01', '2027-01-05', '2027-01-05-0042', '2027-01-05T00:00:01Z', 'never'];
  for (const [at, id] of ids.entries()) await orders.put(`${at}`, { id });
  for (const [name, limit, wanted] of [
    ['gte', '2027-01-05', '2345'],
    ['lt', '2027-01-05', '01'],
    ['gte', '2027-01-05T00:00Z', '24'],
    ['lt', new Date('2028-01-01'), '24'],
    ['lt', Date.parse('2028-01-01'), '24'],
  ] as const) {
    const where = { id: operators[name](limit as string) };
    const found = [await collect(orders.keys({ where })), await collect(orders.by('id').keys({ [name]: limit }))];
    expect(found.map((keys) => keys.join(''))).toEqual([wanted, wanted]);
  }
});

test('a range of times or a calendar that meets Unix seconds is refused, and deletes nothing', async () => {
  const db = closedAfterTest(await open(':memory:'));
  const sessions = db.collection<{ exp: number; unit: string }>('sessions');
  await sessions.createIndex('exp', { on: 'exp' });
  await sessions.createIndex('both', { on: ['unit', 'exp'] });
  const now = Date.now();
  const values = Array.from({ length: 1_500 }, (_, at) =>
    at % 500 === 499 ? { exp: Math.floor(now / 1_000) + 3_600, unit: 's' } : { exp: now + 3_600_000, unit: 'ms' },
  );
  await sessions.batch(values.map((value, at) => ({ type: 'put', key: keyOf(at), value })));
  const [index, refusal] = [sessions.by('exp'), refused('below 1e11')];
  for (const limit of [new Date(now), new Date(now).toISOString(), '2020-01-01'] as Date[]) {
    for (const where of [{ exp: lt(limit) }, { exp: not(gte(limit)) }])
      for (const target of [sessions, index as unknown as typeof sessions]) {
        await expect(target.count({ where })).rejects.toMatchObject(refusal);
        await expect(target.clear({ where })).rejects.toMatchObject(refusal);
      }
    await expect(index.page({ gte: limit, limit: 1 })).rejects.toMatchObject(refusal);
    await expect(index.count({ lt: limit })).rejects.toMatchObject(refusal);
    await expect(index.clear({ lt: limit })).rejects.toMatchObject(refusal);
  }
  const groupBy = { month: 'exp', timeZone: 'UTC' } as const;
  await expect(sessions.aggregate({ groupBy })).rejects.toMatchObject(refusal);
  expect(await sessions.count()).toBe(1_500);

  // A number is compared as a number, and an earlier condition or a bound leaves the seconds out.
  const later = new Date(now + 7_200_000);
  expect(await sessions.count({ where: { exp: lt(now) } })).toBe(3);
  expect(await sessions.count({ where: { exp: allOf(gte(1e11), lt(later)) } })).toBe(1_497);
  expect(await index.count({ where: { unit: 'ms', exp: lt(later) } })).toBe(1_497);
  expect(await index.count({ gte: 1e11, lt: later })).toBe(1_497);
  expect(await sessions.by('both').count({ equals: 'ms', lt: later })).toBe(1_497);
  expect(await sessions.aggregate({ where: { unit: 'ms' }, groupBy })).toMatchObject([{ count: 1_497 }]);

  await using tx = await db.begin();
  const own = tx.in(sessions);
  for (const at of [499, 999, 1_499]) own.delete(keyOf(at));
  expect(await own.by('exp').count({ lt: later })).toBe(1_497);
  own.put('own', { exp: 5, unit: 's' });
  await expect(own.by('exp').count({ lt: later })).rejects.toMatchObject(refusal);
  await expect(collect(own.keys({ prefix: 'o', where: { exp: lt(later) } }))).rejects.toMatchObject(refusal);
});

test('a condition that meets a Duration is refused, unless it only asks whether the field is there', async () => {
  const runs = closedAfterTest(await open(':memory:')).collection('runs', { values: 'structured' });
  await runs.put('a', { took: Temporal.Duration.from({ seconds: 5 }) });
  for (const took of [gt(1_000), not(gt(1_000)), 5_000, oneOf(['PT5S', null]), startsWith('PT')]) {
    await expect(runs.count({ where: { took } })).rejects.toMatchObject(refused('Temporal.Duration'));
    await expect(runs.clear({ where: { took } })).rejects.toMatchObject(refused('Temporal.Duration'));
  }
  expect(await runs.count({ where: { took: not(null) } })).toBe(1);
});

test('a unique index takes two spellings of a time for one field, and holds any number of entries without a later field', async () => {
  const users = closedAfterTest(await open(':memory:')).collection<{ team: string; at?: string | null }>('users');
  const index = users.by('slot');
  await users.put('a', { team: 'red' });
  await users.put('b', { team: 'red', at: null });
  await users.createIndex('slot', { on: ['team', 'at'], unique: true });
  await users.put('c', { team: 'red' });
  await users.put('d', { team: 'red', at: '2027-02-01T09:00+09:00' });
  await expect(users.put('e', { team: 'red', at: '2027-02-01T00:00:00.000Z' })).rejects.toMatchObject({
    code: 'duplicate',
  });
  expect(await index.getEntry(['red', '2027-02-01'])).toMatchObject({ key: 'd' });
  await expect(index.get(['red', null])).rejects.toMatchObject(refused('null names none'));
  expect([await index.count('red'), await index.count(['red', null])]).toEqual([4, 3]);
  expect(await collect(index.keys({ equals: 'red', after: ['red', null, 'a'] }))).toEqual(['b', 'c', 'd']);
  expect(await collect(index.keys({ equals: 'red', after: ['red', null] }))).toEqual(['d']);
  expect(await users.checkIndex('slot')).toMatchObject({ indexed: 4, faults: [] });
  expect([await index.clear({ equals: 'red' }), await users.count()]).toEqual([4, 0]);
});
