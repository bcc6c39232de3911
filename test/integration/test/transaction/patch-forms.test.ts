// Patches between the clients and leaders of this release and those of 0.8, which calls the `amounts` of a patch `sums`.
import { TestCluster } from '@flotilla/test-harness';
import type { Patch } from '@flotilla/transaction';
import { describe, expect, test } from 'vitest';
import { intercepting } from './faulty-channels.ts';

type Client = ReturnType<TestCluster['createTransactionClient']>;
type Carrier = { readonly value?: Uint8Array; readonly mutations?: readonly Carrier[] };

/** Gives `amounts` another name of the same length in each request. */
const renaming = (call: 'KvWriteEntry' | 'KvPrewrite', name: string) =>
  intercepting(call, (send, _count, request) => {
    for (const carrier of (request as Carrier).mutations ?? [request as Carrier]) {
      const text = Buffer.from(carrier.value ?? []).toString('latin1');
      Object.assign(carrier, { value: Buffer.from(text.replace('"amounts"', `"${name}"`.padEnd(9)), 'latin1') });
    }
    return send();
  });

describe.each([
  ['KvWriteEntry', (db: Client, patch: Patch): Promise<unknown> => db.collection('posts').patch('a', patch)],
  [
    'KvPrewrite',
    (db: Client, patch: Patch) => db.transaction(async (tx) => tx.in(db.collection('posts')).patch('a', patch)),
  ],
] as const)('by %s', (call, patch) => {
  test('a client applies the patch itself where the leader does not know its form', async () => {
    await using cluster = await TestCluster.start(1);
    const db = cluster.createTransactionClient('client', { through: renaming(call, 'unknown') });
    const texts = db.collection('posts', { values: 'text' });
    await expect(cluster.run(patch(db, { set: { n: 1 } }))).rejects.toMatchObject({ code: 'notFound' });
    await cluster.run(texts.put('a', '{"id":9007199254740993}'));
    await cluster.run(patch(db, { set: { n: 1 } }));
    expect(await cluster.run(texts.get('a'))).toBe('{"id":9007199254740993,"n":1}');
  });

  test('the patch of a client of 0.8 still creates an entry', async () => {
    await using cluster = await TestCluster.start(1);
    const db = cluster.createTransactionClient('client', { through: renaming(call, 'sums') });
    await cluster.run(patch(db, { set: { n: 1 } }));
    expect(await cluster.run(db.collection('posts').get('a'))).toEqual({ n: 1 });
  });
});
