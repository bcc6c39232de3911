// A scene in which the same queries come again and again, so that the column cache answers them. The other profiles seldom repeat a query.
import { tinykvpb } from '@flotilla/protocol';
import { collectionPrefix } from '@flotilla/region';
import { clusterKeyOf, purge } from '@flotilla/transaction';
import { withAttempts } from '../attempts.ts';
import { ViolationError } from '../violation-error.ts';
import { keysOf, requireEqual, type Scene } from './scene.ts';

interface Order {
  readonly kind: string;
  readonly cents: number;
}

const rows = 32;
const rounds = 6;
const ttlMs = 2_000;
const patience = { timeoutMs: 90_000 };
const keyAt = (at: number): string => `k${100 + at}`;

/** Each answer is compared with a plain scan of its snapshot, which never uses the cache. */
export const queriesFromColumnCache: Scene = {
  description:
    'cached queries give what the rows give, beside writers, expiries, clears, new leaders, splits and purges',
  options: {
    transactionLimits: {
      rowsPerChunk: 8,
      minRowsPerChunk: 1,
      changedKeysPerChunk: 3,
      foldedKeysPerChunk: 2,
      cachedSliceMs: 0,
    },
  },
  async play(stage) {
    const { cluster, random } = stage;
    await cluster.grow(3);
    const { timers } = cluster.clock;
    const through = withAttempts((inner) => async (storeId, method, ...rest) => {
      if (method.path === tinykvpb.TinyKv.kvCommit.path) await timers.sleep(150);
      return inner.attempt(storeId, method, ...rest);
    });
    const writer = cluster.createTransactionClient('the writer', { through });
    const reader = cluster.createTransactionClient('the reader');
    const [orders, read] = [writer.collection<Order>('orders'), reader.collection<Order>('orders')];
    const anyOrder = (): Order => ({ kind: `kind ${random.integer(0, 3)}`, cents: random.integer(0, 1_000) });
    const anyKey = () => keyAt(random.integer(0, rows));
    const puts = Array.from({ length: rows }, (_, at) => ({ type: 'put', key: keyAt(at), value: anyOrder() }) as const);
    await cluster.run(orders.batch(puts));
    const prefix = collectionPrefix('orders');
    await cluster.orders.split(clusterKeyOf(prefix));

    const compare = async (ageMs = 0): Promise<void> => {
      const view = (await reader.snapshot(patience)).in(read);
      await timers.sleep(ageMs);
      const kind = `kind ${random.integer(0, 3)}`;
      const found = await Promise.all([
        view.aggregate({ sum: 'cents' }),
        view.page({ where: { kind }, orderBy: { cents: 'desc' }, limit: 3, total: true }),
        keysOf(view.scan({ where: { kind }, reverse: true })),
      ]);
      const all = await Array.fromAsync(view.scan());
      const matches = all.filter(({ value }) => value.kind === kind);
      const [{ count, sum }, { entries, total }, keys] = found;
      const best = matches.toSorted((one, other) => other.value.cents - one.value.cents).slice(0, 3);
      requireEqual('the totals', [count, sum], [all.length, all.reduce((cents, { value }) => cents + value.cents, 0)]);
      requireEqual('the page', [total, entries.map(({ key }) => key)], [matches.length, best.map(({ key }) => key)]);
      requireEqual('the search', keys, matches.map(({ key }) => key).reverse());
    };
    /** A field that no query has used makes all chunks again, while a write that their snapshot does not show is on its way through raft. */
    const loadBesideWrite = async (field: string): Promise<void> => {
      const view = (await reader.snapshot(patience)).in(reader.collection<Record<string, number>>('orders'));
      let isWritten = false;
      const writing = orders.put(anyKey(), anyOrder(), patience).finally(() => (isWritten = true));
      while (!isWritten && !cluster.nodes.some((node) => node.transactions?.stats().latchedKeys))
        await timers.sleep(0.1);
      await Promise.all([writing, timers.sleep(random.fraction()).then(() => view.aggregate({ max: field }))]);
      await compare();
    };
    const writes = [
      () => orders.put(anyKey(), anyOrder(), patience),
      () => orders.put(anyKey(), anyOrder(), patience),
      () => orders.put(`${anyKey()}/new`, anyOrder(), patience),
      () => orders.delete(anyKey(), patience),
      // The key outside the collection's region makes the commit take locks.
      () =>
        writer.transaction(async (tx) => {
          tx.in(writer.collection<number>('a')).put(anyKey(), 0);
          tx.in(orders).put(anyKey(), anyOrder());
        }, patience),
    ];
    const write = async (): Promise<void> => void (await writes[random.integer(0, writes.length)]?.());
    const repeat = async (times: number, work: () => Promise<void>): Promise<void> => {
      for (let done = 0; done < times; done += 1) await timers.sleep(random.integer(0, 10)).then(work);
    };
    const regionId = () => cluster.scheduler.mustRegion(clusterKeyOf(prefix)).id;
    const faults = [
      (round: number) =>
        cluster.orders.split(clusterKeyOf(Buffer.concat([prefix, Buffer.from(keyAt(rows - 2 * round))]))),
      async () => {
        const leader = cluster.leader(regionId());
        const other = cluster.nodes.find((node) => node !== leader);
        if (leader === undefined || other === undefined) return;
        await cluster.orders.transferLeader(regionId(), other);
        await cluster.run(orders.put(keyAt(0), anyOrder(), patience), 120_000);
        await cluster.orders.transferLeader(regionId(), leader);
      },
      () => cluster.run(writer.collect(60_000), 120_000),
    ];
    for (let round = 1; round <= rounds; round += 1) {
      const writing = [1, 2, 3].map(() => repeat(8, write));
      const reading = [0, 5, 60].map((ageMs) => repeat(5, () => compare(random.integer(0, ageMs + 1))));
      await cluster.run(Promise.all([...writing, ...reading]), 240_000);
      await cluster.run(orders.put(`${anyKey()}/brief`, anyOrder(), { ...patience, ttlMs }));
      const from = random.integer(0, rows);
      await cluster.run(
        orders.clear({ start: keyAt(from), end: keyAt(from + 1) }, patience).then(() => compare()),
        120_000,
      );
      await cluster.sleep(ttlMs + 1);
      await cluster.run(compare(), 120_000);
      for (const field of ['a', 'b', 'c']) await cluster.run(loadBesideWrite(field + round), 120_000);
      await faults[round % faults.length]?.(round);
      await cluster.run(compare(), 120_000);
    }
    await countAtPageEdges(stage);
    const bytes = () =>
      cluster.nodes.reduce((sum, node) => sum + (node.transactions?.stats().columnCacheBytes ?? 0), 0);
    if (bytes() === 0) throw new ViolationError('no store has cached a column');
    await cluster.run(purge(cluster.transactionClientOptions('the purger'), { lifetimeMs: 200 }), 120_000);
    requireEqual('the size of the column caches after a purge', bytes(), 0);
  },
};

/** A count by an index gets the rows that expire as pairs, and the others as a total. With one more of those each time, some last answer is a full page. */
async function countAtPageEdges({ cluster, random }: Parameters<Scene['play']>[0]): Promise<void> {
  const config = { ...patience, scanPagePairs: random.integer(1, 5) };
  const accounts = cluster.createTransactionClient('the counter', { config }).collection<{ plan: string }>('accounts');
  const value = { plan: 'basic' };
  await cluster.run(accounts.createIndex('plan', { on: 'plan' }), 120_000);
  const puts = Array.from({ length: rows }, (_, at) => ({ type: 'put', key: keyAt(at), value }) as const);
  await cluster.run(accounts.batch(puts), 120_000);
  for (let trials = 1; trials <= 5; trials += 1) {
    await cluster.run(accounts.put(keyAt(rows - trials - 1), value, { ttlMs: 86_400_000 }), 120_000);
    requireEqual('the count by an index', await cluster.run(accounts.by('plan').count('basic'), 120_000), rows);
  }
}
