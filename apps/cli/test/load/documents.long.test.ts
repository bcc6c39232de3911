import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { collectionLimits } from '../../src/collection-limits.ts';
import { inputReading } from '../../src/load/input-reading.ts';
import { streamInput } from '../../src/load/load-input.ts';
import { freshStart } from '../../src/load/resume-point.ts';
import { openText } from '../../src/load/text-input.ts';
import { CommandBench } from '../run-command.ts';
import { openMemoryTransactions } from '../transaction/memory-transactions.ts';

const bench = new CommandBench();
let transactions: Awaited<ReturnType<typeof openMemoryTransactions>>;
let directory: string;
let collections = 0;
beforeAll(async () => {
  transactions = await openMemoryTransactions();
  bench.cluster.transactionClient = transactions.client;
  directory = await mkdtemp(join(tmpdir(), 'flotilla-documents-'));
});
afterAll(() => Promise.all([transactions.close(), rm(directory, { recursive: true, force: true })]));

/** What a program finds in the collection after a load, or the errors of a load that fails. */
async function loaded(name: string, content: string | Buffer, flags: string[] = [], into = `c${++collections}`) {
  const file = name === '-' ? name : join(directory, name);
  bench.clear();
  if (name === '-') bench.terminal.type(content.toString());
  else await writeFile(file, content);
  if ((await bench.run('load', file, '--in', into, '--key', 'sku', ...flags)) !== 0) return bench.terminal.errors;
  const found: Record<string, unknown> = {};
  for await (const { key, value } of transactions.client.collection(into).scan()) found[key] = value;
  return found;
}

/** The exported file, or the errors of an export that fails. */
async function exported(format: string, from = `c${collections}`): Promise<string> {
  const file = join(directory, `out.${format}`);
  bench.clear();
  return (await bench.run('export', file, '--in', from, '--key', 'sku')) === 0
    ? readFile(file, 'utf8')
    : bench.terminal.errors;
}

const items = { '007': { sku: '007', name: 'Rope, long', price: 9.5 }, b: { sku: 'b', name: 'Oar' } };
const csv = 'sku,name,price\n007,"Rope, long",9.50\nb,Oar,\n';
const ndjson = Object.values(items)
  .map((item) => `${JSON.stringify(item)}\n`)
  .join('');
const array = JSON.stringify(Object.values(items), undefined, 2);

test.each([
  ['a.csv', csv],
  ['-', csv],
  ['a.csv', csv.replace('sku', 'SKU ')],
  ['a.ndjson', ndjson],
  ['-', ndjson],
  ['a.json', array],
  ['-', array],
  ['a.tsv', 'Stock\t\t\t\nsku\tname\tprice\t\n007\tRope, long\t9.5\t\nb\tOar\t\t\n'],
])('rows become documents: %s, case %#', async (name, content) => {
  expect(await loaded(name, content)).toEqual(items);
});

test.each(['007', '+49', '9007199254740993'])('%s leaves its whole column text, and is named', async (cell) => {
  expect(await loaded('a.csv', `sku;n\na;12\nb;${cell}\n`)).toMatchObject({ a: { n: '12' }, b: { n: cell } });
  expect(bench.terminal.errors).toContain(`column "n" stays text because of "${cell}"`);
});

test.each(['n/a', 'NA', '#DIV/0!', '$9.5', '1e5', '0.12345678901234567890', '3,14', '1.200'])(
  '%s among numbers stops the load, and is named',
  async (cell) => {
    const table = `sku;n\na;12\nb;${cell}\n`;
    expect(await loaded('a.csv', table, ['--skip-bad'])).toContain(`"${cell}" in line 3`);
    expect(await transactions.client.collection(`c${collections}`).count()).toBe(0);
    expect(await loaded('a.csv', table, ['--types', 'n:text'])).toMatchObject({ a: { n: '12' }, b: { n: cell } });
    expect(await exported('csv')).toContain('sku,n:text');
  },
);

