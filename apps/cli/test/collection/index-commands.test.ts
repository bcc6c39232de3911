import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { CommandBench } from '../run-command.ts';
import { openMemoryTransactions } from '../transaction/memory-transactions.ts';

test('the commands create, keep, read, check and drop an index', async () => {
  const transactions = await openMemoryTransactions();
  onTestFinished(() => transactions.close());
  const bench = new CommandBench();
  bench.cluster.transactionClient = transactions.client;
  const run = async (line: string, code = 0): Promise<string> => {
    bench.clear();
    expect(await bench.run(...line.split(' '), '--in', 'users'), bench.terminal.errors).toBe(code);
    return bench.terminal.output + bench.terminal.errors;
  };
  await run('put ada {"zip":"7","age":36}');
  await run('put bob {"zip":"7","age":9}');
  expect(await run('index create zip --on zip --unique', 73)).toContain(
    "the keys 'ada' and 'bob' would have the same fields",
  );
  expect(await run('index create place --on zip,age --unique')).toBe('index place of users is ready\n');
  expect(await run('put cy {"zip":"7","age":9}', 73)).toContain("index 'place'");
  expect(await run('index list')).toMatch(/users.+place.+zip, age.+yes.+ready/);
  expect(await run('index get place "7" 36')).toBe('ada\t{"zip":"7","age":36}\n');
  expect(await run('index get place 7 --keys-only')).toBe('bob\nada\n');
  // Beside numbers, typed digits are a number.
  await run('put cy {"zip":8,"age":1}');
  expect(await run('index get place 7', 1)).toContain(`write '"7"'`);
  await run('delete cy');
  expect(await run('index scan place --keys-only')).toBe('bob\nada\n');
  expect(await run('index scan place --start "7" --start 10 --keys-only')).toBe('ada\n');
  expect(await run('index check')).toBe('index place of users is whole: 2 of 2 keys indexed\n');
  await run('index drop place');
  await run('index drop place', 1);
  await run('index check place', 1);
});

test('the index of a collection without keys is listed and checked', async () => {
  const transactions = await openMemoryTransactions();
  onTestFinished(() => transactions.close());
  const bench = new CommandBench();
  bench.cluster.transactionClient = transactions.client;
  await transactions.client.collection('users').createIndex('email', { on: 'email' });
  expect([await bench.run('index', 'list'), await bench.run('index', 'check', 'email')]).toEqual([0, 0]);
  expect(bench.terminal.output).toMatch(/users.+email.+ready.*index email of users is whole/s);
});

test('load names the one line that a unique index refuses, and skips no other', async () => {
  const transactions = await openMemoryTransactions();
  onTestFinished(() => transactions.close());
  const bench = new CommandBench();
  bench.cluster.transactionClient = transactions.client;
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-load-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const file = join(directory, 'users.tsv');
  const lines = Array.from({ length: 40 }, (_, at) => `u${at + 1}\t{"email":"e${at === 29 ? 1 : at + 1}"}\n`);
  await writeFile(file, lines.join(''));
  await bench.run('index', 'create', 'email', '--on', 'email', '--unique', '--in', 'users');
  expect(await bench.run('load', file, '--in', 'users')).toBe(65);
  expect(bench.terminal.errors).toContain("line 30: index 'email'");
  expect(bench.terminal.errors).toContain('everything up to line 29 is loaded, and 10 later records too;');
  expect(await transactions.client.collection('users').count()).toBe(39);
  await writeFile(`${file}.tsv`, 'v1\t{"email":"e1"}\nv2\t{"email":"f2"}\n');
  expect(await bench.run('load', `${file}.tsv`, '--in', 'users')).toBe(65);
  expect(bench.terminal.errors).toContain('the first line is not loaded, but 1 later record is;');
  await transactions.client.collection('users').delete('v2');
  expect(await bench.run('load', file, '--in', 'users', '--skip-bad', '--restart')).toBe(0);
  expect(await transactions.client.collection('users').count()).toBe(39);
});

