// The rules of comparison against a plain model. Each drawn value comes with what it means, so the model reads no value itself.
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { storedValue } from '../src/entry-value.ts';
import { type Condition, decodeCondition, encodeCondition } from '../src/rows/condition.ts';
import { matcherOf, valueMatcherOf } from '../src/rows/matcher.ts';
import { Totals } from '../src/rows/totals.ts';
import { countOnly } from '../src/rows/totals-spec.ts';
import { parseExactJson } from '../src/values/json-digits.ts';
import type { Comparable } from '../src/values/kind.ts';
import { compareValues, identityOf } from '../src/values/order.ts';
import { isFieldPath, namesOf, pathOf } from '../src/values/path.ts';
import { timeOfField } from '../src/values/time.ts';
import { sortedTextOf, textOfSorted } from '../src/values/time-text.ts';

interface Known {
  readonly value: unknown;
  /** The place of its kind among the kinds, or 0 without one. */
  readonly kind: number;
  /** Its place within the kind, item by item. */
  readonly place: readonly (number | bigint)[];
  /** Nanoseconds since 1970, if a field with this value is a time. */
  readonly time?: bigint | undefined;
  readonly isTimeLimit?: boolean;
}

const seeded = { seed: 116, numRuns: 300 };
const kind = { none: 0, bytes: 1, string: 2, number: 3, boolean: 4, instant: 5, date: 6, dateTime: 7, clock: 8 };
const perMs = 1_000_000n;
const perDay = 86_400_000n * perMs;
const floorTo = (time: bigint, unit: bigint) => time - (((time % unit) + unit) % unit);

function knownText(value: string, time?: bigint, isTimeLimit = time !== undefined): Known {
  const utc = time === undefined ? value : new Date(Number(floorTo(time, perMs) / perMs)).toISOString();
  const place: (number | bigint)[] = Array.from(
    time !== undefined && time % perDay === 0n ? utc.slice(0, 10) : utc,
    (one) => one.codePointAt(0) ?? 0,
  );
  if (time !== undefined && time % perMs !== 0n) place.push(0, time);
  return { value, kind: kind.string, place, time, isTimeLimit };
}

function knownNumber(value: number | bigint): Known {
  const time = value >= 1e11 && value < 6e13 ? BigInt(Number(value) * 2) * (perMs / 2n) : undefined;
  return { value, kind: kind.number, place: [value], time };
}

/** The ways to hold a time, some of which lose its last digits. */
function formsOf(time: bigint): Known[] {
  const instant = new Temporal.Instant(time);
  const [utc, day, ms] = [instant.toZonedDateTimeISO('UTC'), floorTo(time, perDay), floorTo(time, perMs)];
  const object = (value: unknown, of: number, at = time) => ({
    value,
    kind: of,
    place: [at],
    time: at,
    isTimeLimit: true,
  });
  const zoned = ['Africa/Monrovia', 'America/St_Johns'].map((zone) => instant.toZonedDateTimeISO(zone));
  const texts = [
    ...[instant, utc.toPlainDateTime(), ...zoned].map(String),
    instant.toString({ timeZone: '-05:30', fractionalSecondDigits: 9 }),
    instant.toString({ timeZone: '+02:00' }).replace('T', ' ').slice(0, -3),
    instant.toString({ timeZone: '+14:00' }).replace(/:00$/, '00'),
  ];
  return [
    ...texts.map((text) => knownText(text, time)),
    knownText(String(utc.toPlainDate()), day, false),
    ...[instant.epochMilliseconds, ms / perMs].map(knownNumber),
    ...[instant, ...zoned].map((value) => object(value, kind.instant)),
    object(new Date(instant.epochMilliseconds), kind.instant, ms),
    object(utc.toPlainDate(), kind.date, day),
    object(utc.toPlainDate().withCalendar('hebrew'), kind.date, day),
    object(utc.toPlainDateTime(), kind.dateTime),
    { value: utc.toPlainTime(), kind: kind.clock, place: [time - day] },
  ];
}