test('--null names missing values, apart from texts in quotes', async () => {
  const table = 'sku,n,ok,land\na,NA,TRUE,"NA"\nb,"n/a",NA,NA\nc,7,FALSE,NO\nd,8,,\n';
  expect(await loaded('a.csv', table)).toMatch(/has numbers, but "NA" in line 2; .* has booleans, but "NA" in line 3/);
  expect(bench.hint).toContain('--null NA');
  for (const flags of [
    ['--null', 'NA,n/a'],
    ['--null', 'NA', '--null', 'n/a'],
  ]) {
    expect(await loaded('a.csv', table, flags)).toEqual({
      a: { sku: 'a', ok: true, land: 'NA' },
      b: { sku: 'b' },
      c: { sku: 'c', n: 7, ok: false, land: 'NO' },
      d: { sku: 'd', n: 8 },
    });
  }
});

test('exponents as programs write them are numbers', async () => {
  expect(await loaded('a.csv', 'sku,n\na,1e-04\nb,9.5E+00\nc,9.5\n')).toMatchObject({ a: { n: 1e-4 }, b: { n: 9.5 } });
});

test('a number among many texts is text, and a skipped row has no say in a type', async () => {
  expect(await loaded('a.csv', 'sku,title\na,1912\nb,Ebb\nc,Tides\n')).toMatchObject({ a: { title: '1912' } });
  const table = `sku,n,m:number\n,$,1\nb,007,x\n${'k'.repeat(8_000)},x,1\nc,x,1,1\na,9.5,1\n`;
  expect(await loaded('a.csv', table, ['--skip-bad'])).toEqual({ a: { sku: 'a', n: 9.5, m: 1 } });
});

test('U+FFFD is a character like any other, and a heading that is no UTF-8 cannot be skipped', async () => {
  expect(await loaded('a.csv', 'sku,\ufffd\na,caf\ufffd\n')).toEqual({ a: { sku: 'a', '\ufffd': 'caf\ufffd' } });
  const latin1 = Buffer.from('sku,größe:number\na,1\n', 'latin1');
  expect(await loaded('a.csv', latin1, ['--skip-bad'])).toContain('line 1: not valid UTF-8');
});

test('a line end in a heading costs no row', async () => {
  expect(await loaded('a.csv', 'sku,"net\r\nprice"\r\na,1\r\n')).toEqual({ a: { sku: 'a', 'net\r\nprice': 1 } });
});

test('rows that replace earlier ones are counted', async () => {
  expect(await loaded('a.csv', 'sku,n\na,1\nb,2\na,3\na,4\n')).toEqual({
    a: { sku: 'a', n: 4 },
    b: { sku: 'b', n: 2 },
  });
  expect(bench.terminal.errors).toContain('2 records have replaced earlier ones with the same key; see line 4');
  await loaded('a.csv', csv);
  expect(bench.terminal.errors).not.toContain('replaced');
});

test.each([0, 2])('an array inside an object is refused with a hint, with an indentation of %i', async (spaces) => {
  const wrapped = JSON.stringify({ items: Object.values(items) }, undefined, spaces);
  expect(await loaded('a.json', wrapped)).toContain('load that array alone');
});

test('options and headings give types', async () => {
  const table = 'sku;n;price;zip:text;ok;tags\n1;007;3,14;12345;TRUE;[1]\n';
  expect(await loaded('a.csv', table, ['--decimal-comma', '--types', 'n:number,tags:json'])).toEqual({
    1: { sku: '1', n: 7, price: 3.14, zip: '12345', ok: true, tags: [1] },
  });
  expect(await loaded('a.csv', 'sku\na\n')).toEqual({ a: { sku: 'a' } });
});

