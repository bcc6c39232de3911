// Which changes of others make a transaction conflict, at each level. `checked-commits.test.ts` has the races of the check itself.
import type { kvrpcpb } from '@flotilla/protocol';
import { collectionPrefix } from '@flotilla/region';
import { TestCluster } from '@flotilla/test-harness';
import { clusterKeyOf, type TransactionError } from '@flotilla/transaction';
import { describe, expect, test } from 'vitest';
import { intercepting } from '../faulty-channels.ts';
import { clientOf } from '../text-client.ts';

interface Coupon {
  readonly code: string;
  readonly shop: string;
  readonly uses: number;
}
type Client = ReturnType<typeof clientOf>;
type Tx = Awaited<ReturnType<Client['begin']>>;

const levels = { default: {}, snapshot: { isolation: 'snapshot' } } as const;
const couponsOf = (db: Client) => db.collection<Coupon>('coupons');
const viewOf = (db: Client, tx: Tx) => tx.in(couponsOf(db));
type Read = (coupons: ReturnType<typeof viewOf>) => Promise<unknown>;
const use = { increment: { uses: 1 } };
const all = (items: AsyncIterable<unknown>) => Array.fromAsync(items);
const outcomeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'committed',
    (error: TransactionError) => error.code,
  );

const readsOfM: Record<string, Read> = {
  get: (coupons) => coupons.get('m'),
  has: (coupons) => coupons.has('m'),
  getEntry: (coupons) => coupons.getEntry('m'),
  getMany: (coupons) => coupons.getMany(['a', 'm']),
  scan: (coupons) => all(coupons.scan()),
  'a scan that ends at the key': (coupons) => all(coupons.scan({ limit: 2 })),
  'a reverse scan that ends at the key': (coupons) => all(coupons.keys({ reverse: true, limit: 2 })),
  'a scan that holds a later one': (coupons) => Promise.all([all(coupons.scan()), all(coupons.scan({ prefix: 'b' }))]),
  'a scan with where': (coupons) => all(coupons.scan({ where: { uses: -1 } })),
  page: (coupons) => coupons.page({ start: 'm' }),
  aggregate: (coupons) => coupons.aggregate({ sum: 'uses' }),
  'a unique index': (coupons) => coupons.by('code').get('M'),
  'the keys of an index': (coupons) => all(coupons.by('shop').keys('m')),
  'the totals of an index': (coupons) => coupons.by('shop').aggregate({ equals: 'm', sum: 'uses' }),
};

const readsOfOthers: Record<string, Read> = {
  nothing: async () => {},
  getMany: (coupons) => coupons.getMany(['a', 'z']),
  'scans on both sides': (coupons) => Promise.all([all(coupons.scan({ end: 'm' })), all(coupons.scan({ after: 'm' }))]),
  'a scan that ends before the key': (coupons) => all(coupons.scan({ limit: 1 })),
  'a count': (coupons) => coupons.count({ prefix: 'z' }),
  'an index': (coupons) => all(coupons.by('shop').scan('a')),
};

async function start(cluster: TestCluster, isSplit = false): Promise<Client> {
  const db = clientOf(cluster, 'client');
  const coupons = couponsOf(db);
  await cluster.run(coupons.createIndex('code', { on: 'code', unique: true }));
  await cluster.run(coupons.createIndex('shop', { on: 'shop' }));
  for (const key of 'amz') await cluster.run(coupons.put(key, { code: key.toUpperCase(), shop: key, uses: 0 }));
  if (isSplit) await cluster.orders.split(clusterKeyOf(Buffer.concat([collectionPrefix('coupons'), Buffer.from('m')])));
  return db;
}

describe.each(['default', 'snapshot'] as const)('at the %s level', (level) => {
  test.each([false, true])('a patch conflicts exactly if its key was read (split: %s)', async (isSplit) => {
    await using cluster = await TestCluster.start(1);
    const db = await start(cluster, isSplit);
    const outcomeAfter = async (read: Read, patchesFirst = false): Promise<string> => {
      const tx = await db.begin(levels[level]);
      if (patchesFirst) viewOf(db, tx).patch('m', use);
      await read(viewOf(db, tx));
      if (!patchesFirst) viewOf(db, tx).patch('m', use);
      await couponsOf(db).patch('m', use);
      return outcomeOf(tx.commit());
    };
    for (const [name, read] of Object.entries(readsOfM)) {
      expect(await cluster.run(outcomeAfter(read)), name).toBe('conflict');
      expect(await cluster.run(outcomeAfter(read, true)), `${name}, after the patch`).toBe('conflict');
    }
    for (const [name, read] of Object.entries(readsOfOthers))
      expect(await cluster.run(outcomeAfter(read)), name).toBe('committed');
    for (const name of ['getMany', 'scans on both sides', 'a count'])
      expect(await cluster.run(outcomeAfter(readsOfOthers[name]!, true)), `${name}, after the patch`).toBe('committed');
  });

  test('one of ten closures redeems a coupon', async () => {
    await using cluster = await TestCluster.start(1);
    const db = await start(cluster);
    const redeem = () =>
      db.transaction(async (tx) => {
        const isFree = (await tx.in(couponsOf(db)).get('m'))?.uses === 0;
        if (isFree) tx.in(couponsOf(db)).patch('m', use);
        return isFree;
      }, levels[level]);
    expect((await cluster.run(Promise.all(Array.from({ length: 10 }, redeem)))).filter(Boolean)).toHaveLength(1);
    expect(await cluster.run(couponsOf(db).get('m'))).toMatchObject({ uses: 1 });
  });

  test('write skew is prevented only by default, for closures and by hand', async () => {
    await using cluster = await TestCluster.start(1);
    const db = await start(cluster);
    const bookings = db.collection<number>('bookings');
    const book = (guest: number) =>
      db.transaction(async (tx) => {
        if ((await tx.in(bookings).count()) === 0) tx.in(bookings).put(`guest ${guest}`, guest);
      }, levels[level]);
    await cluster.run(Promise.all(Array.from({ length: 10 }, (_, guest) => book(guest))));
    expect(await cluster.run(bookings.count())).toBe(level === 'default' ? 1 : 10);

    const tx = await cluster.run(db.begin(levels[level]));
    await cluster.run(viewOf(db, tx).get('a'));
    viewOf(db, tx).patch('m', use);
    await cluster.run(couponsOf(db).patch('a', use));
    expect(await cluster.run(outcomeOf(tx.commit()))).toBe(level === 'default' ? 'conflict' : 'committed');
  });
});

