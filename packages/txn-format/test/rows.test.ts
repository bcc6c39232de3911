import { collectionPrefix } from '@flotilla/region';
import { createSeededRandom } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { storedValue } from '../src/entry-value.ts';
import { Calendar } from '../src/rows/calendar.ts';
import { type Condition, decodeCondition, encodeCondition } from '../src/rows/condition.ts';
import { matcherOf } from '../src/rows/matcher.ts';
import { Totals } from '../src/rows/totals.ts';
import { countOnly, decodeTotalsSpec, encodeTotalsSpec, type TotalsSpec } from '../src/rows/totals-spec.ts';
import { tupleBehind } from '../src/tuple-part.ts';
import type { Field } from '../src/values/field.ts';

const ascending: Field[] = [
  ...[null, Buffer.of(), Buffer.of(0), '', 'a', 'a\0', 'ab', '\ud800', '\uffff', '😀'],
  ...[-Infinity, -3n, -1.5, 0, 5e-324, 2, 3n, Infinity, false, true, new Date(-1), new Date(2)],
];
const noKey = Buffer.of();
const bytesOf = (json: unknown) => Buffer.from(JSON.stringify(json));
const is = (path: string, ...fields: Field[]): Condition => ({ op: 'oneOf', path, fields });

test('a stored value that is neither JSON nor structured meets no condition', () => {
  const matches = matcherOf({ op: 'not', of: is('a', 1) });
  expect(['{"a":1}', '{"a":2}', 'null', '{'].map((text) => matches(storedValue(text, 5)))).toEqual([
    false,
    true,
    true,
    false,
  ]);
});

test('a store refuses conditions and specifications that are malformed or too large', () => {
  const deep = Array.from({ length: 16 }).reduce<unknown>((of) => ({ op: 'not', of }), is('a'));
  expect(() => decodeCondition(bytesOf(deep))).toThrow('more than 16 levels');
  expect(() => decodeCondition(bytesOf({ op: 'any', of: Array(256).fill(is('a')) }))).toThrow('256 operators');
  expect(() => encodeCondition(is('a', 'x'.repeat(300_000)))).toThrow('the limit is 262144');
  for (const json of [
    null,
    { op: 'matches', path: 'a' },
    { op: 'all', of: {} },
    is('a..b'),
    { op: 'gt', path: 'a', field: ['null', 'null'] },
    { op: 'gt', path: 'a', field: ['number', 'NaN'] },
    { op: 'startsWith', path: 'a', field: ['number', '1'] },
  ])
    expect(() => decodeCondition(bytesOf(json))).toThrow('where: malformed');
  for (const json of [{}, { ...countOnly, sum: Array(9).fill('a') }, { ...countOnly, groupBy: [{ by: 'day', of: 0 }] }])
    expect(() => decodeTotalsSpec(bytesOf(json))).toThrow('aggregate: malformed');
  expect(() => new Totals({ ...countOnly, sum: ['a'] }).merge(new Totals(countOnly).encode())).toThrow('malformed');
});

test.each([
  [[], 0],
  [Array(10).fill(0.1), 1],
  [[1e100, 1, -1e100], 1],
  [[1.7e308, 1.7e308, -1.7e308], 1.7e308],
  [[1.7e308, 1.7e308], 2n * BigInt(1.7e308)],
  [[2 ** 53, 1, 5e-324], 2 ** 53 + 2],
  [[-(2 ** 53), -1], -(2n ** 53n) - 1n],
  [[2 ** 53 - 1, 2], 2n ** 53n + 1n],
  [[2 ** 59, 2 ** 59], 2n ** 60n],
  [[1e300, 5e-324, -1e300], 5e-324],
  [[Infinity, -Infinity], Number.NaN],
  [[1, null, [2, null, 3], new Set([4])], 10],
  [[2n ** 70n, 1n, 2], 2n ** 70n + 3n],
  [[1n, 0.5], 1.5],
])('the sum of %s is rounded once', (terms, sum) => {
  const spec = { ...countOnly, sum: [''] };
  const [whole, merged] = [new Totals(spec), new Totals(spec)];
  for (const term of terms) {
    const part = new Totals(spec);
    for (const totals of [whole, part]) totals.addDecoded(noKey, term);
    merged.merge(part.encode());
  }
  expect([whole, merged].map((totals) => totals.groups()[0]?.sum[0])).toEqual([sum, sum]);
});

