import { TestCluster } from '@flotilla/test-harness';
import { describe, expect, it, vi } from 'vitest';
import { putKey, splitAt } from './split-cluster.ts';

describe('a start', () => {
  it('deletes the data of a peer that was destroyed just before the end of the process', async () => {
    const cluster = await TestCluster.start(3);
    await cluster.put('k', 'v');
    const leader = await cluster.awaitLeader();
    const node = cluster.nodes.find((one) => one !== leader)!;
    await cluster.until('it has the write', () => cluster.valueOn(node, 'k') === 'v');
    const peer = cluster.region.peers.find((one) => one.storeId === node.storeId)!;
    cluster.scheduler.removePeer(cluster.region.id, peer);
    await cluster.until('the peer is gone', () => node.store!.status().length === 0);
    const batch = node.kvEngine.batch();
    batch.put(Buffer.from('default_left'), Buffer.from('over'));
    await node.kvEngine.write(batch, { sync: true });
    cluster.crash(node);
    await cluster.restart(node);
    expect(cluster.valueOn(node, 'left')).toBeUndefined();
    expect(cluster.valueOn(node, 'k')).toBeUndefined();
    await cluster.close();
  });
});

describe('a deletion that the region worker gives up', () => {
  /** Removes a replica that has the keys `a` and `z`. The next three attempts of its region worker end before they delete anything. */
  async function removeReplica(type: 'dies' | 'hangs') {
    const cluster = await TestCluster.start(3);
    await cluster.put('a', '1');
    await cluster.put('z', '1');
    const leader = await cluster.awaitLeader();
    const node = cluster.nodes.find((one) => one !== leader)!;
    cluster.crash(node);
    node.config = { taskDeadlineMs: 1_000, snapshotGcIntervalMs: 20_000 };
    await cluster.restart(node);
    await cluster.until('the replica has the writes', () => cluster.valueOn(node, 'z') === '1');
    const deleteRange = vi.spyOn(node.kvEngine, 'deleteRange');
    for (let attempt = 0; attempt < 3; attempt += 1) {
      deleteRange.mockImplementationOnce(() =>
        type === 'dies' ? Promise.reject(new Error('the deletion failed')) : new Promise(() => {}),
      );
    }
    const { id, peers } = cluster.region;
    cluster.scheduler.removePeer(id, peers.find((one) => one.storeId === node.storeId)!);
    await cluster.until('the peer is gone', () => node.store!.status().length === 0);
    return { cluster, node, worker: () => node.store!.metrics().workers['region']! };
  }

  it('is repeated while the store runs', async () => {
    const { cluster, node, worker } = await removeReplica('dies');
    await cluster.until('the deletion is given up', () => worker().failed === 1);
    expect(cluster.valueOn(node, 'a')).toBe('1');
    await cluster.sleep(21_000);
    expect([cluster.valueOn(node, 'a'), cluster.valueOn(node, 'z')]).toEqual([undefined, undefined]);
    await cluster.close();
  });

  it.each([
    { moment: 'after the last attempt', type: 'dies', failedBefore: 1 },
    { moment: 'between the attempts', type: 'hangs', failedBefore: 0 },
  ] as const)('spares the range of a replica that has come $moment', async ({ failedBefore, type }) => {
    const { cluster, node, worker } = await removeReplica(type);
    await cluster.until('the attempts have come so far', () => worker().failed === failedBefore);
    const pendingBefore = worker().pending;
    const right = (await splitAt(cluster, 'm')).find(({ endKey }) => endKey.length === 0)!;
    await cluster.until(
      'the scheduler knows the new region',
      () => cluster.scheduler.mustRegion(right.startKey).id === right.id,
    );
    await putKey(cluster, 'z', '2');
    cluster.scheduler.addPeer(right.id, { id: cluster.scheduler.allocId(), storeId: node.storeId, role: 0 });
    await cluster.until('the snapshot is queued', () => worker().pending > pendingBefore || worker().done > 0);
    expect(worker().failed).toBe(failedBefore);
    await cluster.until('the new replica has its data', () => cluster.valueOn(node, 'z') === '2');
    expect(cluster.valueOn(node, 'a')).toBe('1');
    await cluster.sleep(21_000);
    expect(node.fatal).toBeUndefined();
    expect([cluster.valueOn(node, 'a'), cluster.valueOn(node, 'z')]).toEqual([undefined, '2']);
    await cluster.close();
  });
});
