import type { StoreChannels } from '@flotilla/client';
import { TestCluster } from '@flotilla/test-harness';
import { clusterKeyOf } from '@flotilla/transaction';
import { describe, expect, test } from 'vitest';
import { intercepting } from '../faulty-channels.ts';
import { clientOf } from '../text-client.ts';

type Client = ReturnType<typeof clientOf>;
type Tx = Parameters<Parameters<Client['transaction']>[0]>[0];

const serializable = { isolation: 'serializable' } as const;

async function threeRegions(stores = 1) {
  const cluster = await TestCluster.start(stores);
  for (const bound of 'hp') await cluster.orders.split(clusterKeyOf(Buffer.from(bound)));
  await cluster.sleep(1_000);
  return cluster;
}

async function count(tx: Tx, keys: readonly string[]): Promise<void> {
  const counts = await tx.getMany(keys);
  for (const [at, key] of keys.entries()) tx.put(key, String(Number(counts[at] ?? 0) + 1));
}

/** Runs `callers` transactions at once, which the clients share. Resolves with their results, and with how often closures have run. */
async function rush<Result>(
  cluster: TestCluster,
  { callers, clients, ...options }: { callers: number; clients: number; isolation?: 'serializable' },
  body: (tx: Tx, caller: number) => Promise<Result>,
) {
  const dbs = Array.from({ length: clients }, (_, at) => clientOf(cluster, `client ${at}`));
  let runs = 0;
  const call = (caller: number) =>
    dbs[caller % clients]!.transaction((tx) => {
      runs += 1;
      return body(tx, caller);
    }, options);
  const results = await cluster.run(Promise.all(Array.from({ length: callers }, (_, caller) => call(caller))));
  return { results, runs };
}

describe.each([1, 3, 24])('a rush of 24 callers in %i clients costs at most 24 more runs', (clients) => {
  const callers = 24;

  test.each(['a', 'akz'])('on the keys %s', async (letters) => {
    const keys = [...letters];
    await using cluster = await threeRegions();
    const { runs } = await rush(cluster, { callers, clients }, (tx) => count(tx, keys));
    const counts = await cluster.run(clientOf(cluster, 'reader').transaction((tx) => tx.getMany(keys)));
    expect(counts).toEqual(keys.map(() => '24'));
    expect(runs).toBeLessThanOrEqual(2 * callers);
  });

  test('that check a range of several regions, and insert', async () => {
    await using cluster = await threeRegions();
    const { results, runs } = await rush(cluster, { callers, clients, ...serializable }, async (tx, caller) => {
      for await (const _ of tx.scan({ start: 'b', end: 'y' })) return 'taken';
      tx.put(`${'ckr'[caller % 3]}${caller}`, 'mine');
      return 'booked';
    });
    expect(results.filter((result) => result === 'booked')).toHaveLength(1);
    expect(runs).toBeLessThanOrEqual(2 * callers);
  });
});

test('transactions that have lost commit in the order in which they began', async () => {
  await using cluster = await TestCluster.start(1);
  const order: number[] = [];
  const call = async (number: number) => {
    await cluster.clock.timers.sleep(10 * number);
    await clientOf(cluster, `client ${number}`).transaction(async (tx) => {
      await count(tx, ['a']);
      // The youngest is the first to commit, and the oldest is the last to lose.
      await cluster.clock.timers.sleep(tx.attempt === 1 ? 100 - 11 * number : 50);
    });
    order.push(number);
  };
  await cluster.run(Promise.all([1, 2, 3, 4, 5].map(call)));
  expect(order).toEqual([5, 4, 1, 2, 3]);
});

