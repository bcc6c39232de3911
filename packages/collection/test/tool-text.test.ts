import { decodeStructured, isStructured, tupleTextOf, valueMatcherOf } from '@flotilla/txn-format';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { fieldOfText } from '../src/indexes/field-text.ts';
import { conditionIn } from '../src/rows/where.ts';
import { contentOfText, kindsOf, misfitOf } from '../src/text/collection-kinds.ts';
import { typedJsonOf, valueOfTypedJson } from '../src/text/typed-json.ts';
import { tupleOfText, valueOfText } from '../src/text/value-text.ts';
import { misfitOfWhere } from '../src/text/where-misfit.ts';
import { needsQuotes, whereOfTexts } from '../src/text/where-text.ts';
import { encodeStructured, textOfValue } from '../src/values/structured-value.ts';
import { encodeTuple } from '../src/values/tuple-key.ts';

const seeded = { seed: 105, numRuns: 300 };
const text = fc.oneof(
  fc.string({ unit: 'binary' }),
  fc.string({ unit: fc.constantFrom(...'\'"`\\\n}${ a'), maxLength: 120, size: 'max' }),
  fc.constantFrom('$date', '$object', '$set', '__proto__', '7'),
);
const bytes = fc.uint8Array({ maxLength: 80, size: 'max' }).map((array) => Buffer.from(array));
const leaf = fc.oneof(
  ...[text, bytes, fc.double(), fc.bigInt(), fc.date(), fc.boolean(), fc.constantFrom(null, undefined, /[/]\/+/giu)],
  ...[fc.float32Array(), fc.uint8Array(), fc.bigInt64Array()],
);
const { value: structured } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    leaf,
    fc.array(tie('value')),
    fc.array(fc.tuple(text, tie('value')), { maxLength: 3 }).map(Object.fromEntries),
    fc.array(tie('value')).map((items) => new Set(items)),
    fc.array(fc.tuple(tie('value'), tie('value')), { maxLength: 3 }).map((pairs) => new Map(pairs)),
  ),
}));

test('a structured value comes back from its text and from its typed JSON', async () => {
  const property = fc.property(structured, (value) => {
    const copies = [
      valueOfText(textOfValue(value)),
      valueOfText(textOfValue(value, 40)),
      valueOfTypedJson(JSON.parse(JSON.stringify(typedJsonOf(value)))),
    ];
    for (const copy of copies) expect(copy).toStrictEqual(value);
  });
  await fc.assert(property, seeded);
});

test('a tuple comes back from its text', async () => {
  const part = fc.oneof(text, bytes, fc.double({ noNaN: true }), fc.bigInt(), fc.boolean());
  const property = fc.property(fc.array(part, { minLength: 1 }), (tuple) => {
    const key = encodeTuple('key', tuple);
    expect(encodeTuple('key', tupleOfText(tupleTextOf(key) as string))).toEqual(key);
  });
  await fc.assert(property, seeded);
});

test.each([
  ['{email:b@example.org}', 'a string has quotes) at character 8'],
  ['[1 2]', 'expected a comma or ]'],
  ["'open", "expected the closing ' at the end"],
  ['Uint8Array(1) [ 256 ]', 'cannot hold'],
  ['{at:2024-02-31T00:00Z}', 'no day of the calendar'],
  ['Date(2023-02-29)', 'no day of the calendar'],
  ['Date(Feb 31 2024)', 'no day of the calendar'],
  ['9007199254740993', 'would round'],
  ['process.exit(1)', 'expected a value'],
  ['['.repeat(5_000), 'more than 1000 levels'],
])('a text that is no value is refused with the cause: %#', (given, cause) => {
  expect(() => valueOfText(given)).toThrow(cause);
});

test('conditions select by the short form and by the notation of the library', () => {
  const day = '2024-05-01T12:00:00.000Z';
  const values = [
    { n: 1, at: new Date(day), tags: ['x'] },
    { n: '1', at: day },
    { n: 3, at: new Date(0) },
    { at: 5e11 },
  ];
  const selected = (...texts: string[]) => {
    const shape = { decode: () => undefined, hasJsonValues: false, hasOwnCodec: false };
    const matches = valueMatcherOf(conditionIn(shape, { where: whereOfTexts(texts) })!);
    return values.flatMap((value, at) => (matches(value) ? [at] : []));
  };
  expect([selected('n=1'), selected('n = "1"'), selected('n!=1'), selected('n=null')]).toEqual([
    [0],
    [1],
    [1, 2, 3],
    [3],
  ]);
  expect([selected('n>=1', 'n<3'), selected('at^=2024')]).toEqual([[0], [1]]);
  expect([selected(`at=${day}`), selected('at>2024-01-01'), selected('at<2024-01-01')]).toEqual([
    [0, 1],
    [0, 1],
    [2, 3],
  ]);
  expect(selected("anyOf({ tags: has('x') }, { n: oneOf([3]) })")).toEqual([0, 2]);
  for (const bad of ['n', 'n=', 'n=>1', '=1', '{ n: big(1) }']) expect(() => selected(bad)).toThrow('cannot be read');
});

function matching(fields: readonly unknown[], text: string): unknown[] {
  const shape = { decode: () => undefined, hasJsonValues: false, hasOwnCodec: false };
  const matches = valueMatcherOf(conditionIn(shape, { where: whereOfTexts([text]) })!);
  return fields.filter((x) => matches({ x }));
}

const signs = Object.entries<(a: number, b: number) => boolean>({
  '=': (a, b) => a === b,
  '>': (a, b) => a > b,
  '>=': (a, b) => a >= b,
  '<': (a, b) => a < b,
  '<=': (a, b) => a <= b,
});

