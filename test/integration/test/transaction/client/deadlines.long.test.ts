import { TestCluster } from '@flotilla/test-harness';
import { createTransactionClient, outside, type TransactionClient, type TransactionError } from '@flotilla/transaction';
import { expect, test, vi } from 'vitest';
import { intercepting, lostAnswer } from '../faulty-channels.ts';

type Calls = Record<string, (db: TransactionClient<Uint8Array>, limit: { timeoutMs: number }) => Promise<unknown>>;

/** The calls that have to wait for a lock on the key `Fram`. */
const writes: Calls = {
  put: (db, limit) => db.collection('ships').put('Fram', 1, limit),
  increment: (db, limit) => db.collection('ships').increment('Fram', 1, limit),
  update: (db, limit) => db.collection('ships').update('Fram', () => 1, limit),
  batch: (db, limit) => db.collection('ships').batch([{ type: 'put', key: 'Fram', value: 1 }], limit),
  clear: (db, limit) => db.collection('ships').clear({ all: true, ...limit }),
  transaction: (db, limit) => db.transaction(async (tx) => tx.in(db.collection('ships')).put('Fram', 1), limit),
  getForUpdate: (db, limit) => db.transaction((tx) => tx.in(db.collection('ships')).getForUpdate('Fram'), limit),
};

const reads: Calls = {
  getMany: (db, limit) => db.collection('ships').getMany(['Fram'], limit),
  scan: (db, limit) => db.collection('ships').scan({}, limit).next(),
  count: (db, limit) => db.collection('ships').count({}, limit),
  collections: (db, limit) => db.collections(limit),
  watch: (db, limit) => db.collection('ships').watch({}, limit).next(),
  begin: async (db, limit) => (await db.begin(limit)).get('Fram'),
  snapshot: async (db, limit) => (await db.snapshot(limit)).get('Fram'),
};

/** How a call has ended: its code, whether its message names its time, and whether it has ended near that time. */
async function endOf({ world }: TestCluster, timeoutMs: number, call: Promise<unknown>): Promise<string> {
  const fromMs = world.nowMs;
  const error = await call.then(
    () => undefined,
    (failure: TransactionError) => failure,
  );
  const tookMs = world.nowMs - fromMs;
  if (error === undefined) return 'done';
  const isInTime = Math.abs(tookMs - timeoutMs) <= 50 && error.message.includes(`within ${timeoutMs} ms`);
  return isInTime ? error.code : `${error.code} after ${tookMs} ms: ${error.message}`;
}

async function expectEnds(
  cluster: TestCluster,
  db: TransactionClient<Uint8Array>,
  calls: Calls,
  timeoutMs: number,
  code: string,
): Promise<void> {
  const names = Object.keys(calls);
  const ends = Object.entries(calls).map(async ([name, call]) => {
    return `${name}: ${await endOf(cluster, timeoutMs, call(db, { timeoutMs }))}`;
  });
  expect(await cluster.run(Promise.all(ends))).toEqual(names.map((name) => `${name}: ${code}`));
}

test.each(['allocateTimestamps', 'scanRegions'] as const)(
  'every call ends at its deadline while the scheduler does not answer %s',
  async (method) => {
    await using cluster = await TestCluster.start(1);
    const options = cluster.transactionClientOptions('client');
    vi.spyOn(options.schedulerClient, method).mockReturnValue(new Promise<never>(() => {}));
    // A leader fetches timestamps too.
    if (method === 'allocateTimestamps') cluster.nodes[0]!.schedulerLink!.hang(false);
    await expectEnds(cluster, createTransactionClient(options), { ...writes, ...reads }, 700, 'unavailable');
  },
);

test("a call that needs the cluster's version ends at its deadline while the scheduler does not list the stores", async () => {
  await using cluster = await TestCluster.start(1);
  const options = cluster.transactionClientOptions('client');
  vi.spyOn(options.schedulerClient, 'getAllStores').mockReturnValue(new Promise<never>(() => {}));
  const calls: Calls = {
    count: (db, limit) => db.collection('ships').count({ where: { crew: 1 }, ...limit }),
    page: (db, limit) => db.collection('ships').page({ orderBy: { crew: 'asc' }, limit: 1, ...limit }),
  };
  await expectEnds(cluster, createTransactionClient(options), calls, 700, 'unavailable');
});

