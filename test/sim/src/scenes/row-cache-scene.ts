// A scene in which pages of the row cache are loaded while their ranges are written. In the other profiles a leader loads its few pages once.
import { tinykvpb } from '@flotilla/protocol';
import { withAttempts } from '../attempts.ts';
import { ViolationError } from '../violation-error.ts';
import { requireEqual, type Scene } from './scene.ts';

const rounds = 20;
const writers = 6;
const rowsPerScan = 16;
const patience = { timeoutMs: 90_000 };

/** Each short scan is compared with a long one of its snapshot, which never uses the cache. The clients are in the store's process. */
export const scansOfRowCache: Scene = {
  description: 'short scans and direct reads give what the records give, beside the writes to their ranges',
  options: {
    fastPath: 'embedded',
    // Long instead of short: the reads are too far apart to share a burst of the default length.
    config: { soleReadBurstMs: 60_000 },
    transactionLimits: { rowsPerScan, rowsPerPage: 6, leastRowsPerLoad: 1, rowsPerCommit: writers },
  },
  async play({ cluster, random }) {
    await cluster.grow(1);
    const { timers } = cluster.clock;
    // A whole write fits into some loads.
    const read = () => timers.sleep(random.integer(0, 2) * 40);
    for (const { kvDisk } of cluster.nodes) kvDisk.faults = { ...kvDisk.faults, read };
    const client = cluster.createTransactionClient('the client');
    const through = withAttempts((inner) => async (storeId, method, ...rest) => {
      if (method.path === tinykvpb.TinyKv.kvPrewrite.path) await timers.sleep(100);
      return inner.attempt(storeId, method, ...rest);
    });
    const slow = cluster.createTransactionClient('the slow client', { through });
    const anyKey = (): string => `k${random.integer(10, 100)}`;

    for (let round = 0; round < rounds; round += 1) {
      const rows = client.collection<number>(`rows ${round}`);
      const put = (keys: readonly string[]) =>
        rows.batch(
          keys.map((key) => ({ type: 'put', key, value: random.integer(0, 1_000) })),
          patience,
        );
      /** A snapshot that is older than a write does not wait for that write. */
      const compare = async (limit: number, reverse: boolean, ageMs = 0): Promise<void> => {
        const view = (await client.snapshot(patience)).in(rows);
        await timers.sleep(ageMs);
        const short = await Array.fromAsync(view.scan({ limit, reverse }));
        const all = await Array.fromAsync(view.scan({ limit: 1_000, reverse }));
        requireEqual('a short scan', short, all.slice(0, limit));
      };
      const soon = (work: () => Promise<unknown>) => timers.sleep(5 + 10 * random.fraction()).then(work);
      const isReverse = round % 2 === 1;
      await cluster.run(put(['k30', 'k50', 'k70', 'k90']));
      const writing = Array.from({ length: writers }, () => soon(() => put([anyKey()])));
      const reading = [2, rowsPerScan].map((limit) => compare(limit, isReverse, 15 * random.fraction()));
      await cluster.run(Promise.all([...writing, ...reading]), 120_000);
      await cluster.run(compare(rowsPerScan, isReverse), 120_000);
      await cluster.run(put(['k1', 'k2', 'k3', 'k7', 'k8', 'k9', 'ka']), 120_000);
      await cluster.run(compare(rowsPerScan, !isReverse), 120_000);

      // The commit's timestamp is computed from its start, which lies before the snapshot.
      const late = slow.transaction(async (tx) => tx.in(slow.collection<number>(rows.name)).put('k50', -1), patience);
      const readTwice = async (): Promise<void> => {
        await timers.sleep(20);
        await client.snapshot(patience);
        const view = (await client.snapshot(patience)).in(rows);
        const first = await view.get('k50');
        await late;
        requireEqual('a second get in one snapshot', await view.get('k50'), first);
      };
      await cluster.run(readTwice(), 120_000);
    }
    const { directGets = 0, directScans = 0, rowPages = 0 } = cluster.shortcuts.sums;
    if (Math.min(directGets, directScans, rowPages) === 0) throw new ViolationError('the row cache was not used');
  },
};
