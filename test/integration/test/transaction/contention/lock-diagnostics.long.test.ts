// What an operator sees of locks and claims, and what an abort does.
import { collectionPrefix } from '@flotilla/region';
import { TestCluster } from '@flotilla/test-harness';
import { clusterKeyOf, LockDiagnostics } from '@flotilla/transaction';
import { expect, onTestFinished, test } from 'vitest';
import { intercepting } from '../faulty-channels.ts';
import { never } from '../queue/queue-processes.ts';

type Plan = Parameters<TestCluster['transactionClientOptions']>[1];

const bound = clusterKeyOf(collectionPrefix('users'));
const aborted = { code: 'aborted', isRetryable: false, message: expect.stringContaining('an operator has aborted') };

/** `orders` and `users` lie in two regions. */
async function start(nodes = 1, ofOperator: Plan = {}) {
  const cluster = await TestCluster.start(nodes);
  onTestFinished(() => cluster.close());
  await cluster.orders.split(bound);
  const programOf = (name: string, plan?: Plan) => {
    const db = cluster.createTransactionClient(name, plan);
    return { db, orders: db.collection<number>('orders'), users: db.collection<number>('users') };
  };
  const [holder, writer] = [programOf('holder'), programOf('writer')];
  await cluster.run(Promise.all([writer.orders.put('a', 0), writer.users.put('b', 0)]));
  const operator = new LockDiagnostics(cluster.transactionClientOptions('operator', ofOperator));
  const list = async () => (await cluster.run(operator.list())).transactions;
  const abortFirst = async () => cluster.run(operator.abort((await list())[0]!.id));
  const values = () => cluster.run(Promise.all([writer.orders.get('a'), writer.users.get('b')]));
  const forget = async () => {
    const tx = await cluster.run(holder.db.begin());
    await cluster.run(tx.in(holder.orders).getForUpdate('a'));
    await cluster.run(tx.in(holder.users).getForUpdate('b'));
    for (const [collection, key] of [
      [holder.orders, 'a'],
      [holder.users, 'b'],
    ] as const)
      tx.in(collection).put(key, 1);
    return tx;
  };
  return { abortFirst, cluster, forget, holder, list, operator, programOf, values, writer };
}

test('a forgotten transaction is listed with its waiter across stores, also after an election, and can be aborted', async () => {
  const { abortFirst, cluster, forget, list, values, writer } = await start(3);
  const moveTo = (node: number) =>
    cluster.orders.transferLeader(cluster.scheduler.mustRegion(bound).id, cluster.nodes[node]!);
  await moveTo(1);
  expect(await list()).toEqual([]);
  const tx = await forget();
  await cluster.sleep(20_000);
  const put = writer.users.put('b', 2, { timeoutMs: 60_000 });
  await cluster.sleep(6_000);
  const held = {
    collections: ['orders', 'users'],
    lockCount: 2,
    isAbandoned: false,
    waiters: [{ text: 'users/b', idleMs: 0 }],
  };
  const [listed] = await list();
  expect(listed).toMatchObject({
    ...held,
    keys: [{ text: 'users/b' }, { collection: 'orders', key: 'a', kind: 'lock' }],
  });
  expect([listed!.ageMs, listed!.waiters[0]!.waitedMs].map((ms) => Math.round(ms / 1_000))).toEqual([26, 6]);
  await expect(cluster.run(writer.orders.put('a', 2, { timeoutMs: 1_000 }))).rejects.toThrow(
    new RegExp(`the holder is transaction ${listed!.id}, which began 27 s ago`),
  );

  await moveTo(2);
  await cluster.sleep(11_000);
  expect(await list()).toMatchObject([{ ...held, id: listed!.id }]);
  expect(await abortFirst()).toEqual({ outcome: 'aborted', removedLocks: 2 });
  await expect(cluster.run(tx.commit())).rejects.toMatchObject(aborted);
  await cluster.run(put);
  expect([await values(), await list()]).toEqual([[0, 2], []]);
});

