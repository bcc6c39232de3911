import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { resolveRawClientConfig } from '@flotilla/client';
import { createStoreChannels } from '@flotilla/client/routing';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { GrpcSchedulerClient } from '@flotilla/scheduler-client';
import { ProcessCluster, ProcessUnderTest } from '@flotilla/test-harness';
import { createTransactionClient } from '@flotilla/transaction';
import { expect, onTestFinished, type TestContext, test } from 'vitest';
import { buildRelease } from '../../../test/compat/src/released-build.ts';
import { connect, type Database, open } from '../src/index.ts';
import { closedAfterTest, temporaryDirectory } from './databases.ts';

// Clients stay connected while their sole node, or the holder of their directory, goes back to the real program of release 0.4.

const runtime = createSystemRuntime({ logger: silentLogger });
const patience = { timeoutMs: 60_000 };
const presentRoot = join(import.meta.dirname, '../../..');
const withOptions = { on: { path: 'email', ignoreCase: true }, ...patience } as const;
const unsupported = { code: 'unsupported' };

/** A database with the means to replace the program that serves it. */
interface Served {
  readonly join: () => Promise<Database>;
  /** `meanwhile` begins while no program serves. */
  readonly replaceBy: (root: string, meanwhile?: () => Promise<unknown>) => Promise<void>;
}

async function soleNode(): Promise<Served & { readonly address: string }> {
  const nodeOf = (root: string) => join(root, 'apps/storage-node/bin/flotilla-node.js');
  const programs = { node: nodeOf(presentRoot), scheduler: '' };
  const cluster = await ProcessCluster.start({ programs, nodes: 1, scheduler: 'inside' });
  onTestFinished(() => cluster.close());
  return {
    address: cluster.schedulerAddress,
    join: async () => closedAfterTest(await connect(cluster.schedulerAddress, patience)),
    async replaceBy(root, meanwhile) {
      await cluster.stop(0);
      programs.node = nodeOf(root);
      cluster.spawn(0);
      await Promise.all([meanwhile?.(), cluster.awaitReady(0)]);
    },
  };
}

async function sharedDirectory(): Promise<Served> {
  const directory = await temporaryDirectory();
  let holder: ProcessUnderTest | undefined;
  onTestFinished(async () => void (await holder?.stop('SIGKILL')));
  const replaceBy: Served['replaceBy'] = async (root, meanwhile) => {
    await holder?.stop('SIGKILL');
    const program = `import { open } from '${pathToFileURL(join(root, 'packages/flotilla/dist/main/index.js'))}';
      await open(process.argv[1], { shared: true, timeoutMs: 60_000 });
      setInterval(() => {}, 1e6);
      console.log('holding');`;
    holder = new ProcessUnderTest('holder', ['--input-type=module', '--eval', program, directory]);
    await Promise.all([meanwhile?.(), holder.heard(/holding/)]);
  };
  await replaceBy(presentRoot);
  return {
    join: async () => closedAfterTest(await open(directory, { shared: true, hold: false, ...patience })),
    replaceBy,
  };
}

async function earlierRoot(context: TestContext): Promise<string> {
  return ((await buildRelease('0.4')) ?? context.skip('the history of this checkout does not have release 0.4')).root;
}

/** The calls that take a shortcut of release 0.5 where they can. `name` keeps their keys apart. */
const shortcuts: Record<string, (db: Pick<Database, 'collection'>, name: string) => Promise<unknown>> = {
  increment: async (db, name) => expect(await db.collection('counters').increment(name)).toBe(1),
  indexedPut: (db, name) => db.collection('users').put(name, { email: name }),
  batch: (db, name) => db.collection('users').batch([{ type: 'put', key: name, value: { email: name } }]),
  lookup: async (db) => expect(await db.collection('users').by('email').count('ada')).toBe(1),
  page: async (db) => expect((await db.collection('users').page({ prefix: 'ada' })).entries).toHaveLength(1),
  nearby: async (db) => expect(await db.collection('users').has('ada', { maxStaleMs: 5_000 })).toBe(true),
  async wideCommit(db, name) {
    const keys = Array.from({ length: 4_000 }, (_, at) => `${name}/${at}`);
    await db.collection('wide').batch(keys.map((key) => ({ type: 'put', key, value: 1 })));
    expect(await db.collection('wide').count({ prefix: `${name}/` })).toBe(keys.length);
  },
};

