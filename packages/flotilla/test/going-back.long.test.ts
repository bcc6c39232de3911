import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { resolveRawClientConfig } from '@flotilla/client';
import { createStoreChannels } from '@flotilla/client/routing';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { GrpcSchedulerClient } from '@flotilla/scheduler-client';
import { ProcessCluster, ProcessUnderTest } from '@flotilla/test-harness';
import { type CollectionCalls, createTransactionClient, takeBackStep } from '@flotilla/transaction';
import { expect, onTestFinished, type TestContext, test } from 'vitest';
import { buildRelease, type ReleaseNumber, testedReleasesSince } from '../../../test/compat/src/released-build.ts';
import { connect, type Database, open, restore } from '../src/index.ts';
import { closedAfterTest, collect, temporaryDirectory } from './databases.ts';

// Clients stay connected while their sole node, or the holder of their directory, goes back to the real program of an earlier release.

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

async function earlierRoot(number: ReleaseNumber, context: TestContext): Promise<string> {
  return ((await buildRelease(number)) ?? context.skip(`the history of this checkout does not have release ${number}`))
    .root;
}

type Caller = Pick<Database, 'collection'> & {
  transaction(body: (tx: CollectionCalls) => Promise<void>): Promise<void>;
};

/** The calls that take a shortcut of a release since 0.5 where they can. `name` keeps their keys apart. */
const shortcuts: Record<string, (db: Caller, name: string) => Promise<unknown>> = {
  increment: async (db, name) => expect(await db.collection('counters').increment(name)).toBe(1),
  async boundedIncrement(db, name) {
    const seats = db.collection('seats');
    await expect(seats.increment(name, 1, { min: 0, max: 0 })).rejects.toMatchObject({
      code: 'outOfBounds',
      value: 0,
    });
    expect(await seats.increment(name, 2, { max: 3 })).toBe(2);
    await expect(seats.increment(name, -3, { min: 0 })).rejects.toMatchObject({ code: 'outOfBounds', value: 2 });
  },
  patch: async (db, name) =>
    expect(await db.collection('totals').patch(name, { increment: { n: 1 } })).toEqual({ n: 1 }),
  async patchInTransaction(db, name) {
    const totals = db.collection('totals');
    await db.transaction(async (tx) => tx.in(totals).patch(name, { increment: { n: 1 } }));
    expect(await totals.get(name)).toEqual({ n: 1 });
  },
  indexedPut: (db, name) => db.collection('users').put(name, { email: name }),
  batch: (db, name) => db.collection('users').batch([{ type: 'put', key: name, value: { email: name } }]),
  lookup: async (db) => expect(await db.collection('users').by('email').count('ada')).toBe(1),
  page: async (db) => expect((await db.collection('users').page({ prefix: 'ada' })).entries).toHaveLength(1),
  nearby: async (db) => expect(await db.collection('users').has('ada', { maxStaleMs: 5_000 })).toBe(true),
  async gatheredReads(db) {
    expect(await db.collection('users').getMany(['ada', 'nobody'])).toMatchObject([{ email: 'ada' }, undefined]);
  },
  async claims(db, name) {
    const counters = db.collection<number>('contended');
    let runs = 0;
    // A write beside the function makes its first runs lose.
    const count = await counters.update(name, async (old = 0) => {
      if (runs++ < 3) await counters.increment(name);
      return old + 10;
    });
    expect(count).toBe(13);
  },
  async wideCommit(db, name) {
    const keys = Array.from({ length: 4_000 }, (_, at) => `${name}/${at}`);
    await db.collection('wide').batch(keys.map((key) => ({ type: 'put', key, value: 1 })));
    expect(await db.collection('wide').count({ prefix: `${name}/` })).toBe(keys.length);
  },
};

const setups = Object.entries({ 'a sole node': soleNode, 'the holder of a directory': sharedDirectory });

const waysBack = testedReleasesSince('0.4');