const leapDay = BigInt(Date.parse('2024-02-29')) * perMs;
const times = [-1n, 0n, leapDay - 1n, leapDay, leapDay + perMs, leapDay + perMs + 1n, leapDay + perDay - 1_000n];
const comparables: Known[] = [
  ...times.flatMap(formsOf),
  ...['', '5', 'a', 'a\0', 'ab', '\ud83d', '\ud83dz', '\ud83d\uffff', '\uffff', '😀', '😁', '2023-02-29T00:00Z'].map(
    (text) => knownText(text),
  ),
  ...[
    -Infinity,
    -(2n ** 64n),
    -0,
    0n,
    0.5,
    5,
    5n,
    2 ** 53,
    2n ** 53n,
    2n ** 53n + 1n,
    1e21,
    10n ** 21n,
    10n ** 400n,
    Infinity,
  ].map(knownNumber),
  ...[[], [0], [0, 255], [97]].map((place) => ({ value: Buffer.from(place), kind: kind.bytes, place })),
  ...[false, true].map((value) => ({ value, kind: kind.boolean, place: [Number(value)] })),
];
const others = [null, undefined, Number.NaN, new Date(Number.NaN), {}, /a/, new Map()];
const all: Known[] = [...comparables, ...others.map((value) => ({ value, kind: kind.none, place: [] }))];

function orderOf(left: Known['place'], right: Known['place']): number {
  for (const [at, one] of left.entries()) {
    const other = right[at];
    if (other === undefined || one > other) return 1;
    if (one < other) return -1;
  }
  return left.length < right.length ? -1 : 0;
}

const totalOrderOf = (left: Known, right: Known) => orderOf([left.kind, ...left.place], [right.kind, ...right.place]);
const signs = { gt: [1], gte: [0, 1], lt: [-1], lte: [-1, 0], oneOf: [0] };
type Op = keyof typeof signs;
const ops = Object.keys(signs) as Op[];

function passes(field: Known, op: Op, limit: Known): boolean {
  if (!limit.isTimeLimit && field.kind === limit.kind) return signs[op].includes(orderOf(field.place, limit.place));
  return (
    field.time !== undefined && limit.time !== undefined && signs[op].includes(orderOf([field.time], [limit.time]))
  );
}

const isLow = ({ kind: of, value }: Known) => of === kind.number && value !== -Infinity && (value as number) < 1e11;

function refuses(field: Known, op: Op, { kind: of, time }: Known): boolean {
  return isLow(field) && of !== kind.number && time !== undefined && (op !== 'oneOf' || time < 10n ** 17n);
}

function conditionOf(path: string, op: Op, { value }: Known): Condition {
  const field = value as Comparable;
  return op === 'oneOf' ? { op, path, fields: [field] } : { op, path, field };
}

const sent = (condition: Condition) => valueMatcherOf(decodeCondition(encodeCondition(condition)));
const known = fc.constantFrom(...all);
const limit = fc.constantFrom(...comparables);

test('values have one order, and equal ones have one identity', async () => {
  const property = fc.property(known, (left) => {
    const wanted = all.map((right) => totalOrderOf(left, right));
    expect(all.map(({ value }) => compareValues(left.value, value))).toEqual(wanted);
    expect(all.map(({ value }) => identityOf(left.value) === identityOf(value))).toEqual(
      wanted.map((one) => one === 0),
    );
  });
  await fc.assert(property, seeded);
});

test('a limit or a value selects fields of its own kind, and a time selects every time', async () => {
  const property = fc.property(limit, fc.constantFrom(...ops), (one, op) => {
    const matches = sent(conditionOf('x', op, one));
    const judged = all.filter((field) => !refuses(field, op, one));
    expect(judged.filter(({ value }) => matches({ x: value }))).toEqual(
      judged.filter((field) => passes(field, op, one)),
    );
    for (const { value } of all.filter((field) => refuses(field, op, one)))
      expect(() => matches({ x: value })).toThrow('below 1e11');
  });
  await fc.assert(property, { ...seeded, numRuns: 600 });
});

const judged = known.filter((one) => !isLow(one));
/** Lines, each with one field `b` and a field `a` that may be a list. */
const lines = fc.array(fc.record({ a: fc.array(judged, { maxLength: 3 }), b: judged, isSet: fc.boolean() }), {
  maxLength: 4,
});

