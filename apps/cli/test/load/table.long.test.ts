import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { CommandBench } from '../run-command.ts';

let bench: CommandBench;
let directory: string;
beforeEach(async () => {
  bench = new CommandBench();
  bench.cluster.limits = { maxKeyBytes: 100, maxValueBytes: 1_000 };
  directory = await mkdtemp(join(tmpdir(), 'flotilla-table-'));
});
afterEach(() => rm(directory, { recursive: true, force: true }));

async function loaded(name: string, content: string | Buffer, ...flags: readonly string[]): Promise<unknown> {
  const file = join(directory, name);
  await writeFile(file, content);
  bench.clear();
  bench.cluster.pairs.clear();
  const code = await bench.run('load', file, ...flags);
  return code === 0 ? text() : bench.terminal.errors.replaceAll(directory, '');
}

function text(): Record<string, string> {
  const utf8 = (latin1: string): string => Buffer.from(latin1, 'latin1').toString();
  return Object.fromEntries([...bench.cluster.pairs].map(([key, value]) => [utf8(key), utf8(value)]));
}

const fruit = { apple: 'red, ripe', bañana: 'say "yellow"' };
const rows = 'key,value\napple,"red, ripe"\nbañana,"say ""yellow"""\n';
const utf16 = (content: string): Buffer => Buffer.from(`\ufeff${content}`, 'utf16le');

test.each<[string, string | Buffer]>([
  ['plain', rows],
  ['with a mark and the line ends of Windows', `\ufeff${rows.replaceAll('\n', '\r\n')}`],
  ['with the line ends of old Macs', rows.replaceAll('\n', '\r')],
  ['in UTF-16', utf16(rows)],
  ['in UTF-16 of the other byte order', utf16(rows).swap16()],
  ['with semicolons, as where the comma is for decimals', rows.replaceAll(/(key|apple|na),/g, '$1;')],
  ['typed with a space after each separator', rows.replaceAll(/(key|apple|na),/g, '$1, ')],
  ['typed so in quotes', `"key", "value"\n"apple", "red, ripe"\n"bañana", "say ""yellow"""\n`],
  ['that names its separator', `sep=;\r\n${rows.replaceAll(/(key|apple|na),/g, '$1;')}`],
  ['with a title, empty rows and empty cells', `Fruit,,\n,,\n${rows.replaceAll('\n', ',,\n')},,,\n`],
  ['put together from two', `\ufeffkey,value\napple,"red, ripe"\n\ufeffkey,value\nbañana,"say ""yellow"""\n`],
])('reads CSV %s', async (_what, content) => {
  expect(await loaded('fruit.csv', content)).toEqual(fruit);
});

test('a further column is left out only if --value is given', async () => {
  const table = 'id,Value ,KEY\n1,"red, ripe",apple\n2,"say ""yellow""",bañana\n';
  expect(await loaded('a.csv', table)).toContain('has the column "id" beside its keys and values');
  expect(await loaded('a.csv', table, '--value', 'value')).toEqual(fruit);
  expect(await loaded('a.csv', 'key,value,\na,1,keep me\n')).toContain('line 2: column 3 holds neither');
  expect(await loaded('b.csv', 'a,1,x\n', '--no-header', '--key', '1')).toContain('--value 2 leaves the rest out');
  expect(await loaded('a.ndjson', '{"id":"a","value":"1","more":"x"}\n', '--key', 'id')).toContain(
    'unknown field "more"',
  );
});

test('TSV with a doubtful heading or backslash needs an option, unless scan may have piped it', async () => {
  const paths = 'name\tpath\r\nreport\tC:\\temp\\new.txt\r\n';
  for (const content of [paths, 'Artikel\tPreis\nZange\t3\n', '"name"\t"path"\n"a"\t"b"\n'])
    expect(await loaded('a.tsv', content)).toContain('which may be a heading');
  expect(await loaded('a.tsv', paths, '--key', 'name', '--value', 'path')).toEqual({ report: 'C:\\temp\\new.txt' });
  const line = 'a\tdocs\\readme\n';
  expect(await loaded('a.tsv', line)).toContain('--backslashes keep or --backslashes escapes');
  expect(await loaded('a.tsv', line, '--backslashes', 'keep')).toEqual({ a: 'docs\\readme' });
  expect(await loaded('a.tsv', line, '--backslashes', 'escapes')).toEqual({ a: 'docs\readme' });
  for (const [input, code] of [
    ['apple\tred\nlime\tone\\ntwo\n', 0],
    [paths, 65],
    ['name\tcolour\nplum\tblue\n', 65],
    ['a\tC:\\temp\n', 65],
    ['b\tdocs\\readme\na\t1\n', 65],
  ] as const) {
    bench.clear();
    bench.terminal.type(input);
    expect(await bench.run('load', '-'), input).toBe(code);
  }
});

