// `flotilla top` and the console's page over a real store in memory.
import { createRawClient } from '@flotilla/client';
import { type ConsoleCluster, createConsole } from '@flotilla/console';
import { openLocalNode } from '@flotilla/coordination';
import { flotillapb, metapb } from '@flotilla/protocol';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { Rights } from '@flotilla/security';
import { createLocalStore } from '@flotilla/server/local-store';
import { createTransactionClient, LoadReader, type LoadView, mostLoadSeconds } from '@flotilla/transaction';
import { openTransactionStore } from '@flotilla/transaction/store';
import Fastify from 'fastify';
import { afterAll, expect, test } from 'vitest';
import { grantedEntriesOf } from '../../src/account/collection-grant.ts';
import { CommandError } from '../../src/command-context.ts';
import { widthOf } from '../../src/text-width.ts';
import { CommandBench } from '../run-command.ts';

const system = createSystemRuntime({ logger: silentLogger, clientName: 'shop' });
const node = await openLocalNode({ runtime: system, dataDirectory: undefined, machines: [] });
const { schedulerClient, store } = node;
const transactions = openTransactionStore({ store, schedulerClient, runtime: system });
const localStore = createLocalStore(store, undefined, transactions, system);
const reach = { schedulerClient, runtime: system, localStore };
const db = createTransactionClient(reach);
const raw = createRawClient(reach);
const reader = new LoadReader(reach, 10_000, async () => db);

const orders = db.collection<{ customer: string }>('orders');
await orders.createIndex('byCustomer', { on: ['customer'] });
const odd = '漢字\u001b[2J';
for (let at = 0; at < 20; at += 1) {
  await db.collection('clicks', { keys: 'tuple' }).put(['acme', 7], at);
  await db.collection(odd).put('界'.repeat(500), at);
  await raw.put(Buffer.from('counter'), Buffer.alloc(10_000));
  await raw.get(Buffer.from('counter'));
}
await orders.put('1', { customer: 'ada' });
await orders.by('byCustomer').count();
await orders.count({ where: { customer: 'ada' } });
await db.queue('mails').add(1);

afterAll(async () => {
  for (const part of [reader, raw, db, transactions, node]) await part.close();
});

function openBench(): CommandBench {
  const bench = new CommandBench();
  bench.cluster.load = (question) => reader.read({ ...question, seconds: mostLoadSeconds });
  return bench;
}

test('names collections, indexes, queues, raw keys, the client and the busiest keys', async () => {
  const bench = openBench();
  expect(await bench.run('top', '--json', '--sort', 'bytes', '--limit', '20')).toBe(0);
  const { clients, collections, keys } = JSON.parse(bench.terminal.output) as LoadView;
  expect(collections[0]).toMatchObject({ kind: 'raw', calls: 40 });
  expect(collections).toContainEqual(expect.objectContaining({ kind: 'collection', name: 'clicks', calls: 20 }));
  expect(collections).toContainEqual(expect.objectContaining({ kind: 'index', name: 'orders', index: 'byCustomer' }));
  expect(collections).toContainEqual(expect.objectContaining({ kind: 'queue', name: 'mails' }));
  expect(clients).toMatchObject([{ name: 'shop', pid: process.pid, timeShare: 1 }]);
  expect(keys.map(({ key }) => key)).toEqual(
    expect.arrayContaining(['counter', '["acme", 7]', `${'界'.repeat(200)}…`]),
  );

  bench.clear();
  expect(await bench.run('top')).toBe(0);
  expect(bench.terminal.output).toMatch(/^orders \(index byCustomer\) +\d+% /m);
  expect(bench.terminal.output).toMatch(/^\["acme", 7\] +clicks +0 +~\d/m);
  expect(bench.terminal.output).toMatch(/^COLLECTION .* ROWS\/S +CACHED$/m);
  expect(bench.terminal.output).toMatch(/^orders {2}.* 0%$/m);
  expect(bench.terminal.output).not.toContain('\u001b');
  expect(await bench.run('top', '--seconds', String(mostLoadSeconds))).toBe(0);
  expect(await bench.run('top', '--seconds', String(mostLoadSeconds + 1))).toBe(64);
});