test.each(signs)('%s compares times by their instants, however they are written', (sign, holds) => {
  const times = [
    '',
    'T00:00Z',
    'T00:00:00.000Z',
    'T12:00Z',
    'T12:00:00Z',
    'T12:00:00.000Z',
    'T12:00:00.5Z',
    'T12:00:00.510Z',
    'T12:00:30Z',
    'T23:30:00-05:00',
    ' 01:00:00+02',
  ]
    .map((time) => `2024-05-01${time}`)
    .concat('2024-04-30', '2024-05-02');
  const stored = [...times, ...times.map((time) => new Date(time))];
  for (const typed of [...times, '2024-05-01T14:00+02:00', '2024-04-30T23:00-01:00', '2024-05-01 14:00:00+0200']) {
    const wanted = stored.filter((time) => holds(new Date(time).getTime(), Date.parse(typed)));
    expect(matching([...stored, 'soon', true], `x${sign}${typed}`), typed).toEqual(wanted);
  }
});

test.each(signs)('%s compares a number with numbers and bigints, and with nothing else', (sign, holds) => {
  const stored = [-2, -1.5, 1, 1.5, 2, -2n, -1n, 1n, 2n];
  for (const typed of [-1.5, 1, 1.5]) {
    const wanted = stored.filter((number) => holds(Number(number), typed));
    expect(matching([...stored, '1', true, new Date(1), Buffer.of(1)], `x${sign}${typed}`)).toEqual(wanted);
  }
});

test('comparisons are joined by "and" or a comma, and what only looks like one is refused', () => {
  for (const joint of [' and ', ' AND ', ', ', ',', ' && '])
    expect(matching([1, 7, 100], `x>5${joint}x<100`)).toEqual([7]);
  for (const bad of ['x>5 or x<2', 'x>5 x<9', 'x>5 and <9', 'x>5;x<9']) expect(() => matching([], bad)).toThrow('join');
  for (const bad of ['x>2024-07-01T12:00', 'x=2024-02-31']) expect(() => matching([], bad)).toThrow('with its zone');
  expect(matching(['b', 1, true], 'x>a')).toEqual(['b']);
  const strings = [
    'a and x=1',
    'a, b',
    'a,x<1',
    'a && x = 1',
    'a,b =1',
    '/?a=1&b=2',
    '2024-02-31',
    '2024-05-01T12:00',
    '7',
  ];
  for (const one of strings)
    expect(matching(strings, `x=${needsQuotes(one) ? JSON.stringify(one) : one}`)).toEqual([one]);
});

test('a condition misfits only if none of its types is stored', () => {
  const contents = [encodeStructured({ at: new Date(0), day: '2024-05-01', n: 1, big: 1n })];
  const misfit = (text: string) => misfitOfWhere('c', whereOfTexts([text]), contents);
  for (const text of ['at<2024-06-01', 'day>2024-06-01', 'n>1', 'big>1', 'big=1', 'n=null', 'other>1'])
    expect(misfit(text), text).toBeUndefined();
  for (const text of ['n>abc', 'n!=abc', "{ n: gt('5') }"]) expect(misfit(text)).toContain('is stored as a number');
});

test('an impossible day is no date in any notation', () => {
  expect(() => valueOfTypedJson({ $date: '2024-02-31T00:00Z' })).toThrow('no valid $date');
  expect(() => fieldOfText('Date(2024-04-31)')).toThrow('is no date');
  expect(valueOfText('2024-02-29T23:00-02:00')).toEqual(new Date('2024-03-01T01:00Z'));
});

test('a write is judged by the entries that are there, also beside a damaged one', () => {
  const [tuple, name] = [encodeTuple('key', ['acme', 7]), Buffer.from('a')];
  const kinds = (key: Uint8Array, ...values: (string | Uint8Array)[]) =>
    kindsOf({ entries: values.map((value) => ({ key, value: Buffer.from(value) })), isIndexed: false });
  const misfit = (known: ReturnType<typeof kindsOf>, key: Uint8Array, typed: string) =>
    misfitOf(known, key, contentOfText(typed, known.values));
  expect(misfit(kinds(tuple, '{}'), name, '{}')).toContain('keys are tuples');
  expect(misfit(kinds(name, '{}'), tuple, '{}')).toContain('keys are text');
  expect(misfit(kinds(name, '{}', '{broken'), name, '{ a: 1 }')).toContain('no JSON');
  expect(misfit(kindsOf({ entries: [], isIndexed: true }), name, 'word')).toContain('has an index');
  for (const values of [[], ['7'], ['{}', 'word'], ['[INFO] up']])
    expect(misfit(kinds(name, ...values), name, 'word')).toBeUndefined();
  const dated = kinds(name, encodeStructured(new Date(0)));
  expect(misfit(dated, name, '{ a: b }')).toContain('cannot be read');
  expect(isStructured(contentOfText('{"a":1}', dated.values))).toBe(false);
  for (const typed of ['{ at: 1970-01-01T00:00:00.000Z }', '{"at":{"$date":"1970-01-01"}}'])
    expect(decodeStructured(contentOfText(typed, dated.values))).toEqual({ at: new Date(0) });
});

test('a typed integer compares by all its digits', () => {
  const ids = [1500000000000000000, 1500000000000000121n, 1500000000000000256n, 1500000000000000300n];
  for (const id of ids)
    for (const text of [`x=${id}`, `{ x: ${id} }`, `x>=${id} and x<=${id}`]) expect(matching(ids, text)).toEqual([id]);
  expect(matching(ids, 'x>1500000000000000121')).toEqual(ids.slice(2));
});
