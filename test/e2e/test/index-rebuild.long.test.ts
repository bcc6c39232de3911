import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { inspect } from 'node:util';
import { TestCluster, type TestNode } from '@flotilla/test-harness';
import * as present from '@flotilla/transaction';
import * as fc from 'fast-check';
import * as flotilla from 'flotilla';
import { expect, type TestContext, test } from 'vitest';
import { buildPreviousRelease } from '../../compat/src/index.ts';
import { collectionPrefix, indexCatalogKey } from '../src/from-checkout.ts';

type Tasks = Awaited<ReturnType<typeof mixedClients>>['newer'];

const byOwner = { on: ['owner', 'due'] };
/** Ten o'clock, whose characters sort behind those of noon. */
const [tenInTokyo, noon] = ['2026-05-01T19:00+09:00', '2026-05-01T12:00:00.000Z'];
const refusal = { code: 'invalidArgument', message: expect.stringContaining('upgrade the client') };

async function released<Library>(context: TestContext, file: string): Promise<Library> {
  const { root } =
    (await buildPreviousRelease()) ?? context.skip('the history of this checkout does not have release 0.9');
  return import(pathToFileURL(join(root, file)).href);
}

/** Clients of release 0.9 and of this checkout, for one collection in two regions. */
async function mixedClients(context: TestContext) {
  const former = await released<typeof present>(context, 'packages/transaction/dist/index.js');
  const cluster = await TestCluster.start(1, { sweepsExpiredKeys: true });
  context.onTestFinished(() => cluster[Symbol.asyncDispose]());
  const processOf = (library: typeof present, name: string) => {
    const runtime = cluster.world.createRuntime(name);
    const client = library.createTransactionClient(cluster.transactionClientOptions(name, { runtime }));
    return { client, runtime, tasks: client.collection('tasks', { values: 'structured' }) };
  };
  const [older, newer] = [processOf(former, 'older'), processOf(present, 'newer')];
  await cluster.orders.split(present.clusterKeyOf(Buffer.concat([collectionPrefix('tasks'), Buffer.from('m')])));
  const run = <Result>(work: () => Promise<Result>) => cluster.run(work());
  // The stores have looked for indexes to rebuild, and leave the next look to a collection of old versions.
  await run(() => newer.runtime.timers.sleep(3_000));
  const rebuild = async (meanwhile = async () => {}) => {
    await newer.client.collect(600_000);
    for (let round = 0; round < 40; round += 1) await Promise.all([meanwhile(), newer.runtime.timers.sleep(100)]);
  };
  return {
    clients: [older.client, newer.client] as const,
    cluster,
    newer: newer.tasks,
    older: older.tasks,
    rebuild,
    run,
  };
}

/** Gives a collection an index as release 0.8 has stored it, without rows. Later releases keep its rows in that format. */
async function createIndexOf08(
  client: ReturnType<typeof present.createTransactionClient>,
  collection: string,
  index: object,
) {
  const indexes = [{ id: '7', unique: false, isReady: true, keys: 'text', ...index }];
  // The first byte says that the value does not expire.
  const catalog = Buffer.from(
    `\0${JSON.stringify({ format: 2, generation: '7', indexes, dropped: [], failures: [] })}`,
  );
  await client.transaction(async (tx) =>
    (tx as unknown as { entries(): { write(key: Uint8Array, value: Uint8Array): void } })
      .entries()
      .write(indexCatalogKey(collection), catalog),
  );
}

