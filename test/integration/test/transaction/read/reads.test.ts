import { TestCluster } from '@flotilla/test-harness';
import { clusterKeyOf, type ScanOptions, type TransactionError } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { intercepting, lostAnswer } from '../faulty-channels.ts';
import { clientOf } from '../text-client.ts';

test.each([
  { changed: 'a', outcome: 'conflict' },
  { changed: 'c', outcome: 'committed' },
])('a serializable transaction that left a scan after its first pair has read that: $changed', async (one) => {
  await using cluster = await TestCluster.start(1);
  const db = cluster.createTransactionClient('client');
  const write = (key: string) => cluster.run(db.transaction(async (tx) => tx.put(key, 'x')));
  for (const key of ['a', 'b', 'c']) await write(key);
  const tx = await cluster.run(db.begin({ isolation: 'serializable' }));
  const readFirst = async (): Promise<string | undefined> => {
    for await (const { key } of tx.scan()) return Buffer.from(key).toString();
    return undefined;
  };
  expect(await cluster.run(readFirst())).toBe('a');
  await write(one.changed);
  tx.put('sum', '1');
  const outcome = tx.commit().then(
    () => 'committed',
    (error: TransactionError) => error.code,
  );
  expect(await cluster.run(outcome)).toBe(one.outcome);
});

test('a snapshot that is still read is kept from being collected', async () => {
  await using cluster = await TestCluster.start(1);
  const config = { holdAfterMs: 1_000 };
  const db = cluster.createTransactionClient('client', { config });
  const write = (value: string) => cluster.run(db.transaction(async (tx) => tx.put('a', value)));
  await write('1');
  const view = await cluster.run(db.snapshot());
  const read = async () => Buffer.from((await cluster.run(view.get('a'))) ?? []).toString();
  await write('2');
  await cluster.sleep(1_000);
  expect(await read()).toBe('1');
  await cluster.sleep(2_000);
  await cluster.run(db.collect(0));
  expect(await read()).toBe('1');
  // Nobody reads it any more.
  await cluster.sleep(180_000);
  await cluster.run(db.collect(0));
  await expect(read()).rejects.toMatchObject({ code: 'snapshotExpired' });
});

test('`await using` ends a snapshot, whose versions are then collected', async () => {
  await using cluster = await TestCluster.start(1);
  const db = cluster.createTransactionClient('client', { config: { holdAfterMs: 1_000 } });
  const notes = db.collection('notes');
  await cluster.run(notes.put('a', 1));
  const view = await cluster.run(db.snapshot());
  await cluster.run(notes.put('a', 2));
  const safePointAfterPause = async () => {
    await cluster.sleep(2_000);
    return (await cluster.run(db.collect(0))).safePoint;
  };
  let held: bigint;
  {
    await using used = view;
    await cluster.sleep(1_000);
    expect(await cluster.run(used.in(notes).get('a'))).toBe(1);
    held = await safePointAfterPause();
    expect(await safePointAfterPause()).toBe(held);
  }
  expect(await safePointAfterPause()).toBeGreaterThan(held);
  await expect(cluster.run(view.in(notes).get('a'))).rejects.toMatchObject({ code: 'transactionEnded' });
  await expect(cluster.run(view.in(notes).count())).rejects.toMatchObject({ code: 'transactionEnded' });
});

test('a serializable transaction has read what it took from a scan that is still open', async () => {
  await using cluster = await TestCluster.start(1);
  const db = clientOf(cluster, 'client');
  const write = () => cluster.run(db.transaction(async (tx) => tx.put('a', 'x')));
  await write();
  const tx = await cluster.run(db.begin({ isolation: 'serializable' }));
  await cluster.run(tx.scan()[Symbol.asyncIterator]().next());
  await write();
  tx.put('sum', '1');
  await expect(cluster.run(tx.commit())).rejects.toMatchObject({ code: 'conflict' });
});

test('the caller may reuse the bytes of a key that it has read', async () => {
  await using cluster = await TestCluster.start(1);
  const db = clientOf(cluster, 'client');
  const tx = await cluster.run(db.begin({ isolation: 'serializable' }));
  const key = Buffer.from('a');
  await cluster.run(tx.get(key));
  tx.put(key.fill('b'), '1');
  await cluster.run(db.transaction(async (other) => other.put('a', 'x')));
  await expect(cluster.run(tx.commit())).rejects.toMatchObject({ code: 'conflict' });
});

test('the caller may change the bytes that reads have returned', async () => {
  await using cluster = await TestCluster.start(1);
  const writing = cluster.createTransactionClient('writer').transaction(async (tx) => {
    tx.put('a', '1');
    (await tx.get('a'))?.fill(0);
    (await tx.getForUpdate('a'))?.fill(0);
    for await (const { key, value } of tx.scan()) for (const bytes of [key, value]) bytes.fill(0);
  });
  await cluster.run(writing);
  expect(await cluster.run(clientOf(cluster, 'reader').transaction((tx) => tx.get('a')))).toBe('1');
});

