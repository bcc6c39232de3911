import { deleteCommand, errorOf, headerOf, putCommand, TestCluster, type TestNode } from '@flotilla/test-harness';
import { expect, test } from 'vitest';
import { connectProcess, startCoordinationCluster } from '../coordination/coordination-cluster.ts';
import { clientOf } from '../transaction/text-client.ts';

const config = { minFreeDiskBytes: 1_000_000, diskCheckIntervalMs: 100 };
/** Below the reserve, with some of it to spare for catching up, and without. */
const [atReserve, deepInReserve] = [900_000, 200_000];

async function fill(cluster: TestCluster, nodes: readonly TestNode[], freeBytes: number): Promise<void> {
  for (const node of nodes) node.freeDiskBytes = freeBytes;
  await cluster.sleep(500);
}

async function remove(cluster: TestCluster, leader: TestNode, key: string) {
  return errorOf(await cluster.execute(leader, deleteCommand(headerOf(cluster.regionOn(leader)), key)));
}

test.each([1, 3])('%i full nodes take every delete, and say what to do about a put', async (count) => {
  await using cluster = await TestCluster.start(count, { config });
  await cluster.put('k', 'v');
  const leader = await cluster.awaitLeader();
  await fill(cluster, cluster.nodes, deepInReserve);
  // The leader may offer its leadership once, before it hears that the others are full too.
  await cluster.sleep(1_000);
  // For longer than a leader waits before it offers its leadership, which would hold writes up.
  for (let round = 0; round < 20; round += 1) {
    expect(await remove(cluster, leader, 'k')).toBeUndefined();
    await cluster.sleep(130);
  }
  expect(cluster.nodes.map((node) => cluster.valueOn(node, 'k'))).toEqual(new Array(count).fill(undefined));
  const put = cluster.createClient('writer', { maxAttempts: 5 }).raw.put(Buffer.from('k'), Buffer.from('w'));
  await expect(cluster.run(put, 600_000)).rejects.toThrow(/disk full; delete keys/);
});

test('a put that was proposed as the followers became full does not block the deletes behind it', async () => {
  await using cluster = await TestCluster.start(3, { config });
  await cluster.put('k', 'v');
  const leader = await cluster.awaitLeader();
  cluster.network.partition([[leader.storeId]]);
  const late = leader.store!.execute(putCommand(headerOf(cluster.regionOn(leader)), 'late', 'v'));
  for (const node of cluster.nodes) if (node !== leader) node.freeDiskBytes = deepInReserve;
  await cluster.sleep(150);
  cluster.network.heal();
  expect(await remove(cluster, leader, 'k')).toBeUndefined();
  expect(errorOf(await cluster.run(late))).toBeUndefined();
});

test.each([
  { way: 'the log', valueBytes: 10, snapshots: 0, freeBytes: atReserve },
  { way: 'a snapshot that is smaller than the log', valueBytes: 50_000, snapshots: 1, freeBytes: 510_000 },
])(
  'a full follower that has missed puts hears of deletes through $way',
  async ({ freeBytes, snapshots, valueBytes }) => {
    const sizes = {
      regionSplitBytes: 2_000_000,
      regionMaxBytes: 3_000_000,
      logGcThreshold: snapshots === 0 ? 1_000 : 10,
    };
    await using cluster = await TestCluster.start(3, { config: { ...config, ...sizes } });
    await cluster.put('old', 'v');
    const leader = await cluster.awaitLeader();
    const follower = cluster.nodes.find((node) => node !== leader)!;
    await fill(cluster, [follower], snapshots === 0 ? freeBytes : deepInReserve);
    const keys = Array.from({ length: 20 }, (_, number) => `k${number}`);
    for (const key of keys) await cluster.put(key, 'v'.repeat(valueBytes));
    await cluster.sleep(500);
    expect([cluster.valueOn(follower, 'old'), cluster.valueOn(follower, 'k0')]).toEqual(['v', undefined]);
    const before = follower.store!.metrics().snapshotsApplied;
    for (const key of ['old', ...keys]) expect(await remove(cluster, leader, key)).toBeUndefined();
    await cluster.sleep(500);
    await fill(cluster, [follower], freeBytes);
    await cluster.until('the follower has deleted the key', () => cluster.valueOn(follower, 'old') === undefined);
    await cluster.sleep(500);
    expect(follower.store!.metrics().snapshotsApplied - before).toBe(snapshots);
  },
);

test.each([{}, { onePhaseCommit: false, maxAsyncCommitKeys: 0 }])(
  'full nodes commit transactions that only delete, and collect their versions: %j',
  async (settings) => {
    await using cluster = await TestCluster.start(3, { config });
    const db = clientOf(cluster, 'client', { config: settings });
    await cluster.run(db.transaction(async (tx) => tx.put('key', 'v'.repeat(10_000))));
    await fill(cluster, cluster.nodes, deepInReserve);
    const put = db.transaction(async (tx) => tx.put('other', 'v'));
    await expect(cluster.run(put, 600_000)).rejects.toThrow(/disk full/);
    await cluster.run(db.transaction(async (tx) => tx.delete('key')));
    await cluster.sleep(1_000);
    await cluster.run(db.collect(0));
    await cluster.sleep(500);
    for (const node of cluster.nodes) {
      expect([...node.kvDisk.pairs.values()].filter(({ length }) => length >= 10_000)).toEqual([]);
    }
  },
);

test('deletes that copy values to the history leave the end of the reserve to garbage collection', async () => {
  await using cluster = await TestCluster.start(1, { config });
  const db = clientOf(cluster, 'client');
  const items = db.collection('items');
  for (const key of ['a', 'b']) await cluster.run(items.put(key, 'v'.repeat(900)));
  await cluster.run(items.put('short', 'v'));
  await fill(cluster, cluster.nodes, atReserve);
  await cluster.run(items.delete('a'));
  await fill(cluster, cluster.nodes, deepInReserve);
  await expect(cluster.run(items.delete('b'), 600_000)).rejects.toThrow(/disk full/);
  await expect(
    cluster.run(
      db.transaction(async (tx) => tx.in(items).delete('b')),
      600_000,
    ),
  ).rejects.toThrow(/disk full/);
  await cluster.run(items.delete('short'));
  await cluster.run(db.collect(0));
  await cluster.sleep(500);
  expect([...cluster.nodes[0]!.kvDisk.pairs.values()].filter(({ length }) => length >= 900)).toHaveLength(1);
});

test('full nodes delete keys of coordination and drop their history', async () => {
  await using cluster = await startCoordinationCluster(3, { config });
  const { backend } = connectProcess(cluster, 'operator');
  const [key, value] = [Buffer.from('key'), Buffer.alloc(10_000)];
  await cluster.run(backend.put({ key, value }));
  await fill(cluster, cluster.nodes, deepInReserve);
  await expect(cluster.run(backend.put({ key, value }), 600_000)).rejects.toMatchObject({ code: 'noSpace' });
  const { revision } = await cluster.run(backend.delete({ key }));
  await cluster.run(backend.compact(revision));
  await cluster.until('the value is gone from every disk', () =>
    cluster.nodes.every((node) => [...node.kvDisk.pairs.values()].every(({ length }) => length < 10_000)),
  );
});
