import { decodedContent, encodeStructured } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { fieldsOf, listedFieldsOf, withField } from '../src/data/document-fields.ts';

const plain = {
  ...{ text: 'a "b",\n}\\', digits: '7', empty: '', lines: 'a\r\nb', half: '\ud800', flag: true, none: null },
  ...{ quoted: '"7"', speech: '"Hello"', day: '2026-05-01', condition: 'a = b\nc' },
  ...{ count: -1.5, list: [1, { 'a:': ',]' }], '': {}, ['__proto__']: 1 },
};
const rich = {
  ...plain,
  half: 'is refused here',
  ...{ at: new Date(1e12), old: new Date(-1e14), big: 12n, bytes: Buffer.of(0, 255), set: new Set([new Date(0)]) },
  ...{ zero: -0, nan: Number.NaN, map: new Map([[1, 2n]]), floats: Float32Array.of(1.5) },
  ...{ instant: Temporal.Instant.from('2027-06-01T12:00:00.000000001Z'), date: Temporal.PlainDate.from('2027-06-01') },
  ...{ zoned: Temporal.ZonedDateTime.from('2027-06-01T12:00[Europe/Paris]'), time: Temporal.PlainTime.from('09:30') },
  ...{ local: Temporal.PlainDateTime.from('2027-06-01T12:00'), span: Temporal.Duration.from('PT1H') },
  ...{ units: Temporal.Duration.from({ milliseconds: 1_500 }), unset: undefined, invalid: new Date(Number.NaN) },
};

test.each([
  ['JSON', Buffer.from(JSON.stringify(plain)), plain],
  ['structured', encodeStructured(rich), rich],
])('each field of a %s document can be written as its editor or its cell shows it', (_kind, content, value) => {
  const fields = fieldsOf(content) ?? [];
  expect(fields.map(({ name }) => name)).toEqual(Object.keys(value));
  for (const field of [...fields, ...(listedFieldsOf(content) ?? [])]) {
    expect(Buffer.from(withField(content, field.name, field)), field.name).toEqual(Buffer.from(content));
  }
});

test('a change of one field of JSON keeps the digits and the order of the others', () => {
  const content = Buffer.from('{ "2" : 1.0, "1":12345678901234567890,\n"a": "x", "b": [ 1 ] }');
  const changed = withField(withField(content, 'a', { type: 'string', text: '7' }), 'b', null);
  expect(Buffer.from(changed).toString()).toBe('{"2":1.0,"1":12345678901234567890,"a":"7"}');
});

test('a number of JSON keeps more digits than a double has', () => {
  const content = Buffer.from('{"id":12345678901234567890}');
  expect(Buffer.from(withField(content, 'id', fieldsOf(content)![0]!))).toEqual(content);
});

test('quotes belong to a typed string, unless a cell would have added them', () => {
  const typed = ['"7"', '7', '"Hello"', '"a" and "b"'];
  const stored = typed.map((text) => decodedContent(withField(Buffer.from('{}'), 'a', { type: 'string', text })));
  expect(stored).toEqual(['7', '7', '"Hello"', '"a" and "b"'].map((a) => ({ a })));
});

test('a date is a day or a time with its zone', () => {
  const withDate = (text: string) => decodedContent(withField(encodeStructured({}), 'at', { type: 'date', text }));
  expect(withDate('2024-05-01T00:30+02:00')).toEqual({ at: new Date('2024-04-30T22:30Z') });
  expect(withDate('2024-02-29')).toEqual({ at: new Date('2024-02-29') });
  for (const text of ['', 'May 1', '2023-02-29', '2024-05-01T12:00', '2024-05-01T25:00Z']) {
    expect(() => withDate(text), text).toThrow(expect.objectContaining({ code: 'invalidArgument' }));
  }
});

test.each([
  ['number', '', 'expected a number'],
  ['number', '1e999', 'expected a number'],
  ['boolean', '1', 'true or false'],
  ['other', '1, "admin": true', 'no JSON'],
  ['date', '2024-05-01', 'has no dates'],
] as const)('JSON refuses the %s %j', (type, text, cause) => {
  expect(() => withField(Buffer.from('{}'), 'a', { type, text })).toThrow(cause);
});

test('a bigint stays one, and a number is not rounded', () => {
  const content = encodeStructured({ big: 0n });
  const { type } = fieldsOf(content)![0]!;
  expect(decodedContent(withField(content, 'big', { type, text: '12' }))).toEqual({ big: 12n });
  expect(() => withField(content, 'big', { type, text: '1.5' })).toThrow('a whole number');
  expect(() => withField(content, 'n', { type: 'number', text: '9007199254740993' })).toThrow('would round');
});

test('a character that turns the text round is shown as an escape, and written back', () => {
  const value = { a: '\u202eevil', b: ['\u2067'] };
  for (const content of [encodeStructured(value), Buffer.from(JSON.stringify(value))]) {
    for (const field of fieldsOf(content)!) {
      expect(field.text).toMatch(/^[ -~]+$/);
      expect(decodedContent(withField(content, field.name, field))).toEqual(value);
    }
  }
});

test('only objects have fields', () => {
  const others = ['[1]', '7', 'null', '{a:1}', '{"a":"\xff"}'].map((text) => Buffer.from(text, 'latin1'));
  for (const content of [...others, encodeStructured(new Date(0))]) expect(fieldsOf(content)).toBeUndefined();
});

test('a list cuts long fields, and quotes the strings that look like something else', () => {
  const content = Buffer.from(JSON.stringify({ a: 'x'.repeat(201), b: '7', c: '', d: 'null', e: 'a b', f: 7 }));
  const texts = [`${'x'.repeat(200)}…`, '"7"', '""', '"null"', 'a b', '7'];
  expect(listedFieldsOf(content)?.map(({ text }) => text)).toEqual(texts);
});

test('a value of Temporal keeps its class, and a text that the class does not take is refused', () => {
  const day = Temporal.PlainDate.from('2026-05-01');
  const content = encodeStructured({ day, at: Temporal.Instant.from('2026-05-01T10:00Z'), days: [day] });
  const notation = "Temporal.PlainDate.from('2026-05-01')";
  const cells = listedFieldsOf(content)?.map(({ text }) => text);
  expect(cells).toEqual(['2026-05-01', '2026-05-01T10:00:00Z', `[ ${notation} ]`]);
  expect(fieldsOf(content)?.map(({ type }) => type)).toEqual(['PlainDate', 'Instant', 'other']);
  const changed = withField(content, 'at', { type: 'Instant', text: '2027-06-01T12:00:00Z' });
  expect(fieldsOf(changed)?.[1]).toEqual({ name: 'at', type: 'Instant', text: '2027-06-01T12:00:00Z' });
  expect(() => withField(content, 'at', { type: 'Instant', text: '2027-06-01' })).toThrow('no valid Temporal.Instant');
  expect(() => withField(content, 'at', { type: 'Instant', text: notation })).toThrow('no valid Temporal.Instant');
});
