import { TestCluster } from '@flotilla/test-harness';
import { clusterKeyOf } from '@flotilla/transaction';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { intercepting } from '../faulty-channels.ts';
import { clientOf } from '../text-client.ts';

type Client = ReturnType<typeof clientOf>;
type Tx = Parameters<Parameters<Client['transaction']>[0]>[0];

const serializable = { isolation: 'serializable' } as const;
const range = (length: number) => Array.from({ length }, (_, at) => at);

let cluster: TestCluster;
let db: Client;
let other: Client;
let warnings: string[];
const sleep = (ms: number) => cluster.clock.timers.sleep(ms);

beforeEach(async () => {
  cluster = await TestCluster.start(1);
  [db, other] = [clientOf(cluster, 'client'), clientOf(cluster, 'other')];
  warnings = [];
  vi.spyOn(process, 'emitWarning').mockImplementation((text) => void warnings.push(String(text)));
});

afterEach(async () => {
  vi.restoreAllMocks();
  await cluster[Symbol.asyncDispose]();
});

/** Begins a report of the orders that loses its first run. Resolves when the second has counted, with the report's end. */
async function reservedReport(workMs: number) {
  let runs = 0;
  const body = async (tx: Tx) => {
    const count = await tx.in(db.collection('orders')).count();
    runs += 1;
    if (runs === 1) await tx.outside(() => other.collection('orders').put('first', { n: 0 }));
    await sleep(workMs);
    tx.put('report', String(count));
    return runs;
  };
  const ended = db.transaction(body, { ...serializable, timeoutMs: 100_000 }).catch((error) => error);
  await cluster.sleep(workMs);
  await cluster.until('the report runs again', () => runs === 2);
  return { ended };
}

const writers: Record<string, (client: Client) => Promise<unknown>> = {
  put: (client) => client.collection('orders').put('new', { n: 1 }),
  batch: (client) => client.collection('orders').batch([{ type: 'put', key: 'new', value: { n: 1 } }]),
  clear: async (client) => expect(await client.collection('orders').clear()).toBe(1),
  transaction: (client) => client.transaction((tx) => tx.in(client.collection<number>('orders')).increment('new')),
  'first lock': (client) => client.transaction((tx) => tx.in(client.collection('orders')).getForUpdate('new')),
  async 'commit by hand'(client) {
    const tx = await client.begin();
    tx.in(client.collection('orders')).put('new', 1);
    await tx.commit();
  },
  async 'second lock by hand'(client) {
    await using tx = await client.begin();
    await tx.getForUpdate('a');
    await tx.in(client.collection('orders')).getForUpdate('new');
  },
};

describe.each(Object.keys(writers))('a %s', (name) => {
  test('waits for a report of eight seconds, which commits and is warned', async () => {
    const { ended } = await reservedReport(8_000);
    expect((await cluster.run(Promise.all([ended, writers[name]!(other)])))[0]).toBe(2);
    expect(warnings).toEqual([expect.stringMatching(/"orders".*db\.snapshot\(\)/)]);
  });

  test.each(['the same', 'another'])('of %s client ends a longer report, which is not run again', async (whose) => {
    const { ended } = await reservedReport(12_000);
    await cluster.run(writers[name]!(whose === 'another' ? other : db), 9_500);
    const message = expect.stringContaining('db.snapshot()');
    expect(await cluster.run(ended)).toMatchObject({ code: 'conflict', attempts: 2, message });
  });
});

test.each([false, true])(
  'writes that wait for a reservation share one request, and hold up no other (index: %s)',
  async (hasIndex) => {
    let waits = 0;
    const through = intercepting('KvAwaitUnlock', (send, count) => {
      waits = count;
      return send();
    });
    const web = clientOf(cluster, 'web', { through, routing: { callsAtOnce: 8 } });
    const orders = web.collection<{ n: number }>('orders');
    if (hasIndex) await cluster.run(orders.createIndex('n', { on: 'n' }));
    await cluster.run(orders.put('warm', { n: 0 }));
    const { ended } = await reservedReport(3_000);
    const puts = Promise.all(range(100).map((n) => orders.put(`order ${n}`, { n })));
    await cluster.sleep(1_000);
    await cluster.run(web.collection('sessions').put('a', 1), 100);
    expect((await cluster.run(Promise.all([ended, puts])))[0]).toBe(2);
    expect(waits).toSatisfy((count: number) => count > 0 && count < 10);
  },
);

