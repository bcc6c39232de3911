// Stuck calls on real connections, where the store's limits on a stream of commands lie on a call's way too. The stuck calls have far more
// time than the others, so those fail if they wait behind them.
import { ProcessCluster } from '@flotilla/test-harness';
import { connect } from 'flotilla';
import { expect, onTestFinished, test } from 'vitest';
import { programs } from '../src/programs.ts';

const patient = { timeoutMs: 300_000 };

async function start(nodes: number) {
  const cluster = await ProcessCluster.start({ programs, nodes, scheduler: 'inside' });
  onTestFinished(() => cluster.close());
  const db = await connect(cluster.plans.map(({ listen }) => listen));
  onTestFinished(() => db.close());
  const rows = db.collection<number>('rows');
  await rows.put('free', 1);
  return { cluster, db, rows };
}

const times = <Item>(count: number, make: (n: number) => Item) => Array.from({ length: count }, (_, n) => make(n));

test('the holder of a lock goes on beside 10,000 calls that wait for the lock', async () => {
  const { db, rows } = await start(1);
  let increments: Promise<number>[] = [];
  await db.transaction(async (tx) => {
    await tx.in(rows).getForUpdate('locked');
    increments = tx.outside(() => times(10_000, () => rows.increment('locked', 1, patient)));
    await tx.outside(() => rows.put('free', 2));
    expect(await tx.outside(() => rows.get('free'))).toBe(2);
    tx.in(rows).put('locked', 5);
  }, patient);
  await Promise.all(increments);
  expect(await rows.get('locked')).toBe(10_005);
});

test('nearby reads go on beside 10,000 calls to a leader that has lost its majority', async () => {
  const { cluster, db, rows } = await start(3);
  await cluster.awaitReplicas();
  const read = () => rows.get('free', { maxStaleMs: 300_000 });
  expect(await read()).toBe(1);
  const leader = await cluster.findLeader();
  const followers = [0, 1, 2].filter((node) => node !== leader);
  for (const node of followers) cluster.pause(node);
  // These end when the client is closed.
  void Promise.allSettled([
    ...times(3_000, (n) => rows.put(`k${n}`, n, patient)),
    ...times(5_000, () => rows.get('free', patient)),
    ...times(2_000, (n) => db.put(`k${n}`, 'raw', patient)),
  ]);
  try {
    for (let reads = 0; reads < 20; reads += 1) expect(await read()).toBe(1);
  } finally {
    for (const node of followers) cluster.resume(node);
  }
});