test.each([
  ['commits at once', 0, false],
  ['locks its key again at once', 0, true],
  ['goes on later', 2_000, false],
])('an aborted closure that %s fails, and is not run again', async (_, pauseMs, locksAgain) => {
  const { abortFirst, cluster, holder, values } = await start();
  let goOn = (): void => {};
  const running = holder.db.transaction(async (tx) => {
    await tx.in(holder.orders).getForUpdate('a');
    if (tx.attempt === 1)
      await new Promise<void>((resolve) => {
        goOn = resolve;
      });
    if (locksAgain) await tx.in(holder.orders).getForUpdate('a');
    tx.in(holder.users).put('b', 1);
  });
  await cluster.sleep(100);
  await abortFirst();
  await cluster.sleep(pauseMs);
  goOn();
  await expect(cluster.run(running)).rejects.toMatchObject({ ...aborted, attempts: 1 });
  expect(await values()).toEqual([0, 0]);
});

type Program = ReturnType<Awaited<ReturnType<typeof start>>['programOf']>;
type Tx = Awaited<ReturnType<Program['db']['begin']>>;

const anything = { '~standard': { validate: (value: unknown) => ({ value: value as number }) } };

/** What an aborted transaction that had locked `orders/a` does next, after a waiter has written `orders/0`, `orders/a` and `users/b`. */
const lastCalls: Record<string, (tx: Pick<Tx, 'in'>, program: Program) => unknown> = {
  'puts a key that comes before the locked one': (tx, { orders }) => tx.in(orders).put('0', 1),
  'puts a key of another region': (tx, { users }) => tx.in(users).put('b', 1),
  'locks another key': (tx, { users }) => tx.in(users).getForUpdate('b'),
  'patches the key': (tx, { orders }) => tx.in(orders).patch('a', { increment: 1 }),
  'patches the key under a schema': (tx, { db }) =>
    tx.in(db.collection('orders', { values: anything })).patch('a', { increment: 1 }),
};

test.each(Object.entries(lastCalls))('an aborted transaction that %s hears of the abort', async (_, lastCall) => {
  const { abortFirst, cluster, holder, values, writer } = await start();
  const overwrite = () => Promise.all([writer.orders.put('0', 7), writer.orders.put('a', 7), writer.users.put('b', 7)]);
  for (const isByHand of [false, true]) {
    const pause = Promise.withResolvers<void>();
    let runs = 0;
    const body = async (tx: Pick<Tx, 'in'>) => {
      runs += 1;
      await tx.in(holder.orders).getForUpdate('a');
      await pause.promise;
      await lastCall(tx, holder);
    };
    const byHand = async () => {
      await using tx = await holder.db.begin();
      await body(tx);
      await tx.commit();
    };
    const running = isByHand ? byHand() : holder.db.transaction(body);
    await cluster.sleep(100);
    await abortFirst();
    await cluster.run(overwrite());
    pause.resolve();
    await expect(cluster.run(running)).rejects.toMatchObject(aborted);
    expect([runs, await values()]).toEqual([1, [7, 7]]);
  }
});

test.each([
  ['would commit', false, 2],
  ['would commit, and has further attempts', false, 5],
  ['loses to a waiter', true, 2],
  ['loses to a waiter, and has further attempts', true, 5],
])('a quick run whose claim is aborted fails if it %s', async (_, loses, attempts) => {
  const { abortFirst, cluster, holder, values, writer } = await start();
  const [claimed, pause] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  let runs = 0;
  const body = async (tx: Pick<Tx, 'in' | 'outside'>) => {
    runs += 1;
    await tx.in(holder.orders).get('a');
    if (runs === 1) await tx.outside(() => writer.orders.put('a', 5));
    else claimed.resolve();
    if (runs > 1) await pause.promise;
    tx.in(holder.orders).put('a', 1);
  };
  const running = holder.db.transaction(body, { attempts });
  await cluster.run(claimed.promise);
  expect(await abortFirst()).toMatchObject({ outcome: 'claimEnded' });
  if (loses) await cluster.run(writer.orders.put('a', 5));
  pause.resolve();
  await expect(cluster.run(running)).rejects.toMatchObject(aborted);
  expect([runs, await values()]).toEqual([2, [5, 0]]);
});

