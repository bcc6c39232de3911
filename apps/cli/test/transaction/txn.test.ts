import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { CommandBench } from '../run-command.ts';
import { openMemoryTransactions } from './memory-transactions.ts';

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

async function txn(input: string | Buffer, ...args: string[]): Promise<number> {
  bench.clear();
  bench.terminal.type(input);
  return bench.run('txn', ...args);
}

test('applies all operations at once, and prints what was read', async () => {
  expect(await txn('put alice 70\nput bob some words\n# a comment\n\nput gone 1\n')).toBe(0);
  expect(await txn('expect alice 70\nput alice 60\ndelete gone\nget alice\nget bob\nget gone\n')).toBe(0);
  expect(bench.terminal.output).toBe('alice\t60\nbob\tsome words\ngone\n');
  expect(await txn('get alice\nget gone\n', '--json')).toBe(0);
  expect(bench.terminal.output).toBe('{"key":"alice","value":"60"}\n{"key":"gone","found":false}\n');
});

test('changes nothing when something is not as expected, or a line is no operation', async () => {
  expect(await txn('put a 1\n')).toBe(0);
  expect(await txn('put b 1\nexpect a 2\n')).toBe(73);
  expect(bench.terminal.errors).toContain(
    'nothing was changed: the expectation of "a" failed, since the key has another value',
  );
  expect(await txn('put b 1\nexpect a\n')).toBe(73);
  expect(await txn('put b 1\nexpect b 2\n')).toBe(73);
  expect(await txn('put b 1\nput\n')).toBe(65);
  expect(bench.terminal.errors).toContain('line 2: expected put KEY VALUE');
  expect(await txn('get b\n')).toBe(0);
  expect(bench.terminal.output).toBe('b\n');
});

test('a file that is not there is named', async () => {
  expect(await bench.run('txn', '/nowhere/operations')).toBe(64);
  expect(bench.terminal.errors).toContain('/nowhere/operations');
});

const saved = 'put plum süß\nget plum\ndelete plum\n';

test.each([
  { as: 'UTF-16', input: Buffer.from(`\ufeff${saved.replaceAll('\n', '\r\n')}`, 'utf16le'), args: [] },
  { as: 'Windows-1252', input: Buffer.from(saved, 'latin1'), args: ['--charset', 'windows-1252'] },
  { as: 'lines that end in carriage returns', input: saved.replaceAll('\n', '\r'), args: [] },
  { as: 'capitals', input: saved.replace('put', 'PUT').replace('get', 'Get'), args: [] },
])('operations may be saved in $as', async ({ args, input }) => {
  expect(await txn(input, ...args)).toBe(0);
  expect(bench.terminal.output).toBe('plum\tsüß\n');
});

test('a line in an unknown encoding is named', async () => {
  expect(await txn(Buffer.from(`get a\n${saved}`, 'latin1'))).toBe(65);
  expect(bench.terminal.errors).toMatch(/line 2: not valid UTF-8.*--charset/);
});