test.each([1, 2, 3])('totals are those of a plain model, however the entries are divided (seed %i)', (seed) => {
  const random = createSeededRandom(seed);
  const pick = () => random.integer(0, ascending.length);
  const groupBy = [1, 'kind'].map((of) => ({ by: 'value' as const, of }));
  const spec: TotalsSpec = decodeTotalsSpec(
    encodeTotalsSpec({ ...countOnly, sum: ['n'], min: ['x'], max: ['x'], groupBy }),
  );
  const entries = Array.from({ length: 600 }, () => ({
    part: random.integer(0, 3),
    kind: pick(),
    x: pick(),
    // The sums need more bits than a number has, and stay below 2^53, from where whole ones are bigints.
    units: BigInt(random.integer(-1e6, 1e6)) << BigInt(random.integer(0, 85)),
  }));
  const parts = [0, 1, 2].map(() => new Totals(spec, { op: 'not', of: is('x', 'a') }));
  for (const { kind, part, units, x } of entries) {
    const value = { kind: ascending[kind], x: ascending[x], n: Number(units) / 2 ** 60 };
    parts[random.integer(0, 3)]?.addDecoded(tupleBehind(collectionPrefix('é'), ['k', part]), value);
  }
  const totals = new Totals(spec);
  for (const part of parts) totals.merge(part.encode());
  const expected = [0, 1, 2].flatMap((part) =>
    ascending.flatMap((field, kind) => {
      const own = entries.filter((one) => one.part === part && one.kind === kind && ascending[one.x] !== 'a');
      const ranks = own.map(({ x }) => x).filter((x) => x > 0);
      const sum = [Number(own.reduce((all, { units }) => all + units, 0n)) / 2 ** 60];
      const [min, max] = [Math.min, Math.max].map((extreme) => [ascending[extreme(...ranks)] ?? null]);
      return own.length === 0 ? [] : [{ group: [part, field], count: own.length, sum, min, max }];
    }),
  );
  expect(totals.groups()).toEqual(expected);
});

test('groups are limited in number and size', () => {
  const spec: TotalsSpec = { ...countOnly, groupBy: [{ by: 'value', of: '' }] };
  const many = new Totals(spec);
  for (let n = 0; n < 10_000; n += 1) many.addDecoded(noKey, n);
  expect(() => many.addDecoded(noKey, -1)).toThrow('more than 10000 groups');
  expect(() => new Totals(spec).addDecoded(noKey, 'x'.repeat(5e6))).toThrow('more than 4194304 bytes');
});

test.each(['UTC', 'America/Sao_Paulo', 'Australia/Lord_Howe', 'Pacific/Apia', 'Africa/Monrovia'])(
  'the days of %s are those of Intl',
  (timeZone) => {
    const calendar = new Calendar(timeZone);
    const format = new Intl.DateTimeFormat('sv-SE', { timeZone });
    for (const from of ['1969-12-20', '2011-09-25', '2011-12-20', '2012-02-15']) {
      const times = Array.from({ length: 2_000 }, (_, n) => Date.parse(from) + n * 1_234_567);
      expect(times.map((ms) => calendar.dayOf(new Date(ms)))).toEqual(times.map((ms) => format.format(ms)));
    }
  },
);

test('a time is a Date, milliseconds, or a text of ISO 8601', () => {
  const calendar = new Calendar('Asia/Tokyo');
  const late = '2024-02-29T23:30:00.000Z';
  for (const time of [
    late,
    new Date(late),
    Date.parse(late),
    BigInt(Date.parse(late)),
    Temporal.Instant.from(late),
    Temporal.PlainDate.from('2024-03-01'),
    '2024-02-29T23:30:00+01:00[Europe/Paris]',
    '2024-03-01',
    '2024-03-01 23:59',
    '2024-02-29T12:00-05:00',
    '2024-02-29T12:00-0500',
    '2024-02-29 12:00:00.123456-05',
  ])
    expect(calendar.dayOf(time)).toBe('2024-03-01');
  for (const time of ['2024-02-30', '2024-03-01T25:00', 'March 1, 2024', 1e18, Number.NaN, null, 10n ** 18n])
    expect(calendar.dayOf(time)).toBeUndefined();
  expect(() => new Calendar('Mars/Olympus')).toThrow('expected a time zone');
});
