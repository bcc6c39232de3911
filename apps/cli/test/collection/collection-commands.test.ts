import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { TransactionError } from '@flotilla/transaction';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { classifyPutFailure } from '../../src/failure.ts';
import { CommandBench } from '../run-command.ts';
import { openMemoryTransactions } from '../transaction/memory-transactions.ts';

let transactions: Awaited<ReturnType<typeof openMemoryTransactions>>;
let bench: CommandBench;
beforeAll(async () => {
  transactions = await openMemoryTransactions();
});
afterAll(() => transactions.close());
beforeEach(() => {
  bench = new CommandBench();
  bench.cluster.transactionClient = transactions.client;
});

/** Runs a command line, checks its exit code, and returns its output. */
async function run(line: string, { code = 0, input = '' } = {}): Promise<string> {
  bench.clear();
  bench.terminal.type(input);
  expect(await bench.run(...line.split(' ')), bench.terminal.errors).toBe(code);
  return bench.terminal.output;
}

test('commands and programs see the same keys, apart from the raw ones', async () => {
  const orders = transactions.client.collection('orders');
  await orders.put('a1', { ship: 'Endurance' });
  expect(await run('get a1 --in orders')).toBe('{"ship":"Endurance"}');
  await run('put a2 2 --in orders');
  await run('txn --in orders', { input: 'expect a2 2\nput b 3\nput c 4\n' });
  expect(await orders.getMany(['a2', 'b'])).toEqual([2, 3]);
  expect(await run('scan a2 c --in orders')).toBe('a2\t2\nb\t3\n');
  expect(await run('scan --reverse --limit 2 --keys-only --in orders')).toBe('c\nb\n');
  expect(await run('export - --format ndjson --prefix b --in orders')).toBe('{"key":"b","value":"3"}\n');
  expect(await run('collection list')).toMatch(/^orders$/m);
  await run('put a1 raw');
  await run('delete c --in orders');
  await run('get c --in orders', { code: 1 });
  expect(await run('delete --prefix a --in orders')).toBe('deleted 2 keys\n');
  expect(await run('delete --all --in orders')).toBe('deleted 1 key\n');
  expect(await run('scan')).toBe('a1\traw\n');
});

test('collection list shows sizes to people and in JSON, and a pipe gets the names', async () => {
  const photos = transactions.client.collection('photos');
  await photos.put('a', { by: 'Hurley', data: 'x'.repeat(100_000) });
  await photos.createIndex('by', { on: 'by' });
  await transactions.client.queue('prints').add(1);
  expect(await run('collection list')).toMatch(/^photos\nqueue:prints\n/m);
  const table = await run('collection list --sizes');
  expect(table).toMatch(/photos +│ collection +│ ~9\d\.\d KiB.*\n.*photos +│ index by +│ < 16 KiB/);
  expect(table).toMatch(/queue:prints +│ queue +│ < 16 KiB/);
  const { collections, sizes } = JSON.parse(await run('collection list --json'));
  expect(collections).toContain('photos');
  expect(sizes).toContainEqual({
    collection: 'photos',
    kind: 'index',
    index: 'by',
    approximateBytes: expect.any(Number),
  });
  await photos.dropIndex('by');
  await photos.clear();
});

test('tables show no control character even in a pipe, which gets the bare names whole', async () => {
  const name = 'a\u001b[2J\u202eb';
  const odd = transactions.client.collection(name);
  await odd.put('a', { by: 1 });
  await odd.createIndex(name, { on: 'by' });
  await transactions.client.queue(name).add(1);
  for (const line of ['collection list --sizes', 'queue list']) {
    const table = await run(line);
    expect(table).toContain('a\ufffd[2J\ufffdb');
    for (const obeyed of ['\u001b', '\u202e']) expect(table).not.toContain(obeyed);
  }
  expect(await run('collection list')).toContain(`${name}\n`);
  await odd.dropIndex(name);
  await odd.clear();
});

