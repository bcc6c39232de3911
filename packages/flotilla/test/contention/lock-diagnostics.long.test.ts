// A forgotten transaction, as the command, the console and the waiting writer tell of it.
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { get } from 'node:https';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { startStorageNode, testStorageNodeConfig } from '@flotilla/storage-node';
import { expect, test } from 'vitest';
import { connect, type Database, open } from '../../src/index.ts';
import { closedAfterTest, startNode, temporaryDirectory } from '../databases.ts';

const command = fileURLToPath(new URL('../../dist/bin/flotilla.js', import.meta.url));
const slowly = { timeout: 60_000, interval: 500 };

function commandWith(...options: string[]) {
  return (...words: string[]) =>
    new Promise<{ code: unknown; text: string }>((resolve) => {
      execFile(process.execPath, [command, ...words, ...options], (error, output, errors) =>
        resolve({ code: error?.code ?? 0, text: output + errors }),
      );
    });
}

async function forget(db: Database, ...collections: string[]) {
  const tx = await db.begin();
  for (const name of collections) await tx.in(db.collection(name)).getForUpdate('stuck');
  return tx;
}

test('the holder of a lock is named everywhere, until an abort frees its key', async () => {
  const { http, scheduler } = (await startNode()).addresses;
  const run = commandWith('--scheduler', scheduler);
  const billing = closedAfterTest(await connect(scheduler, { name: `billing\u001b[2J${'x'.repeat(1_000)}` }));
  const orders = closedAfterTest(await connect(scheduler, { name: 'api' })).collection('orders');
  const who = `billing�[2J${'x'.repeat(53)} (pid ${process.pid} on ${hostname()}`;
  const tx = await forget(billing, 'orders');
  const put = orders.put('stuck', 1, { timeoutMs: 200_000 });
  const findings = async () => (await (await fetch(`http://${http}/api/glance`)).json()) as object;
  await expect.poll(async () => JSON.stringify(await findings()), slowly).toContain('lockWait');
  await expect(orders.put('stuck', 2, { timeoutMs: 1_000 })).rejects.toThrow(who);
  expect(await run('status', '--check')).toEqual({
    code: 73,
    text: expect.stringContaining('flotilla transaction list'),
  });
  const metrics = await (await fetch(`http://${http}/metrics`)).text();
  expect(metrics).toMatch(/^flotilla_findings\{kind="lockWait",severity="trouble"\} 1$/m);
  expect(metrics).toMatch(/^flotilla_transactions_longest_lock_wait_seconds [1-9]/m);
  expect(metrics).toMatch(/^flotilla_grpc_calls_total\{method="KvWriteEntry",code="10"\}/m);
  const { text } = await run('transaction', 'list');
  for (const part of [who, '1 lock: orders/stuck', 'api (pid']) expect(text).toContain(part);
  const [{ id }] = JSON.parse((await run('transaction', 'list', '--json')).text).transactions;

  expect(await run('transaction', 'abort', id)).toEqual({
    code: 0,
    text: `aborted transaction ${id}, and removed 1 lock\n`,
  });
  await put;
  await expect(tx.commit()).rejects.toMatchObject({ code: 'aborted' });
  expect((await run('status', '--json')).text).not.toContain('lockWait');
  expect([(await run('transaction', 'abort', id)).code, (await run('transaction', 'abort', 'x')).code]).toEqual([
    1, 64,
  ]);
});

test('the list of a directory tells of keys outside collections, and lacks nothing once it is closed', async () => {
  const directory = await temporaryDirectory();
  const run = commandWith('--data-dir', directory);
  const db = closedAfterTest(await open(directory, { shared: true }));
  const tx = await db.begin();
  await tx.in(db.collection('orders')).getManyForUpdate(['1', '2', '3', '4']);
  await tx.getForUpdate('plain');
  expect((await run('transaction', 'list')).text).toContain('5 locks in orders and outside collections: ');
  await tx.rollback();
  await db.close();
  expect(await run('transaction', 'list')).toEqual({ code: 0, text: 'no transaction holds a lock or a claim\n' });
});

