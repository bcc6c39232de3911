import { applyStateKey, LogEngine, logEntryKey, RaftLogStore, raftStateKey, regionStateKey } from '@flotilla/engine';
import { eraftpb, raft_serverpb } from '@flotilla/protocol';
import type { StoreHealth } from '@flotilla/raftstore';
import { errorOf, getCommand, headerOf, putCommand, TestCluster, type TestNode } from '@flotilla/test-harness';
import { describe, expect, it, vi } from 'vitest';
import { expectWhole, withLaggard } from './laggard.ts';

describe('a disk that refuses a write', () => {
  it('because a compaction has met damage makes a sole store answer that its data are damaged', async () => {
    const cluster = await TestCluster.start(1);
    const node = cluster.nodes[0]!;
    await cluster.put('k', 'v');
    node.kvDisk.faults = { write: () => 'engineCorrupted' };
    const command = putCommand(headerOf(cluster.regionOn(node)), 'k', 'w');
    await cluster.execute(node, command);
    await cluster.until('the store has failed', () => node.fatal !== undefined);
    expect(errorOf(await cluster.execute(node, command))?.dataDamaged).toBeDefined();
  });

  const cases = [
    ['raft', 'sync', 'engineIo', 'diskFailure'],
    ['raft', 'write', 'diskFull', 'diskFull'],
    ['kv', 'write', 'diskFull', 'diskFull'],
  ] as const;
  for (const [database, operation, fault, code] of cases) {
    it(`stops the store with ${code} when the ${database} ${operation} fails, and nothing more is acknowledged`, async () => {
      const cluster = await TestCluster.start(1);
      const [node] = cluster.nodes;
      await cluster.put('k', 'v');
      const health: StoreHealth[] = [];
      node!.store!.health.subscribe((one) => health.push(one));
      const disk = database === 'raft' ? node!.raftDisk : node!.kvDisk;
      disk.faults = { [operation]: () => fault };
      const command = putCommand(headerOf(cluster.regionOn(node!)), 'k', 'w');
      const results = await cluster.run(Promise.all([node!.store!.execute(command), node!.store!.execute(command)]));
      // What the log has is acknowledged, and is there when the database can be written again.
      const isLogged = database === 'kv';
      for (const result of results) expect(errorOf(result)?.outcomeUnknown === undefined).toBe(isLogged);
      await cluster.until('the store has failed', () => node!.fatal !== undefined);
      expect(node!.fatal?.code).toBe(code);
      expect(health.at(-1)?.status).toBe('failed');
      const after = await cluster.execute(node!, command);
      expect(errorOf(after)?.serverIsBusy?.reason).toBe('the store is failed');
      disk.faults = {};
      cluster.crash(node!);
      await cluster.restart(node!);
      expect(isLogged ? ['w'] : ['v', 'w']).toContain(await cluster.get('k'));
      await cluster.close();
    });
  }
});

describe('a store without a free file descriptor', () => {
  it('refuses the reads that need a file, and serves them afterwards', async () => {
    const cluster = await TestCluster.start(1);
    const node = cluster.nodes[0]!;
    const client = cluster.createTransactionClient('reader');
    const rows = client.collection<number>('rows');
    const puts = Array.from({ length: 60 }, (_, at) => ({ type: 'put', key: `row ${10 + at}`, value: at }) as const);
    await cluster.run(rows.batch(puts));
    await cluster.put('row 1', 'raw');
    await cluster.stop(node);
    await cluster.restart(node);
    await cluster.run(rows.get('row 69'));
    const { faults } = node.kvDisk;
    const names = [...node.kvDisk.pairs.keys()].map((key) => Buffer.from(key).toString('latin1'));
    const table = [...names.filter((name) => name.startsWith('write_')).slice(-58, -50), 'default_row 1'];
    node.kvDisk.faults = { ...faults, isUnreadable: (key) => table.includes(Buffer.from(key).toString('latin1')) };
    const list = vi.spyOn(node.snapshots, 'list').mockRejectedValue(new Error('EMFILE: too many open files'));
    const refusal = { code: 'unavailable', message: expect.stringContaining('too many open files') };
    await expect(cluster.run(Array.fromAsync(rows.scan({ limit: 5 })))).rejects.toMatchObject(refusal);
    await expect(cluster.run(rows.count())).rejects.toMatchObject(refusal);
    const get = await cluster.execute(node, getCommand(headerOf(cluster.regionOn(node)), 'row 1'));
    expect(errorOf(get)?.serverIsBusy?.reason).toBe('the store has too many open files');
    await cluster.until('snapshots were to be collected', () => list.mock.calls.length > 0, 60_000);
    list.mockRestore();
    node.kvDisk.faults = faults;
    expect(await cluster.run(rows.count())).toBe(60);
    expect(await cluster.get('row 1')).toBe('raw');
    expect([node.fatal, node.kvDisk.damage.all]).toEqual([undefined, []]);
    await cluster.close();
  });
});