test.for(waysBack.flatMap((number) => setups.map(([name, serve]) => [name, number, serve] as const)))(
  'clients follow %s back to %s, and forward again',
  { timeout: 300_000 },
  async ([, number, serve], context) => {
    const earlier = await earlierRoot(number, context);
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
    const ranges = [
      { collection: watcher.collection('users'), key: 'ada' },
      { collection: watcher.collection('quiet') },
    ];
    const feed = watcher.changes(ranges, { progressMs: 100 });
    const { cursor: after } = (await feed.next()).value;

    await served.replaceBy(earlier, () => Promise.all(callers.map((call) => call())));
    await users.put('ada', { email: 'ada', age: 36 });
    for (const commits of [feed, watcher.changes(ranges, { after, progressMs: 100 })]) {
      const values: unknown[] = [];
      let quietItems = 0;
      for await (const item of commits) {
        values.push(...item.changes.map(({ value }) => value));
        if (values.length > 0 && item.changes.length === 0 && ++quietItems === 2) break;
      }
      expect(values).toEqual([{ email: 'ada', age: 36 }]);
    }
    if (number === '0.4') {
      await expect(users.createIndex('folded', withOptions)).rejects.toMatchObject(unsupported);
      await expect(users.watch({}, { previous: true }).next()).rejects.toMatchObject(unsupported);
      await expect(changes.next()).rejects.toMatchObject(unsupported);
    } else {
      expect((await changes.next()).value).toMatchObject({ value: { age: 36 }, previous: { email: 'ada' } });
      await changes.return?.();
    }
    for (const [name, call] of Object.entries(shortcuts)) await call(idle, `${name} later`);
    await (await served.join()).collection('users').put('eve', { email: 'eve' });
    expect((await users.checkIndex('email')).faults).toEqual([]);

    await served.replaceBy(presentRoot);
    expect(await users.createIndex('folded', withOptions)).toMatchObject({ state: 'ready' });
  },
);

test.for(waysBack)(
  'a client that has missed the change of its node to %s does no harm',
  {
    timeout: 300_000,
  },
  async (number, context) => {
    const earlier = await earlierRoot(number, context);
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
    if (number === '0.4') await expect(users.createIndex('folded', withOptions)).rejects.toMatchObject(unsupported);
    await users.put('eve', { email: 'eve' });
    expect(await users.indexes()).toMatchObject([{ name: 'email' }]);
    expect((await users.checkIndex('email')).faults).toEqual([]);
  },
);

