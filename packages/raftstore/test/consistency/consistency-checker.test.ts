import { dataKey, dataRanges, MemoryDisk, SimulatedEngine } from '@flotilla/engine';
import { flotillapb, metapb, raft_serverpb } from '@flotilla/protocol';
import { createMemoryLogger, SimulatedWorld } from '@flotilla/runtime';
import { describe, expect, it } from 'vitest';
import { type RaftStoreConfig, resolveRaftStoreConfig } from '../../src/config.ts';
import { ConsistencyChecker } from '../../src/consistency/consistency-checker.ts';
import type { Inconsistency } from '../../src/consistency/inconsistency.ts';
import { hashRegion } from '../../src/consistency/region-hash.ts';
import { StoreMetrics } from '../../src/metrics.ts';

const { Computed, Computing, Failed, Matched, Mismatched } = flotillapb.RegionHashState;
const { Voter, Learner, IncomingVoter, DemotingVoter } = metapb.PeerRole;
const { Answer, Offer, Wanted } = raft_serverpb.HashMessageType;
const kib = 1024;
const wrong = Buffer.alloc(32, 1);
const alsoWrong = Buffer.alloc(32, 2);
const index = 7;

/** Peer and store have the same id, counted from 1; the store under test is the first. */
function regionOf(roles: readonly metapb.PeerRole[] = [Voter, Voter, Voter], { id = 1, start = '', end = '' } = {}) {
  const peers = roles.map((role, at) => metapb.Peer.create({ id: at + 1, storeId: at + 1, role }));
  return metapb.Region.create({ id, peers, startKey: Buffer.from(start), endKey: Buffer.from(end) });
}

function createStore(config: Partial<RaftStoreConfig> = {}, regionIds: readonly number[] = []) {
  const world = new SimulatedWorld(1);
  const disk = new MemoryDisk();
  const engine = new SimulatedEngine(disk);
  const metrics = new StoreMetrics();
  const logger = createMemoryLogger();
  const sent: raft_serverpb.RaftMessage[] = [];
  const settled: Uint8Array[] = [];
  const found: Inconsistency[] = [];
  const compared: number[] = [];
  const checker = new ConsistencyChecker({
    config: resolveRaftStoreConfig(config),
    kvEngine: engine,
    runtime: world.createRuntime('store'),
    logger,
    metrics,
    random: world.createRuntime('chance').random,
    regionIds: () => regionIds.values(),
    mayCompare: () => true,
    compare: (regionId) => compared.push(regionId),
    send: (message) => sent.push(message),
    onSettled: (_regionId, _index, hash) => settled.push(hash),
    onInconsistency: (one) => found.push(one),
  });
  return {
    world,
    disk,
    engine,
    metrics,
    logger,
    sent,
    settled,
    found,
    compared,
    checker,
    async fill(count: number, bytes: number, prefix = 'k') {
      const batch = engine.batch();
      for (let at = 0; at < count; at += 1)
        batch.put(dataKey('default', Buffer.from(prefix + at)), Buffer.alloc(bytes));
      await engine.write(batch, { sync: false });
    },
    async hash(region: metapb.Region, at = index) {
      checker.compute(region, 1, at, false);
      await checker.whenComputed(region.id);
      return checker.newest(region.id)!.hash;
    },
    hear(peerId: number, hash: Uint8Array, fields: Partial<raft_serverpb.HashMessage> = {}, regionId = 1) {
      const from = metapb.Peer.create({ id: peerId, storeId: peerId });
      checker.hear(regionId, from, { type: Answer, index, hash, ...fields });
    },
    ticks(count: number) {
      for (let tick = 0; tick < count; tick += 1) checker.tick();
    },
    state: (regionId = 1) => checker.newest(regionId)?.state,
    condemned: () => engine.integrity.damage.map(({ range }) => range),
  };
}