test('a structured value is shown as text, and copied byte for byte', async () => {
  const value = { at: new Date(0), tags: new Set([1n]) };
  const text = '{ at: 1970-01-01T00:00:00.000Z, tags: Set(1) { 1n } }';
  const [events, copies] = ['events', 'copies'].map((name) =>
    transactions.client.collection(name, { values: 'structured' }),
  );
  await events?.put('a', value);
  expect(await run('get a --in events')).toBe(`${text}\n`);
  expect(await run('scan --in events')).toBe(`a\t${text}\n`);
  const line = await run('--json scan --in events');
  expect(JSON.parse(line)).toMatchObject({ encoding: 'base64', structured: text });
  await run('load - --format ndjson --in copies', { input: line });
  expect(await copies?.get('a')).toEqual(value);
});

test('an empty name is refused, and does not mean the raw keys', async () => {
  await run('put a 1');
  expect(await bench.run('delete', '--all', '--in', '')).toBe(64);
  expect(bench.cluster.pairs.size).toBe(1);
});

test('a load resumes only in the collection in which it stopped', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-collection-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const file = join(directory, 'fruit.tsv');
  await writeFile(file, `apple\tred\nplum\tblue\n${'k'.repeat(7 * 1024 + 1)}\tlong\n`);
  const load = (...args: string[]) => bench.run('load', file, '--no-header', '--values', 'text', ...args);
  expect(await load('--in', 'first')).toBe(65);
  expect(await load('--in', 'first')).toBe(65);
  expect(bench.terminal.errors).toContain('resuming behind line 2');
  expect(await load('--in', 'second', '--skip-bad')).toBe(0);
  expect(bench.terminal.errors).toContain('went into collection first');
  expect(await run('scan --in second')).toBe('apple\tred\nplum\tblue\n');
});

test('a load does not take a missing right for a bad line', () => {
  const cause = Object.assign(new Error('not permitted'), { code: 'denied' });
  expect(classifyPutFailure(new TransactionError('rejected', cause.message, { cause }))).toEqual({ type: 'denied' });
});

test('import copies raw keys and keys of transactions, and leaves the originals', async () => {
  await run('put crew/wild mate');
  await run('put port/leith 54S');
  await run('txn', { input: 'put crew/crean officer\n' });
  expect(await run('collection import crew --from raw --prefix crew/')).toBe('copied 1 key into crew\n');
  expect(await run('collection import crew --from transactions --json')).toBe('{"ok":true,"copied":1}\n');
  expect(await run('scan --in crew')).toBe('crew/crean\tofficer\ncrew/wild\tmate\n');
  expect(bench.cluster.pairs.size).toBe(2);
});

test('watch prints changes until Ctrl-C, and resumes behind a version', async () => {
  const log = transactions.client.collection('log', { values: 'text' });
  const version = await log.put('a', 'one\ttwo');
  const shown = (text: string) => vi.waitFor(() => expect(bench.terminal.output).toContain(text), { timeout: 20_000 });
  const watching = run('watch --in log --prefix a --initial', { code: 130 });
  await shown('current');
  await log.put('b', 'other');
  await log.delete('a');
  await shown('delete');
  bench.interrupt.abort();
  expect((await watching).replace(/\t[0-9a-f]{32}/g, '')).toBe('put\ta\tone\\ttwo\ncurrent\ndelete\ta\n');
  const resumed = run(`watch b --in log --after ${version} --json`, { code: 130 });
  await shown('"put"');
  bench.interrupt.abort();
  expect(await resumed).toMatch(/^\{"type":"put","version":"\w{32}","key":"b","value":"other"\}$/m);
  await run('watch a --in log --prefix a', { code: 64 });
});

test('put sets an expiry in a collection, and refuses one for a raw key', async () => {
  await run('put a 1 --in sessions --ttl-ms 600000');
  expect((await transactions.client.collection('sessions').getEntry('a'))?.expiresAt).toBeInstanceOf(Date);
  await run('put a 1 --ttl-ms 600000', { code: 64 });
  expect(bench.cluster.pairs.size).toBe(0);
});
