// The reads that a put needs when its schema strips a field.
import { TestCluster } from '@flotilla/test-harness';
import { expect, test } from 'vitest';
import { intercepting } from '../faulty-channels.ts';

type User = { name: string; plan?: string };
const schema = {
  '~standard': { validate: (user: unknown) => ({ value: { name: (user as User).name.trim() } as User }) },
};

test('only a put that loses a field to its schema reads, and the puts of one commit share their reads', async () => {
  await using cluster = await TestCluster.start(1);
  let reads = 0;
  const counting = (name: string) =>
    intercepting(name, (send) => {
      reads += 1;
      return send();
    });
  const db = cluster.createTransactionClient('client', {
    through: (inner) => counting('KvGet')(counting('KvBatchRead')(inner)),
  });
  const users = db.collection<User>('users', { schema });
  const keys = Array.from({ length: 300 }, (_, at) => `k${at}`);
  const readsOf = async (write: () => Promise<unknown>) => {
    reads = 0;
    await cluster.run(write());
    return reads;
  };
  const putsOf = (value: User) => [
    () => users.put('k0', value),
    () => users.batch(keys.map((key) => ({ type: 'put', key, value }))),
    () =>
      db.transaction(async (tx) => {
        for (const key of keys) tx.in(users).put(key, value);
      }),
  ];
  for (const write of putsOf({ name: ' ada' })) expect(await readsOf(write)).toBe(0);
  const value = { name: 'ada', plan: 'pro' };
  for (const write of [
    () => users.add(value),
    () => users.put('new', value, { ifVersion: null }),
    () => db.transaction(async (tx) => tx.in(users).add(value)),
  ])
    expect(await readsOf(write)).toBe(0);
  await cluster.run(db.collection('users').batch(keys.map((key) => ({ type: 'put', key, value }))));
  for (const write of putsOf({ ...value, name: 'eve' })) expect(await readsOf(write)).toBeOneOf([1, 2, 3]);
  expect(await cluster.run(users.getMany(keys))).toEqual(keys.map(() => ({ ...value, name: 'eve' })));
});