test('an index of 0.9 is rebuilt while clients of both releases write and look up', async (context) => {
  const { newer, older, rebuild, run } = await mixedClients(context);
  await run(async () => {
    await older.createIndex('byOwner', byOwner);
    await older.createIndex('title', { on: 'title', unique: true, where: { isGone: null } });
    for (const [key, due] of Object.entries({ a: 1, b: null, x: 2, y: null }))
      await older.put(key, { owner: 'ada', due, title: key });
    expect(await newer.indexes()).toMatchObject([{ needsRebuild: true }, { needsRebuild: true }]);
    const { cursor } = await newer.by('byOwner').page({ equals: 'ada', limit: 3 });

    let writes = 0;
    await rebuild(async () => {
      writes += 1;
      await older.put(writes % 2 === 0 ? `c${writes}` : `z${writes}`, {
        owner: 'bob',
        due: writes,
        title: `t${writes}`,
      });
      expect(await newer.by('byOwner').count('ada')).toBe(4);
      expect([await older.by('byOwner').count('bob'), await newer.indexes().then(({ length }) => length)]).toEqual([
        writes,
        2,
      ]);
    });
    const rebuilt = { name: 'byOwner', on: byOwner.on, unique: false, state: 'ready' };
    expect(await newer.indexes()).toEqual([rebuilt, expect.not.objectContaining({ needsRebuild: true })]);
    expect((await newer.by('byOwner').page({ equals: 'ada', cursor })).entries).toMatchObject([{ key: 'x' }]);

    // The older client goes on, as far as it gives entries the right rows.
    expect(await older.createIndex('byOwner', byOwner)).toEqual(rebuilt);
    await older.put('y', { owner: 'ada', due: null, title: 'renamed' });
    await older.delete('b');
    await older.put('n', { owner: 'ada', due: noon, title: 'n' });
    await older.put('o', { owner: 'ada', due: 7n, title: '2026-05-01' });
    await expect(older.put('w', { owner: 'ada', due: tenInTokyo, title: 'w' })).rejects.toMatchObject(refusal);
    await expect(older.put('w', { owner: 'ada', due: 5, title: 'a' })).rejects.toMatchObject({ code: 'duplicate' });
    expect(await older.by('byOwner').clear({ equals: 'ada', lt: 2 })).toBe(1);
    await older.createIndex('due', { on: 'due' });
    expect(await newer.indexes()).toMatchObject([rebuilt, { name: 'title' }, { needsRebuild: true }]);

    // It would not find a time with an offset.
    await newer.put('w', { owner: 'ada', due: tenInTokyo, title: 'w' });
    await expect(older.delete('w')).rejects.toMatchObject(refusal);
    await expect(older.by('byOwner').count('ada')).rejects.toThrow("'byOwner (needs release 0.10)'");
    await expect(older.dropIndex('due')).rejects.toMatchObject(refusal);
    await older.put('v', { owner: 'ada', due: 6, title: 'v' });
    for (const name of ['byOwner', 'title', 'due']) expect(await newer.checkIndex(name)).toMatchObject({ faults: [] });
  });
});

test('a cursor leads on across the releases and the rebuild, or is refused if the rows have moved', async (context) => {
  const { newer, older, rebuild, run } = await mixedClients(context);
  const page = (tasks: Tasks, equals: string, cursor?: string) =>
    tasks.by('byOwner').page({ equals, limit: 2, cursor });
  const second = (owner: string) => ({ entries: [{ key: `${owner}3` }, { key: `${owner}4` }] });
  const outdated = { code: 'invalidArgument', message: expect.stringContaining('from before an upgrade') };
  await run(async () => {
    await older.createIndex('byOwner', byOwner);
    for (const due of [1, 2, 3, 4]) {
      await older.put(`ada${due}`, { owner: 'ada', due });
      await older.put(`bob${due}`, { owner: 'bob', due: `2026-05-0${due}T09:00+02:00` });
    }
    expect(await page(newer, 'ada', (await page(older, 'ada')).cursor)).toMatchObject(second('ada'));
    expect(await page(older, 'ada', (await page(newer, 'ada')).cursor)).toMatchObject(second('ada'));

    const [ofOlder, ofNewer] = [(await page(older, 'bob')).cursor, (await page(newer, 'bob')).cursor];
    await expect(page(newer, 'bob', ofOlder)).rejects.toMatchObject(outdated);
    await expect(page(older, 'bob', ofNewer)).rejects.toMatchObject({ code: 'invalidArgument' });
    expect(await page(newer, 'bob', ofNewer)).toMatchObject(second('bob'));
    expect(await newer.indexes()).toMatchObject([{ needsRebuild: true }]);

    await rebuild();
    expect(await newer.indexes()).toEqual([expect.not.objectContaining({ needsRebuild: true })]);
    await expect(page(newer, 'bob', ofOlder)).rejects.toMatchObject(outdated);
    expect(await page(newer, 'bob', ofNewer)).toMatchObject(second('bob'));
  });
});