test('columns are chosen by name, or by number without a heading', async () => {
  expect(await loaded('a.csv', 'name;price\na;3,14\nb;2,5\n', '--key', 'name', '--value', 'price')).toEqual({
    a: '3,14',
    b: '2,5',
  });
  expect(await loaded('a.csv', 'a,1\nb,2\n', '--no-header')).toEqual({ a: '1', b: '2' });
  const byNumber = ['--no-header', '--key', '3', '--value', '1', '--separator', ','];
  expect(await loaded('a.csv', '1,x,a\n2,y,b\n', ...byNumber)).toEqual({ a: '1', b: '2' });
});

test.each([
  ['a.csv', 'name,colour\na,b\n', ['no columns "key" and "value"; its first line reads "name", "colour"']],
  ['a.csv', 'key,value\na,3,14\n', ['line 2: 3 fields where 2 are expected']],
  ['a.csv', 'key,value\na,"b"c\n', ['line 2: text follows the quote that ends a field']],
  ['a.csv', Buffer.from('key,value\na,\xe9\n', 'latin1'), ['line 2: not valid UTF-8; --charset windows-1252']],
  ['a.tsv', 'Fruit\t\nkey\tvalue\nlime\tgreen\n', ['begins with "Fruit\\t\\nkey\\tvalue"']],
  ['a.tsv', 'Fruit\t2024\nkey\tvalue\napple\tred\n', ['has no columns "key" and "value"']],
  ['a.tsv', 'a\t"b, c"\nd\te\n', ['line 1: a field stands in quotes', '--quotes remove or --quotes keep']],
  ['a.json', '[{"key":"a","value":1}]', ['line 1: "value" must be a string, got a number']],
  ['a.json', '[{"key":"a","value":"b"}', ['line 1: not valid JSON: the document ends too early']],
  ['a', Buffer.from('a\tb\nc\td\n', 'utf16le'), ['has zero bytes between its characters']],
  ['a', Buffer.from('\ufeff\0a\0\t\0b\0\n\0', 'utf16le'), ['has zero bytes between its characters']],
  ['a.json', Buffer.from('{\n"a": "\xe9"\n}', 'latin1'), ['line 2: not valid UTF-8']],
  ['a.tsv', 'key\tvalue\na\t"Heroes"\n', ['line 2: a cell stands in quotes']],
])('says what it saw in %s: %j', async (name, content, messages) => {
  const said = await loaded(name, content);
  for (const message of messages) expect(said).toContain(message);
  expect(bench.cluster.pairs.size).toBe(0);
});

test('an encoding of old spreadsheets is read when it is named', async () => {
  const content = Buffer.from('key,value\ncaf\xe9,\x80 3\n', 'latin1');
  expect(await loaded('a.csv', content, '--charset', 'windows-1252')).toEqual({ café: '€ 3' });
});

test.each<[string, string | Buffer, ...string[]]>([
  ['a.tsv', 'key\tvalue\na\t"b, c"\n', '--header'],
  ['a.tsv', 'key\tvalue\na\t"b, c"\n'],
  ['a', '\ufeffValue\tKey\r\nb, c\ta\r\n'],
  ['a.tsv', '"key"\t"value"\n"a"\t"b, c"\n'],
  ['a.tsv', 'Fruit\t\n\t\nkey\tvalue\na\t"b, c"\n'],
  ['a.tsv', 'Fruit\nkey\tvalue\na\tb, c\n'],
  ['a.tsv', 'Fruit\t\t\nkey\tvalue\tencoding\na\tb, c\t\n'],
  ['a.tsv', '"a"\t"b, c"\n'],
  ['a.tsv', 'a\t"b, c"\n', '--quotes', 'remove'],
  ['a.txt', utf16('id\tkey\tvalue\r\n1\ta\t"b, c"\r\n'), '--value', 'value'],
  ['a.json', '{"a": "b, c"}'],
  ['a.json', '{\n  "a":\n    "b, c"\n}\n'],
  ['a.json', utf16('\n[ {"key":"a", "value":"b, c"} ]')],
  ['a', '[{"id":"a","text":"b, c","n":{"x":[1,"]"]}}]', '--key', 'id', '--value', 'text'],
  ['a.ndjson', '{"id":"a","text":"b, c"}\n', '--key', 'id', '--value', 'text'],
])('reads %s holding %j', async (name, content, ...flags) => {
  expect(await loaded(name, content, ...flags)).toEqual({ a: 'b, c' });
});

