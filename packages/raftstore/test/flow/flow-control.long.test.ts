import { eraftpb, metapb, raft_cmdpb, raft_serverpb } from '@flotilla/protocol';
import { SimulatedWorld } from '@flotilla/runtime';
import { describe, expect, test } from 'vitest';
import { FlowControl } from '../../src/flow/flow-control.ts';
import { replyOnce } from '../../src/reply.ts';
import { LevelModel, mib } from './level-model.ts';

const { MsgAppend, MsgAppendResponse } = eraftpb.MessageType;
const gib = 1024 * mib;
/** Levels 1 to 4 of a database of 10 GiB. */
const large = [10 * mib, 100 * mib, 1000 * mib, 9 * gib];
const value = new Uint8Array(256 * 1024);

const put = (regionId: number, bytes = value) =>
  raft_cmdpb.RaftCmdRequest.create({
    header: raft_cmdpb.RaftRequestHeader.create({ regionId }),
    requests: [raft_cmdpb.Request.create({ put: raft_cmdpb.PutRequest.create({ value: bytes }) })],
  });

/** Stores over models of LevelDB. Every region has a replica on each store; raft is left out, except for its two messages. */
function setUp(speeds: readonly number[], { levels = large, isPaced = true } = {}) {
  const world = new SimulatedWorld(1);
  const runtime = world.createRuntime('stores');
  const members = speeds.map((_, position) => metapb.Peer.create({ storeId: position + 1 }));
  const stores = members.map((peer, position) => {
    const level = new LevelModel(runtime.timers, speeds[position]!, levels);
    const { storeId } = peer;
    const flow = level.meter;
    const control = new FlowControl({ storeId, runtime, flow, maxWaitingBytes: 64 * mib, membersOfLed: () => members });
    if (isPaced) control.start();
    runtime.timers.every(100, () => flow.refresh());
    return { peer, level, control, isDown: false };
  });
  type Store = (typeof stores)[number];
  const message = ({ peer }: Store, msgType: eraftpb.MessageType, entries: eraftpb.Entry[] = []) =>
    raft_serverpb.RaftMessage.create({ fromPeer: peer, message: eraftpb.Message.create({ msgType, entries }) });
  const admit = (leader: Store, request: raft_cmdpb.RaftCmdRequest) =>
    new Promise<string>((resolve) => {
      const reply = replyOnce(({ response }) => resolve(response.header?.error?.serverIsBusy ? 'busy' : 'other'));
      leader.control.admit(request, reply, () => resolve('passed'));
    });
  const replicate = (leader: Store, follower: Store): void => {
    follower.control.received(message(leader, MsgAppend, [eraftpb.Entry.create({ data: value })]));
    void follower.level.write(value.length);
    leader.control.received(follower.control.withLimit(message(follower, MsgAppendResponse)));
  };
  /** Two callers that together offer a fifth of the slowest background thread's speed: twice what a large database can take. */
  const overload = (leader = stores[0]!) => {
    const load = { bytes: 0, refused: 0, longestWaitMs: 0 };
    const request = put(leader.peer.storeId);
    const pauseMs = (10 * value.length * 1_000) / Math.min(...speeds);
    const call = async (): Promise<void> => {
      for (;;) {
        const beganMs = world.nowMs;
        if ((await admit(leader, request)) === 'passed') {
          for (const store of stores) if (store !== leader && !store.isDown) replicate(leader, store);
          await leader.level.write(value.length);
          load.bytes += value.length;
        } else load.refused += 1;
        load.longestWaitMs = Math.max(load.longestWaitMs, world.nowMs - beganMs);
        await runtime.timers.sleep(pauseMs);
      }
    };
    for (let caller = 0; caller < 2; caller += 1) void call();
    return load;
  };
  const rateOver = async (ms: number, load: { bytes: number }): Promise<number> => {
    const before = load.bytes;
    await world.advance(ms);
    return ((load.bytes - before) * 1_000) / ms;
  };
  return { world, stores, store: stores[0]!, admit, overload, rateOver };
}