test.for(['0.8', '0.9'])(
  'the rows of %s give what a new index gives, and a lookup that they can answer reads no other entries',
  async (release, context) => {
    const { clients, run } = await mixedClients(context);
    const inUtc = [1e12, 5e12, 'a', 'b', true, noon, '2026-05-01', '2026-05-01-0042', Date.parse(noon)];
    const displaced = [tenInTokyo, '2026-05-02T01:00+14:00', '2026-05-01 12:00:00+00'];
    const bound = fc.constantFrom<unknown>(...inUtc, ...displaced);
    const ranges = fc
      .tuple(fc.constantFrom<unknown>(1, 2, 'ada', 'bob'), bound, bound)
      .chain(([owner, one, other]) =>
        fc.constantFrom<object>(
          { prefix: '2026-05-02' },
          { equals: owner },
          { equals: [owner, one] },
          { equals: [owner, null] },
          { equals: owner, gte: one },
          { equals: owner, lt: one },
          { start: [owner, one], end: [owner, other] },
          { after: [owner, one], end: [owner, other], reverse: true },
        ),
      );
    const sampled = await fc.sample(ranges, { numRuns: 100, seed: 1 });
    await run(async () => {
      for (const values of ['json', 'structured'] as const) {
        const [older, newer] = clients.map((client) => client.collection(values, { values })) as [Tasks, Tasks];
        if (release === '0.8') await createIndexOf08(clients[1], values, { name: 'former', ...byOwner });
        else await older.createIndex('former', byOwner);
        await newer.createIndex('current', byOwner);
        const entries = ['ada', 'bob', 1, 2, displaced[1]].flatMap((owner) =>
          [...inUtc, ...(owner === 'ada' ? [] : displaced), null].map((due): object => ({ owner, due })),
        );
        if (values === 'structured')
          entries.push({ owner: 2n, due: 1e12 }, { owner: 1, due: 10n ** 12n }, { owner: 1, due: new Date(noon) });
        await newer.batch(entries.map((value, at) => ({ type: 'put', key: `k${at}`, value })));
        const keys = (name: string, range: object) => Array.fromAsync(newer.by(name).keys(range));
        for (const range of sampled)
          expect(await keys('former', range), inspect(range)).toEqual(await keys('current', range));
        expect(await newer.indexes()).toContainEqual(expect.objectContaining({ name: 'former', needsRebuild: true }));

        // A read of the whole collection would conflict with the write.
        const tx = await clients[1].begin({ isolation: 'serializable' });
        const limit = values === 'json' || release === '0.9' ? { gte: tenInTokyo, lte: noon } : { gte: 'a' };
        expect(
          await tx
            .in(newer)
            .by('former')
            .count({ equals: 'ada', ...limit }),
        ).toBe(2);
        await newer.put('other', { owner: 'eve', due: 1 });
        tx.in(newer).put('own', {});
        await tx.commit();
      }
    });
  },
);

test('an index of 0.9 finds the entries without a later field, and those with an empty array, before and after its rebuild', async (context) => {
  const { newer, older, rebuild, run } = await mixedClients(context);
  const found = async () => [
    await newer.by('title').count('ada'),
    await Array.fromAsync(newer.by('tag').keys(['ada', null])),
  ];
  await run(async () => {
    await older.createIndex('title', { on: ['owner', 'title'], unique: true });
    await older.createIndex('tag', { on: ['owner', { path: 'tags', each: true }] });
    await older.put('a', { owner: 'ada', title: 'a', tags: ['x'] });
    await older.put('b', { owner: 'ada', tags: [] });
    await older.put('z', { owner: 'ada' });
    expect(await found()).toEqual([3, ['b', 'z']]);
    await rebuild();
    expect((await newer.indexes()).some((index) => index.needsRebuild)).toBe(false);
    expect(await found()).toEqual([3, ['b', 'z']]);
    await expect(older.put('c', { owner: 'ada' })).rejects.toMatchObject(refusal);
    await expect(older.put('c', { owner: 'ada', title: 'c', tags: [] })).rejects.toMatchObject(refusal);
    await expect(older.by('tag').count('ada')).rejects.toThrow('needs release 0.10');
  });
});

