import { MemoryDisk, MemoryEngine } from '@flotilla/engine';
import { type metapb, schedulerpb } from '@flotilla/protocol';
import { createMemoryLogger, SimulatedWorld } from '@flotilla/runtime';
import { lineageNumbersPerMs } from '@flotilla/scheduler-client';
import { beforeEach, describe, expect, test } from 'vitest';
import { encodeNumber, layoutKeys } from '../src/data-layout.ts';
import { SchedulerCore } from '../src/scheduler-core.ts';
import { key, noKey, openCore, peer, region, report, store } from './fixtures.ts';

let world: SimulatedWorld;
let runtime: ReturnType<SimulatedWorld['createRuntime']>;
let disk: MemoryDisk;

beforeEach(() => {
  world = new SimulatedWorld(7);
  runtime = world.createRuntime('scheduler');
  disk = new MemoryDisk();
});

/** Ends as a power cut does, and starts again. */
async function restart(): Promise<SchedulerCore> {
  disk.crash();
  return (await openCore(runtime, disk)).core;
}

async function bootstrapped(): Promise<SchedulerCore> {
  const { core } = await openCore(runtime, disk);
  expect(await core.bootstrap(store(1), region())).toBe('bootstrapped');
  return core;
}

function regionIds(core: SchedulerCore): number[] {
  return core.scanRegions(noKey, noKey, 100).map((view) => view.region.id);
}

describe('what a power cut leaves', () => {
  test('the cluster id', async () => {
    const { core } = await openCore(runtime, disk);
    expect((await restart()).clusterId).toBe(core.clusterId);
    expect(Number.isSafeInteger(core.clusterId)).toBe(true);
  });

  test('the orders of people, as far as they have come', async () => {
    let core = await bootstrapped();
    await core.putStore(store(2));
    const hear = (): void => core.storeHeartbeat(schedulerpb.StoreStats.create({ storeId: 2 }));
    const ask = (of: metapb.Region): schedulerpb.RegionHeartbeatResponse | undefined => {
      const outcome = core.regionHeartbeat(report(of));
      return outcome.type === 'refused' ? undefined : outcome.response;
    };
    hear();
    const { operator } = await core.orderOperator(100, { type: 'addPeer', storeId: 2 });

    core = await restart();
    hear();
    expect(core.getOperator(100)).toMatchObject({ operator, status: schedulerpb.OperatorStatus.RUNNING });
    const added = ask(region())?.changePeer?.peer;
    expect(added).toMatchObject({ id: operator.id + 1, storeId: 2 });
    ask(region({ peers: [peer(101, 1), peer(operator.id + 1, 2)], confVer: 3 }));
    expect(core.getOperator(100)?.status).toBe(schedulerpb.OperatorStatus.SUCCESS);
    await core.close();
    expect((await restart()).getOperator(100)).toBeUndefined();

    core = await restart();
    hear();
    await core.orderOperator(100, { type: 'splitRegion', keys: [key('m')] });
    core = await restart();
    expect(ask(region({ peers: [peer(101, 1), peer(operator.id + 1, 2)], confVer: 3 }))?.splitRegion?.keys).toEqual([
      Buffer.from(key('m')),
    ]);
  });

  test('the bootstrap, with store and region', async () => {
    await bootstrapped();
    const core = await restart();
    expect(core.isBootstrapped).toBe(true);
    expect(core.getStore(1)?.store).toEqual(store(1));
    expect(core.getRegion(key('k'))?.region).toEqual(region());
    expect(await core.bootstrap(store(2), region({ id: 200 }))).toBe('alreadyBootstrapped');
  });

  test('how far a store has come, so that a copy of its directory is refused', async () => {
    const lineageAt = (seconds: number, ...earlier: readonly number[]): metapb.StoreLineage => {
      const [latest = 0, ...before] = [seconds, ...earlier].map((second) => second * 1000 * lineageNumbersPerMs);
      return { latest, earlier: before };
    };
    const core = await bootstrapped();
    await core.putStore({ ...store(2), lineage: lineageAt(1, 0) });
    expect(core.getStore(2)?.store).toEqual(store(2));
    for (let second = 2; second <= 100; second += 1) {
      core.storeHeartbeat(schedulerpb.StoreStats.create({ storeId: 2, lineage: lineageAt(second, second - 1) }));
    }
    await core.close();
    const again = await restart();
    // A minute may be missing; what is older is known.
    await expect(again.putStore({ ...store(2), lineage: lineageAt(200, 39) })).rejects.toMatchObject({
      code: 'storeOutdated',
    });
    await again.putStore({ ...store(2), lineage: lineageAt(200, 100) });
  });

  test('stores, settings and the safe point', async () => {
    const core = await bootstrapped();
    await core.putStore(store(2));
    await core.putClusterConfig({ id: core.clusterId, maxPeerCount: 5 });
    expect(await core.updateGcSafePoint(40)).toBe(40);
    expect(await core.updateGcSafePoint(30)).toBe(40);
    const again = await restart();
    expect(again.getAllStores().map((view) => view.store.id)).toEqual([1, 2]);
    expect(again.getClusterConfig().maxPeerCount).toBe(5);
    expect(again.getGcSafePoint()).toBe(40);
  });

  test('regions as last written, without leaders until they report', async () => {
    const core = await bootstrapped();
    core.regionHeartbeat(report(region({ end: 'm', version: 2 })));
    core.regionHeartbeat(report(region({ id: 200, start: 'm', version: 2 })));
    await world.advance(1);
    const again = await restart();
    expect(regionIds(again)).toEqual([100, 200]);
    expect(again.getRegionById(200)?.leader).toBeUndefined();
    again.regionHeartbeat(report(region({ id: 200, start: 'm', version: 2 })));
    expect(again.getRegionById(200)?.leader).toEqual(peer(201, 1));
  });

  test('a region that a merge swallowed is gone', async () => {
    const core = await bootstrapped();
    core.regionHeartbeat(report(region({ end: 'm', version: 2 })));
    core.regionHeartbeat(report(region({ id: 200, start: 'm', version: 2 })));
    core.regionHeartbeat(report(region({ version: 3 })));
    await core.close();
    expect(regionIds(await restart())).toEqual([100]);
  });
});

