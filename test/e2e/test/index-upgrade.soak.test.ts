import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { TestCluster } from '@flotilla/test-harness';
import * as present from '@flotilla/transaction';
import { expect, type TestContext, test } from 'vitest';
import { buildRelease } from '../../compat/src/index.ts';
import { collectionPrefix } from '../src/from-checkout.ts';

const byTag = { on: { path: 'tags', each: true } } as const;
const refusal = {
  code: 'invalidArgument',
  message: expect.stringContaining(
    'collection "issues" has the index "byTag", which this version of the client cannot keep',
  ),
};

/** Clients of release 0.4 and of this checkout, for one collection in two regions. It has a plain index that the older client has built. */
async function mixedClients(context: TestContext) {
  const { root } =
    (await buildRelease('0.4')) ?? context.skip('the history of this checkout does not have release 0.4');
  const released: typeof present = await import(pathToFileURL(join(root, 'packages/transaction/dist/index.js')).href);
  const cluster = await TestCluster.start(1);
  context.onTestFinished(() => cluster[Symbol.asyncDispose]());
  const processOf = (library: typeof present, name: string) => {
    const runtime = cluster.world.createRuntime(name);
    const client = library.createTransactionClient(cluster.transactionClientOptions(name, { runtime }));
    return { client, runtime, issues: client.collection('issues') };
  };
  const older = processOf(released, 'older');
  await cluster.orders.split(present.clusterKeyOf(Buffer.concat([collectionPrefix('issues'), Buffer.from('m')])));
  await cluster.run(older.issues.createIndex('title', { on: 'title', unique: true }));
  await cluster.run(older.issues.put('a', { title: 'one', tags: ['bug', 'ui'] }));
  return { cluster, older, newer: processOf(present, 'newer') };
}

test('a client of 0.4 reads beside an index of a new kind, and is refused by its name until that is dropped', async (context) => {
  const { cluster, newer, older } = await mixedClients(context);
  const { issues } = older;
  await cluster.run(newer.issues.createIndex('byTag', byTag));
  const calls: (() => Promise<unknown>)[] = [
    () => issues.put('a', { title: 'one', tags: [] }),
    () => issues.put('z', { title: 'two', tags: ['bug'] }),
    () => issues.delete('a'),
    () => issues.clear(),
    () => older.client.transaction(async (tx) => ['b', 'y'].map((key) => tx.in(issues).put(key, { tags: ['db'] }))),
    () => issues.createIndex('byTag', { on: 'tags' }),
    () => issues.dropIndex('title'),
    () => issues.dropIndex('byTag (needs release 0.5)'),
  ];
  for (const call of calls) await expect(cluster.run(call()), String(call)).rejects.toMatchObject(refusal);
  await expect(cluster.run(issues.by('byTag').count('bug'))).rejects.toThrow("'byTag (needs release 0.5)'");
  expect(await cluster.run(issues.createIndex('title', { on: 'title', unique: true }))).toMatchObject({
    state: 'ready',
  });
  expect(await cluster.run(issues.by('title').getEntry('one'))).toMatchObject({ key: 'a' });
  for (const name of ['byTag', 'title'])
    expect(await cluster.run(newer.issues.checkIndex(name))).toMatchObject({ entries: 1, indexed: 1, faults: [] });

  await cluster.run(newer.issues.dropIndex('byTag'));
  await cluster.run(issues.put('z', { title: 'two' }));
  expect(await cluster.run(newer.issues.by('title').count())).toBe(2);
});

test('a client of 0.4 takes no step of a schema change beside an index of a new kind', async (context) => {
  const { cluster, newer, older } = await mixedClients(context);
  const begin = (name: string, options: present.IndexOptions) => {
    const giveUp = new AbortController();
    const building = newer.issues.createIndex(name, {
      ...options,
      signal: giveUp.signal,
      onProgress: () => giveUp.abort(),
    });
    return expect(cluster.run(building)).rejects.toMatchObject({ code: 'cancelled' });
  };
  await begin('byTag', byTag);
  await begin('plain', { on: 'title' });
  // The older client waits for the plain index, and tries to take the abandoned work over.
  await expect(cluster.run(older.issues.createIndex('plain', { on: 'title' }))).rejects.toMatchObject(refusal);
  await cluster.run(newer.issues.createIndex('plain', { on: 'title' }));
  for (const name of ['byTag', 'plain'])
    expect(await cluster.run(newer.issues.checkIndex(name))).toMatchObject({ indexed: 1, faults: [] });
});
