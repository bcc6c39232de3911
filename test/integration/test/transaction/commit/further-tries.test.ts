// A transaction that cannot run again goes on with another try of its commit, when a leader tells of an index or leaves it the patches.
import { collectionPrefix } from '@flotilla/region';
import { TestCluster } from '@flotilla/test-harness';
import { clusterKeyOf } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { intercepting, losingFirstAnswer, lostAnswer } from '../faulty-channels.ts';

type Client = ReturnType<TestCluster['createTransactionClient']>;
type Tx = Awaited<ReturnType<Client['begin']>>;
type Plan = Parameters<TestCluster['createTransactionClient']>[1];

interface Item {
  code: string;
  count?: number;
  text?: string;
}

const auditOf = (db: Client) => db.collection<Item>('audit');
const usersOf = (db: Client) => db.collection<Item>('users');

/** Both collections have a unique index, which only `admin` knows. */
async function start(cluster: TestCluster, regions: number) {
  if (regions === 2) await cluster.orders.split(clusterKeyOf(collectionPrefix('b')));
  const admin = cluster.createTransactionClient('admin');
  for (const of of [auditOf, usersOf]) {
    await cluster.run(of(admin).createIndex('code', { on: 'code', unique: true }));
    await cluster.run(of(admin).put('a', { code: 'old', count: 0 }));
  }
  return admin;
}

async function byHand(db: Client, body: (tx: Tx) => unknown, options = {}): Promise<void> {
  await using tx = await db.begin(options);
  await body(tx);
  await tx.commit();
}

test.each([
  ['snapshot', auditOf],
  ['snapshot', usersOf],
  ['serializable', auditOf],
  ['serializable', usersOf],
] as const)(
  'a %s transaction that learns of an index does not wait for its own locks (%#)',
  async (isolation, known) => {
    await using cluster = await TestCluster.start(1);
    const admin = await start(cluster, 2);
    const db = cluster.createTransactionClient('client');
    await cluster.run(known(db).put('first', { code: 'first' }));
    const body = (tx: Tx) => {
      tx.in(auditOf(db)).patch('a', { set: { code: 'new' } });
      tx.in(usersOf(db)).put('a', { code: 'new' });
    };
    await cluster.run(byHand(db, body, { isolation }), 200);
    for (const of of [auditOf, usersOf]) {
      expect(await cluster.run(of(admin).by('code').get('new'))).toMatchObject({ code: 'new' });
      expect(await cluster.run(of(admin).checkIndex('code'))).toMatchObject({ faults: [] });
    }
  },
);

const bodies: Record<string, (tx: Tx, db: Client, code: string) => unknown> = {
  put: (tx, db, code) => tx.in(usersOf(db)).put('b', { code, count: 1 }),
  patch: (tx, db, code) => tx.in(usersOf(db)).patch('b', { set: { code }, increment: { count: 1 }, initial: { code } }),
};
const cases = Object.entries(bodies).flatMap(([name, body]) => [1, 2].map((regions) => ({ body, name, regions })));

test.each(cases)(
  'a $name in $regions regions commits although the refusal that tells of an index is lost',
  async ({ body, regions }) => {
    await using cluster = await TestCluster.start(1);
    const admin = await start(cluster, regions);
    const write = (code: string) => {
      const db = cluster.createTransactionClient(code, { through: losingFirstAnswer('KvPrewrite', async () => {}) });
      return byHand(db, (tx) => {
        tx.in(auditOf(db)).delete('a');
        body(tx, db, code);
      });
    };
    await expect(cluster.run(write('old'))).rejects.toMatchObject({ code: 'duplicate' });
    await cluster.run(write('new'));
    expect(await cluster.run(usersOf(admin).by('code').get('new'))).toEqual({ code: 'new', count: 1 });
    expect(await cluster.run(auditOf(admin).by('code').count())).toBe(0);
  },
);

test.each(cases.filter(({ regions }) => regions === 1))(
  'a $name counts once if its lost request commits between two tries',
  async ({ body }) => {
    await using cluster = await TestCluster.start(1);
    const admin = await start(cluster, 1);
    let late = async (): Promise<unknown> => undefined;
    const through = intercepting('KvPrewrite', async (send, count) => {
      if (count === 1) {
        late = send;
        return lostAnswer;
      }
      if (count === 3) {
        await usersOf(admin).dropIndex('code');
        await late();
        await usersOf(admin).patch('b', { increment: { count: 10 } });
      }
      return send();
    });
    const db = cluster.createTransactionClient('client', { through });
    await cluster.run(byHand(db, (tx) => body(tx, db, 'new')));
    expect(await cluster.run(usersOf(admin).get('b'))).toEqual({ code: 'new', count: 11 });
  },
);

test.each(['was refused', 'has committed'])('patches go on under locks after a lost request that %s', async (fate) => {
  await using cluster = await TestCluster.start(1);
  const admin = cluster.createTransactionClient('admin');
  const text = fate === 'was refused' ? 'x'.repeat(1_100_000) : '';
  await cluster.run(usersOf(admin).put('a', { code: 'a', count: 0, text }));
  const pause = Promise.withResolvers<void>();
  const plan: Plan = { through: losingFirstAnswer('KvPrewrite', () => pause.promise) };
  const db = cluster.createTransactionClient('client', plan);
  const committing = byHand(db, (tx) => {
    tx.in(auditOf(db)).put('a', { code: 'a' });
    tx.in(usersOf(db)).patch('a', { increment: { count: 1 } });
  });
  await cluster.sleep(200);
  if (fate === 'has committed') await cluster.orders.split(clusterKeyOf(collectionPrefix('b')));
  pause.resolve();
  await cluster.run(committing);
  expect((await cluster.run(usersOf(admin).get('a')))?.count).toBe(1);
});

test('a refused patch keeps its error after a lost answer', async () => {
  await using cluster = await TestCluster.start(1);
  const db = cluster.createTransactionClient('client', { through: losingFirstAnswer('KvPrewrite', async () => {}) });
  await cluster.run(usersOf(db).put('a', { code: 'a' }));
  const committing = byHand(db, (tx) => tx.in(db.collection('users')).patch('a', { increment: { code: 1 } }));
  await expect(cluster.run(committing)).rejects.toMatchObject({ code: 'invalidArgument' });
});