test('a first line "key", "value" is a heading, with a note where scan may have printed it', async () => {
  const content = 'key\tvalue\nlime\tgreen\n';
  expect(await loaded('a.tsv', content)).toEqual({ lime: 'green' });
  expect(bench.terminal.errors).toContain('--no-header');
  expect(await loaded('a.tsv', content, '--no-header')).toEqual({ key: 'value', lime: 'green' });
});

test('a key "key" among the lines of scan is no heading', async () => {
  expect(await loaded('a.tsv', 'a\tb\nkey\tvalue\nz\t\n')).toEqual({ a: 'b', key: 'value', z: '' });
});

test('--quotes keep also holds for TSV with a heading, and the refusal without it names the option', async () => {
  const content = 'key\tvalue\nc\t"x y"\nd\t{"n":1}\n';
  expect(await loaded('a.tsv', content, '--quotes', 'keep')).toEqual({ c: '"x y"', d: '{"n":1}' });
  expect(await loaded('b.tsv', content)).toContain('--quotes keep');
});

test('a field of TSV that holds a tab or a line end in quotes is one field', async () => {
  expect(await loaded('a.tsv', 'a\t"one\ttwo"\nb\t"three\nfour"\n')).toEqual({ a: 'one\ttwo', b: 'three\nfour' });
});

test('values of JSON that are no strings are taken as their text when that is asked for', async () => {
  expect(await loaded('a.json', '{"n": 1.50, "o": {"x": null}}', '--json-values')).toEqual({
    n: '1.5',
    o: '{"x":null}',
  });
  expect(await loaded('a.json', '{"n": 12345678901234567890}', '--json-values')).toContain('would lose digits');
});

test.each(['csv', 'tsv', 'json', 'ndjson'])('reads back what export writes as %s, byte for byte', async (format) => {
  const file = join(directory, `pairs.${format}`);
  const texts = [
    '=1+1',
    '-5',
    '+cmd|x',
    "'a",
    '"',
    ',',
    ';',
    '\t',
    'a\r\n b ',
    '\u0000',
    '\xef\xbb\xbf',
    '\xff',
    '\xc3\xa9',
    '',
  ];
  const text = fc.array(fc.constantFrom(...texts), { maxLength: 3 }).map((parts) => parts.join(''));
  await fc.assert(
    fc.property(fc.dictionary(text, text, { noNullPrototype: true, maxKeys: 8 }), async (pairs) => {
      bench.clear();
      const before = new Map(Object.entries(pairs).map(([key, value]) => [`k${key}`, value]));
      bench.cluster.pairs.clear();
      for (const [key, value] of before) bench.cluster.pairs.set(key, value);
      const held = new Map(bench.cluster.pairs);
      expect(await bench.run('export', file, '--allow-empty')).toBe(0);
      bench.cluster.pairs.clear();
      const code = await bench.run('load', file);
      expect([code, bench.terminal.errors]).toEqual([0, expect.anything()]);
      expect(bench.cluster.pairs).toEqual(held);
    }),
    { numRuns: 60, seed: 7 },
  );
});

test('a spreadsheet takes no exported text for a formula', async () => {
  bench.cluster.pairs.set('=cmd()', '1').set('a', '@x').set('n', '-3,5');
  const file = join(directory, 'a.csv');
  expect(await bench.run('export', file)).toBe(0);
  const lines = (await readFile(file, 'utf8')).split('\r\n');
  expect(lines).toEqual(['\ufeffkey,value,encoding', "'=cmd(),'1,guarded", "'a,'@x,guarded", 'n,"-3,5",', '']);
});