describe('a verdict', () => {
  // The hashes of the other members in order: the same as the store's, one of two wrong ones, or none.
  it.each([
    ['confirmed', [Voter], ''],
    ['confirmed', [Voter, Voter, Voter], 'x='],
    ['outvoted', [Voter, Voter, Voter], 'xx'],
    ['undecided', [Voter, Voter], 'x'],
    ['undecided', [Voter, Voter, Voter], 'xy'],
    ['undecided', [Voter, Voter, Voter], 'x-'],
    ['undecided', [Voter, Voter, Voter, Voter], 'xx='],
    ['undecided', [Voter, Voter, Learner], 'xx'],
    ['outvoted', [Learner, Voter], 'x'],
    ['outvoted', [Voter, Voter, Voter, Voter, Voter], '=xxx'],
    ['undecided', [Voter, Voter, DemotingVoter, IncomingVoter], 'x=x'],
    ['outvoted', [Voter, Voter, DemotingVoter, IncomingVoter], 'xxx'],
    ['unconfirmed', [Voter, Voter, Voter], '--'],
  ])('is %s with the roles %j and the other hashes "%s"', async (verdict, roles, others) => {
    const store = createStore();
    const region = regionOf(roles);
    const hashes: Record<string, Uint8Array> = { '=': await store.hash(region), x: wrong, y: alsoWrong };
    for (const [at, sign] of [...others].entries()) if (sign !== '-') store.hear(at + 2, hashes[sign]!);
    store.ticks(100);
    const differs = verdict === 'outvoted' || verdict === 'undecided';
    expect(store.condemned()).toHaveLength(verdict === 'outvoted' ? 4 : 0);
    expect(store.metrics.undecidedComparisons).toBe(verdict === 'undecided' ? 1 : 0);
    expect(store.logger.messages('error')).toHaveLength(differs ? 1 : 0);
    expect([store.checker.isDisputed(region), store.checker.isInconsistent(region)]).toEqual([differs, differs]);
    expect(store.state() === Matched).toBe(verdict === 'confirmed');
    expect(store.settled).toEqual([verdict === 'outvoted' ? wrong : hashes['=']]);
  });

  it('counts no hash of another index, of a stranger, of a wrong length, or for the second time', async () => {
    const store = createStore();
    await store.hash(regionOf());
    store.hear(2, wrong);
    store.hear(2, wrong);
    store.hear(1, wrong);
    store.hear(4, wrong);
    store.hear(3, wrong, { index: index - 1 });
    store.hear(3, Buffer.alloc(0));
    expect(store.condemned()).toEqual([]);
    store.ticks(100);
    store.hear(3, wrong);
    expect(store.state()).toBe(Mismatched);
    expect(store.found).toMatchObject([{ regionId: 1, peerId: 1, index, expected: wrong }]);
  });

  it('never condemns on the logged hash alone, but reports it and holds snapshots back', async () => {
    const store = createStore();
    const region = regionOf();
    await store.hash(region);
    store.checker.verify(1, index, wrong);
    expect(store.checker.isDisputed(region)).toBe(true);
    store.ticks(100);
    expect([store.state(), store.condemned(), store.found.length]).toEqual([Mismatched, [], 1]);
    store.checker.verify(1, index + 1, await store.hash(region, index + 1));
    store.ticks(100);
    expect([store.state(), store.checker.isDisputed(region)]).toEqual([Matched, false]);
  });

  it('is dropped when a snapshot has replaced a part of the range since the hash', async () => {
    const store = createStore();
    await store.hash(regionOf());
    store.checker.dropData(regionOf(undefined, { id: 2, start: 'm' }));
    store.hear(2, wrong);
    store.hear(3, wrong);
    store.ticks(100);
    expect([store.condemned(), store.found, store.checker.isDisputed(regionOf())]).toEqual([[], [], false]);
  });

  it('leaves each part of a split disputed until that part is confirmed', async () => {
    const store = createStore();
    await store.hash(regionOf());
    store.hear(2, wrong);
    const parts = [{ end: 'g' }, { id: 2, start: 'g', end: 'p' }, { id: 3, start: 'p' }].map((part) =>
      regionOf(undefined, part),
    );
    store.hear(3, await store.hash(parts[1]!), {}, 2);
    expect(parts.map((part) => store.checker.isDisputed(part))).toEqual([true, false, true]);
  });
});