describe('a damaged raft log', () => {
  async function damage(change: (node: TestNode, regionId: number) => Promise<void>): Promise<unknown> {
    const cluster = await TestCluster.start(1);
    const [node] = cluster.nodes;
    for (let number = 0; number < 5; number += 1) await cluster.put(`k${number}`, 'v');
    const regionId = cluster.region.id;
    await cluster.stop(node!);
    node!.raftEngine = new LogEngine(node!.raftDisk);
    await change(node!, regionId);
    await node!.raftEngine.close();
    return cluster.restart(node!).then(
      () => 'opened',
      (error: unknown) => error,
    );
  }

  it('is refused with the place of a record that was changed', async () => {
    const error = await damage(async ({ raftEngine }, regionId) => {
      const key = logEntryKey(regionId, 8);
      const record = Uint8Array.from(raftEngine.getSync(key)!);
      record[record.length - 1] = (record.at(-1) as number) ^ 1;
      const batch = raftEngine.batch();
      batch.put(key, record);
      await raftEngine.write(batch, { sync: true });
    });
    expect(error).toMatchObject({ code: 'corruptedRecord', damage: { kind: 'entry', index: 8 } });
  });

  it('is refused when a record or the raft state is missing', async () => {
    for (const keyOf of [(regionId: number) => logEntryKey(regionId, 8), raftStateKey]) {
      const error = await damage(async ({ raftEngine }, regionId) => {
        const batch = raftEngine.batch();
        batch.delete(keyOf(regionId));
        await raftEngine.write(batch, { sync: true });
      });
      expect(error).toMatchObject({ code: expect.stringMatching(/corrupted/) });
    }
  });
});

describe('a raft state that is gone', () => {
  it('is damage while there is a log, even if nothing of it is known to be applied', async () => {
    const cluster = await TestCluster.start(1);
    const [node] = cluster.nodes;
    for (let number = 0; number < 5; number += 1) await cluster.put(`k${number}`, 'v');
    // Takes what was applied with it, which is not synced, and leaves the log, which is.
    cluster.crash(node!);
    node!.raftEngine = new LogEngine(node!.raftDisk);
    const batch = node!.raftEngine.batch();
    batch.delete(raftStateKey(cluster.region.id));
    await node!.raftEngine.write(batch, { sync: true });
    await node!.raftEngine.close();
    await expect(cluster.restart(node!)).rejects.toMatchObject({ code: 'corrupted' });
  });

  it('is damage of the log if its bytes were wiped out', async () => {
    const cluster = await TestCluster.start(1);
    const [node] = cluster.nodes;
    for (let number = 0; number < 5; number += 1) await cluster.put(`k${number}`, 'v');
    cluster.crash(node!);
    node!.raftDisk.rot(raftStateKey(cluster.region.id), undefined);
    await expect(cluster.restart(node!)).rejects.toMatchObject({ code: 'engineCorrupted' });
  });
});

describe('a region or apply state that was changed', () => {
  function flipBit({ kvDisk }: TestNode, key: Uint8Array): void {
    const record = Uint8Array.from(kvDisk.pairs.get(key)!);
    record[record.length >> 1]! ^= 4;
    kvDisk.rot(key, record);
  }

  it.each([
    ['regionState', regionStateKey],
    ['applyState', applyStateKey],
  ] as const)('is refused at the start, with its place: %s', async (kind, keyOf) => {
    const cluster = await TestCluster.start(3);
    await cluster.put('k', 'v');
    const [node] = cluster.nodes;
    const { id: regionId } = cluster.region;
    cluster.crash(node!);
    flipBit(node!, keyOf(regionId));
    await expect(cluster.restart(node!)).rejects.toMatchObject({ code: 'corruptedRecord', damage: { kind, regionId } });
  });

  it('stops a leader that is to make a snapshot, so that another one makes it', async () => {
    const { cluster, laggard } = await withLaggard();
    const leader = await cluster.awaitLeader();
    flipBit(leader, regionStateKey(cluster.region.id));
    cluster.network.heal();
    await cluster.until('the leader has stopped', () => leader.fatal !== undefined);
    expect(leader.fatal).toMatchObject({ code: 'corrupted', message: expect.stringMatching(/region state of region/) });
    cluster.crash(leader);
    await cluster.until('another one has sent it', () => cluster.valueOn(laggard, 'k59') === 'v59');
    expectWhole(cluster, laggard);
    await cluster.close();
  });
});