describe.each([
  { beside: 'increments', write: (db: Client) => db.collection<number>('c').increment('hot') },
  {
    beside: 'transactions',
    write: (db: Client) => db.transaction((tx) => tx.in(db.collection<number>('c')).increment('hot')),
  },
  {
    beside: 'transactions that are ended by hand',
    async write(db: Client) {
      await using tx = await db.begin();
      await tx.in(db.collection<number>('c')).increment('hot');
      await tx.commit().catch((error) => expect(error.code).toBe('conflict'));
    },
  },
])('beside a stream of $beside', ({ write }) => {
  async function besideStream<Result>(work: (db: Client, cluster: TestCluster) => Promise<Result>): Promise<Result> {
    await using cluster = await TestCluster.start(1);
    const other = clientOf(cluster, 'other');
    let isDone = false;
    const stream = async () => {
      while (!isDone) await Promise.all([write(other), cluster.clock.timers.sleep(10)]);
    };
    const working = work(clientOf(cluster, 'slow'), cluster).finally(() => {
      isDone = true;
    });
    return (await cluster.run(Promise.all([working, stream()])))[0];
  }

  test.each([
    { workMs: 30, keys: 1, options: { isolation: 'snapshot' } as const },
    { workMs: 30, keys: 1, options: serializable },
    { workMs: 30, keys: 1_100, options: {} },
    { workMs: 1_500, keys: 1, options: {} },
  ])('a closure of $workMs ms with $keys keys and $options commits in its second run', async (one) => {
    const attempt = await besideStream((db, cluster) =>
      db.transaction(async (tx) => {
        const counters = tx.in(db.collection<number>('c'));
        const seen = (await counters.get('hot')) ?? 0;
        await cluster.clock.timers.sleep(one.workMs);
        for (let key = 1; key < one.keys; key += 1) counters.put(`cold ${key}`, seen);
        counters.put(one.options === serializable ? 'copy' : 'hot', seen);
        return tx.attempt;
      }, one.options),
    );
    expect(attempt).toBe(2);
  });

  test('a slow update gets through', async () => {
    const slowly = (cluster: TestCluster) => cluster.clock.timers.sleep(30).then(() => -1);
    expect(await besideStream((db, cluster) => db.collection('c').update('hot', () => slowly(cluster)))).toBe(-1);
  });
});

test('readers do not keep a serializable transaction from its commit', async () => {
  await using cluster = await threeRegions();
  const through = intercepting('KvValidateReads', (send) => cluster.clock.timers.sleep(300).then(send));
  const reader = clientOf(cluster, 'reader');
  const written = clientOf(cluster, 'writer', { through }).transaction(async (tx) => {
    // A key that is only read has to be checked.
    await Promise.all([tx.get('k'), count(tx, ['a', 'z'])]);
  }, serializable);
  const reads = Array.from({ length: 40 }, async (_, at) => {
    await cluster.clock.timers.sleep(50 * at);
    await reader.transaction((tx) => tx.get('a'));
  });
  await cluster.run(written, 1_500);
  await cluster.run(Promise.all(reads));
});

test.each([1, 10])('a check of reads does not wait for a commit that waits for it (%i attempts)', async (attempts) => {
  await using cluster = await threeRegions();
  const through = intercepting('KvPrewrite', (send) =>
    Promise.all([send(), cluster.clock.timers.sleep(200)]).then(([answer]) => answer),
  );
  const checking = clientOf(cluster, 'checking', { through });
  const checked = checking.transaction(async (tx) => tx.put('z', (await tx.get('a')) ?? 'none'), {
    ...serializable,
    attempts,
  });
  const outcome = checked.catch((error) => error.code);
  await cluster.sleep(100);
  const writer = await cluster.run(clientOf(cluster, 'writer').begin());
  for (const key of 'az') writer.put(key, 'written');
  await cluster.run(writer.commit(), 1_000);
  expect(await cluster.run(outcome, 1_000)).toBe(attempts === 1 ? 'conflict' : undefined);
});

/** A closure that loses its first run on `keys`, and does `second` in the next. */
function losingOnce(cluster: TestCluster, db: Client, keys: string[], second: () => Promise<unknown>) {
  return db.transaction(async (tx) => {
    await count(tx, keys);
    if (tx.attempt === 1)
      await tx.outside(() => clientOf(cluster, 'winner').transaction((other) => count(other, keys.slice(0, 1))));
    else if (tx.attempt === 2) await tx.outside(second);
    return tx.attempt;
  });
}

test('a run that hangs keeps its keys only for a short time', async () => {
  await using cluster = await TestCluster.start(1);
  const db = clientOf(cluster, 'client');
  const nested = () => db.transaction((tx) => count(tx, ['a']));
  expect(await cluster.run(losingOnce(cluster, db, ['a'], nested), 600)).toBe(3);
});