describe('a hash', () => {
  it('is of what was there when it was asked for', async () => {
    const store = createStore();
    await store.fill(1, 1);
    const before = await hashRegion(store.engine, regionOf(), new AbortController().signal);
    const hashing = store.hash(regionOf());
    expect(store.state()).toBe(Computing);
    await store.fill(1, 2);
    expect([await hashing, store.state()]).toEqual([before, Computed]);
  });

  it('is offered until it is confirmed, in messages that earlier versions ignore, and told to whoever offers theirs', async () => {
    const store = createStore();
    const hash = await store.hash(regionOf());
    store.ticks(10);
    store.hear(3, hash, { type: Offer });
    store.ticks(100);
    const told = store.sent.map(({ extra, toPeer }) => [toPeer!.id, extra!.hash!.type]);
    expect(told).toEqual([
      [2, Offer],
      [3, Offer],
      [2, Offer],
      [3, Offer],
      [3, Answer],
    ]);
    for (const { extra } of store.sent) expect(extra!.type).toBe(raft_serverpb.ExtraMessageType.None);
  });

  it('of damaged data is no vote', async () => {
    const store = createStore();
    await store.engine.integrity.condemn(dataRanges(Buffer.from('a'), Buffer.from('b')), 'a bad block');
    await store.hash(regionOf());
    store.hear(2, wrong, { type: Offer });
    store.hear(3, wrong, { type: Offer });
    expect([store.state(), store.sent, store.found]).toEqual([Failed, [], []]);
  });

  it('in the background shares one rate with the others, and gives way to one that somebody waits for', async () => {
    const store = createStore({ consistencyCheckBytesPerSecond: 1_000 * kib, maxConsistencyChecks: 3 });
    await store.fill(1_000, kib);
    for (const id of [1, 2, 3, 4]) store.checker.compute(regionOf(undefined, { id }), 1, index, true);
    await store.hash(regionOf(undefined, { id: 5 }));
    await store.world.advance(1_800);
    expect([1, 2].map(store.state)).toContain(Computing);
    await store.world.advance(1_000);
    expect([1, 2, 3, 4, 5].map(store.state)).toEqual([Computed, Computed, Failed, Failed, Computed]);
    expect(store.metrics.consistencyChecksSkipped).toBe(2);
  });

  it.each([
    [5, Computed],
    [33, Failed],
  ])('ends at once when writes have replaced %i MiB of its data', async (mib, state) => {
    const store = createStore({ consistencyCheckBytesPerSecond: kib });
    await store.fill(mib, kib * kib);
    store.checker.compute(regionOf(), 1, index, true);
    await store.world.advance(1_000);
    expect(store.state()).toBe(Computing);
    await store.fill(mib, 1);
    await store.world.advance(200);
    expect(store.state()).toBe(state);
    // What was read ahead of the rate is paid for before the next one.
    store.checker.compute(regionOf(undefined, { end: 'a' }), 1, index + 1, true);
    await store.checker.whenComputed(1);
    expect(store.state()).toBe(Failed);
  });

  it('is given up when the peer goes, when the store closes and when the database fails', async () => {
    const store = createStore({ consistencyCheckBytesPerSecond: kib });
    await store.fill(2_000, 1);
    for (const id of [1, 2]) store.checker.compute(regionOf(undefined, { id }), 1, index, true);
    store.checker.forget(1);
    await store.checker.close();
    await store.checker.whenComputed(2);
    store.checker.compute(regionOf(undefined, { id: 3 }), 1, index, false);
    expect([1, 2, 3].map(store.state)).toEqual([undefined, Failed, undefined]);
    expect([store.sent, store.logger.messages('warn')]).toEqual([[], []]);
    const broken = createStore();
    broken.disk.crash();
    await broken.hash(regionOf());
    expect([broken.state(), broken.logger.messages('warn')]).toEqual([Failed, ['a region could not be hashed']]);
  });
});

describe('the schedule', () => {
  it('takes 10,000 regions in turn, two in a second', () => {
    const ids = Array.from({ length: 10_000 }, (_, at) => at + 1);
    const store = createStore({}, ids);
    store.ticks(6_000);
    expect(store.compared.length).toBeGreaterThan(1_100);
    expect(store.compared.length).toBeLessThanOrEqual(1_200);
    store.ticks(45_000);
    expect(new Set(store.compared).size).toBe(ids.length);
  });

  it('tries an unconfirmed replica again after ever longer pauses, and a confirmed one after the interval', async () => {
    const store = createStore({ consistencyCheckIntervalMs: 3_600_000 }, [1]);
    store.ticks(5_000);
    // After 30, 60, 120, 240 and 480 seconds.
    expect(store.compared).toHaveLength(5);
    store.hear(2, await store.hash(regionOf()));
    store.ticks(35_999);
    expect(store.compared).toHaveLength(5);
    store.ticks(1);
    expect(store.compared).toHaveLength(6);
  });

  it('serves a follower that asks, unless a comparison is on its way to that follower', async () => {
    const store = createStore();
    await store.hash(regionOf());
    store.hear(2, Buffer.alloc(0), { type: Wanted, index: index - 1 });
    store.ticks(10);
    expect(store.compared).toEqual([]);
    store.hear(2, Buffer.alloc(0), { type: Wanted });
    store.ticks(10);
    expect(store.compared).toEqual([1]);
  });
});

it('hashes a grown region as of its entry, however much is overwritten meanwhile', async () => {
  const store = createStore();
  await store.fill(40, kib * kib);
  const before = await store.hash(regionOf());
  store.checker.compute(regionOf(), 1, index + 1, true, true);
  await store.fill(40, 1);
  await store.world.runUntil(() => store.checker.newest(1)?.state !== Computing, 60_000);
  expect(store.checker.newest(1)).toMatchObject({ index: index + 1, hash: before });
});