test.each([
  ['all its keys are locked', 'KvCommit', 256, 0, 'committed'],
  ['one prewrite is missing', 'KvPrewrite', 256, 1, 'aborted'],
  ['its primary key is committed', 'KvCommit', 0, 1, 'committed'],
  ['its primary key is only locked', 'KvCommit', 0, 0, 'aborted'],
])('an abort leaves all of a commit or nothing when %s', async (_, method, maxAsyncCommitKeys, passed, outcome) => {
  const { abortFirst, cluster, list, programOf, values } = await start();
  const channels = intercepting(method, (send, count) => (count <= passed ? send() : never()));
  const { db, orders, users } = programOf('stuck', { through: channels, config: { maxAsyncCommitKeys } });
  db.transaction(async (tx) => {
    tx.in(orders).put('a', 1);
    tx.in(users).put('b', 1);
  }).catch(() => {});
  await cluster.sleep(300);
  expect(await abortFirst()).toMatchObject({ outcome });
  expect([await list(), await values()]).toEqual([[], outcome === 'committed' ? [1, 1] : [0, 0]]);
});

test('a transaction with thousands of locks is listed briefly, and aborted whole', async () => {
  const { abortFirst, cluster, holder, list } = await start();
  const tx = await cluster.run(holder.db.begin());
  await cluster.run(tx.in(holder.orders).getManyForUpdate(Array.from({ length: 4_200 }, (_, at) => `${at}`)));
  await cluster.run(tx.in(holder.users).getForUpdate('b'));
  expect(await list()).toMatchObject([{ lockCount: 4_201, collections: ['orders', 'users'], keys: { length: 32 } }]);
  expect([await abortFirst(), await list()]).toEqual([{ outcome: 'aborted', removedLocks: 4_201 }, []]);
});

test('a claim is listed with its waiter, and an abort ends it', async () => {
  const { abortFirst, cluster, holder, list, values, writer } = await start();
  const running = holder.db.transaction(
    async (tx) => {
      await tx.in(holder.orders).get('a');
      if (tx.attempt === 1) await tx.outside(() => writer.orders.put('a', 5));
      await cluster.sleep(4_000);
      tx.in(holder.orders).put('a', 1);
    },
    { timeoutMs: 60_000 },
  );
  running.catch(() => {});
  await cluster.sleep(5_000);
  const put = writer.orders.put('a', 2);
  await cluster.sleep(500);
  const [listed] = await list();
  expect(listed).toMatchObject({ claimCount: 1, keys: [{ kind: 'claim', text: 'orders/a' }], waiters: [{ key: 'a' }] });
  expect(await abortFirst()).toEqual({ outcome: 'claimEnded', removedLocks: 0 });
  await cluster.run(put);
  await expect(cluster.run(running)).rejects.toMatchObject(aborted);
  expect(await values()).toEqual([2, 0]);
});

test('the locks of a store that lacks the calls are listed and aborted all the same', async () => {
  const lacking = (name: string) =>
    intercepting(name, async () => ({ type: 'refused', isInvalid: false, cause: new Error('not implemented') }));
  const { abortFirst, cluster, forget, operator, values } = await start(1, {
    through: (inner) => lacking('ListHolders')(lacking('AnnounceAbort')(inner)),
  });
  const tx = await forget();
  expect(await cluster.run(operator.list())).toMatchObject({
    transactions: [{ client: null, lockCount: 2, collections: ['orders', 'users'] }],
    notes: [expect.stringContaining('missing for 2 regions whose leader has just changed')],
  });
  expect(await abortFirst()).toEqual({ outcome: 'aborted', removedLocks: 2 });
  await expect(cluster.run(tx.commit())).rejects.toMatchObject({ code: 'conflict' });
  expect(await values()).toEqual([0, 0]);
});

test('an abort refuses what is no id, and finds no transaction that has ended', async () => {
  const { cluster, forget, list, operator } = await start();
  const tx = await forget();
  const [{ id } = { id: '' }] = await list();
  await cluster.run(tx.rollback());
  expect(await cluster.run(operator.abort(id))).toEqual({ outcome: 'notFound', removedLocks: 0 });
  for (const bad of ['', '0', '-1', '1e3', '9'.repeat(20)])
    await expect(operator.abort(bad)).rejects.toMatchObject({ code: 'invalidArgument' });
});