test('the commands create, list, read and check the other kinds of index', async () => {
  const transactions = await openMemoryTransactions();
  onTestFinished(() => transactions.close());
  const bench = new CommandBench();
  bench.cluster.transactionClient = transactions.client;
  const run = async (line: string, code = 0): Promise<string> => {
    bench.clear();
    expect(await bench.run(...line.split(' '), '--in', 'issues'), bench.terminal.errors).toBe(code);
    return bench.terminal.output + bench.terminal.errors;
  };
  await run('put a {"tags":["Bug","null"],"rank":1}');
  await run('put b {"tags":["bug"],"rank":2}');
  await run('put c {"rank":3}');
  await run('put d {"tags":["bug"],"rank":4,"gone":1}');
  await run(
    'index create t --on tags,rank --each tags --ignore-case tags --nulls tags --descending rank --where gone=null',
  );
  expect(await run('index list')).toContain('tags (each, ignoreCase, nulls), rank (descending) where gone = null');
  expect(await run('index get t BUG --keys-only')).toBe('b\na\n');
  expect(await run('index get t null --keys-only')).toBe('c\n');
  expect(await run('index get t "null" --keys-only')).toBe('a\n');
  expect(await run('index check')).toBe('index t of issues is whole: 3 of 4 keys indexed\n');
  expect(JSON.parse(await run('index create big --on rank --where id=7n --json')).where).toEqual({ id: '7n' });
  expect(await run('index create x --on rank --each tags', 64)).toContain('--each names "tags", which is no field');
  expect(await run('index create x --on rank --where gone', 64)).toContain('--where expects path=value');
  expect(await run('index create flat --on tags', 65)).toContain("index 'flat' cannot hold an array");
});

test('an index takes a part of the key as key:0', async () => {
  const transactions = await openMemoryTransactions();
  onTestFinished(() => transactions.close());
  const bench = new CommandBench();
  bench.cluster.transactionClient = transactions.client;
  const run = async (line: string, code = 0): Promise<string> => {
    bench.clear();
    bench.terminal.isOutputTty = line.startsWith('index get');
    expect(await bench.run(...line.split(' ')), bench.terminal.errors).toBe(code);
    return bench.terminal.output + bench.terminal.errors;
  };
  const users = transactions.client.collection('users', { keys: 'tuple' });
  for (const tenant of ['acme', 'zeta']) await users.put([tenant, 1], { email: 'ada' });
  expect(await run('index create email --on key:0,email --unique --in users')).toBe('index email of users is ready\n');
  expect(await users.indexes()).toMatchObject([{ fields: [{ keyPart: 0 }, { path: 'email' }] }]);
  expect(await run('index list --in users')).toContain('key:0, email');
  expect(await run('index get email zeta ada --keys-only --in users')).toMatch(/^\["zeta", ?1\]\n$/);
  await run('put ["acme",2] {"email":"ada"} --in users', 73);
  expect(await run('index check --in users')).toBe('index email of users is whole: 2 of 2 keys indexed\n');
  await run('put ada {} --in texts');
  expect(await run('index create first --on key:0 --in texts', 65)).toContain('tuple');
});

test('a typed time finds the same entries by an index as by a condition', async () => {
  const transactions = await openMemoryTransactions();
  onTestFinished(() => transactions.close());
  const bench = new CommandBench();
  bench.cluster.transactionClient = transactions.client;
  const keys = async (line: string): Promise<string[]> => {
    bench.clear();
    expect(await bench.run(...line.split(' '), '--keys-only', '--in', 'events'), bench.terminal.errors).toBe(0);
    return bench.terminal.output.split('\n').slice(0, -1).sort();
  };
  const events = transactions.client.collection('events', { values: 'structured' });
  const times = { a: '2027-01-31T23:30:00Z', b: '2027-01-31T23:30:00.5Z', c: '2027-01-31T23:30:01.123456Z' };
  for (const [key, text] of Object.entries(times)) await events.put(key, { text, at: Temporal.Instant.from(text) });
  for (const on of ['text', 'at']) {
    await events.createIndex(on, { on });
    for (const [key, time] of Object.entries(times)) {
      expect(await keys(`scan --by ${on} --equals ${time}`)).toEqual([key]);
      expect(await keys(`index scan ${on} ${time}`)).toEqual([key]);
      expect(await keys(`scan --by ${on} --lte ${time}`)).toEqual(await keys(`scan --where ${on}<=${time}`));
    }
  }
  expect(await keys(`index scan at --start ${times.b}`)).toEqual(['b', 'c']);
});