const setups = Object.entries({ 'a sole node': soleNode, 'the holder of a directory': sharedDirectory });

test.for(setups)(
  'clients follow %s back to 0.4, and forward again',
  { timeout: 300_000 },
  async ([, serve], context) => {
    const earlier = await earlierRoot(context);
    const served = await serve();
    const [idle, watcher] = [await served.join(), await served.join()];
    const users = idle.collection('users');
    await users.createIndex('email', { on: 'email', unique: true });
    await users.put('ada', { email: 'ada' });
    const callers: (() => Promise<unknown>)[] = [];
    for (const [name, call] of Object.entries(shortcuts)) {
      const db = await served.join();
      await db.collection('users').put(`first of ${name}`, {});
      await call(db, `${name} before`);
      callers.push(() => call(db, `${name} after`));
    }
    const changes = watcher.collection('users').watch({ key: 'ada' }, { previous: true });
    await changes.next();

    await served.replaceBy(earlier, () => Promise.all(callers.map((call) => call())));
    await expect(users.createIndex('folded', withOptions)).rejects.toMatchObject(unsupported);
    await expect(users.watch({}, { previous: true }).next()).rejects.toMatchObject(unsupported);
    await users.put('ada', { email: 'ada', age: 36 });
    await expect(changes.next()).rejects.toMatchObject(unsupported);
    for (const [name, call] of Object.entries(shortcuts)) await call(idle, `${name} later`);
    await (await served.join()).collection('users').put('eve', { email: 'eve' });
    expect((await users.checkIndex('email')).faults).toEqual([]);

    await served.replaceBy(presentRoot);
    expect(await users.createIndex('folded', withOptions)).toMatchObject({ state: 'ready' });
  },
);

test('a client that has missed the change of its node is refused by that node', {
  timeout: 300_000,
}, async (context) => {
  const earlier = await earlierRoot(context);
  const served = await soleNode();
  const schedulerClient = await GrpcSchedulerClient.connect({ endpoints: [served.address], runtime });
  onTestFinished(() => schedulerClient.close());
  /** Each of these clients is in the state of one whose request was made just before the connection was lost. */
  const unawareClient = async (name: string, leaderTimestamps = true) => {
    const channels = createStoreChannels({ schedulerClient, runtime, config: resolveRawClientConfig({}) });
    Object.defineProperty(channels, 'connectionChanges', { value: 0 });
    const db = closedAfterTest(
      createTransactionClient({ schedulerClient, runtime, channels, config: { ...patience, leaderTimestamps } }),
    );
    await db.collection('users').createIndex('email', { on: 'email', unique: true });
    await db.collection('users').put('ada', { email: 'ada' });
    await db.collection('users').put(name, {});
    return db;
  };
  const callers: (() => Promise<unknown>)[] = [];
  for (const [name, call] of Object.entries(shortcuts)) {
    const db = await unawareClient(`first of ${name}`);
    callers.push(() => call(db, name));
  }
  // Without leader timestamps no other request tells this client of the change before it writes the catalog.
  const users = (await unawareClient('creator', false)).collection('users');

  await served.replaceBy(earlier);
  for (const call of callers) await call();
  await expect(users.createIndex('folded', withOptions)).rejects.toMatchObject(unsupported);
  await users.put('eve', { email: 'eve' });
  expect(await users.indexes()).toMatchObject([{ name: 'email' }]);
  expect((await users.checkIndex('email')).faults).toEqual([]);
});