function documentOf(drawn: readonly { a: Known[]; b: Known; isSet: boolean }[]) {
  return {
    lines: drawn.map(({ a, b, isSet }) => {
      const values = a.map(({ value }) => value);
      return { a: isSet ? new Set(values) : values.length === 1 ? values[0] : values, b: b.value };
    }),
  };
}

test('a path tests the elements of arrays, not holds if none passes, and has keeps to one element', async () => {
  const property = fc.property(lines, limit, limit, fc.constantFrom(...ops), (drawn, one, other, op) => {
    const holds = (condition: Condition) => sent(condition)(documentOf(drawn));
    const hasA = ({ a }: { a: Known[] }) => a.some((field) => passes(field, op, one));
    expect(holds(conditionOf('lines.a', op, one))).toBe(drawn.some(hasA));
    expect(holds({ op: 'not', of: conditionOf('lines.a', op, one) })).toBe(!drawn.some(hasA));
    expect(holds(conditionOf('lines.1.a', op, one))).toBe(drawn.slice(1, 2).some(hasA));
    const lacks = drawn.some(({ a }) => a.some(({ value }) => value === null || value === undefined));
    expect(holds({ op: 'oneOf', path: 'lines.a', fields: [null] })).toBe(lacks);
    const both: Condition = {
      op: 'all',
      of: [conditionOf('a', op, one), { op: 'not', of: conditionOf('b', op, other) }],
    };
    expect(holds({ op: 'has', path: 'lines', of: { op: 'record', path: '', of: both } })).toBe(
      drawn.some((line) => hasA(line) && !passes(line.b, op, other)),
    );
  });
  await fc.assert(property, seeded);
});

test('an array within an array is one element, and only an object has the fields that has asks for', () => {
  const five: Condition = { op: 'oneOf', path: '', fields: [5] };
  const has = (of: Condition): Condition => ({ op: 'has', path: '', of });
  expect([five, has(five), has(has(five))].map((condition) => sent(condition)([[5]]))).toEqual([false, false, true]);
  const lacksA = sent(has({ op: 'record', path: '', of: { op: 'oneOf', path: 'a', fields: [null] } }));
  expect([[{}], ['x'], [null], [new Date()], []].map(lacksA)).toEqual([true, false, false, false, false]);
});

test('extremes and groups follow the order, whichever entry comes first', async () => {
  const groupBy = [{ by: 'value' as const, of: 'x' }];
  const totalsOf = (fields: readonly Known[], spec: object) => {
    const [part, whole] = [new Totals({ ...countOnly, ...spec }), new Totals({ ...countOnly, ...spec })];
    for (const { value } of fields) part.addDecoded(Buffer.of(), { x: value });
    whole.merge(part.encode());
    return whole.groups();
  };
  const property = fc.property(fc.array(limit, { minLength: 1, maxLength: 40, size: 'max' }), (fields) => {
    const sorted = fields.toSorted(totalOrderOf);
    const [extremes] = totalsOf(fields, { min: ['x'], max: ['x'] });
    expect(compareValues(extremes?.min[0], sorted[0]?.value)).toBe(0);
    expect(compareValues(extremes?.max[0], sorted.at(-1)?.value)).toBe(0);
    const firsts = sorted.filter((one, at) => at === 0 || totalOrderOf(one, sorted[at - 1] as Known) !== 0);
    const groups = totalsOf(fields, { groupBy });
    expect(groups.map(({ count }) => count)).toEqual(
      firsts.map((first) => fields.filter((one) => totalOrderOf(one, first) === 0).length),
    );
    const shown = (list: typeof groups) => list.map(({ group }) => `${typeof group[0]} ${group[0]}`);
    expect(shown(totalsOf(fields.toReversed(), { groupBy }))).toEqual(shown(groups));
  });
  await fc.assert(property, { ...seeded, numRuns: 100 });
});

