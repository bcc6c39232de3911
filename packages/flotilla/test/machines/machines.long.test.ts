import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { startStorageNode, testStorageNodeConfig } from '@flotilla/storage-node';
import { expect, test } from 'vitest';
import { open } from '../../src/index.ts';
import { closedAfterTest, temporaryDirectory } from '../databases.ts';
import { ledgerInCents } from './ledger.ts';

const pathOf = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
const node = (...args: string[]) => promisify(execFile)(process.execPath, args, { cwd: pathOf('../../examples') });

async function startWith(machines: string) {
  const config = { ...testStorageNodeConfig, dataDir: await temporaryDirectory(), machines };
  return closedAfterTest(
    await startStorageNode(config, createSystemRuntime({ logger: silentLogger }), { version: 'test' }),
  );
}

test('the command calls the machines of the module that a node was given', async () => {
  const { addresses } = await startWith(pathOf('../../examples/order-book.mjs'));
  const global = ['--scheduler', addresses.scheduler, '--timeout-ms', '60000'];
  const run = async (...args: string[]) =>
    (await node(pathOf('../../dist/bin/flotilla.js'), ...global, ...args)).stdout;
  const order = "{ id: 'a', side: 'sell', price: 12, amount: 5 }";
  expect(await run('machine', 'call', 'book', 'tea', 'place', order)).toBe('{ trades: [], resting: 5 }\n');
  await expect(run('machine', 'call', 'book', 'tea', 'place', order)).rejects.toMatchObject({
    stderr: 'error: book.place: the order a is in the book already\n',
  });
  const depth = await run('machine', 'query', 'book', 'tea', 'depth', '"sell"', '--json');
  expect(JSON.parse(depth)).toEqual({ result: [{ price: 12, amount: 5 }] });
  expect(await run('machine', 'delete', 'book', 'tea')).toBe('deleted\n');
});

test('a node refuses a module without definitions', async () => {
  const file = join(await temporaryDirectory(), 'machines.mjs');
  await expect(startWith(file)).rejects.toMatchObject({ code: 'invalidConfig' });
  await writeFile(`${file}.mjs`, 'export default [{ name: "book" }];');
  await expect(startWith(`${file}.mjs`)).rejects.toThrow('its default export[0]: initial: expected a function');
});

test('a program that ends without a close can be followed by a later version', async () => {
  const directory = await temporaryDirectory();
  const program = `
    import { open } from 'flotilla';
    const ledger = { name: 'ledger', initial: () => ({ total: 0 }), commands: { add: (state, n) => (state.total += n) } };
    const db = await open(process.argv[1], { machines: [ledger], timeoutMs: 60_000 });
    await db.machine(ledger, 'tea').call('add', 3);`;
  await node('--input-type=module', '--eval', program, directory);
  const db = closedAfterTest(await open(directory, { machines: [ledgerInCents], timeoutMs: 60_000 }));
  expect(await db.machine(ledgerInCents, 'tea').query('total')).toBe('300 cents');
});
