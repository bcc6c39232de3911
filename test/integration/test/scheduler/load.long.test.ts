import { raft_cmdpb } from '@flotilla/protocol';
import { testRaftStoreConfig } from '@flotilla/raftstore';
import { summarizeLoad } from '@flotilla/scheduler';
import { expect, test } from 'vitest';
import { BalancedCluster } from './balanced-cluster.ts';

/** Eighty reads a second count as most of a core. */
const config = { ...testRaftStoreConfig, tickIntervalMs: 100, heartbeatTicks: 5, loadScale: 80 };

/** Three stores that serve reads for six seconds. */
async function underLoad(keyOf: (draw: number) => string, settings: Record<string, unknown> = {}) {
  const cluster = await BalancedCluster.open(3);
  const { core, stores, world } = cluster;
  for (let count = 0; count < 3; count += 1) await cluster.join(config);
  await cluster.until('three replicas', () => cluster.regions()[0]?.region.peers.length === 3);
  await cluster.settle(core.control.changeSettings({ loadWindowSec: 3, ...settings }));
  for (let draw = 0; draw < 640; draw += 1) {
    const key = Buffer.from(keyOf(draw));
    const { leader: peer, region } = core.getRegion(key)!;
    const header = raft_cmdpb.RaftRequestHeader.create({ regionId: region.id, regionEpoch: region.regionEpoch, peer });
    const requests = [raft_cmdpb.Request.create({ cmdType: raft_cmdpb.CmdType.Get, get: { cf: 'default', key } })];
    const store = stores.find(({ storeId }) => storeId === peer?.storeId);
    void store?.execute(raft_cmdpb.RaftCmdRequest.create({ header, requests }));
    if (draw % 40 === 39) await world.advance(500);
  }
  const [first] = cluster.regions();
  const outcome = {
    regions: cluster.regions(),
    hotSpots: [...summarizeLoad(core.placement.view()).values()].flatMap(({ hotSpot }) => hotSpot ?? []),
    notes: core.explainRegion(first!.region.id).considerations.find(({ by }) => by === 'hot-region')?.notes,
    listed: core.getAllStores().map(({ stats }) => stats?.load),
  };
  await cluster.close();
  return outcome;
}

const spread = (draw: number): string => `key ${100 + ((draw * 37) % 100)}`;

test('a region that many keys keep busy is split where its load halves, and another store leads a part', async () => {
  const { hotSpots, regions } = await underLoad(spread);
  expect(new Set(regions.map(({ leader }) => leader?.storeId)).size).toBeGreaterThan(1);
  expect(regions.map(({ region }) => Buffer.from(region.endKey).toString())).toContainEqual(
    expect.stringMatching(/^key 1[45]\d$/),
  );
  expect(hotSpots).toEqual([]);
});

test('one hot key is named, and the list of stores has no samples of keys', async () => {
  const { hotSpots, listed, notes, regions } = await underLoad(() => 'hot');
  expect(regions).toHaveLength(1);
  expect(hotSpots).toMatchObject([
    { cause: expect.stringContaining('one key'), key: new Uint8Array(Buffer.from('hot')) },
  ]);
  expect(notes?.at(-1)).toMatch(/^it is not split for its load, as .* 0x686f74$/);
  expect(listed).toEqual([undefined, undefined, undefined]);
});

test.each(['balanceByLoad', 'splitByLoad'])('nothing is split with %s off', async (setting) => {
  const { notes, regions } = await underLoad(spread, { [setting]: false });
  expect(regions).toHaveLength(1);
  expect(notes).toContainEqual(expect.stringContaining(`${setting} is off`));
});

test("a lone writer's leader counts clearly more than its followers, since the leader writes the log too", async () => {
  const cluster = await BalancedCluster.open(3);
  const { core, stores, world } = cluster;
  for (let count = 0; count < 3; count += 1) await cluster.join(config);
  await cluster.until('three replicas', () => cluster.regions()[0]?.region.peers.length === 3);
  const key = Buffer.from('key');
  const { leader: peer, region } = core.getRegion(key)!;
  const header = raft_cmdpb.RaftRequestHeader.create({ regionId: region.id, regionEpoch: region.regionEpoch, peer });
  const put = { cf: 'default', key, value: key };
  const requests = [raft_cmdpb.Request.create({ cmdType: raft_cmdpb.CmdType.Put, put })];
  const leader = stores.find(({ storeId }) => storeId === peer?.storeId)!;
  for (let count = 0; count < 600; count += 1) {
    void leader.execute(raft_cmdpb.RaftCmdRequest.create({ header, requests }));
    await world.advance(10);
  }
  const loads = summarizeLoad(core.placement.view());
  const follower = stores.find((store) => store !== leader)!;
  await cluster.close();
  expect(loads.get(leader.storeId)!.cores / loads.get(follower.storeId)!.cores).toBeGreaterThan(1.3);
});
