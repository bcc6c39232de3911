import { mkdtempDisposable, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { CommandBench } from '../run-command.ts';
import { openMemoryTransactions } from '../transaction/memory-transactions.ts';

const bench = new CommandBench();
const transactions = await openMemoryTransactions();
const directory = await mkdtempDisposable(join(tmpdir(), 'flotilla-other-databases-'));
bench.cluster.transactionClient = transactions.client;
afterAll(() => Promise.all([transactions.close(), directory.remove()]));
let collections = 0;

/** The values that a program finds after a load, by key, or the errors of a load that fails. */
async function loaded(name: string, content: string, ...flags: string[]) {
  const [file, into] = [join(directory.path, name), `c${++collections}`];
  await writeFile(file, content);
  bench.clear();
  if ((await bench.run('load', file, '--in', into, '--restart', ...flags)) !== 0) return bench.terminal.errors;
  const entries = transactions.client.collection(into, { values: 'structured' }).scan();
  return Object.fromEntries(await Array.fromAsync(entries, ({ key, value }) => [key, value]));
}

/** The export of the last collection, or the errors of one that fails. */
async function exported(name: string, key: string) {
  const file = join(directory.path, name);
  bench.clear();
  const status = await bench.run('export', file, '--in', `c${collections}`, '--key', key);
  return status === 0 ? readFile(file, 'utf8') : bench.terminal.errors;
}

describe("psql's \\copy", () => {
  const rows = {
    1: { id: '1', note: '', paid: true, n: 1 },
    2: { id: '2', paid: false },
    3: { id: '3', note: '"two"\nlines\tC:\\temp', n: 3 },
    4: { id: '4', note: ' ', paid: true, n: 4 },
  };

  test.each([
    ['a.csv', 'id,note,paid,n\n1,"",t,1\n2,,f,\n3,"""two""\nlines\tC:\\temp",,3\n4, ,t,4\n'],
    ['a.txt', 'id\tnote\tpaid\tn\n1\t\tt\t1\n2\t\\N\tf\t\\N\n3\t"two"\\nlines\\tC:\\\\temp\t\\N\t3\n4\t \tt\t4\n'],
  ])('keeps booleans, and an empty text beside NULL: %s', async (name, content) => {
    expect(await loaded(name, content, '--key', 'id')).toEqual(rows);
  });

  test('is told from other tables', async () => {
    const quoted = '\ufeff"id","note","sex"\n"1","","F"\n';
    expect(await loaded('a.csv', quoted, '--key', 'id')).toEqual({ 1: { id: '1', sex: 'F' } });
    expect(await loaded('a.csv', 'id,sex\n1,f\n2,m\n', '--key', 'id')).toMatchObject({ 1: { sex: 'f' } });
    expect(await loaded('a.tsv', 'id\tp\r\n1\ta\\new\r\n', '--key', 'id')).toMatchObject({ 1: { p: 'a\\new' } });
    const open = 'id\tp\n1\ta\\new\n';
    expect(await loaded('a.tsv', open, '--key', 'id')).toContain('--backslashes keep or --backslashes escapes');
    expect(await loaded('a.tsv', open, '--key', 'id', '--backslashes', 'escapes')).toMatchObject({ 1: { p: 'a\new' } });
  });

  test.each(['"Heroes"\n', '"Heroes"\r\n', '"Yes, and"\n'])(
    'asks whose the quotes of %j are, before it writes',
    async (cell) => {
      const table = `id\ttitle\n1\tLow\n2\t${cell}`;
      expect(await loaded('a.tsv', table, '--key', 'id', '--skip-bad')).toContain('line 3: a cell stands in quotes');
      expect(await transactions.client.collection(`c${collections}`).count()).toBe(0);
      const titleBy = (...flags: string[]) => loaded('a.tsv', table, '--key', 'id', ...flags);
      expect(await titleBy('--backslashes', 'escapes')).toMatchObject({ 2: { title: cell.trim() } });
      expect(await titleBy('--quotes', 'remove')).toMatchObject({ 2: { title: cell.trim().slice(1, -1) } });
    },
  );

  test('asks about a column that has only f', async () => {
    const women = 'id,sex\n1,f\n2,\n3,f\n';
    expect(await loaded('a.csv', women, '--key', 'id')).toContain('has only f');
    expect(await loaded('a.csv', women, '--key', 'id', '--types', 'sex:text')).toMatchObject({ 1: { sex: 'f' } });
    expect(await loaded('a.csv', women, '--key', 'id', '--types', 'sex:boolean')).toMatchObject({ 1: { sex: false } });
  });

  test('writes nothing of a file whose first NULL comes late', async () => {
    const early = Array.from({ length: 700 }, (_, id) => `${id}\t\t${'x'.repeat(100)}\n`).join('');
    expect(await loaded('a.tsv', `id\tnote\tp\n${early}700\t\\N\tx\n`, '--key', 'id')).toContain(
      '--backslashes escapes',
    );
    expect(await transactions.client.collection(`c${collections}`).count()).toBe(0);
  });
});

test.each([
  ['a.csv', 'id,long,short,text\n1,-9007199254740993,9007199254740991,x9007199254740993\n', 'id'],
  ['a.ndjson', '{"id":"1","long":-9007199254740993,"short":9007199254740991,"text":"x9007199254740993"}\n', 'id'],
  ['a.json', '{"_id":"1","long":-9007199254740993,"short":9007199254740991,"text":"x9007199254740993"}\n', '_id'],
])(
  'a long integer without a mark is a bigint among structured values, and else keeps its digits: %s',
  async (name, file, key) => {
    const flags = ['--key', key, ...(name === 'a.csv' ? ['--types', 'long:number,short:number'] : [])];
    expect(await loaded(name, file, ...flags, '--values', 'structured')).toEqual({
      1: { [key]: '1', long: -9007199254740993n, short: 9007199254740991, text: 'x9007199254740993' },
    });
    await loaded(name, file, ...flags);
    expect(await exported('out.ndjson', key)).toContain('"long":-9007199254740993,');
  },
);

describe('mongoexport', () => {
  const id = '65000000000000000000abcd';
  const common = `"_id":{"$oid":"${id}"},"fee":{"$numberDecimal":"1.50"},"u":{"$binary":{"base64":"${'A'.repeat(22)}==","subType":"04"}}`;
  const relaxed = `{${common},"in":[{"at":{"$date":"2026-01-05T10:00:00Z"}}],"n":5,"long":9007199254740993}\n`;
  const canonical = `{${common},"in":[{"at":{"$date":{"$numberLong":"1767607200000"}}}],"n":{"$numberInt":"5"},"long":{"$numberLong":"9007199254740993"}}\n`;
  const at = '2026-01-05T10:00:00.000Z';
  const document = { _id: id, fee: 1.5, u: '00000000-0000-0000-0000-000000000000', in: [{ at }], n: 5 };

  test.each([relaxed, canonical, `[${canonical}]`])('gives plain JSON or structured values, case %#', async (file) => {
    expect(await loaded('a.json', file, '--key', '_id')).toMatchObject({ [id]: document });
    expect(await exported('out.ndjson', '_id')).toContain('"long":9007199254740993');
    expect(await loaded('a.json', file, '--values', 'structured')).toEqual({
      [id]: { ...document, in: [{ at: new Date(at) }], long: 9007199254740993n },
    });
  });

  test('is refused where JSON cannot hold a value, and documents without _id keep their members', async () => {
    expect(await loaded('a.json', '{"_id":1,"x":{"$numberDouble":"NaN"}}\n')).toContain('--values structured');
    expect(await loaded('a.json', '{"_id":1,"x":{"$date":"soon"}}\n')).toContain('"$date" must be an ISO time');
    const own = { id: 1, x: { $oid: id } };
    expect(await loaded('a.json', JSON.stringify(own), '--key', 'id')).toEqual({ 1: own });
    expect(await exported('out.ndjson', '_id')).toContain('a mark of MongoDB');
  });

  test('has ids and paths in its tables', async () => {
    const table = `_id,address.city,No.,address.geo.lat,boss\nObjectId(${id}),Oslo,1,59.9,ObjectId(${id})\n`;
    const address = { city: 'Oslo', geo: { lat: 59.9 } };
    expect(await loaded('a.csv', table)).toEqual({ [id]: { _id: id, address, 'No.': 1, boss: id } });
    expect(await loaded('a.csv', '_id,a.b,a\n1,2,3\n')).toContain('two columns for one field, "a" and "a.b"');
  });

  test.each(['_id', 'x.y'])('is not seen in a table that export has written by %s', async (key) => {
    const own = { _id: 'a', 'x.y': 'a', '."z"': `ObjectId(${id})`, letter: 't' };
    await loaded('a.json', JSON.stringify(own), '--key', key);
    expect(await loaded('b.csv', await exported('out.csv', key), '--key', key)).toEqual({ a: own });
  });
});