test.for(testedReleasesSince('0.5'))(
  '%s goes on with a directory and an archive that have the newest records, and this version after it',
  { timeout: 300_000 },
  async (number, context) => {
    const entry = join(await earlierRoot(number, context), 'packages/flotilla/dist/main/index.js');
    const earlier: { open: typeof open; restore: typeof restore } = await import(pathToFileURL(entry).href);
    const root = await temporaryDirectory();
    const at = (name: string) => join(root, name);
    const options = { archive: at('archive'), ...patience };
    const nothing = () => {};
    const fails = () => Promise.reject(new Error('no luck'));
    const steps = { 1: nothing, 2: { run: nothing, compatible: true } };
    const contentsOf = async (db: Database) => ({
      users: await collect(db.collection('users').by('folded').scan()),
      jobs: await db.queue('mails').list(),
      schedules: await db.queue('mails').schedules(),
      state: await db.collection('migrations:default').get('state'),
    });

    // A restore gives the timestamps a lead, which the scheduler's database and the records of jobs then tell of.
    await (await open(at('lost'), options)).close();
    await restore(at('archive'), at('data'));
    const first = closedAfterTest(await open(at('data'), options));
    await first.collection('users').createIndex('folded', withOptions);
    await first.collection('users').put('ada', { email: 'Ada' });
    await first.migrate(steps);
    await expect(first.migrate({ ...steps, 3: fails })).rejects.toThrow('no luck');
    await takeBackStep(first, 3);
    const mails = first.queue<string>('mails');
    await mails.schedule('often', { cron: '* * * * * *' }, 'tick');
    const worker = mails.work(fails, { attempts: 1, onError: nothing });
    await expect.poll(() => mails.failed(), { timeout: 60_000 }).not.toEqual([]);
    await worker.close();
    await mails.add('in a year', { id: 'dated', at: new Date(Date.now() + 365 * 86_400_000) });
    await mails.addMany(['kept', 'removed'].map((id) => ({ id, value: id })));
    await first.transaction(async (tx) => tx.in(mails).remove('removed'));
    const [written, counts] = [await contentsOf(first), await mails.counts()];
    await first.close();

    const second = closedAfterTest(await earlier.open(at('data'), options));
    const jobs = written.jobs.map(({ id, state, value, attempts }) => ({ id, state, value, attempts }));
    expect(await contentsOf(second)).toMatchObject({ ...written, jobs });
    expect(await second.queue('mails').counts()).toEqual(counts);
    // Release 0.5 knows of no compatible steps.
    if (number === '0.5') await expect(second.migrate({ 1: nothing })).rejects.toMatchObject({ code: 'outdated' });
    else expect(await second.migrate({ 1: nothing })).toMatchObject({ ran: [] });
    expect(await second.migrate({ 1: nothing, 2: nothing, 3: nothing })).toEqual({ version: 3, ran: [3] });
    await second.collection('users').put('eve', { email: 'Eve' });
    for (const { id } of await second.queue('mails').failed()) await second.queue('mails').retry(id);
    const ran = new Set<unknown>();
    const earlierWorker = second.queue('mails').work(({ value }) => ran.add(value));
    await expect.poll(() => ran, { timeout: 60_000 }).toEqual(new Set(['tick', 'kept']));
    await earlierWorker.close();
    await second.close();

    await earlier.restore(at('archive'), at('by the release'));
    await restore(at('archive'), at('by this version'));
    for (const name of ['by the release', 'by this version', 'data']) {
      const db = closedAfterTest(await open(at(name), name === 'data' ? options : patience));
      expect(await db.collection('users').checkIndex('folded'), name).toMatchObject({ indexed: 2, faults: [] });
      expect(await db.migrate({ ...steps, 3: fails }), name).toEqual({ version: 3, ran: [] });
      const dueAt = written.jobs.find(({ id }) => id === 'dated')?.dueAt;
      expect(await db.queue('mails').get('dated'), name).toMatchObject({ state: 'delayed', dueAt });
      await db.close();
    }
  },
);

test.for(testedReleasesSince('0.6'))(
  'deploys take raw keys from %s to this version and back',
  async (number, context) => {
    const entry = join(await earlierRoot(number, context), 'packages/flotilla/dist/main/index.js');
    const earlier: { open: typeof open } = await import(pathToFileURL(entry).href);
    const root = await temporaryDirectory();
    const options = { archive: { url: join(root, 'archive'), restore: 'ifEmpty' }, ...patience } as const;
    /** Resolves with the keys that the instance has found. */
    const deploy = async (openIn: typeof open, disk: string, key?: string): Promise<string> => {
      const db = closedAfterTest(await openIn(join(root, disk), options));
      const found = await collect(db.scan());
      if (key !== undefined) await db.put(key, 'value');
      await db.close();
      return found.map((pair) => pair.key).join('');
    };
    await deploy(earlier.open, 'first', 'a');
    expect(await deploy(open, 'first', 'b')).toBe('a');
    if (number === '0.6') await expect(deploy(earlier.open, 'refused')).rejects.toThrow('its format is 2');
    expect(await deploy(earlier.open, 'first', 'c')).toBe('ab');
    expect(await deploy(open, 'second', 'd')).toBe('abc');
    // The manual's way back.
    await deploy(open, 'third');
    expect(await deploy(earlier.open, 'fourth')).toBe('abcd');
  },
);
