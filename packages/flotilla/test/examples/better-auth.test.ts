import { betterAuth } from 'better-auth';
import { open, type SlowCall } from 'flotilla';
import { expect, onTestFinished, test } from 'vitest';
import { createAuthIndexes, flotillaAdapter } from '../../examples/web/better-auth.mjs';

// What Better Auth's own suite does not ask: races, and how much a lookup reads.

async function start() {
  const calls: SlowCall[] = [];
  const db = await open(':memory:', { slowCallMs: 0, onSlowCall: (call) => calls.push(call) });
  onTestFinished(() => db.close());
  const options = { user: { additionalFields: { credit: { type: 'number' as const } } } };
  await createAuthIndexes(db, options);
  const adapter = flotillaAdapter(db)(options);
  const addUser = (name: string, id = name) =>
    adapter.create({ model: 'user', data: { id, name, email: `${name}@example.org`, credit: 3 }, forceAllowId: true });
  return { adapter, addUser, calls };
}

const times = <Result>(count: number, call: (position: number) => Promise<Result>): Promise<Result>[] =>
  Array.from({ length: count }, (_, position) => call(position));
const ada = { field: 'id', value: 'ada' };

test('of concurrent users with one address or one id, one is stored', async () => {
  const { adapter, addUser } = await start();
  await Promise.allSettled([
    ...times(4, (n) => addUser('ada', `id${n}`)),
    ...times(4, (n) => addUser(`bob${n}`, 'bob')),
  ]);
  expect(await adapter.count({ model: 'user' })).toBe(2);
});

test.each([false, () => false] as const)('the adapter makes the ids with generateId: %s', async (generateId) => {
  await using db = await open(':memory:');
  const adapter = flotillaAdapter(db)({ advanced: { database: { generateId } } });
  for (const name of ['ada', 'bob']) {
    const data = { name, email: `${name}@example.org` };
    const { id } = await adapter.create<typeof data, { id: string }>({ model: 'user', data });
    expect(id).toMatch(/^[0-9a-f-]{36}$/);
    expect(await adapter.findOne({ model: 'user', where: [{ field: 'id', value: id }] })).toMatchObject({ name });
  }
});

test.each(['by itself', 'inside a transaction'])('a sign-up keeps its session in a collection, %s', async (way) => {
  await using db = await open();
  const sessions = db.collection('sessions', { values: 'text' });
  const options = {
    database: flotillaAdapter(db),
    baseURL: 'http://127.0.0.1:1',
    secret: 'a secret for this test alone, 0123456789',
    logger: { disabled: true },
    emailAndPassword: { enabled: true, password: { hash: async (text: string) => text } },
    secondaryStorage: {
      get: (key: string) => sessions.get(key),
      set: (key: string, value: string) => sessions.put(key, value),
      delete: (key: string) => sessions.delete(key),
    } as never,
  };
  await createAuthIndexes(db, options);
  const body = { name: 'Ada', email: 'ada@example.org', password: 'a long password' };
  const signUp = () => betterAuth(options).api.signUpEmail({ body });
  const { token } = await (way === 'by itself'
    ? signUp()
    : db.transaction((tx) => signUp().finally(() => tx.put('invited', 'ada'))));
  expect(await sessions.has(token as string)).toBe(true);
});

test('a row is consumed once', async () => {
  const { adapter, addUser } = await start();
  await addUser('ada');
  const consumed = await Promise.all(times(8, () => adapter.consumeOne({ model: 'user', where: [ada] })));
  expect(consumed.filter((row) => row !== null)).toHaveLength(1);
});

test.each(['apart', 'in one transaction'])('concurrent increments keep their guard, %s', async (way) => {
  const { adapter, addUser } = await start();
  await addUser('ada');
  const where = [ada, { field: 'credit', operator: 'gt' as const, value: 0 }];
  const spend = (through: Pick<typeof adapter, 'incrementOne'>) =>
    Promise.all(times(8, () => through.incrementOne({ model: 'user', where, increment: { credit: -1 } })));
  const spent = await (way === 'apart' ? spend(adapter) : adapter.transaction(spend));
  expect(spent.filter((row) => row !== null)).toHaveLength(3);
  expect(await adapter.findOne({ model: 'user', where: [ada] })).toMatchObject({ credit: 0 });
});

test('a lookup by an id or a unique field reads no other rows', async () => {
  const { adapter, addUser, calls } = await start();
  await Promise.all(times(30, (n) => addUser(`user${n}`)));
  calls.length = 0;
  const where = [
    { field: 'id', value: 'user1', connector: 'OR' as const },
    { field: 'email', value: 'user9@example.org', connector: 'OR' as const },
  ];
  expect(await adapter.findMany({ model: 'user', where })).toMatchObject([{ id: 'user1' }, { id: 'user9' }]);
  expect(calls).toHaveLength(2);
  for (const { examinedRows } of calls) expect(examinedRows).toBeLessThanOrEqual(3);
});

test('an empty id finds nobody, and a date may be text', async () => {
  const { adapter, addUser } = await start();
  await addUser('ada');
  expect(await adapter.findOne({ model: 'user', where: [{ field: 'id', value: '' }] })).toBeNull();
  const since = (value: string) =>
    adapter.count({ model: 'user', where: [{ field: 'createdAt', operator: 'gt', value }] });
  expect([await since('2000-01-01'), await since('2999-01-01')]).toEqual([1, 0]);
});

test.each([9_000, 300_000])('a value of %i characters finds nobody', async (length) => {
  const { adapter, addUser } = await start();
  await addUser('ada');
  for (const field of ['id', 'email'])
    expect(await adapter.findOne({ model: 'user', where: [{ field, value: 'x'.repeat(length) }] })).toBeNull();
});

test("an address that is too long to be stored gets Better Auth's own errors", async () => {
  const db = await open(':memory:');
  onTestFinished(() => db.close());
  const options = {
    database: flotillaAdapter(db),
    baseURL: 'http://127.0.0.1',
    secret: crypto.randomUUID(),
    logger: { disabled: true },
    emailAndPassword: { enabled: true },
  };
  await createAuthIndexes(db, options);
  const { api } = betterAuth(options);
  const body = { name: 'Ada', email: `${'x'.repeat(9_000)}@example.org`, password: 'a long password' };
  await expect(api.signUpEmail({ body })).rejects.toMatchObject({ statusCode: 422 });
  await expect(api.signInEmail({ body })).rejects.toMatchObject({ statusCode: 401 });
});

test('a search that ignores case finds a beginning that ends in a sigma', async () => {
  const { adapter, addUser } = await start();
  await addUser('ΟΔΟΣΤΡΩΜΑ');
  const where = [{ field: 'name', operator: 'starts_with' as const, value: 'ΟΔΟΣ', mode: 'insensitive' as const }];
  expect(await adapter.count({ model: 'user', where })).toBe(1);
});