describe('a region state that is gone', () => {
  it('is damage while the region has a log: its entries count for quorums', async () => {
    const cluster = await TestCluster.start(3);
    for (let number = 0; number < 5; number += 1) await cluster.put(`k${number}`, 'v');
    const [node] = cluster.nodes;
    cluster.crash(node!);
    node!.kvDisk.rot(regionStateKey(cluster.region.id), undefined);
    await expect(cluster.restart(node!)).rejects.toMatchObject({ code: 'corrupted' });
  });

  it('is none where a bootstrap was cut off before it, or the peer is one that knows nothing but its id', async () => {
    const cluster = await TestCluster.start(1);
    const [node] = cluster.nodes;
    await cluster.put('k', 'v');
    const logStore = new RaftLogStore(node!.raftEngine);
    const batch = node!.raftEngine.batch();
    const hardState = { term: 7, vote: 3, commit: 0 };
    logStore.putState(batch, 800, { hardState: { term: 5, vote: 0, commit: 5 }, lastIndex: 5, lastTerm: 5 });
    logStore.putState(batch, 900, { hardState, lastIndex: 0, lastTerm: 0 });
    await node!.raftEngine.write(batch, { sync: true });
    cluster.crash(node!);
    await cluster.restart(node!);
    expect(await cluster.get('k')).toBe('v');
    await cluster.close();
  });
});

describe('messages from elsewhere', () => {
  it('that are broken, for another store or of another time change nothing', async () => {
    const cluster = await TestCluster.start(3);
    await cluster.put('k', 'v');
    const leader = await cluster.awaitLeader();
    const region = cluster.regionOn(leader);
    const me = region.peers.find((peer) => peer.storeId === leader.storeId)!;
    const other = region.peers.find((peer) => peer.storeId !== leader.storeId)!;
    const message = (fields: Partial<raft_serverpb.RaftMessage>) =>
      raft_serverpb.RaftMessage.create({
        regionId: region.id,
        fromPeer: other,
        toPeer: me,
        regionEpoch: region.regionEpoch,
        ...fields,
      });
    const raft = (fields: Partial<eraftpb.Message>) =>
      eraftpb.Message.create({ from: other.id, to: me.id, term: 1, ...fields });
    const store = leader.store!;
    store.deliver(message({}));
    store.deliver(message({ toPeer: undefined }));
    store.deliver(message({ message: raft({ msgType: 55 as never }) }));
    const entries = [eraftpb.Entry.create({ entryType: 9 as never, index: 1, term: 1 })];
    store.deliver(message({ message: raft({ msgType: eraftpb.MessageType.MsgAppend, entries }) }));
    store.deliver(message({ regionId: 999, message: raft({ msgType: eraftpb.MessageType.MsgAppend }) }));
    store.deliver(
      message({ toPeer: { ...me, storeId: 99 }, message: raft({ msgType: eraftpb.MessageType.MsgAppend }) }),
    );
    store.deliver(message({ isTombstone: true }));
    store.deliver(message({ message: raft({ msgType: eraftpb.MessageType.MsgSnapshot }) }));
    await cluster.world.advance(500);
    expect(leader.fatal).toBeUndefined();
    expect(store.status()).toHaveLength(1);
    expect(await cluster.get('k')).toBe('v');
    await cluster.close();
  });

  it('cannot announce a snapshot that is none', async () => {
    const cluster = await TestCluster.start(1);
    const [node] = cluster.nodes;
    const receive = (message: raft_serverpb.RaftMessage) => node!.store!.receiveSnapshot(message);
    await expect(receive(raft_serverpb.RaftMessage.create({}))).rejects.toMatchObject({ code: 'malformedSnapshot' });
    const snapshot = { data: Buffer.from('nonsense'), metadata: { confState: undefined, index: 9, term: 9 } };
    const message = eraftpb.Message.create({ msgType: eraftpb.MessageType.MsgSnapshot, snapshot });
    await expect(receive(raft_serverpb.RaftMessage.create({ message }))).rejects.toMatchObject({
      code: 'malformedSnapshot',
    });
    await cluster.close();
  });
});