test('a node that starts begins a rebuild, and goes on with it after crashes', async (context) => {
  const { cluster, newer, older, run } = await mixedClients(context);
  const keys = Array.from({ length: 300 }, (_, at) => `${at % 2 === 0 ? 'a' : 'z'}${at}`);
  await run(async () => {
    await older.batch(keys.map((key, at) => ({ type: 'put', key, value: { owner: at % 3, due: at % 5 || null } })));
    for (const name of ['first', 'second']) await older.createIndex(name, byOwner);
  });
  const [node] = cluster.nodes as [TestNode];
  let crashes = 0;
  for (; (await run(() => newer.indexes())).some((index) => 'needsRebuild' in index); crashes += 1) {
    expect(crashes).toBeLessThan(100);
    cluster.crash(node);
    await run(() => cluster.restart(node));
    await run(() => newer.put('a0', { owner: 0, due: crashes }));
    // Each run lasts a little longer, so that the crashes meet different steps.
    const untilMs = cluster.world.nowMs + 900 + 40 * crashes;
    await cluster.until('the next crash is due', () => cluster.world.nowMs >= untilMs);
    expect(await run(() => newer.by('second').count(0))).toBe(100);
  }
  expect(crashes).toBeGreaterThan(1);
  for (const name of ['first', 'second'])
    expect(await run(() => newer.checkIndex(name))).toMatchObject({ indexed: 300, faults: [] });
});

test('a unique index that holds two spellings of a time keeps both entries, and is rebuilt once one has changed', async (context) => {
  const { newer, older, rebuild, run } = await mixedClients(context);
  await run(async () => {
    await older.createIndex('id', { on: 'id', unique: true });
    await older.put('a', { id: noon });
    await older.put('z', { id: '2026-05-01T14:00+02:00' });
    await rebuild();
    const warnings = [expect.stringContaining("the keys 'a' and 'z' have fields that are now equal")];
    expect(await newer.indexes()).toMatchObject([{ state: 'ready', needsRebuild: true, warnings }]);
    expect(await Array.fromAsync(newer.by('id').keys({ gte: noon }))).toEqual(['a', 'z']);
    await newer.put('z', { id: tenInTokyo });
    await rebuild();
    expect(await newer.indexes()).toEqual([{ name: 'id', on: ['id'], unique: true, state: 'ready' }]);
    expect(await newer.by('id').getEntry('2026-05-01T10:00Z')).toMatchObject({ key: 'z' });
  });
});

test('short runs rebuild the indexes of a directory of 0.9', async (context) => {
  const former = await released<typeof flotilla>(context, 'packages/flotilla/dist/main/index.js');
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-rebuild-'));
  context.onTestFinished(() => rm(directory, { recursive: true, force: true }));
  {
    await using db = await former.open(directory);
    const tasks = db.collection('tasks');
    await db.transaction(async (tx) => {
      for (let at = 0; at < 3_000; at += 1)
        tx.in(tasks).put(`k${at}`, { owner: at % 3, due: at % 2 === 0 ? at : null });
    });
    await tasks.createIndex('byOwner', byOwner);
  }
  for (let runs = 0, needsRebuild = true; needsRebuild; runs += 1) {
    expect(runs).toBeLessThan(50);
    await using db = await flotilla.open(directory);
    const tasks = db.collection('tasks');
    needsRebuild = (await tasks.indexes())[0]?.needsRebuild === true;
    if (runs === 0) {
      expect(needsRebuild).toBe(true);
      expect(await tasks.by('byOwner').clear(0)).toBe(1_000);
    }
    expect(await tasks.by('byOwner').count(1)).toBe(1_000);
  }
});