describe('a disk that fails', () => {
  test('a bootstrap that may have been written is not followed by another', async () => {
    const { core } = await openCore(runtime, disk);
    disk.faults = { sync: () => 'engineIo' };
    await expect(core.bootstrap(store(1), region())).rejects.toMatchObject({ code: 'unknown' });
    disk.faults = {};
    await expect(core.bootstrap(store(2), region({ id: 200, peers: [peer(201, 2)] }))).rejects.toMatchObject({
      code: 'unknown',
    });
    expect(core.isBootstrapped).toBe(false);
  });

  test('region reports are still taken in, and closing does not hang', async () => {
    const core = await bootstrapped();
    disk.faults = { sync: () => 'engineIo' };
    core.regionHeartbeat(report(region({ end: 'm', version: 2 })));
    await world.advance(1);
    core.regionHeartbeat(report(region({ id: 200, start: 'm', version: 2 })));
    await core.close();
    expect(regionIds(core)).toEqual([100, 200]);
    expect(core.status().isHealthy).toBe(false);
  });
});

describe('databases that are refused, unchanged', () => {
  test('one of another version', async () => {
    const { engine } = await openCore(runtime, disk);
    const batch = engine.batch();
    batch.put(layoutKeys.version, encodeNumber(9));
    await engine.write(batch, { sync: true });
    await expect(SchedulerCore.open({ engine, runtime })).rejects.toMatchObject({ code: 'formatVersionMismatch' });
  });

  test('one of something else', async () => {
    const engine = new MemoryEngine(disk);
    const batch = engine.batch();
    batch.put(key('stranger'), key('1'));
    await engine.write(batch, { sync: true });
    await expect(SchedulerCore.open({ engine, runtime })).rejects.toMatchObject({ code: 'notASchedulerDatabase' });
    expect(await engine.scan({ start: noKey })).toHaveLength(1);
  });

  test.each(['clusterId', 'nextId', 'timestampMark', 'gcSafePoint', 'cluster'] as const)(
    'a damaged %s',
    async (name) => {
      const { engine } = await openCore(runtime, disk);
      const batch = engine.batch();
      batch.put(layoutKeys[name], Buffer.from([0xff]));
      await engine.write(batch, { sync: true });
      await expect(SchedulerCore.open({ engine, runtime })).rejects.toMatchObject({ code: 'schedulerDataCorrupted' });
    },
  );
});

