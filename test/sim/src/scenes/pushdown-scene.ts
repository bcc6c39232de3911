// A scene whose ranges are long enough for the worker of pushdown scans, which the few keys of the other profiles seldom reach.
import { tinykvpb } from '@flotilla/protocol';
import { collectionPrefix } from '@flotilla/region';
import { clusterKeyOf } from '@flotilla/transaction';
import { withAttempts } from '../attempts.ts';
import { keysOf, requireEqual, type Scene } from './scene.ts';

const rows = 150;
const rounds = 8;
const ttlMs = 3_000;
const patience = { timeoutMs: 90_000 };
const keyAt = (at: number): string => `k${1_000 + at}`;

/** Each round's commit leaves its locks behind for a while, and an entry has just expired. The column cache has a scene of its own. */
export const totalsOfLongScans: Scene = {
  description:
    'long pushdown scans add up a range beside locks, expiries, transfers, splits, crashes and garbage collection',
  options: { transactionLimits: { keysPerScan: 8, columnBytes: 0 } },
  async play({ cluster, random }) {
    await cluster.grow(3);
    const through = withAttempts((inner) => async (storeId, method, ...rest) => {
      if (method.path === tinykvpb.TinyKv.kvCommit.path) await cluster.clock.timers.sleep(1_000);
      return inner.attempt(storeId, method, ...rest);
    });
    const writer = cluster.createTransactionClient('the writer', { through });
    const reader = cluster.createTransactionClient('the reader', { config: { scanPagePairs: 2 } });
    const accountsOf = (client: typeof writer) => client.collection<{ cents: number; mark?: number }>('accounts');
    const [accounts, read] = [accountsOf(writer), accountsOf(reader)];
    const puts = Array.from(
      { length: rows },
      (_, at) => ({ type: 'put', key: keyAt(at), value: { cents: 1 } }) as const,
    );
    await cluster.run(accounts.batch(puts));
    const prefix = collectionPrefix('accounts');
    await cluster.orders.split(clusterKeyOf(prefix));
    const lateKey = () => keyAt(random.integer(rows / 2, rows));
    // The key outside the collection's region makes each commit take locks.
    const add = (changes: readonly (readonly [string, number])[], mark?: number) =>
      writer.transaction(async (tx) => {
        tx.in(writer.collection<number>('a')).put(`${changes.length}`, 0);
        for (const [key, cents] of changes) {
          const old = await tx.in(accounts).get(key);
          tx.in(accounts).put(key, { ...old, cents: (old?.cents ?? 0) + cents, ...(mark && { mark }) });
        }
      }, patience);
    const faults = [
      (round: number) => cluster.orders.split(clusterKeyOf(Buffer.concat([prefix, Buffer.from(keyAt(20 * round))]))),
      () => cluster.run(writer.collect(60_000)),
      async () => {
        const node = cluster.leader(cluster.scheduler.mustRegion(clusterKeyOf(prefix)).id);
        if (node === undefined) return;
        cluster.crash(node);
        await cluster.restart(node);
      },
    ];
    for (let round = 1; round <= rounds; round += 1) {
      await cluster.run(accounts.put(`${lateKey()}/${round}`, { cents: 1_000 }, { ...patience, ttlMs }));
      await cluster.sleep(ttlMs + 1);
      const marked = lateKey();
      await cluster.run(add([[marked, 1]], round));
      const found = Promise.all([
        read.aggregate({ sum: 'cents' }, patience),
        keysOf(read.scan({ where: { mark: round } }, patience)),
        add([
          [keyAt(0), -1],
          [lateKey(), 1],
        ]),
      ]);
      await cluster.sleep(random.integer(0, 60));
      await faults[round % faults.length]?.(round);
      const [{ count, sum }, keys] = await cluster.run(found, 120_000);
      requireEqual('the totals', { count, sum }, { count: rows, sum: rows + round });
      requireEqual('the search', keys, [marked]);
    }
  },
};