test.each<[string, string, string[]]>([
  ['a.csv', 'sku,value,more\na,1,x\n', []],
  ['-', '{"sku":"a","value":"1","more":"x"}\n', []],
  ['a.ndjson', '{"sku":"b","value":"2"}\n{"sku":"a","value":"1","more":"x"}\n', []],
  ['a.ndjson', '{"value":"2"}\n{"sku":"a","value":"1","more":"x"}\n', ['--skip-bad']],
])('the fields beside one named value stay, unless --value is given: %s, case %#', async (name, content, flags) => {
  expect(await loaded(name, content, flags)).toMatchObject({ a: { sku: 'a', more: 'x' } });
  expect(await loaded(name, content, [...flags, '--value', 'value'])).toMatchObject({ a: 1 });
});

test('a table of keys and values gives pairs, and such JSON needs an option', async () => {
  expect(await loaded('a.csv', 'sku,Value\na,1\n')).toEqual({ a: 1 });
  const line = '{"sku":"a","value":"1"}\n';
  expect(await loaded('a.ndjson', line)).toContain('have only the fields "sku" and "value"');
  expect(await loaded('a.ndjson', line, ['--documents'])).toEqual({ a: { sku: 'a', value: '1' } });
  expect(await loaded('a.json', '[{"sku":"a","value":1}]', ['--json-values'])).toEqual({ a: 1 });
});

test('plain texts are stored only where programs read text', async () => {
  const table = 'sku,value\na,red\n';
  expect(await loaded('a.csv', table, [], 'colours')).toContain('--values text');
  expect(await bench.run('load', join(directory, 'a.csv'), '--in', 'colours', '--key', 'sku', '--values', 'text')).toBe(
    0,
  );
  expect(await bench.run('load', join(directory, 'a.csv'), '--in', 'colours', '--key', 'sku')).toBe(0);
  expect(await transactions.client.collection('colours', { values: 'text' }).get('a')).toBe('red');
});

test('a second file cannot give a field another type by itself', async () => {
  await loaded('a.ndjson', '{"sku":1,"n":null}\n{"sku":2,"zip":"01234","n":7}\n', [], 'towns');
  const second = 'sku,zip,n,new\n3,12345,,1\n';
  expect(await loaded('a.csv', second, [], 'towns')).toContain(
    'the file reads as sku:text,zip:number, but the collection has sku:number,zip:text',
  );
  expect(await loaded('a.csv', second, ['--types', 'sku:number,zip:text'], 'towns')).toMatchObject({
    3: { zip: '12345' },
  });
  expect(await loaded('a.csv', 'sku:number,n\n4,n/a\n', [], 'towns')).toContain('the collection has n:number');
});

test('cells that differ only as text need a type, and export gives them one', async () => {
  const table = 'sku,version\na,1.10\nb,1.1\n';
  expect(await loaded('a.csv', table)).toContain('has 1.10 and 1.1, which are equal as numbers');
  expect(await loaded('a.csv', table, ['--types', 'version:text'])).toMatchObject({ a: { version: '1.10' } });
  await loaded('a.csv', table, ['--types', 'version:number']);
  expect(await exported('csv')).toContain('sku,version:number');
});

test.each<[string, string, string | Buffer, string[]?]>([
  ['has no column "sku"', 'a.csv', 'id,n\na,1\n'],
  ['has two columns "n"', 'a.csv', 'sku,n,n\na,1,2\n'],
  ['line 2: column 3 holds "2", but is a second one without a name', 'a.csv', 'sku,,\na,1,2\n'],
  ['line 2: the key "sku" is missing', 'a.csv', 'sku,n\n,1\n'],
  ['line 2: not valid UTF-8', 'a.csv', Buffer.from('sku,n\na,é\n', 'latin1')],
  ['line 2: "x" does not fit the column n:number', 'a.csv', 'sku,n:number\na,x\n'],
  ['"cost:number" is not COLUMN:TYPE', 'a.csv', csv, ['--types', 'cost:number']],
  ['exclude --value', 'a.csv', csv, ['--documents', '--value', 'name']],
  ['must be a string or a whole number, got null', 'a.ndjson', '{"sku":null}\n'],
  ['must stand in an array', 'a.json', '{\n"items": [{"sku":"a"}]\n}'],
])('refuses: %s', async (message, name, content, flags) => {
  expect(await loaded(name, content, flags)).toContain(message);
});