describe('bad input', () => {
  const bootstraps: [string, metapb.Store, metapb.Region][] = [
    ['a store without an id', store(0), region()],
    ['a region without an id', store(1), region({ id: 0 })],
    ['a part of the key space', store(1), region({ end: 'm' })],
    ['a peer on another store', store(1), region({ peers: [peer(5, 2)] })],
    ['two peers', store(1), region({ peers: [peer(5, 1), peer(6, 2)] })],
  ];
  test.each(bootstraps)('a bootstrap with %s', async (_, first, whole) => {
    const { core } = await openCore(runtime, disk);
    await expect(core.bootstrap(first, whole)).rejects.toMatchObject({ code: 'invalidArgument' });
    expect(await core.bootstrap(store(1), region())).toBe('bootstrapped');
  });

  const reports: [string, schedulerpb.RegionHeartbeatRequest][] = [
    ['no region', schedulerpb.RegionHeartbeatRequest.create({ leader: peer(1, 1) })],
    ['no epoch', report({ ...region(), regionEpoch: undefined })],
    ['no leader', { ...report(region()), leader: undefined }],
    ['a stranger as leader', { ...report(region()), leader: peer(99, 9) }],
    ['an empty range', report(region({ start: 'm', end: 'm', version: 2 }))],
  ];
  test.each(reports)('a report with %s', async (_, heartbeat) => {
    const core = await bootstrapped();
    expect(core.regionHeartbeat(heartbeat)).toMatchObject({ type: 'refused', reason: 'malformed' });
    expect(regionIds(core)).toEqual([100]);
    expect(core.status().heartbeatsRefused).toBe(1);
  });
});

describe('stale reports', () => {
  test.each([
    ['the region as it was before it split', region()],
    ['the region before its membership changed', region({ end: 'm', version: 2, confVer: 1 })],
    ['another range at the same version', region({ end: 'p', version: 2, confVer: 3 })],
    ['a swallowed region', region({ id: 300, start: 'c', end: 'd', version: 2 })],
  ])('%s', async (_, stale) => {
    const core = await bootstrapped();
    const newest = region({ end: 'm', version: 2, confVer: 2, peers: [peer(101, 1), peer(102, 2)] });
    core.regionHeartbeat(report(newest));
    expect(core.regionHeartbeat(report(stale))).toMatchObject({ type: 'refused', reason: 'staleEpoch' });
    expect(core.getRegion(key('c'))?.region).toEqual(newest);
  });
});

describe('reports that no member can have sent', () => {
  const peers = [peer(101, 1), peer(102, 2), peer(103, 3)];
  const known = region({ version: 3, confVer: 3, peers });
  const foreign = [peer(901, 7), peer(902, 8), peer(903, 9)];

  test.each([
    ['a version that splits cannot have reached', report(region({ version: 2 ** 40, confVer: 3, peers }))],
    ['a conf_ver that changes of members cannot have reached', report(region({ version: 3, confVer: 2 ** 40, peers }))],
    ['the region as it is, by a stranger', report({ ...known, peers: [peer(901, 7), ...peers] })],
    ['a later epoch, with none of the members', report(region({ version: 3, confVer: 4, peers: foreign }))],
    ['another region in its place, on other stores', report(region({ id: 900, version: 4, peers: foreign }))],
  ])('%s', async (_, nonsense) => {
    const core = await bootstrapped();
    expect(core.regionHeartbeat(report(known))).toMatchObject({ type: 'answered' });
    for (let count = 0; count < 4; count += 1) {
      expect(core.regionHeartbeat(nonsense)).toMatchObject({ type: 'refused', reason: 'implausible' });
    }
    expect(core.status()).toMatchObject({ heartbeatsRefused: 4, refusedRegionCount: 0 });
    core.regionHeartbeat(nonsense);
    expect(core.status().refusedRegionCount).toBe(1);
    expect(core.getRegion(key('c'))?.region).toEqual(known);
    // Its true leader goes on being believed.
    expect(core.regionHeartbeat(report(known))).toMatchObject({ type: 'answered' });
    const split = region({ end: 'm', version: 4, confVer: 3, peers });
    expect(core.regionHeartbeat(report(split))).toMatchObject({ type: 'answered' });
  });

  test('a split into regions that lie elsewhere', async () => {
    const core = await bootstrapped();
    core.regionHeartbeat(report(known));
    const parts = ['', 'm'].map((start, index) => {
      return region({ id: 900 + 50 * index, start, end: index === 0 ? 'm' : '', version: 4, peers: foreign });
    });
    expect(() => core.reportSplit(parts)).toThrow('no longer as they were');
    expect(core.getRegion(key('c'))?.region).toEqual(known);
  });

  test('one that goes on while the regions in its place are silent is true after all', async () => {
    const core = await bootstrapped();
    core.regionHeartbeat(report(known));
    const strange = report(region({ id: 900, version: 4, peers: foreign }));
    for (let minute = 0; minute < 10; minute += 1) {
      expect(core.regionHeartbeat(strange)).toMatchObject({ type: 'refused', reason: 'implausible' });
      expect(core.regionHeartbeat(report(known))).toMatchObject({ type: 'answered' });
      await world.advance(60_000);
    }
    for (let minute = 0; minute < 4; minute += 1) {
      expect(core.regionHeartbeat(strange)).toMatchObject({ type: 'refused', reason: 'implausible' });
      await world.advance(60_000);
    }
    expect(core.regionHeartbeat(strange)).toMatchObject({ type: 'answered' });
  });

  test('what is on disk may be out of date in any way: the first report after a start is believed', async () => {
    (await bootstrapped()).regionHeartbeat(report(known));
    const core = await restart();
    const moved = region({ version: 9, confVer: 12, peers: foreign });
    expect(core.regionHeartbeat(report(moved))).toMatchObject({ type: 'answered' });
    expect(core.getRegion(key('c'))?.region).toEqual(moved);
  });

  test('a region whose leader is refused again and again is told of once, and no more when it is taken in', async () => {
    const logger = createMemoryLogger();
    const { core } = await openCore({ ...runtime, logger }, disk);
    await core.bootstrap(store(1), region());
    core.regionHeartbeat(report(known));
    for (let count = 0; count < 20; count += 1) core.regionHeartbeat(report(region({ version: 2, peers })));
    expect(core.status().refusedRegionCount).toBe(1);
    expect(logger.messages('warn').filter((line) => line.includes('refused again and again'))).toHaveLength(1);
    core.regionHeartbeat(report(known));
    expect(core.status().refusedRegionCount).toBe(0);
  });
});