describe('one store under overload', () => {
  test.each([
    ['a slow disk', 150 * mib, large],
    ['a fast disk', 1_500 * mib, large],
    ['a database that begins empty', 400 * mib, []],
  ])('%s: never stalls, at a steady rate near the average without pacing', async (_, speed, levels) => {
    const sliceMs = (1_000 * gib) / speed;
    const unpaced = setUp([speed], { levels, isPaced: false });
    const unpacedRate = await unpaced.rateOver(50 * sliceMs, unpaced.overload());
    expect(unpaced.store.level.stalledMs).toBeGreaterThan(sliceMs);

    const { overload, rateOver, store } = setUp([speed], { levels });
    const load = overload();
    const rates: number[] = [];
    for (let slice = 0; slice < 50; slice += 1) rates.push(await rateOver(sliceMs, load));
    const mean = rates.reduce((sum, rate) => sum + rate) / rates.length;
    expect(store.level.stalledMs).toBe(0);
    expect(load.refused).toBe(0);
    expect(load.longestWaitMs).toBeLessThan(500);
    expect(mean).toBeGreaterThan(0.85 * unpacedRate);
    expect(Math.min(...rates)).toBeGreaterThan(mean / 3);
  });

  test('never stalls when compactions suddenly become four times slower', async () => {
    const { overload, store, world } = setUp([400 * mib]);
    const load = overload();
    await world.advance(40_000);
    store.level.speed /= 4;
    await world.advance(120_000);
    expect(store.level.stalledMs).toBe(0);
    expect(load.longestWaitMs).toBeLessThan(500);
  });

  test('shares its rate between clients and bulk writes', async () => {
    const { overload, store, world } = setUp([400 * mib]);
    const load = overload();
    let bulkBytes = 0;
    void (async () => {
      for (; ; bulkBytes += mib) await store.level.write(mib, true);
    })();
    await world.advance(20_000);
    const before = { bulkBytes, bytes: load.bytes, stalledMs: store.level.stalledMs };
    await world.advance(60_000);
    expect(store.level.stalledMs).toBe(before.stalledMs);
    expect((bulkBytes - before.bulkBytes) / (load.bytes - before.bytes)).toBeCloseTo(1, 0);
  });

  test('has no limit any more once the debt is paid', async () => {
    const { store, world } = setUp([400 * mib], { levels: [300 * mib, 100 * mib] });
    await world.advance(200);
    expect(store.control.stats().compactionDebtBytes).toBeGreaterThan(300 * mib);
    expect(store.control.stats().writeLimitBytesPerSecond).toBeGreaterThan(0);
    await world.advance(10_000);
    expect(store.control.stats()).toMatchObject({ compactionDebtBytes: 0, writeLimitBytesPerSecond: 0 });
  });
});

describe('three stores under overload', () => {
  test('none stalls when each leads, and one of them is slow', async () => {
    const { overload, stores, world } = setUp([400 * mib, 400 * mib, 150 * mib]);
    const loads = stores.map((store) => overload(store));
    await world.advance(150_000);
    expect(stores.map(({ level }) => level.stalledMs)).toEqual([0, 0, 0]);
    const bytes = loads.map((load) => load.bytes);
    expect(Math.min(...bytes)).toBeGreaterThan(0.8 * Math.max(...bytes));
    expect(Math.max(...loads.map(({ longestWaitMs }) => longestWaitMs))).toBeLessThan(500);
  });

  test('a slow follower that goes down stops slowing its leader', async () => {
    const { overload, rateOver, stores, world } = setUp([1_500 * mib, 1_500 * mib, 100 * mib]);
    const load = overload();
    await world.advance(100_000);
    const offered = 20 * mib;
    expect(await rateOver(10_000, load)).toBeLessThan(0.8 * offered);
    stores[2]!.isDown = true;
    await world.advance(5_000);
    expect(await rateOver(5_000, load)).toBeGreaterThan(0.95 * offered);
  });
});

describe('writes that wait', () => {
  /** A store that may write 1 MiB a second to its follower. */
  const setUpLimited = () => {
    const parts = setUp([400 * mib, 400 * mib]);
    const limit = (bytesPerSecond: number) =>
      parts.store.control.received(
        raft_serverpb.RaftMessage.create({
          fromPeer: parts.stores[1]!.peer,
          message: eraftpb.Message.create({ msgType: MsgAppendResponse }),
          writeLimit: { bytesPerSecond },
        }),
      );
    limit(mib);
    const outcomes: string[] = [];
    const send = (name: string, request: raft_cmdpb.RaftCmdRequest) =>
      void parts.admit(parts.store, request).then((outcome) => outcomes.push(`${name} ${outcome}`));
    return { ...parts, limit, outcomes, send };
  };
  const call = (bytes: number) =>
    raft_cmdpb.RaftCmdRequest.create({
      header: raft_cmdpb.RaftRequestHeader.create({ regionId: 1 }),
      requests: [raft_cmdpb.Request.create({ call: { key: value, payload: new Uint8Array(bytes), isRead: false } })],
    });

  test('keep their order in a region, let other regions take turns, and are passed by small calls', async () => {
    const { outcomes, send, world } = setUpLimited();
    for (const name of ['a', 'b', 'c']) send(name, put(1));
    send('large call', call(2_000));
    send('other region', put(2));
    send('small call', call(100));
    await world.advance(2_000);
    const order = ['a', 'small call', 'b', 'other region', 'c', 'large call'];
    expect(outcomes).toEqual(order.map((name) => `${name} passed`));
  });

  test('are refused at once when they would wait for too long, except the first of a region', async () => {
    const { outcomes, send, store, world } = setUpLimited();
    for (let number = 0; number < 20; number += 1) send(`${number}`, put(1));
    send('other region', put(2));
    await world.advance(1);
    expect(outcomes).toEqual(['0 passed', '17 busy', '18 busy', '19 busy']);
    expect(store.control.stats().pacedWrites).toBe(17);
  });

  test('are refused when the limit has fallen while they waited, or when the store closes', async () => {
    const { limit, outcomes, send, store, world } = setUpLimited();
    for (const name of ['a', 'b']) send(name, put(1));
    for (let second = 0; second < 11; second += 1) {
      limit(1);
      await world.advance(1_000);
    }
    send('c', put(1));
    store.control.close();
    await world.advance(1);
    expect(outcomes).toEqual(['a passed', 'b busy', 'c busy']);
    expect(store.control.stats().pacedWriteBytes).toBe(0);
  });
});
