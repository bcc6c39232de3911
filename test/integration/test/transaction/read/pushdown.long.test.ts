// Long pushdown scans, which a few keys reach through tiny pages. The stores run their worker in line.
import type { StoreChannels } from '@flotilla/client';
import type { EngineSnapshot } from '@flotilla/engine';
import { flotillapb, type kvrpcpb } from '@flotilla/protocol';
import { collectionPrefix, prefixEnd } from '@flotilla/region';
import { createSeededRandom } from '@flotilla/runtime';
import { headerOf, mergeCommand, ProtocolClient, TestCluster, userOf } from '@flotilla/test-harness';
import { clusterKeyOf, gte, timestampOf } from '@flotilla/transaction';
import { expect, onTestFinished, test, vi } from 'vitest';
import { intercepting } from '../faulty-channels.ts';

const { kvPass } = flotillapb.Transactions;
const prefix = collectionPrefix('accounts');
const whole = { startKey: prefix, endKey: prefixEnd(prefix) };
const nameOf = (n: number) => `k${String(n).padStart(3, '0')}`;
const keyOf = (n: number) => Buffer.concat([prefix, Buffer.from(nameOf(n))]);
const numbers = Array.from({ length: 120 }, (_, n) => n);
/** Every seventh value has a record of its own. */
const accountOf = (n: number, cents = 10) => ({ n, cents, note: n % 7 === 0 ? 'x'.repeat(1_100) : '' });

async function collect<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of items) all.push(item);
  return all;
}

async function start(nodes: number, faults = (inner: StoreChannels) => inner, seed = 1) {
  const cluster = await TestCluster.start(nodes, { seed, transactionLimits: { keysPerScan: 4 } });
  onTestFinished(() => cluster.close());
  const scans = { sent: [] as kvrpcpb.PassRequest[], underWay: 0, mostUnderWay: 0 };
  const noting = intercepting('KvPass', async (send, _count, request) => {
    scans.sent.push(request as kvrpcpb.PassRequest);
    scans.underWay += 1;
    scans.mostUnderWay = Math.max(scans.mostUnderWay, scans.underWay);
    return send().finally(() => {
      scans.underWay -= 1;
    });
  });
  const config = { scanPagePairs: 3, timeoutMs: 60_000 };
  const db = cluster.createTransactionClient('client', { config, through: (inner) => noting(faults(inner)) });
  const accounts = db.collection<ReturnType<typeof accountOf>>('accounts');
  await cluster.run(accounts.batch(numbers.map((n) => ({ type: 'put', key: nameOf(n), value: accountOf(n) }))));
  await cluster.until('the leader has reported', () => cluster.scheduler.regions()[0]?.leader !== undefined);
  const now = (): bigint => {
    const { logical, physical } = cluster.scheduler.allocateTimestamps(1);
    return timestampOf(physical, logical);
  };
  return { accounts, cluster, db, now, scans };
}

