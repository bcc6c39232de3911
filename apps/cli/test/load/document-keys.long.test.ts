import { mkdtempDisposable, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { CommandBench } from '../run-command.ts';
import { openMemoryTransactions } from '../transaction/memory-transactions.ts';

const bench = new CommandBench();
const transactions = await openMemoryTransactions();
const directory = await mkdtempDisposable(join(tmpdir(), 'flotilla-document-keys-'));
bench.cluster.transactionClient = transactions.client;
// Each load needs random numbers of its own.
bench.hasRealTime = true;
afterAll(() => Promise.all([transactions.close(), directory.remove()]));

async function load(into: string, name: string, content: string, ...flags: string[]): Promise<number> {
  const file = join(directory.path, name);
  await writeFile(file, content);
  bench.clear();
  return bench.run('load', file, '--in', into, ...flags);
}

const valuesIn = (name: string) => Array.fromAsync(transactions.client.collection(name).scan(), ({ value }) => value);

describe('--key with several columns', () => {
  const table = 'shop,day,sold\nacme,10,1\nacme,9,2\n';
  const lines = '{"shop":"acme","day":10,"sold":1}\n{"shop":"acme","day":9.0,"sold":2}\n';
  const tuplesIn = (name: string) =>
    Array.fromAsync(transactions.client.collection(name, { keys: 'tuple' }).scan(), ({ key, value }) => [key, value]);
  const sales = [
    [['acme', 9], { shop: 'acme', day: 9, sold: 2 }],
    [['acme', 10], { shop: 'acme', day: 10, sold: 1 }],
  ];

  test.each([
    ['a.csv', table, '--key', 'shop,day'],
    ['b.csv', table, '--key', 'shop', '--key', 'day'],
    ['a.ndjson', lines, '--key', 'shop,day'],
  ])('makes tuples, which export writes back: %s', async (name, content, ...flags) => {
    expect(await load(name, name, content, ...flags)).toBe(0);
    expect(await tuplesIn(name)).toEqual(sales);
    const file = join(directory.path, `out-${name}`);
    expect(await bench.run('export', file, '--in', name, '--key', 'shop,day')).toBe(0);
    expect(await load(`back-${name}`, name, await readFile(file, 'utf8'), ...flags)).toBe(0);
    expect(await tuplesIn(`back-${name}`)).toEqual(sales);
    expect(await bench.run('export', file, '--in', name, '--key', 'day,shop')).toBe(65);
  });

  test('keeps long integers apart, and takes a column whose name has a comma for one', async () => {
    await load(
      'long',
      'a.ndjson',
      '{"a":true,"b":9007199254740992}\n{"a":true,"b":9007199254740993}\n',
      '--key',
      'a,b',
    );
    expect((await tuplesIn('long')).map(([key]) => key)).toEqual([
      [true, 9007199254740992n],
      [true, 9007199254740993n],
    ]);
    await load('comma', 'a.csv', 'a,b,"a,b"\n1,2,x\n', '--key', 'a,b');
    expect(await transactions.client.collection('comma').get('x')).toEqual({ a: 1, b: 2, 'a,b': 'x' });
  });

  test.each([
    ['c.csv', 'a,b\n1,\n', 'line 2: the key "b" is missing'],
    ['c.ndjson', '{"a":1,"b":null}\n', 'must be strings, numbers or booleans, got 1,null'],
    ['d.ndjson', '{"a":1,"b":"\\ud800"}\n', 'must be strings, numbers or booleans'],
    ['d.csv', 'a,c\n1,2\n', 'has no column "a,b"'],
  ])('refuses %s', async (name, content, message) => {
    expect(await load('refused', name, content, '--key', 'a,b')).toBe(65);
    expect(bench.terminal.errors).toContain(message);
  });
});

describe('--generate-keys', () => {
  const birds = [
    { kind: 'tern', grams: 9.5 },
    { kind: 'tern', grams: 9.5 },
    { kind: 'gull', grams: 880 },
  ];

  test.each([
    ['e.csv', 'kind,grams\ntern,9.5\ntern,9.5\ngull,880\n'],
    ['f.csv', 'Birds;\n;\nkind;grams\ntern;9,5\ntern;9,5\ngull;880\n', '--decimal-comma'],
    ['e.json', JSON.stringify(birds)],
  ])('adds equal rows, in their order and beside those of an earlier load: %s', async (name, content, ...flags) => {
    for (const _ of [1, 2]) expect(await load(name, name, content, '--generate-keys', ...flags)).toBe(0);
    expect(await valuesIn(name)).toEqual([...birds, ...birds]);
    for await (const { key } of transactions.client.collection(name).scan()) {
      expect(key).toMatch(/^[\da-f]{8}-[\da-f]{4}-7[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/);
    }
  });

  test('asks whether a first line of one cell is the heading', async () => {
    expect(await load('names', 'g.csv', 'name\nDoe; Jane\n', '--generate-keys')).toBe(65);
    expect(await load('names', 'g.csv', 'name\nDoe; Jane\n', '--generate-keys', '--header')).toBe(0);
    expect(await valuesIn('names')).toEqual([{ name: 'Doe; Jane' }]);
  });

  test('stores no row twice when a load is resumed, although later rows were written and have moved', async () => {
    await transactions.client.collection('unique').createIndex('n', { on: 'n', unique: true });
    await transactions.client.collection('unique').put('x', { n: 2 });
    expect(await load('unique', 'h.csv', 'n\n1\n2\n3\n4\n', '--generate-keys')).toBe(65);
    expect(bench.terminal.errors).toContain('later records too');
    expect(await load('unique', 'h.csv', 'n\n1\n2000\n3\n4\n', '--generate-keys')).toBe(0);
    expect(await valuesIn('unique')).toEqual([1, 2000, 3, 4, 2].map((n) => ({ n })));
  });

  test('does not start over beside the records of a stopped load', async () => {
    expect(await load('twice', 'i.csv', 'n,m\n1,1\n2\n', '--generate-keys')).toBe(65);
    const mended = ['twice', 'i.csv', 'n,m\n1,5\n2,6\n', '--generate-keys'] as const;
    expect(await load(...mended)).toBe(65);
    const [, prefix = ''] = /delete --prefix (\S+)/.exec(bench.hint ?? '') ?? [];
    expect(await bench.run('delete', '--in', 'twice', '--prefix', prefix)).toBe(0);
    expect(await load(...mended)).toBe(0);
    expect(await valuesIn('twice')).toEqual([
      { n: 1, m: 5 },
      { n: 2, m: 6 },
    ]);
  });
});

test('a column with an empty heading is a field, and can be the key', async () => {
  const table = '"","kind"\n"1","tern"\n';
  expect(await load('numbered', 'j.csv', table, '--key', '')).toBe(0);
  expect(await transactions.client.collection('numbered').get('1')).toEqual({ '': '1', kind: 'tern' });
  expect(await load('kinds', 'j.csv', table, '--key', 'kind')).toBe(0);
  expect(await valuesIn('kinds')).toEqual([{ '': 1, kind: 'tern' }]);
  bench.clear();
  expect(await bench.run('export', '-', '--in', 'kinds', '--key', 'kind')).toBe(0);
  expect(bench.terminal.output).toContain('kind,\r\ntern,1\r\n');
});

test.each([
  ['3.0', '3'],
  ['1.5E+06', '1500000'],
  ['{"$numberDouble":"-4.0"}', '-4'],
  ['3.5', undefined],
  ['3.00000000000000000001', undefined],
])('the _id %s has the key %s', async (id, key) => {
  expect(await load('ids', 'k.json', `{"_id":${id},"a":1}\n`)).toBe(key === undefined ? 65 : 0);
  if (key !== undefined)
    expect(await transactions.client.collection('ids').get(key)).toEqual({ _id: Number(key), a: 1 });
});
