// What an application does with `add`, `previous`, `rewrite` and `migrate`, in each kind of database. Faults are played in `test/integration`.
import { expect, expectTypeOf, test } from 'vitest';
import * as z from 'zod';
import { open } from '../../src/index.ts';
import { closedAfterTest, collect, databases, temporaryDirectory } from '../databases.ts';

const shared = async () => closedAfterTest(await open(await temporaryDirectory(), { shared: true }));
const refusal = (message: string) => ({ code: 'invalidArgument', message: expect.stringContaining(message) });

test.for([...databases, ['in a shared directory', shared] as const])(
  '%s: entries are added, migrated, paged and watched',
  async ([, openDatabase]) => {
    const db = await openDatabase();
    const issues = db.collection<{ title: string; votes?: number }>('issues');
    const changes = issues.watch({}, { previous: true });
    expect((await changes.next()).value).toMatchObject({ type: 'current' });
    const first = await issues.add({ title: 'a' });
    const second = await db.transaction(async (tx) => tx.in(issues).add({ title: 'b' }));
    expect(first).toMatch(/^[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/);
    const steps = {
      1: () => issues.rewrite('votes', (issue) => ({ ...issue, votes: 1 })),
      2: () => issues.createIndex('votes', { on: 'votes' }),
      3: () => issues.delete(first),
    };
    expect(await db.migrate(steps, { leaseMs: 600_000 })).toEqual({ version: 3, ran: [1, 2, 3] });
    expect(await db.migrate(steps)).toEqual({ version: 3, ran: [] });
    await expect(db.migrate({ 1: steps[1] })).rejects.toMatchObject({ code: 'outdated' });
    expect(await issues.by('votes').page({ equals: 1 })).toMatchObject({ entries: [{ key: second }] });
    const seen: unknown[] = [];
    for await (const { key, previous, value } of changes) {
      expectTypeOf(previous).toEqualTypeOf<{ title: string; votes?: number } | undefined>();
      if (seen.push([key, previous, value]) === 5) break;
    }
    expect(seen).toEqual([
      [first, undefined, { title: 'a' }],
      [second, undefined, { title: 'b' }],
      [first, { title: 'a' }, { title: 'a', votes: 1 }],
      [second, { title: 'b' }, { title: 'b', votes: 1 }],
      [first, { title: 'a', votes: 1 }, undefined],
    ]);
  },
);

test('added keys sort as they were made, as text and as bytes, and tuples are refused', async () => {
  const db = closedAfterTest(await open());
  const numbers = db.collection<number>('numbers');
  const all = Array.from({ length: 50 }, (_, at) => at);
  await Promise.all(all.map((number) => numbers.add(number)));
  expect((await collect(numbers.scan())).map(({ value }) => value)).toEqual(all);
  const bytes = db.collection<number>('bytes', { keys: 'bytes' });
  const key = await bytes.add(1, { ttlMs: 3_600_000 });
  expect([key.length, await bytes.getEntry(key)]).toMatchObject([16, { value: 1, expiresAt: expect.any(Date) }]);
  // @ts-expect-error: add makes no tuples
  await expect(db.collection('tuples', { keys: 'tuple' }).add(1)).rejects.toMatchObject(refusal('are tuples; use put'));
  await expect(numbers.add(1, { ifVersion: null } as never)).rejects.toMatchObject(refusal('add: unknown option'));
});

test('a rewrite keeps expiries and indexes, and names an entry that is refused', async () => {
  const db = closedAfterTest(await open());
  const items = db.collection('items', {
    values: z.object({ price: z.number().min(0) }),
  });
  await items.createIndex('price', { on: 'price' });
  await items.put('oar', { price: 200 });
  await items.put('rope', { price: 100 }, { ttlMs: 3_600_000 });
  const [oar, rope] = await collect(items.scan());
  const raised = await items.rewrite('raise', (item, key) => (key === 'rope' ? { price: item.price + 1 } : undefined));
  expect(raised).toEqual({ read: 2, changed: 1 });
  expect(await items.rewrite('same', (item) => item)).toEqual({ read: 2, changed: 0 });
  expect(await collect(items.by('price').scan())).toEqual([
    { ...rope, value: { price: 101 }, version: expect.any(String) },
    oar,
  ]);
  const lowering = items.rewrite('lower', ({ price }) => ({ price: price - 150 }));
  await expect(lowering).rejects.toMatchObject({ ...refusal("key 'rope'"), issues: [{ path: ['price'] }] });
  expect([await items.get('oar'), await db.collections()]).toEqual([{ price: 200 }, ['items']]);
  await expect(items.rewrite((() => {}) as never, undefined as never)).rejects.toMatchObject(
    refusal('expected a name'),
  );
});

test('a rewrite whose function forgets to return the changed value is refused, and keeps its name', async () => {
  const db = closedAfterTest(await open());
  const items = db.collection<{ tags: Set<string>; weight: number }>('items', { values: 'structured' });
  await items.put('rope', { tags: new Set(), weight: Number.NaN });
  expect(await items.rewrite('look', () => undefined)).toEqual({ read: 1, changed: 0 });
  const forgetful = items.rewrite('tag', (item) => void item.tags.add('new'));
  await expect(forgetful).rejects.toMatchObject(refusal("key 'rope' of collection 'items': the function has changed"));
  expect(await items.rewrite('tag', (item) => ({ ...item, tags: item.tags.add('new') }))).toEqual({
    read: 1,
    changed: 1,
  });

  let decodings = 0;
  const own = db.collection('own', { values: { encode: () => 'text', decode: () => ({ at: decodings++ }) } });
  await own.put('oar', { at: 0 });
  expect(await own.rewrite('look', () => undefined)).toEqual({ read: 1, changed: 0 });
});

test.for([
  [[() => {}], {}, 'expected an object of steps'],
  [Promise.resolve({}), {}, 'expected an object of steps'],
  [{ 0: () => {} }, {}, "whole and above 0, got '0'"],
  [{ '01': () => {} }, {}, "whole and above 0, got '01'"],
  [{ 1: Promise.resolve() }, {}, 'step 1 must be a function'],
  [{ 1: { compatible: true } }, {}, 'step 1 must be a function or { run, compatible }'],
  [{ 1: { run: () => {}, compatibel: true } }, {}, "unknown option 'compatibel'"],
  [{ 1: { run: () => {}, compatible: 1 } }, {}, 'a boolean or an earlier step'],
  [{ 2: () => {} }, { startsAfter: 2 }, 'startsAfter: must be'],
  [{}, { leaseMs: 1 }, 'leaseMs: must be'],
  [{}, { name: '' }, 'name: must have'],
] as const)('migrate refuses wrong arguments (%#)', async ([steps, options, message]) => {
  const db = closedAfterTest(await open());
  await expect(db.migrate(steps as never, options)).rejects.toMatchObject(refusal(message));
});