test('get and getMany do not see a put that was made after they were called', async () => {
  await using cluster = await TestCluster.start(1);
  const tx = await cluster.run(clientOf(cluster, 'client').begin());
  const many = tx.getMany(Array.from({ length: 300 }, (_, index) => String(index)));
  const reads = Promise.all([tx.get('299'), many.then((values) => values[299])]);
  tx.put('299', 'later');
  expect(await cluster.run(reads)).toEqual([undefined, undefined]);
});

test('calls of getForUpdate side by side see the puts that follow the earlier ones', async () => {
  await using cluster = await TestCluster.start(1);
  const tx = await cluster.run(clientOf(cluster, 'client').begin());
  const raise = async () => tx.put('count', String(Number((await tx.getForUpdate('count')) ?? 0) + 1));
  await cluster.run(Promise.all([raise(), raise()]));
  expect(await tx.get('count')).toBe('2');
});

test('a scan takes a prefix, and in reverse finds a region that begins at a long key', async () => {
  await using cluster = await TestCluster.start(1);
  const last = Buffer.alloc(40, 0xff);
  await cluster.orders.split(clusterKeyOf(last));
  await cluster.sleep(1_000);
  const db = cluster.createTransactionClient('client');
  await cluster.run(
    db.transaction(async (tx) => {
      for (const [at, key] of ['a', 'a/1', 'a/2', 'a0', last].entries()) tx.put(key, String(at));
    }),
  );
  const scan = (options: ScanOptions) =>
    cluster.run(
      db.transaction(async (tx) => {
        let values = '';
        for await (const { value } of tx.scan(options)) values += Buffer.from(value).toString();
        return values;
      }),
    );
  expect(await scan({ prefix: 'a/' })).toBe('12');
  expect(await scan({ prefix: Uint8Array.of(0xff) })).toBe('4');
  expect(await scan({ prefix: '', reverse: true })).toBe('43210');
  await expect(scan({ prefix: 'a', start: 'a' })).rejects.toMatchObject({ code: 'invalidArgument' });
});

test.each([
  { reverse: false, locked: 'e' },
  { reverse: true, locked: 'b' },
])('a scan of many pages meets the lock of a key that was never written: %j', async ({ locked, reverse }) => {
  await using cluster = await TestCluster.start(1);
  const keys = [...'abcdef'];
  const write = (db: ReturnType<typeof clientOf>, some: string[], value: string) =>
    cluster.run(
      db.transaction(async (tx) => {
        for (const key of some) tx.put(key, value);
      }),
    );
  await write(
    clientOf(cluster, 'first'),
    keys.filter((key) => key !== locked),
    'old',
  );
  const dying = { through: intercepting('KvCommit', async () => lostAnswer), config: { onePhaseCommit: false } };
  await write(clientOf(cluster, 'dying', dying), [locked], 'new');
  const values = clientOf(cluster, 'reader', { config: { scanPagePairs: 1 } }).transaction(async (tx) => {
    const found: Record<string, string> = {};
    for await (const { key, value } of tx.scan({ reverse })) found[key] = value;
    return found;
  });
  expect(await cluster.run(values)).toEqual(
    Object.fromEntries(keys.map((key) => [key, key === locked ? 'new' : 'old'])),
  );
});

test.each([false, true])(
  'a long scan reads one page ahead, and asks again if that fails; reverse %s',
  async (reverse) => {
    await using cluster = await TestCluster.start(1);
    let requests = 0;
    let isCut = false;
    const through = intercepting('KvScan', async (send) => {
      requests += 1;
      return isCut ? lostAnswer : send();
    });
    const config = { scanPagePairs: 2, scanAheadAfterPairs: 2, timeoutMs: 1_000 };
    const db = clientOf(cluster, 'client', { config, through });
    const keys = [...'abcdefghi'];
    await cluster.run(db.transaction(async (tx) => keys.map((key) => tx.put(key, 'x'))));
    const scan = (await cluster.run(db.snapshot())).scan({ reverse })[Symbol.asyncIterator]();
    const seen: string[] = [];
    const take = async (count: number) => {
      for (let left = count; left > 0; left -= 1) seen.push((await cluster.run(scan.next())).value?.key);
      await cluster.sleep(5_000);
    };
    await take(2);
    expect(requests).toBe(1);
    await take(2);
    expect(requests).toBe(3);
    isCut = true;
    await take(2);
    isCut = false;
    await take(3);
    expect(seen).toEqual(reverse ? keys.toReversed() : keys);
    expect((await cluster.run(scan.next())).done).toBe(true);
  },
);