test.for([1, 2, 3])(
  'pushdown scans see whole transfers amid splits, merges, elections and collections (seed %i)',
  async (seed) => {
    const { accounts, cluster, db, scans } = await start(3, undefined, seed);
    const random = createSeededRandom(seed);
    const regions = () => cluster.scheduler.regions().map(({ region }) => region);
    let isOver = false;
    const repeat = async (work: () => Promise<unknown>): Promise<void> => {
      while (!isOver) {
        await work();
        await cluster.clock.timers.sleep(random.integer(1, 100));
      }
    };
    const transfer = () =>
      db.transaction(async (tx) => {
        const [from, to] = [random.integer(0, 59), random.integer(60, 119)];
        for (const [n, cents] of [
          [from, -3],
          [to, 3],
        ] as const)
          await tx.in(accounts).update(nameOf(n), (account) => accountOf(n, (account?.cents ?? 0) + cents));
      });
    let checks = 0;
    const check = async (): Promise<void> => {
      const reverse = random.fraction() < 0.5;
      const where = random.fraction() < 0.5 ? { where: { n: gte(100) } } : {};
      expect(await accounts.aggregate({ sum: 'cents' })).toMatchObject({ count: 120, sum: 1_200 });
      const found = (await collect(accounts.scan({ ...where, reverse }))).map(({ value }) => value);
      const wanted = 'where' in where ? numbers.slice(100) : numbers;
      expect(found.map(({ n }) => n)).toEqual(reverse ? wanted.toReversed() : wanted);
      if (wanted === numbers) expect(found.reduce((sum, { cents }) => sum + cents, 0)).toBe(1_200);
      checks += 1;
    };
    const running = Promise.all([repeat(transfer), repeat(check), repeat(check)]);
    running.catch(() => {});
    const cuts = new Set<number>();
    for (let round = 0; round < 6; round += 1) {
      const cut = random.integer(1, 119);
      if (!cuts.has(cut)) await cluster.orders.split(clusterKeyOf(keyOf(cut)));
      cuts.add(cut);
      const { id } = cluster.scheduler.mustRegion(clusterKeyOf(keyOf(random.integer(0, 119))));
      await cluster.orders.transferLeader(id, cluster.nodes[random.integer(0, 2)]!);
      if (round % 3 !== 2) continue;
      await cluster.run(db.collect(10_000));
      const before = regions();
      const [source, target] = before.slice(-2);
      const leader = cluster.leader(source!.id)!;
      await cluster.execute(
        leader,
        mergeCommand({ ...headerOf(source!), peer: cluster.orders.peerOn(source!.id, leader) }, target!),
      );
      await cluster.until('the regions have merged', () => regions().length < before.length);
    }
    isOver = true;
    await cluster.run(running);
    expect(checks).toBeGreaterThan(4);
    expect(scans.sent.filter(({ isLong }) => isLong).length).toBeGreaterThan(20);
  },
);

/** Sends a long pushdown scan, whose worker takes its snapshot only once `meanwhile` has ended. */
async function passAround(scene: Awaited<ReturnType<typeof start>>, meanwhile: () => Promise<unknown>) {
  const { cluster, now } = scene;
  const { kvEngine } = await cluster.awaitLeader();
  const request = { ...whole, version: now(), limit: 3, isLong: true };
  let release = (): void => {};
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  let isHeld = false;
  const spy = vi.spyOn(kvEngine, 'snapshot').mockImplementation((ranges) => {
    if (!new Error().stack?.includes('runPushdownTask'))
      return Object.getPrototypeOf(kvEngine).snapshot.call(kvEngine, ranges);
    spy.mockRestore();
    isHeld = true;
    let late: EngineSnapshot;
    const taken = released.then(() => (late = kvEngine.snapshot(ranges)));
    return {
      getSync: (key) => late.getSync(key),
      get: async (key) => (await taken).get(key),
      scan: async (options) => (await taken).scan(options),
      close: async () => (await taken).close(),
    } as EngineSnapshot;
  });
  const sending = new ProtocolClient(cluster, 'reader').send(clusterKeyOf(prefix), kvPass, request);
  await cluster.until('the worker has the task', () => isHeld);
  await meanwhile();
  release();
  const outcome = await cluster.run(sending);
  if (outcome.type !== 'answered') throw outcome.cause;
  return outcome.response;
}

test('a pushdown scan whose versions are collected before its worker reads is refused', async () => {
  const scene = await start(1);
  const { accounts, cluster, db } = scene;
  const { errors, packedPairs } = await passAround(scene, async () => {
    await cluster.run(accounts.clear());
    await cluster.sleep(100);
    await cluster.run(db.collect(0));
  });
  expect({ errors, bytes: packedPairs.length }).toMatchObject({
    errors: [{ abort: expect.stringContaining('collected') }],
    bytes: 0,
  });
});

test('a pushdown scan whose store has lost the region before its worker reads is refused', async () => {
  const scene = await start(3);
  const { cluster } = scene;
  const former = await cluster.awaitLeader();
  const { regionError } = await passAround(scene, () =>
    cluster.orders.transferLeader(cluster.region.id, cluster.nodes.find((node) => node !== former)!),
  );
  expect(regionError?.notLeader).toBeDefined();
});

