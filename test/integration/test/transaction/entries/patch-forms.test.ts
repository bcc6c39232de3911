// Patches between the clients and leaders of this release and those of 0.9, in which a patch with `increment` creates an entry.
import { TestCluster } from '@flotilla/test-harness';
import type { Patch } from '@flotilla/transaction';
import { describe, expect, test, vi } from 'vitest';
import { intercepting } from '../faulty-channels.ts';

type Client = ReturnType<TestCluster['createTransactionClient']>;
type Carrier = { readonly value?: Uint8Array; readonly mutations?: readonly Carrier[] };

type Call = 'KvWriteEntry' | 'KvPrewrite';
type Refusing = { readonly refusedPatch?: { reason: string }; readonly errors?: readonly Refusing[] };

/** A client of 0.9 leaves `initial` out. */
const ofEarlierClient = (call: Call) =>
  intercepting(call, (send, _count, request) => {
    const field = ',"initial":null';
    for (const carrier of (request as Carrier).mutations ?? [request as Carrier]) {
      const text = Buffer.from(carrier.value ?? []).toString('latin1');
      Object.assign(carrier, { value: Buffer.from(text.replace(field, ' '.repeat(field.length)), 'latin1') });
    }
    return send();
  });

/** A leader of 0.9 applies the patch of an absent entry to the `null` in `initial`. */
const toEarlierLeader = (call: Call, reason: string, onRefusal: () => void) =>
  intercepting(call, async (send) => {
    const outcome = await send();
    const { response = {} } = outcome as { response?: Refusing };
    for (const { refusedPatch } of response.errors ?? [response]) {
      if (refusedPatch === undefined) continue;
      refusedPatch.reason = reason;
      onRefusal();
    }
    return outcome;
  });

describe.each([
  ['KvWriteEntry', (db: Client, patch: Patch): Promise<unknown> => db.collection('posts').patch('a', patch)],
  [
    'KvPrewrite',
    (db: Client, patch: Patch) => db.transaction(async (tx) => tx.in(db.collection('posts')).patch('a', patch)),
  ],
] as const)('by %s', (call, patch) => {
  test.each([
    [{ n: 1 }, "the key's value has no fields"],
    [1, "the key's value is not a number"],
  ])('a client finds out that the entry is absent where a leader of 0.9 refuses %o', async (increment, reason) => {
    await using cluster = await TestCluster.start(1);
    const onRefusal = vi.fn();
    const db = cluster.createTransactionClient('client', { through: toEarlierLeader(call, reason, onRefusal) });
    await expect(cluster.run(patch(db, { increment }))).rejects.toMatchObject({ code: 'notFound' });
    expect(onRefusal).toHaveBeenCalledOnce();
    await cluster.run(db.collection('posts').put('a', 'text'));
    await expect(cluster.run(patch(db, { increment }))).rejects.toThrow(reason);
  });

  test.each([{ n: 1 }, 1])('a client of 0.9 still creates an entry by adding %o', async (increment) => {
    await using cluster = await TestCluster.start(1);
    const db = cluster.createTransactionClient('client', { through: ofEarlierClient(call) });
    await expect(cluster.run(patch(db, { set: { n: 1 } }))).rejects.toMatchObject({ code: 'notFound' });
    await cluster.run(patch(db, { increment }));
    expect(await cluster.run(db.collection('posts').get('a'))).toEqual(increment);
  });
});