test('a store grows silent by degrees', async () => {
  const core = await bootstrapped();
  const liveness = () => core.getStore(1)?.liveness;
  expect(liveness()).toBe('silent');
  core.storeHeartbeat(schedulerpb.StoreStats.create({ storeId: 1, capacity: 9 }));
  expect(liveness()).toBe('up');
  expect(core.getStore(1)?.stats?.capacity).toBe(9);
  await world.advance(201);
  expect(liveness()).toBe('disconnected');
  await world.advance(800);
  expect(liveness()).toBe('unhealthy');
  await world.advance(2000);
  expect(liveness()).toBe('down');
});

test('an operator is reported while it runs and after it ended', async () => {
  const core = await bootstrapped();
  const operator = { type: 'addPeer', peer: peer(102, 2) } as const;
  expect(core.getOperator(100)).toBeUndefined();
  await expect(core.addOperator(5, operator)).rejects.toThrow(/unknown/);
  expect(await core.addOperator(100, operator)).toBe('accepted');
  expect(core.getOperator(100)?.status).toBe(schedulerpb.OperatorStatus.RUNNING);
  core.regionHeartbeat(report(region({ confVer: 2, peers: [peer(101, 1), peer(102, 2)] })));
  expect(core.getOperator(100)?.status).toBe(schedulerpb.OperatorStatus.SUCCESS);
  for (let extra = 0; extra < 64; extra += 1) {
    await core.addOperator(100, { type: 'removePeer', peer: peer(102, 2) });
  }
  expect(await core.addOperator(100, operator)).toBe('full');
  expect(core.cancelOperators(100)).toBe(64);
  expect(core.getOperator(100)?.status).toBe(schedulerpb.OperatorStatus.CANCEL);
});

test('warns of a copy of a store, but not of a heartbeat that was overtaken', async () => {
  const logger = createMemoryLogger();
  const { core } = await openCore({ ...runtime, logger }, disk);
  await core.bootstrap(store(1), region());
  const beat = async (latest: number, earlier: number) =>
    core.storeHeartbeat(schedulerpb.StoreStats.create({ storeId: 1, lineage: { latest, earlier: [earlier] } }));
  await beat(10, 0);
  await beat(20, 10);
  await expect(beat(10, 0)).rejects.toMatchObject({ code: 'storeOutdated' });
  expect(logger.messages('warn')).toEqual([]);
  await expect(beat(30, 10)).rejects.toMatchObject({ code: 'storeOutdated' });
  expect(logger.messages('warn')).toEqual(['a process was refused as a store']);
});