test('a long pushdown scan leaves out expired entries, and commits their expiry', async () => {
  const { accounts, cluster } = await start(1);
  for (const n of [70, 71, 110]) await cluster.run(accounts.put(nameOf(n), accountOf(n), { ttlMs: 1_000 }));
  await cluster.sleep(2_000);
  const commits = () => cluster.leader()!.store!.status()[0]!.appliedIndex;
  const applied = commits();
  expect(await cluster.run(accounts.aggregate({ sum: 'cents' }))).toMatchObject({ count: 117, sum: 1_170 });
  expect(commits()).toBeGreaterThan(applied);
});

test('the halves of a region are read side by side, and so are regions', async () => {
  const { accounts, cluster, scans } = await start(1);
  expect((await cluster.run(accounts.aggregate())).count).toBe(120);
  expect(scans.mostUnderWay).toBe(4);
  for (const n of [3, 6]) await cluster.orders.split(clusterKeyOf(keyOf(n)));
  const few = () => cluster.run(accounts.aggregate({ end: nameOf(9) }));
  await few();
  scans.mostUnderWay = 0;
  expect((await few()).count).toBe(9);
  expect(scans.mostUnderWay).toBe(3);
});

test('a short search sends one request, and a short scan no pushdown scan', async () => {
  const { accounts, cluster, scans } = await start(1);
  expect(await cluster.run(collect(accounts.scan({ limit: 30 })))).toHaveLength(30);
  expect(scans.sent).toEqual([]);
  expect(await cluster.run(collect(accounts.scan({ where: { n: gte(1) }, limit: 2 })))).toHaveLength(2);
  expect(scans.sent).toMatchObject([{ isLong: false }]);
});

test('a pushdown scan stops when its caller does', async () => {
  const aborting = new AbortController();
  const abortAt = intercepting('KvPass', (send, count) => {
    if (count === 8) aborting.abort();
    return send();
  });
  const { accounts, cluster, scans } = await start(1, abortAt);
  await expect(cluster.run(accounts.aggregate({ signal: aborting.signal }))).rejects.toMatchObject({
    code: 'cancelled',
  });
  await cluster.sleep(5_000);
  expect(scans.sent.length).toBeLessThan(12);

  const search = accounts.scan({ where: { n: gte(30) } })[Symbol.asyncIterator]();
  await cluster.run(search.next());
  const sent = scans.sent.length;
  await cluster.sleep(5_000);
  expect(scans.sent.length).toBeLessThanOrEqual(sent + 4);
});

test('a store refuses a pushdown scan over what its user may not read, and a malformed one', async () => {
  const { cluster, now } = await start(1);
  const senderOf = (name: string) => {
    const client = new ProtocolClient(cluster, name, userOf(cluster, name));
    return async (fields: Partial<kvrpcpb.PassRequest>) => {
      const outcome = await cluster.run(client.send(clusterKeyOf(prefix), kvPass, { version: now(), ...fields }));
      if (outcome.type !== 'answered') throw outcome.cause;
      return outcome.response;
    };
  };
  const [owner, stranger] = [senderOf('accounts'), senderOf('shop')];
  const own = Buffer.concat([collectionPrefix('shop'), Buffer.from('a')]);
  for (const fields of [whole, { keys: [keyOf(1)] }, { keys: [own, keyOf(1)] }])
    await expect(stranger(fields)).rejects.toMatchObject({ code: 'permissionDenied' });
  for (const fields of [whole, { keys: [keyOf(1)] }]) {
    expect((await owner(fields)).packedPairs.length).toBeGreaterThan(0);
    expect((await owner({ ...fields, isLong: true, where: Buffer.from('{') })).refusal).toMatch(/malformed/);
  }
  await expect(owner({ ...whole, keys: [keyOf(1)] })).rejects.toThrow('either keys or a range');
});