test('a transaction that overwrites all that it has read needs no check of its reads', async () => {
  await using cluster = await TestCluster.start(1);
  await cluster.orders.split(clusterKeyOf(Buffer.from('m')));
  let checks = 0;
  const through = intercepting('KvValidateReads', (send) => {
    checks += 1;
    return send();
  });
  const db = clientOf(cluster, 'client', { through });
  const items = db.collection<number>('items');
  const copy = (read: readonly string[]) =>
    db.transaction(async (tx) => {
      await tx.getMany(read);
      await tx.in(items).increment('count');
      tx.put('a', 'new');
      tx.delete('z');
    });
  await cluster.run(copy(['a', 'z']));
  await cluster.run(copy([]));
  expect(checks).toBe(0);
  await cluster.run(copy(['a', 'n', 'z']));
  expect(checks).toBe(1);
});

test('more reads than one request takes are checked all the same', async () => {
  await using cluster = await TestCluster.start(1);
  const db = clientOf(cluster, 'client');
  const keys = Array.from({ length: 4_200 }, (_, at) => `key ${at}`);
  const outcomeAfter = async (changed: string): Promise<string> => {
    const tx = await db.begin();
    await tx.getMany(keys);
    await Promise.all(keys.slice(0, 260).map((key) => all(tx.scan({ prefix: `below ${key}/` }))));
    tx.put('result', 'mine');
    await db.transaction(async (other) => other.put(changed, 'other'));
    return outcomeOf(tx.commit());
  };
  expect(await cluster.run(outcomeAfter('unread'))).toBe('committed');
  expect(await cluster.run(outcomeAfter('key 4199'))).toBe('conflict');
  expect(await cluster.run(outcomeAfter('below key 259/a'))).toBe('conflict');
});

test('the reads of a snapshot that a lock has moved are checked from its new time on', async () => {
  await using cluster = await TestCluster.start(1);
  await cluster.orders.split(clusterKeyOf(Buffer.from('m')));
  const other = clientOf(cluster, 'other');
  const write = (...keys: string[]) =>
    other.transaction(async (tx) => {
      for (const key of keys) tx.put(key, 'other');
    });
  // The second region's key changes after the first region's is locked.
  const through = intercepting('KvPessimisticLock', async (send, count) => {
    if (count % 2 === 0) await write('y', 'z');
    return send();
  });
  const db = clientOf(cluster, 'client', { through });
  const outcomeAfter = async (changed: string): Promise<string> => {
    const tx = await db.begin();
    await tx.getManyForUpdate(['a', 'z']);
    await all(tx.scan({ start: 'y' }));
    tx.put('z', 'mine');
    await write(changed);
    return outcomeOf(tx.commit());
  };
  expect(await cluster.run(outcomeAfter('x'))).toBe('committed');
  expect(await cluster.run(outcomeAfter('y'))).toBe('conflict');
});

test.each([false, true])('a long scan is checked in pieces that leave no gap (reverse: %s)', async (reverse) => {
  await using cluster = await TestCluster.start(1);
  const pieces: kvrpcpb.ReadRange[] = [];
  const through = intercepting('KvValidateReads', (send, _count, request) => {
    pieces.push(...(request as kvrpcpb.ValidateReadsRequest).ranges);
    return send();
  });
  const db = clientOf(cluster, 'client', { through, config: { scanPagePairs: 1 } });
  const write = (keys: readonly string[]) =>
    db.transaction(async (tx) => {
      for (const key of keys) tx.put(key, 'other');
    });
  await cluster.run(write(Array.from({ length: 200 }, (_, at) => `k${100 + at}`)));
  const outcomeAfter = async (changed: string): Promise<string> => {
    const tx = await db.begin();
    await all(tx.scan({ prefix: 'k', reverse }));
    tx.put('result', 'mine');
    await write([changed]);
    return outcomeOf(tx.commit());
  };
  expect(await cluster.run(outcomeAfter('l'))).toBe('committed');
  const starts = pieces.map(({ startKey }) => Buffer.from(startKey).toString()).sort();
  expect(starts).toHaveLength(4);
  expect(['k', ...pieces.map(({ endKey }) => Buffer.from(endKey).toString()).sort()]).toEqual([...starts, 'l']);
  expect(await cluster.run(outcomeAfter(starts[2]!))).toBe('conflict');
});