test('the processes of a shared directory are known by their names', async () => {
  const directory = await temporaryDirectory();
  const run = commandWith('--data-dir', directory);
  const server = closedAfterTest(await open(directory, { shared: true, name: 'server' }));
  const script = closedAfterTest(await open(directory, { shared: true, hold: false, name: 'script' }));
  const [, tx] = [await forget(server, 'users'), await forget(script, 'orders')];
  const put = server.collection('orders').put('stuck', 1, { timeoutMs: 200_000 });
  const { transactions } = JSON.parse((await run('transaction', 'list', '--json')).text);
  expect(transactions).toMatchObject([
    { client: { name: 'script' }, waiters: [{ client: { name: 'server' } }] },
    { client: { name: 'server' }, waiters: [] },
  ]);
  expect((await run('transaction', 'abort', transactions[0].id)).code).toBe(0);
  await put;
  await expect(tx.commit()).rejects.toMatchObject({ code: 'aborted' });
});

test('a name has to be a text', async () => {
  await expect(open(':memory:', { name: 5 as never })).rejects.toThrow('name must be a text');
  await expect(connect('127.0.0.1:1', { name: null as never })).rejects.toThrow('name must be a text');
});

test('a user sees only the keys that the user may read, and only an administrator aborts', async () => {
  const directory = await temporaryDirectory();
  const certs = join(directory, 'certs');
  for (const words of [['init'], ['node', '--host', '127.0.0.1'], ['client', 'alice'], ['client', 'olga']])
    await commandWith('--certs', certs)('cert', ...words);
  const config = { ...testStorageNodeConfig, certs, dataDir: join(directory, 'node') };
  const node = closedAfterTest(await startStorageNode(config, createSystemRuntime({ logger: silentLogger })));
  const { http, scheduler } = node.addresses;
  const as = (user: string) => commandWith('--certs', certs, '--scheduler', scheduler, '--user', user);
  for (const line of [
    ...['role add shop', 'role grant shop read collection orders', 'role grant shop write collection orders'],
    ...['role grant shop monitor', 'user add alice --no-password', 'user grant alice shop'],
    ...['role add boss', 'role grant boss admin', 'user add olga --no-password', 'user grant olga boss'],
  ])
    expect(await as('root')(...line.split(' ')), line).toMatchObject({ code: 0 });
  const root = closedAfterTest(await connect(scheduler, { certs, user: 'root', name: 'billing' }));
  const [tx] = [await forget(root, 'secrets', 'orders'), await forget(root, 'secret-plans')];
  const [ca, cert, key] = await Promise.all(
    ['ca.crt', 'alice.crt', 'alice.key'].map((name) => readFile(join(certs, name))),
  );
  const inConsole = await new Promise((resolve, reject) =>
    get(`https://${http}/api/transactions`, { ca, cert, key, agent: false }, (answer) => resolve(json(answer))).on(
      'error',
      reject,
    ),
  );
  const inCommand = JSON.parse((await as('alice')('transaction', 'list', '--json')).text);
  for (const list of [inCommand, inConsole]) {
    expect(list).toMatchObject({ transactions: [{ client: { user: 'root' }, collections: ['orders'], lockCount: 1 }] });
    expect(JSON.stringify(list)).not.toContain('secret');
  }
  expect(inConsole).toMatchObject({ isEditable: false });
  const orders = closedAfterTest(await connect(scheduler, { certs, user: 'alice' })).collection('orders');
  await expect(orders.put('stuck', 1, { timeoutMs: 2_000 })).rejects.toThrow('of billing (pid');

  const [{ id }] = inCommand.transactions;
  expect((await as('alice')('transaction', 'abort', id)).code).toBe(77);
  expect(await as('olga')('transaction', 'abort', id)).toEqual({ code: 0, text: expect.stringContaining('2 locks') });
  await expect(tx.commit()).rejects.toMatchObject({ code: 'aborted' });
});