test('a sum of integers is exact, and anything but a number or null is refused', async () => {
  const sumOf = (terms: readonly unknown[]) => {
    const totals = new Totals({ ...countOnly, sum: ['x'] });
    for (const x of terms) totals.addDecoded(Buffer.from('k'), { x });
    return totals.groups()[0]?.sum[0] as number | bigint;
  };
  const property = fc.property(fc.array(fc.oneof(fc.maxSafeInteger(), fc.integer(), fc.bigInt(-99n, 99n))), (terms) => {
    expect(String(sumOf(terms))).toBe(String(terms.reduce<bigint>((sum, term) => sum + BigInt(term), 0n)));
  });
  await fc.assert(property, seeded);
  for (const { value } of all.filter((one) => one.kind !== kind.number && (one.value ?? null) !== null))
    expect(() => sumOf([1, value])).toThrow('sum: the field "x" of k is ');
});

test('an integer in JSON has the value of its digits', async () => {
  const property = fc.property(fc.bigInt(-(2n ** 70n), 2n ** 70n), fc.constantFrom('', ' ', '\n'), (id, space) => {
    const stored = storedValue(`{"ids":[${space}${id}],"text":" ${id}"}`, undefined);
    const selects = (field: bigint) => matcherOf({ op: 'oneOf', path: 'ids', fields: [field] })(stored);
    expect([id - 1n, id, id + 1n].map(selects)).toEqual([false, true, false]);
    expect(compareValues(parseExactJson(`${id}`), id)).toBe(0);
  });
  await fc.assert(property, seeded);
});

test('a text is the time that Temporal reads in it', async () => {
  const instant = fc.bigInt(-(8n * 10n ** 21n), 8n * 10n ** 21n).map((time) => new Temporal.Instant(time));
  const property = fc.property(instant, fc.constantFrom('UTC', '-23:59', '+05:45'), (one, timeZone) => {
    expect(timeOfField(one.toString({ timeZone }))).toEqual(timeOfField(one));
  });
  await fc.assert(property, seeded);
  for (const text of [
    '2024-13-01',
    '2024-00-10',
    '2100-02-29',
    '2024-01-01T24:01',
    '2024-01-01T00:60',
    '2024-01-01T00:00+24',
    '2024-01-01T00:00[Mars]',
  ])
    expect(timeOfField(text), text).toBeUndefined();
});

test('the strings of times sort as the times do, in any year, and a form leads back to its time', async () => {
  const years = [0n, -62_167_219_200n, 253_402_300_800n].map((seconds) => seconds * 1_000n * perMs);
  const near = fc.tuple(fc.constantFrom(...years), fc.constantFrom(1n, perMs, perDay), fc.bigInt(-2n, 2n));
  const time = fc.oneof(
    fc.bigInt(-(8n * 10n ** 21n), 8n * 10n ** 21n),
    near.map(([at, unit, count]) => at + unit * count),
  );
  const property = fc.property(
    fc.array(time, { minLength: 8 }),
    fc.constantFrom('-23:59', '+05:45'),
    (drawn, timeZone) => {
      const texts = drawn
        .toSorted((left, right) => Number(left - right))
        .map((one) => new Temporal.Instant(one).toString({ timeZone }));
      expect(texts.toReversed().sort(compareValues)).toEqual(texts);
      for (const text of texts)
        expect(timeOfField(textOfSorted(sortedTextOf(text)))).toMatchObject({
          ...timeOfField(text),
          isLocal: expect.anything(),
        });
    },
  );
  await fc.assert(property, seeded);
});

test('any names make a path that gives them back, and the paths of release 0.8 keep their meaning', async () => {
  const name = fc.string({ unit: fc.constantFrom(...'."\\a0\n'), maxLength: 6 });
  const property = fc.property(fc.array(name, { minLength: 1, maxLength: 4 }), name, (names, text) => {
    expect([isFieldPath(pathOf(names)), namesOf(pathOf(names))]).toEqual([true, names]);
    if (!text.split('.').includes('')) expect(namesOf(text)).toEqual(text.split('.'));
  });
  await fc.assert(property, seeded);
  expect(['a..b', 'a.', '.a', '."a"', '."a.b', '."\\x."'].filter(isFieldPath)).toEqual([]);
});