test('says when its limit has left rows out', async () => {
  const bench = openBench();
  expect(await bench.run('top', '--limit', '1000')).toBe(0);
  expect(bench.terminal.output).not.toContain('--limit');
  bench.clear();
  expect(await bench.run('top', '--limit', '2')).toBe(0);
  expect(bench.terminal.output).toMatch(/ends at row 2; --limit shows more\.\n\nCOLLECTION.*\n.+\n.+\n\n/);
});

test('on a terminal it fits each size, outlasts an outage, and ends at Ctrl-C', async () => {
  const bench = openBench();
  const { cluster, terminal } = bench;
  terminal.isOutputTty = true;
  const sizes = [
    [100, 40],
    [80, 24],
    [45, 12],
    [8, 3],
    [200, 50],
  ] as const;
  let pauses = 0;
  bench.onPause = () => {
    pauses += 1;
    if (pauses > 1) return bench.interrupt.abort();
    for (const size of sizes.slice(1)) {
      [terminal.columns, terminal.rows] = size;
      for (const listener of terminal.resizeListeners) listener();
    }
    cluster.load = () => Promise.reject(new CommandError('no scheduler answers', 69));
  };
  expect(await bench.run('top')).toBe(130);
  const screens = terminal.chunks.map(String);
  expect(screens).toHaveLength(sizes.length + 1);
  for (const [at, [columns, rows]] of sizes.entries()) {
    const lines = screens[at]?.split('\n') ?? [];
    expect(lines.length).toBeLessThanOrEqual(rows);
    expect(Math.max(...lines.map(widthOf))).toBeLessThanOrEqual(columns);
  }
  expect(screens[1]).toMatch(/^COLLECTION.*^CLIENT.*^BUSIEST KEYS/ms);
  expect(screens.at(-1)).toMatch(/These figures are old: no scheduler answers.*clicks/s);
  expect(terminal.resizeListeners.size).toBe(0);
});

test('adds the stores up, and names those that are silent', async () => {
  const stores = [1, 2, 3, 4].map((id) => metapb.Store.create({ id, address: `node-${id}:7410` }));
  const load = await localStore.call(flotillapb.Admin.storeLoad.path, { seconds: mostLoadSeconds });
  const cause = new Error('no');
  const outcomes = [
    { type: 'answered', response: load },
    { type: 'answered', response: load },
    { type: 'refused', cause },
    { type: 'broken', cause },
  ];
  const several = new LoadReader(
    {
      runtime: system,
      schedulerClient: { getAllStores: async () => stores } as never,
      channels: { attempt: async (storeId: number) => outcomes[storeId - 1] } as never,
    },
    10_000,
    async () => db,
  );
  const bench = new CommandBench();
  bench.cluster.load = (question) => several.read(question);
  expect(await bench.run('top', '--json')).toBe(0);
  const { collections, keys } = JSON.parse(bench.terminal.output) as LoadView;
  expect(collections.filter(({ name }) => name === 'clicks')).toMatchObject([{ calls: 40 }]);
  expect(keys.filter(({ key }) => key === 'counter')).toHaveLength(1);
  stores.splice(0, 2);
  expect(await bench.run('top')).toBe(69);
  expect(bench.terminal.output).toContain('Store 3 at node-3:7410 did not answer');
  expect(bench.terminal.output).toContain('Store 4 at node-4:7410 did not answer');
});

test('the console shows a visitor only the collections that the visitor may read', async () => {
  const cluster = reach as unknown as ConsoleCluster;
  const pages = createConsole({ cluster: () => cluster, hostNames: [], isEditable: false, runtime: system });
  const app = Fastify();
  const { key: start, rangeEnd: end } = grantedEntriesOf('clicks', {});
  const clicks = { type: 'keys', area: 'collections', access: 'read', start, end } as const;
  let rights = new Rights([{ type: 'monitor' }, clicks]);
  pages.addRoutes(app, (_request, demand) => (rights.allow(demand) ? undefined : 'not granted'));
  const get = () => app.inject({ url: '/api/top', headers: { host: '127.0.0.1' } });
  for (let at = 0; at < 3; at += 1) await db.collection('clicks').put('mine', await orders.get('1'));
  const { body } = await get();
  expect(body).toMatch(/clicks.*"mine"/);
  expect(body).toContain('(not readable for you)');
  expect(body).not.toMatch(/orders|byCustomer|mails|counter|界/);
  rights = new Rights([clicks]);
  expect((await get()).statusCode).toBe(403);
  await pages.close();
});