test('a load goes on behind a mended line, and starts over when that line changes a type', async () => {
  for (const [cell, n, said, ...flags] of [
    ['7', 1, 'resuming'],
    ['007', '1', 'starting over', '--force'],
  ] as const) {
    expect(await loaded('mended.csv', 'sku,n\na,1\nb\n', [], cell)).toContain('line 3');
    expect(await loaded('mended.csv', `sku,n\na,1\nb,${cell}\n`, flags, cell)).toMatchObject({ a: { n }, b: {} });
    expect(bench.terminal.errors).toContain(said);
  }
});

test('a pipe loses no row at the end of its preview, and a later 007 does not become a number', async () => {
  const keys = Array.from({ length: 300 }, (_, at) => `k${at}`);
  async function* chunks() {
    yield Buffer.from('sku,n,text\n');
    for (const key of keys) yield Buffer.from(`${key},1,${'x'.repeat(65_536)}\n`);
    yield Buffer.from('last,007,x\n');
  }
  const input = await openText(streamInput('pipe', chunks()), undefined);
  const { source } = await inputReading(
    input,
    { in: 'c', key: 'sku', encoding: 'utf8' },
    () => {},
    bench.interrupt.signal,
  );
  const seen: string[] = [];
  for await (const { content } of source(freshStart, collectionLimits)) {
    seen.push(content.type === 'record' ? Buffer.from(content.key).toString() : content.type);
  }
  expect(seen).toEqual(['blank', ...keys, 'malformed']);
}, 60_000);

test('export writes back what was loaded, with every digit and without formulas', async () => {
  await loaded('a.csv', csv);
  expect(await exported('csv')).toBe(`\ufeff${csv.replaceAll('\n', '\r\n')}`);
  const line = '{"sku":9007199254740993,"zip":"12345","sum":"=1+1"}\n';
  await loaded('a.ndjson', line);
  expect(await exported('ndjson')).toBe(line);
  expect(await exported('csv')).toBe("\ufeffsku:number,zip:text,sum:guarded\r\n9007199254740993,12345,'=1+1\r\n");
});

test.each(['csv', 'tsv', 'ndjson', 'json'])('any documents come back from %s', async (format) => {
  const awkward = fc.constantFrom('007', '12', 'true', '=1', "'a", ' a ', 'a\r\nb', '"');
  const fields = fc.record(
    {
      any: fc.jsonValue({ maxDepth: 2 }),
      value: fc.integer(),
      SKU: awkward,
      'a:text': fc.boolean(),
      'b, c': fc.constantFrom('', ' ', '\ufffd', '\0', '\ud800', 'a'),
      n: fc.double({ noNaN: true, noDefaultInfinity: true }),
    },
    { requiredKeys: [] },
  );
  for (const sample of await fc.sample(fc.dictionary(awkward, fields), { seed: 1, numRuns: 12 })) {
    const documents = Object.entries(sample).map(([sku, rest]) => ({ sku, ...rest }));
    if (documents.length === 0) continue;
    const stored = await loaded('a.json', JSON.stringify(documents));
    expect(Object.keys(stored)).toHaveLength(documents.length);
    expect(await loaded(`back.${format}`, await exported(format))).toEqual(stored);
  }
});

test('export adds the key, and refuses what load could not bring back', async () => {
  for (const [value, text] of [
    [{ n: 1 }, 'sku,n\r\na,1\r\n'],
    [[1], 'is no JSON object'],
    [{ sku: 'b' }, 'is "b", and not the key'],
    [{ '=1': 1 }, 'cannot name a column'],
  ] as const) {
    await transactions.client.collection('written').put('a', value);
    expect(await exported('csv', 'written')).toContain(text);
  }
});
