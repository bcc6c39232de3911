import { TestCluster } from '@flotilla/test-harness';
import { expect, test } from 'vitest';
import { clientOf } from '../text-client.ts';

async function keysOf(entries: AsyncIterable<{ readonly key: string }>): Promise<string[]> {
  const keys: string[] = [];
  for await (const { key } of entries) keys.push(key);
  return keys;
}

test('a snapshot at a time has what was deleted, overwritten or has expired since, also by an index', async () => {
  await using cluster = await TestCluster.start(1);
  const db = clientOf(cluster, 'client');
  const orders = db.collection<{ team: string }>('orders');
  await cluster.run(orders.createIndex('team', { on: 'team' }));
  await cluster.run(orders.put('early', { team: 'red' }, { ttlMs: 500 }));
  await cluster.run(orders.put('brief', { team: 'red' }, { ttlMs: 5_000 }));
  for (const key of ['deleted', 'moved']) await cluster.run(orders.put(key, { team: 'red' }));
  await cluster.sleep(1_000);
  const at = new Date(cluster.clock.clock.wallMs());
  await cluster.sleep(10);
  await cluster.run(orders.delete('deleted'));
  for (const key of ['late', 'moved']) await cluster.run(orders.put(key, { team: 'blue' }));
  await cluster.sleep(20_000);
  for (const time of [at, at.getTime(), at.toISOString(), '20.5s']) {
    const past = (await cluster.run(db.snapshot({ at: time }))).in(orders);
    expect(await cluster.run(keysOf(past.scan()))).toEqual(['brief', 'deleted', 'moved']);
    expect(await cluster.run(keysOf(past.by('team').scan('red')))).toEqual(['brief', 'deleted', 'moved']);
    expect(await cluster.run(past.getMany(['brief', 'early', 'late']))).toEqual([
      { team: 'red' },
      undefined,
      undefined,
    ]);
  }
  const ago = (await cluster.run(db.snapshot({ agoMs: 20_500 }))).in(orders);
  expect(await cluster.run(keysOf(ago.scan())), 'agoMs leaves out what has expired').toEqual(['deleted', 'moved']);
  expect(await cluster.run(ago.get('brief'))).toBeUndefined();
  expect(await cluster.run(keysOf(orders.scan()))).toEqual(['late', 'moved']);
});

test('a time that is collected, in the future, or none is refused', async () => {
  await using cluster = await TestCluster.start(1);
  const db = clientOf(cluster, 'client');
  await cluster.sleep(30_000);
  await cluster.run(db.collect(10_000));
  const refusal = (at: unknown, agoMs?: number) =>
    cluster.run(db.snapshot({ at: at as Date, agoMs })).then(
      () => 'none',
      ({ code, message }) => `${code}: ${message}`,
    );
  expect(await refusal('5s')).toBe('none');
  expect(await refusal('0s')).toBe('none');
  expect(await refusal('20s')).toMatch(/^snapshotExpired: .* the earliest time that can be read is 20\d\d-/);
  expect(await refusal(cluster.clock.clock.wallMs() + 500)).toMatch(/^invalidArgument: .* lies in the future/);
  expect(await refusal('2026-01-01T00:00:25')).toMatch(/^invalidArgument: at: The time has no zone/);
  for (const none of [new Date(Number.NaN), 1_767_225_625, null, {}]) {
    expect(await refusal(none)).toMatch(/^invalidArgument: at: must be/);
  }
  expect(await refusal('5s', 5)).toMatch(/cannot be combined/);
});