test('a commit that has reached no store certainly failed, and says so at its deadline', async () => {
  await using cluster = await TestCluster.start(1);
  const db = cluster.createTransactionClient('client');
  await cluster.run(db.collection('ships').put('Fram', 0));
  cluster.crash(cluster.nodes[0]!);
  await expectEnds(cluster, db, { ...writes, ...reads }, 700, 'unavailable');
});

test('an indexed put whose prewrites get no answer blames no other writer', async () => {
  await using cluster = await TestCluster.start(1);
  await cluster.run(cluster.createTransactionClient('builder').collection('ships').createIndex('n', { on: 'n' }));
  const through = intercepting('KvPrewrite', () => cluster.clock.timers.sleep(200).then(() => lostAnswer));
  // Without the leader's timestamps the put is an ordinary transaction, as it is after a failed precondition.
  const config = { leaderTimestamps: false };
  const ships = cluster.createTransactionClient('client', { through, config }).collection('ships');
  const error = await cluster.run(ships.put('Fram', { n: 1 }, { timeoutMs: 700 }).catch((failure) => failure));
  expect(error).toMatchObject({ code: 'unavailable', message: expect.stringMatching(/^the commit got no answer/) });
});

test('a wait for a lock ends as lockTimeout at the deadline, however slow its requests are', async () => {
  await using cluster = await TestCluster.start(1);
  let delayMs = 0;
  const through = intercepting('KvCheckTxnStatus', (send) => cluster.clock.timers.sleep(delayMs).then(send));
  const db = cluster.createTransactionClient('client', { through });
  await cluster.run(db.collection('ships').put('Fram', 0));
  const holder = await cluster.run(cluster.createTransactionClient('holder').begin());
  await cluster.run(holder.in(db.collection('ships')).getForUpdate('Fram'));
  await expectEnds(cluster, db, writes, 700, 'lockTimeout');
  delayMs = 660;
  await expectEnds(cluster, db, writes, 700, 'lockTimeout');
});

test('a function that outlasts the given time writes nothing', async () => {
  await using cluster = await TestCluster.start(1);
  const db = cluster.createTransactionClient('client');
  const ships = db.collection('ships');
  const slowly = () => cluster.clock.timers.sleep(720).then(() => 1);
  const calls: Calls = {
    update: (_db, limit) => ships.update('Fram', slowly, limit),
    transaction: (_db, limit) => db.transaction(async (tx) => tx.in(ships).put('Maud', await slowly()), limit),
  };
  await expectEnds(cluster, db, calls, 700, 'unavailable');
  expect(await cluster.run(ships.count())).toBe(0);
});

test('a call that keeps losing to other writers ends as a conflict', async () => {
  await using cluster = await TestCluster.start(1);
  const db = cluster.createTransactionClient('client', { config: { lockAheadAfter: 1_000 } });
  const ships = db.collection<number>('ships');
  const overtaken = async (key: string) => {
    await cluster.clock.timers.sleep(30);
    return -(await ships.increment(key));
  };
  const calls: Calls = {
    update: (_db, limit) => ships.update('Fram', () => outside(() => overtaken('Fram')), limit),
    transaction: (_db, limit) =>
      db.transaction(async (tx) => tx.in(ships).put('Maud', await tx.outside(() => overtaken('Maud'))), limit),
  };
  await expectEnds(cluster, db, calls, 700, 'conflict');
});

test('without a given time, a closure and the parts of a large commit may outlast the default time', async () => {
  await using cluster = await TestCluster.start(1);
  const through = intercepting('KvPrewrite', (send) => cluster.clock.timers.sleep(400).then(send));
  const db = cluster.createTransactionClient('client', { through, config: { timeoutMs: 700 } });
  const done = db.transaction(async (tx) => {
    await cluster.clock.timers.sleep(1_000);
    for (let key = 0; key < 4_200; key += 1) tx.put(`${key}`, '');
    return tx.attempt;
  });
  expect(await cluster.run(done)).toBe(1);
});

test('a timeout of 0 waits for no lock, and commits what is free', async () => {
  await using cluster = await TestCluster.start(1);
  const db = cluster.createTransactionClient('client');
  await cluster.run((await cluster.run(db.begin())).getForUpdate('held'));
  const write = (key: string) => db.transaction(async (tx) => tx.put(key, ''), { timeoutMs: 0 });
  await cluster.run(write('free'));
  await expect(cluster.run(write('held'), 100)).rejects.toMatchObject({ code: 'lockTimeout' });
});
