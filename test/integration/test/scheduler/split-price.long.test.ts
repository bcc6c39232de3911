import { MemoryDisk, MemoryEngine } from '@flotilla/engine';
import { LocalSchedulerClient, SchedulerCore, summarizeLoad } from '@flotilla/scheduler';
import { TestCluster } from '@flotilla/test-harness';
import { expect, onTestFinished, test } from 'vitest';

const noKey = new Uint8Array(0);

/** Three stores under the real scheduler. Forty calls a second count as most of a core. */
async function start() {
  const cluster: TestCluster = new TestCluster({
    config: { tickIntervalMs: 100, heartbeatTicks: 5, loadScale: 80 },
    connectScheduler: ({ timers }) => new LocalSchedulerClient(core, timers),
  });
  const runtime = cluster.world.createRuntime('scheduler');
  const core = await SchedulerCore.open({ engine: new MemoryEngine(new MemoryDisk()), runtime });
  onTestFinished(async () => {
    await cluster.run(core.close());
    await cluster.close();
  });
  const regions = () => core.scanRegions(noKey, noKey, 100);
  for (let count = 0; count < 3; count += 1) await cluster.addNode();
  await cluster.poll('three replicas', () => regions()[0]?.region.peers.length === 3);
  await cluster.run(core.control.changeSettings({ loadWindowSec: 6 }));
  const db = cluster.createTransactionClient('client');
  const random = cluster.world.random.fork('keys');
  const [orders, stock] = [db.collection<Record<string, unknown>>('orders'), db.collection<object>('stock')];
  const anyKey = () => String(random.integer(100_000, 1_000_000));
  return {
    cluster,
    core,
    orders,
    anyKey,
    regions,
    causes: () => [...summarizeLoad(core.placement.view()).values()].flatMap(({ hotSpot }) => hotSpot?.cause ?? []),
    putApart: () => (random.integer(0, 2) === 0 ? orders : stock).put(anyKey(), {}),
    putTogether: () =>
      db.transaction(async (tx) => {
        tx.in(orders).put(anyKey(), {});
        tx.in(stock).put(anyKey(), {});
      }),
    /** Transactions whose reads are checked, and which so commit without a list of their keys. */
    checked: {
      'read, and write to both collections': () =>
        db.transaction(async (tx) => {
          await tx.in(orders).get(anyKey());
          tx.in(orders).put(anyKey(), {});
          tx.in(stock).put(anyKey(), {});
        }),
      'read one collection and write a key of the other': () =>
        db.transaction(async (tx) => {
          await tx.in(stock).getMany([anyKey(), anyKey(), anyKey()]);
          tx.in(orders).put(anyKey(), {});
        }),
    },
    /** Makes calls for some seconds, and tells each number of regions that the cluster has had meanwhile. */
    async offer(seconds: number, call: () => Promise<unknown>): Promise<number[]> {
      const counts = [regions().length];
      for (let round = 0; round < 4 * seconds; round += 1) {
        await cluster.run(Promise.all(Array.from({ length: 10 }, call)));
        await cluster.sleep(250);
        if (counts.at(-1) !== regions().length) counts.push(regions().length);
      }
      return counts;
    },
  };
}

test('no split parts the keys of most transactions, even where no two transactions share a key', async () => {
  const { causes, offer, putTogether } = await start();
  expect(await offer(12, putTogether)).toEqual([1]);
  expect(causes()).toEqual([expect.stringContaining('a split would part')]);
});

test('nor does one part the entries of single writes from their rows', async () => {
  const { anyKey, cluster, offer, orders } = await start();
  await cluster.run(orders.createIndex('user', { on: 'user' }));
  expect(await offer(12, () => orders.put(anyKey(), { user: anyKey() }))).toEqual([1]);
});

test('a split stays while it pays, and is undone for good once the transactions cross it', async () => {
  const { offer, putApart, putTogether } = await start();
  const rising = await offer(16, putApart);
  expect(rising.length).toBeGreaterThan(1);
  expect(rising).toEqual(rising.toSorted());
  const falling = await offer(20, putTogether);
  expect(falling.at(-1)).toBe(1);
  expect(falling).toEqual(falling.toSorted().toReversed());
});

test.each(['read, and write to both collections', 'read one collection and write a key of the other'] as const)(
  'a split is undone for good by serializable transactions that %s',
  async (kind) => {
    const { checked, offer, putApart } = await start();
    expect((await offer(16, putApart)).at(-1)).toBeGreaterThan(1);
    const falling = await offer(24, checked[kind]);
    expect(falling.at(-1)).toBe(1);
    expect(falling).toEqual(falling.toSorted().toReversed());
  },
);

test('a split is also undone under a load that comes in bursts, or that is too light to be spread', async () => {
  const { cluster, core, offer, putApart, putTogether } = await start();
  expect((await offer(16, putApart)).at(-1)).toBeGreaterThan(1);
  await cluster.sleep(15_000);
  await cluster.run(core.control.changeSettings({ busyCores: 5 }));
  const falling = await offer(12, putTogether);
  expect(core.placement.load.isLasting).toBe(false);
  expect([falling.at(0) === 1, falling.at(-1)]).toEqual([false, 1]);
});