test.each(['get', 'getForUpdate'] as const)(
  'a rush on one key with %s ends a report early enough for all its turns',
  async (read) => {
    const { ended } = await reservedReport(12_000);
    const call = () =>
      other.transaction(async (tx) => {
        const orders = tx.in(other.collection<number>('orders'));
        const next = ((await orders[read]('hot')) ?? 0) + 1;
        await sleep(50);
        orders.put('hot', next);
        return next;
      });
    expect(Math.max(...(await cluster.run(Promise.all(range(40).map(call)))))).toBe(40);
    expect(await cluster.run(ended)).toMatchObject({ code: 'conflict' });
  },
);

test('a lock with a wait of its own ends no reservation, and says what it has waited for', async () => {
  const { ended } = await reservedReport(2_000);
  const tx = await cluster.run(other.begin());
  await cluster.run(tx.getForUpdate('a'));
  await expect(cluster.run(tx.in(other.collection('orders')).getForUpdate('new', { waitMs: 300 }))).rejects.toThrow(
    /"new" of the collection "orders" is locked by the claim of a transaction .*; waited for 3\d\d ms/,
  );
  expect(await cluster.run(ended)).toBe(2);
});

test('slow transactions on one key do not end each other, and a put gets its turn between them', async () => {
  const slow = (at: number) => {
    const client = clientOf(cluster, `slow ${at}`);
    return client.transaction(async (tx) => {
      await tx.in(client.collection<number>('c')).increment('hot');
      await sleep(3_000);
    });
  };
  const all = Promise.all(range(4).map(slow));
  await cluster.sleep(4_000);
  expect(await cluster.run(db.collection<number>('c').increment('hot'), 2_500)).toBe(3);
  await cluster.run(all);
});

test('a reservation waits for a commit that is under way inside its range', async () => {
  const through = intercepting('KvCommit', (send) => sleep(200).then(send));
  const slow = clientOf(cluster, 'slow', { through, config: { onePhaseCommit: false, maxAsyncCommitKeys: 0 } });
  const counting = db.transaction(async (tx) => {
    const count = await tx.in(db.collection('orders')).count();
    if (tx.attempt === 1)
      void tx.outside(() => slow.transaction(async (inner) => inner.in(slow.collection('orders')).put('a', 1)));
    await sleep(50);
    tx.put('report', String(count));
    return [tx.attempt, count];
  }, serializable);
  expect(await cluster.run(counting)).toEqual([2, 1]);
});

test.each(['b', 'z'])(
  'a reservation lets the holder of the lock on %s finish, which wants another of its keys',
  async (key) => {
    await cluster.orders.split(clusterKeyOf(Buffer.from('m')));
    const holder = await cluster.run(other.begin());
    await cluster.run(holder.getForUpdate(key));
    const reserving = db.transaction(async (tx) => {
      if (tx.attempt === 1) await tx.outside(() => other.transaction(async (inner) => inner.put('a', 'first')));
      for (const one of ['a', key]) tx.put(one, 'claimed');
      tx.put('a2', 'claimed');
      return tx.attempt;
    });
    await cluster.sleep(70);
    await cluster.run(
      holder.getForUpdate('a2').then(() => holder.commit()),
      80,
    );
    expect(await cluster.run(reserving)).toBe(2);
  },
);

describe('an entry that expires under a reservation', () => {
  test('is not read, costs no run, and is removed afterwards', async () => {
    const orders = other.collection('orders');
    await cluster.run(orders.put('hold', 1, { ttlMs: 1_500 }));
    const { ended } = await reservedReport(1_000);
    const changes = orders.watch({ key: 'hold' });
    await cluster.run(changes.next());
    const change = changes.next();
    await cluster.sleep(700);
    expect(await cluster.run(orders.get('hold'), 50)).toBeUndefined();
    expect(await cluster.run(ended)).toBe(2);
    expect((await cluster.run(change, 400)).value).toMatchObject({ key: 'hold' });
    await cluster.run(changes.return!());
  });

  test.each([1, 2_000])('does not let a seat be sold twice (%i bytes)', async (bytes) => {
    await cluster.run(db.collection('holds').put('seat', 'x'.repeat(bytes), { ttlMs: 1_500 }));
    const confirming = db.transaction(async (tx) => {
      const isHeld = await tx.in(db.collection('holds')).has('seat');
      await sleep(1_000);
      if (tx.attempt === 1) await tx.outside(() => other.transaction(async (inner) => inner.put('confirmed', 'no')));
      tx.put('confirmed', isHeld ? 'yes' : 'no');
      return isHeld;
    }, serializable);
    await cluster.sleep(1_700);
    const selling = other.transaction(async (tx) => {
      const isFree = (await tx.in(other.collection('holds')).count()) === 0 && (await tx.get('confirmed')) === 'no';
      if (isFree) tx.put('sold', 'yes');
      return isFree;
    }, serializable);
    expect(await cluster.run(Promise.all([confirming, selling]))).toEqual([true, false]);
  });
});