test('the rows of 0.9 in a backup serve lookups after a restore, and are rebuilt', async (context) => {
  const former = await released<typeof flotilla>(context, 'packages/flotilla/dist/main/index.js');
  const root = await mkdtemp(join(tmpdir(), 'flotilla-rebuild-'));
  context.onTestFinished(() => rm(root, { recursive: true, force: true }));
  const [backup, restored] = [join(root, 'all.backup'), join(root, 'restored')];
  {
    await using db = await former.open(join(root, 'data'));
    const tasks = db.collection('tasks', { values: 'structured' });
    await tasks.createIndex('byOwner', byOwner);
    for (const [key, due] of Object.entries({ a: noon, b: null, c: tenInTokyo }))
      await tasks.put(key, { owner: 'ada', due });
    await db.backup(backup);
  }
  await flotilla.restore(backup, restored);
  await using db = await flotilla.open(restored);
  const tasks = db.collection('tasks', { values: 'structured' });
  const keys = () => Array.fromAsync(tasks.by('byOwner').keys('ada'));
  expect(await keys()).toEqual(['b', 'c', 'a']);
  const rebuilt = [{ name: 'byOwner', on: byOwner.on, unique: false, state: 'ready' }];
  await expect.poll(() => tasks.indexes(), { timeout: 30_000 }).toEqual(rebuilt);
  expect(await keys()).toEqual(['b', 'c', 'a']);
  expect(await tasks.checkIndex('byOwner')).toMatchObject({ indexed: 3, faults: [] });
});

test('an index of 0.8 gets the present rows in one rebuild', async (context) => {
  const { clients, newer, rebuild, run } = await mixedClients(context);
  const keys = () => Array.fromAsync(newer.by('byOwner').keys('ada'));
  await run(async () => {
    await createIndexOf08(clients[1], 'tasks', { name: 'byOwner', ...byOwner });
    for (const [key, due] of Object.entries({ a: 7, b: null, c: 5n, x: noon, y: tenInTokyo }))
      await newer.put(key, { owner: 'ada', due });
    expect([await keys(), await newer.indexes()]).toMatchObject([[...'byxca'], [{ needsRebuild: true }]]);
    await rebuild();
    expect([await keys(), await newer.indexes()]).toEqual([
      [...'byxca'],
      [{ name: 'byOwner', ...byOwner, unique: false, state: 'ready' }],
    ]);
    expect(await newer.checkIndex('byOwner')).toMatchObject({ indexed: 5, faults: [] });
  });
});

test('the entries that 0.8 has left out of a unique index are read, survive a rebuild, and can be mended', async (context) => {
  const { clients, newer, rebuild, run } = await mixedClients(context);
  const texts = clients[1].collection('tasks', { values: 'text' });
  await run(async () => {
    await newer.put('a', { title: { en: 'x' } });
    await texts.put('b', 'no JSON');
    await createIndexOf08(clients[1], 'tasks', { name: 'title', on: ['title'], unique: true });
    await rebuild();
    expect(await newer.indexes()).toEqual([{ name: 'title', on: ['title'], unique: true, state: 'ready' }]);
    await expect(newer.put('c', { title: { en: 'x' } })).rejects.toThrow('is unique');
    expect([await newer.get('a'), await texts.get('b')]).toEqual([{ title: { en: 'x' } }, 'no JSON']);
    expect((await newer.checkIndex('title')).warnings).toEqual([
      expect.stringContaining('is unique'),
      expect.stringContaining('neither JSON nor structured'),
    ]);
    await newer.patch('a', { set: { title: 'x' } });
    await texts.delete('b');
    expect(await newer.checkIndex('title')).toEqual({ entries: 1, indexed: 1, missing: 0, stray: 0, faults: [] });
  });
});
