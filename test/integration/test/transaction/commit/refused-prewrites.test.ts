import type { StoreChannels } from '@flotilla/client';
import { busyReason, errorpb, kvrpcpb } from '@flotilla/protocol';
import { TestCluster } from '@flotilla/test-harness';
import { clusterKeyOf } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { intercepting, lostAnswer } from '../faulty-channels.ts';

const regionError = errorpb.Error.create({
  serverIsBusy: errorpb.ServerIsBusy.create({ reason: busyReason.overloaded, retryAfterMs: 50 }),
});
const refusal = { type: 'answered', response: kvrpcpb.PrewriteResponse.create({ regionError }) } as const;

test.each([
  { what: 'nothing where all prewrites were refused', refused: 'az', lost: '', undone: [] },
  { what: 'only the keys that it has locked', refused: 'a', lost: '', undone: ['z'] },
  { what: 'all keys after a lost answer', refused: 'az', lost: 'z', undone: ['a', 'z'] },
])('a transaction that is refused for overload rolls back $what', async ({ lost, refused, undone }) => {
  await using cluster = await TestCluster.start(1);
  await cluster.orders.split(clusterKeyOf(Buffer.from('m')));
  const rolledBack = new Set<string>();
  const toLose = new Set(lost);
  const refusing = intercepting('KvPrewrite', async (send, _count, request) => {
    const key = String((request as kvrpcpb.PrewriteRequest).mutations[0]?.key);
    if (toLose.delete(key)) return send().then(() => lostAnswer);
    return refused.includes(key) ? refusal : send();
  });
  const noting = intercepting('KvBatchRollback', (send, _count, request) => {
    for (const key of (request as kvrpcpb.BatchRollbackRequest).keys) rolledBack.add(String(key));
    return send();
  });
  const through = (inner: StoreChannels) => noting(refusing(inner));
  const client = cluster.createTransactionClient('refused', { through, routing: { maxWaitMs: 200 } });
  const writing = client.transaction(async (tx) => {
    for (const key of 'az') tx.put(key, (await tx.get(key)) ?? 'written');
  });
  await expect(cluster.run(writing)).rejects.toMatchObject({ code: 'unavailable', reason: 'overloaded' });
  await cluster.sleep(100);
  expect([...rolledBack].sort()).toEqual(undone);
  const reading = client.transaction((tx) => Promise.all([tx.get('a'), tx.get('z')]), { timeoutMs: 100 });
  expect(await cluster.run(reading)).toEqual([undefined, undefined]);
});

test('a write whose answer was lost does not say that nothing was applied when its repetition is refused', async () => {
  await using cluster = await TestCluster.start(1);
  let sent = 0;
  const through = intercepting('KvWriteEntry', async (send) => {
    sent += 1;
    return sent === 1
      ? send().then(() => lostAnswer)
      : { ...refusal, response: kvrpcpb.WriteEntryResponse.create({ regionError }) };
  });
  const notes = cluster
    .createTransactionClient('refused', { through, routing: { maxWaitMs: 200 } })
    .collection('notes');
  const error = await cluster.run(notes.put('a', 1).catch((failure: unknown) => failure));
  expect(error).toMatchObject({
    code: 'outcomeUnknown',
    message: expect.stringMatching(/its repetition was refused, because the database is overloaded\)$/),
  });
  expect(await cluster.run(notes.get('a'))).toBe(1);
});