describe('locks', () => {
  const setAll = (keys: readonly string[], value: string) =>
    other.transaction(async (tx) => {
      for (const key of keys) tx.put(key, value);
    });

  test('getManyForUpdate takes one request for each region, and gives the values in the order of the list', async () => {
    await cluster.orders.split(clusterKeyOf(Buffer.from('m')));
    let requests = 0;
    const through = intercepting('KvPessimisticLock', async (send, count) => {
      requests = count;
      if (count === 2) await setAll(['y', 'z'], 'new');
      return send();
    });
    await cluster.run(setAll(['a', 'y', 'z'], 'old'));
    const tx = await cluster.run(clientOf(cluster, 'locking', { through }).begin());
    expect(await cluster.run(tx.getManyForUpdate(['z', 'a', 'b', 'z']))).toEqual(['new', 'old', undefined, 'new']);
    expect([requests, await cluster.run(tx.get('y'))]).toEqual([2, 'new']);
    const trying = other.transaction((inner) => inner.getForUpdate('b', { waitMs: 0 }));
    await expect(cluster.run(trying)).rejects.toMatchObject({ code: 'lockTimeout' });
    await expect(tx.getManyForUpdate('a' as never)).rejects.toThrow('keys: must be an array');
    tx.put('z', 'mine');
    expect(await cluster.run(tx.getManyForUpdate(['z']))).toEqual(['mine']);
    await cluster.run(tx.commit());
  });

  test('getManyForUpdate reads values that are too large for one answer', async () => {
    const value = 'x'.repeat(3 * 1024 * 1024);
    for (const key of 'abc') await cluster.run(setAll([key], value));
    const values = await cluster.run(db.transaction((tx) => tx.getManyForUpdate([...'abc'])));
    expect(values.map((one) => one === value)).toEqual([true, true, true]);
  });

  test('a lost run reserves all keys that it has asked for', async () => {
    const keys = [...'abcd'];
    let late: Promise<void> | undefined;
    const locking = db.transaction(async (tx) => {
      await tx.get('setting');
      if (tx.attempt === 1) await tx.outside(() => setAll(keys, 'first'));
      else late = tx.outside(() => setAll(['d'], 'late'));
      await sleep(50);
      return Promise.all(keys.map((key) => tx.getForUpdate(key)));
    });
    expect(await cluster.run(locking)).toEqual(keys.map(() => 'first'));
    await cluster.run(late!);
  });

  test('a lock never shows a value that is newer than a changed read', async () => {
    const seen: unknown[] = [];
    const locking = db.transaction(async (tx) => {
      const read = await tx.get('read');
      if (tx.attempt < 3) await tx.outside(() => setAll(tx.attempt === 1 ? ['a'] : ['read', 'b'], 'new'));
      await tx.getForUpdate('a');
      seen.push([read, await tx.getForUpdate('b')]);
    });
    await cluster.run(locking);
    expect(seen).toEqual([['new', 'new']]);
  });

  test('a fence before the first lock costs no run', async () => {
    const locking = db.transaction(async (tx) => {
      tx.fence({ key: 'leader', fencingToken: 1n });
      if (tx.attempt === 1) await tx.outside(() => setAll(['a'], 'new'));
      return [await tx.getForUpdate('a'), tx.attempt];
    });
    expect(await cluster.run(locking)).toEqual(['new', 1]);
  });
});