test('a closure that always writes its own key beside the transaction ends within its timeout', async () => {
  await using cluster = await TestCluster.start(1);
  const db = clientOf(cluster, 'client');
  const counters = db.collection<number>('c');
  const calling = db.transaction(
    async (tx) => tx.in(counters).put('a', await tx.outside(() => counters.increment('a'))),
    {
      timeoutMs: 2_500,
    },
  );
  await expect(cluster.run(calling, 2_600)).rejects.toMatchObject({ code: 'conflict' });
});

test('the reservation of a client that has died ends by itself', async () => {
  await using cluster = await TestCluster.start(1);
  const through = intercepting('KvClaimKeys', (send, sent) => (sent === 1 ? send() : new Promise(() => {})));
  let isClaimed = false;
  const dead = clientOf(cluster, 'dead', { through });
  void losingOnce(cluster, dead, ['a'], () => new Promise(() => (isClaimed = true)));
  await cluster.until('the key is reserved', () => isClaimed);
  const startMs = cluster.world.nowMs;
  await cluster.run(clientOf(cluster, 'other').transaction((tx) => count(tx, ['a'])));
  expect(cluster.world.nowMs - startMs).toSatisfy((ms: number) => ms > 500 && ms < 1_200);
});

test('a reservation that waits for a forgotten lock gives its other keys back', async () => {
  await using cluster = await threeRegions();
  const db = clientOf(cluster, 'client');
  const waiting = db.transaction(async (tx) => {
    await count(tx, ['a', 'z']);
    await cluster.clock.timers.sleep(50);
  });
  const outcome = waiting.catch((error) => error);
  await cluster.sleep(20);
  await cluster.run((await cluster.run(clientOf(cluster, 'holder').begin())).getForUpdate('z'));
  await cluster.sleep(1_000);
  const beside = db.transaction((tx) => count(tx, ['a']).then(() => tx.attempt));
  expect(await cluster.run(beside, 100)).toBe(1);
  expect(await cluster.run(outcome)).toMatchObject({
    code: 'lockTimeout',
    message: expect.stringContaining('the key "z" is locked'),
  });
});

test.each([1, 20])('a release wakes one of 20 waiters in %i clients', async (clients) => {
  await using cluster = await TestCluster.start(1);
  let requests = 0;
  const through = (inner: StoreChannels) =>
    intercepting('KvPessimisticLock', (send) => {
      requests += 1;
      return send();
    })(inner);
  const dbs = Array.from({ length: clients }, (_, at) => clientOf(cluster, `client ${at}`, { through }));
  const call = (_: unknown, at: number) =>
    dbs[at % clients]!.transaction(async (tx) => {
      const next = Number((await tx.getForUpdate('a')) ?? 0) + 1;
      await cluster.clock.timers.sleep(10);
      tx.put('a', String(next));
      return next;
    });
  expect(new Set(await cluster.run(Promise.all(Array.from({ length: 20 }, call)))).size).toBe(20);
  expect(requests).toBeLessThan(2 * 20);
});

test('the callers of one client take turns also on stores that keep no reservations', async () => {
  await using cluster = await TestCluster.start(1);
  const cause = new Error('the call is unknown');
  const through = intercepting('KvClaimKeys', async () => ({ type: 'refused', isInvalid: false, cause }));
  const db = clientOf(cluster, 'client', { through });
  const call = () => db.transaction((tx) => count(tx, ['a']).then(() => tx.attempt));
  expect(Math.max(...(await cluster.run(Promise.all(Array.from({ length: 20 }, call)))))).toBe(2);
});

test('errors name the collection and the key as the user wrote them', async () => {
  await using cluster = await TestCluster.start(1);
  const db = clientOf(cluster, 'client');
  const rooms = db.collection('rooms', { keys: 'tuple' });
  const [loser, holder] = await cluster.run(Promise.all([db.begin(), db.begin()]));
  await cluster.run(rooms.put(['a\u001b', 7], 1));
  loser.in(rooms).put(['a\u001b', 7], 2);
  await expect(cluster.run(loser.commit())).rejects.toThrow(
    'another transaction was first with the key ["a\\u001b", 7] of the collection "rooms"',
  );
  await cluster.run(holder.in(rooms).getForUpdate(['b']));
  const waiting = db.transaction((tx) => tx.in(rooms).getForUpdate(['b'], { waitMs: 400 }));
  await expect(cluster.run(waiting)).rejects.toThrow(
    /^the key \["b"\] of the collection "rooms" is locked by another transaction of this client, which goes on; waited/,
  );
});