describe('a closure that forgets an await', () => {
  const stockOf = (tx: Tx) => tx.in(db.collection<number>('stock'));
  async function outcomeOf(forgotten: (stock: ReturnType<typeof stockOf>) => Promise<unknown>) {
    const running = db.transaction(async (tx) => {
      stockOf(tx).put('order', 1);
      forgotten(stockOf(tx)).catch(() => {});
    });
    const code = await cluster.run(running.catch((error) => error.code));
    await cluster.sleep(200);
    return [code, await cluster.run(db.collection('stock').count())];
  }

  test.each<[string, Parameters<typeof outcomeOf>[0]]>([
    ['a get', (stock) => stock.get('a').then(() => stock.put('a', 1))],
    [
      'two gets',
      (stock) =>
        stock
          .get('a')
          .then(() => stock.get('b'))
          .then(() => stock.put('a', 1)),
    ],
    ['a count', (stock) => stock.count().then(() => stock.increment('a'))],
    ['a get, by a slow update', (stock) => stock.get('a').then(() => stock.update('a', () => sleep(50).then(() => 1)))],
  ])('stores nothing if it writes after %s', async (_, forgotten) => {
    expect(await outcomeOf(forgotten)).toEqual(['transactionEnded', 0]);
  });

  test('is told that a write behind a timer has missed the commit', async () => {
    let late: Promise<unknown> | undefined;
    const outcome = await outcomeOf((stock) => {
      late = sleep(100).then(() => stock.put('a', 1));
      return late;
    });
    expect(outcome).toEqual([undefined, 1]);
    await expect(late).rejects.toThrow('its function had returned before this call, so only its earlier writes count');
  });

  test('commits if no write follows the read', async () => {
    expect(await outcomeOf((stock) => stock.get('a'))).toEqual([undefined, 1]);
  });

  test('commits a write that follows two locks', async () => {
    const outcome = await outcomeOf(async (stock) => {
      for (const key of 'ab') await stock.getForUpdate(key);
      stock.put('a', 1);
    });
    expect(outcome).toEqual([undefined, 2]);
  });
});

test('a reservation whose region is split lets its waiting writers go on when its run ends', async () => {
  let runs = 0;
  let onSplit = (): void => {};
  const split = new Promise<void>((resolve) => {
    onSplit = resolve;
  });
  const body = async (tx: Tx) => {
    await tx.getMany(['y', 'z']);
    runs += 1;
    await (runs === 1
      ? tx.outside(() => other.transaction(async (rival) => rival.put('z', '1'))).then(() => sleep(5_000))
      : split);
    tx.put('z', '2');
  };
  const ended = db.transaction(body, { ...serializable, timeoutMs: 100_000 });
  await cluster.sleep(5_000);
  await cluster.until('the transaction runs again', () => runs === 2);
  const waiting = await cluster.run(other.begin());
  waiting.put('y', '3');
  const written = waiting.commit();
  await cluster.sleep(300);
  await cluster.orders.split(clusterKeyOf(Buffer.from('m')));
  onSplit();
  await cluster.run(ended);
  await cluster.run(written, 200);
});

test('a reservation that gets its turn after a split leaves the line of its former region to the next one', async () => {
  await using own = await TestCluster.start(1);
  const pause = Promise.withResolvers<void>();
  const add = (name: string, isSlow: boolean) => {
    const client = own.createTransactionClient(name);
    return client.transaction(async (tx) => {
      const before = Number((await tx.get('z')) ?? 0);
      if (isSlow) await (tx.attempt === 1 ? own.clock.timers.sleep(1_000) : pause.promise);
      tx.put('z', `${before + 1}`);
    });
  };
  const holding = add('holder', true);
  await own.sleep(100);
  await own.run(add('first', false));
  await own.sleep(1_000);
  const waiting = [add('second', false), add('third', false)];
  await own.sleep(50);
  await own.orders.split(clusterKeyOf(Buffer.from('m')));
  pause.resolve();
  await own.run(Promise.all([holding, ...waiting]), 250);
});

test('a reservation in the process of its store waits for a lock, and does not ask again at once', async () => {
  await using own = await TestCluster.start(1, { fastPath: 'embedded' });
  let reservations = 0;
  const through = intercepting('KvClaimKeys', (send, count) => {
    reservations = count;
    // The simulated clock stands still while a client asks without a pause.
    if (reservations > 1_000) throw new Error('the reservation asks without a pause');
    return send();
  });
  const holder = await own.run(clientOf(own, 'holder').begin());
  await own.run(holder.getForUpdate('k'));
  for (const timeoutMs of [210, 333, 480, 777]) {
    const waiter = own.createTransactionClient(`waiter ${timeoutMs}`, { through });
    const locking = waiter.transaction((tx) => tx.getForUpdate('k'), { timeoutMs });
    await expect(own.run(locking)).rejects.toMatchObject({ code: 'lockTimeout' });
  }
  expect(reservations).toBeGreaterThan(0);
  expect(reservations).toBeLessThan(200);
});
