import { kvrpcpb } from '@flotilla/protocol';
import { type Condition, countOnly, storedValue, structuredContent } from '@flotilla/txn-format';
import { expect, test } from 'vitest';
import type { TransactionLimits } from '../src/limits.ts';
import { createCachedStore, keyOf, type Query } from './cached-store.ts';

const nameAt = (at: number) => `k${10_000 + at}`;
const json = (value: unknown) => storedValue(JSON.stringify(value), undefined);
const isCheap: Condition = { op: 'lt', path: 'cents', field: 10 };
const sum = { totals: { ...countOnly, sum: ['cents'] } };

function createShop(limits: Partial<TransactionLimits> = {}) {
  const leader = createCachedStore({ rowsPerChunk: 50, minRowsPerChunk: 10, ...limits });
  const write = (from: number, to: number, valueAt: (at: number) => Uint8Array | undefined, collection?: string) => {
    const writes = Array.from(
      { length: to - from },
      (_, at) => [keyOf(nameAt(from + at), collection), valueAt(from + at)] as const,
    );
    return leader.run(leader.lock(writes).then((end) => end?.()));
  };
  const fill = (rows: number, collection?: string) =>
    write(0, rows, (at) => json({ cents: at, status: `s${at % 3}` }), collection);
  /** The rows that a query takes from the cache. Its answer is checked. */
  const cachedOf = async (query: Query, version = leader.now()) => {
    const { cached, result } = await leader.run(leader.ask(query, version));
    expect(await leader.run(leader.expected(query, version))).toEqual([result]);
    return cached;
  };
  return { ...leader, cachedOf, fill, write };
}

test('a second query takes all rows from the cache, with other arguments, in reverse and after writes', async () => {
  const { cachedOf, fill, write } = createShop();
  await fill(300);
  expect(await cachedOf({ where: isCheap })).toBe(0);
  expect(await cachedOf({ where: { op: 'gte', path: 'cents', field: 77 } })).toBe(300);
  expect(await cachedOf({ ...sum, reverse: true, from: nameAt(25) })).toBe(275);
  await write(290, 310, () => json({ cents: 1 }));
  await write(40, 45, () => undefined);
  expect(await cachedOf({ where: isCheap })).toBe(305);
});

test('a chunk that is made again for another field keeps its columns', async () => {
  const { cachedOf, fill } = createShop();
  const byStatus: Query = { where: { op: 'oneOf', path: 'status', fields: ['s1'] } };
  await fill(120);
  expect([await cachedOf(sum), await cachedOf(byStatus), await cachedOf(sum), await cachedOf(byStatus)]).toEqual([
    0, 0, 120, 120,
  ]);
});

test('a snapshot before the last changes reads only those from the rows, and one before the chunks reads all', async () => {
  const { cachedOf, fill, now, write } = createShop();
  await fill(100);
  const early = now();
  await cachedOf(sum);
  const late = now();
  await write(10, 13, () => json({ cents: 0 }));
  expect([await cachedOf(sum), await cachedOf(sum, late), await cachedOf(sum, early)]).toEqual([100, 97, 0]);
});

test('an entry that expires in the cache is left out, and its expiry is committed', async () => {
  const { cachedOf, fill, now, run, runtime, world, write, ask, expected } = createShop();
  await fill(100);
  await write(5, 6, () => storedValue('{"cents":1}', runtime.clock.wallMs() + 1_000));
  await cachedOf(sum);
  await world.advance(2_000);
  expect(await run(ask(sum))).toMatchObject({ cached: 99, result: { examined: 99 } });
  runtime.clock.jumpWall(-60_000);
  expect(await run(expected(sum, now()))).toMatchObject([{ examined: 99 }]);
});

test('a search loads columns only once it has shown to find few rows', async () => {
  const { bytes, cachedOf, fill } = createShop();
  await fill(300);
  const dense: Query = { totals: null, where: { op: 'gte', path: 'cents', field: 0 } };
  expect([await cachedOf(dense), await cachedOf(dense), bytes()]).toEqual([0, 0, 0]);
  const sparse: Query = { totals: null, where: isCheap };
  expect([await cachedOf(sparse), await cachedOf(sparse), await cachedOf(sparse)]).toEqual([0, 0, 290]);
});

test('neither writes nor queries of small ranges fill the cache', async () => {
  const { bytes, cachedOf, fill } = createShop();
  await fill(300);
  for (let at = 0; at < 100; at += 5) await cachedOf({ ...sum, from: nameAt(at), to: nameAt(at + 5) });
  expect(bytes()).toBe(0);
});

test('a range that is larger than the budget keeps the part that fits, and leaves another collection its share', async () => {
  const { bytes, cachedOf, fill } = createShop({ columnBytes: 40_000 });
  const small = { ...sum, collection: 'small' };
  await fill(2_000);
  await fill(100, 'small');
  await cachedOf(sum);
  const alone = await cachedOf(sum);
  expect(alone).toBeGreaterThan(300);
  expect(await cachedOf(sum)).toBe(alone);
  await cachedOf(small);
  await cachedOf(sum);
  expect(await cachedOf(small)).toBe(100);
  expect(bytes()).toBeLessThanOrEqual(40_000);
});

test('a chunk goes when too many of its keys have changed, and when nobody uses it', async () => {
  const { bytes, cachedOf, fill, world, write } = createShop({ changedKeysPerChunk: 20 });
  await fill(100);
  await cachedOf(sum);
  await write(0, 21, () => json({ cents: 1 }));
  expect([await cachedOf(sum), await cachedOf(sum)]).toEqual([50, 100]);
  await world.advance(16 * 60_000);
  expect(bytes()).toBe(0);
});

test('values that no column holds are not loaded again and again', async () => {
  const { cachedOf, store, write } = createShop({ rowReadsPerChunk: 5, keysPerScan: 50 });
  await write(0, 200, () => storedValue(structuredContent({ cents: new Map() }), undefined));
  expect(await cachedOf({ where: isCheap })).toBe(0);
  expect(store.stats().columnCacheBytes).toBeLessThan(4_000);
});

test.for([
  ['a purge', ({ context, now, store }) => store.purge(context, now())],
  ['a restore', ({ store }) => store.entries.noteRestored(1)],
  ['the loss of leadership', ({ store }) => store.noteLeadershipLost([1])],
] satisfies [string, (shop: ReturnType<typeof createShop>) => unknown][])('%s empties the cache', async ([, act]) => {
  const shop = createShop();
  await shop.fill(100);
  await shop.cachedOf(sum);
  expect(shop.bytes()).toBeGreaterThan(0);
  await shop.run(Promise.resolve(act(shop)));
  expect(shop.bytes()).toBe(0);
});

test('a snapshot below the safe point is refused although the cache has it', async () => {
  const { ask, cachedOf, context, fill, now, run, store } = createShop();
  await fill(100);
  const version = now();
  await cachedOf(sum, version);
  await run(store.gc(kvrpcpb.GcRequest.create({ context, safePoint: now() })));
  expect((await run(ask(sum, version))).result).toBe('collected');
});

test('a query lets other work run between its chunks', async () => {
  const { ask, cachedOf, fill, run, runtime } = createShop({ cachedSliceMs: 0 });
  await fill(500);
  await cachedOf(sum);
  let turns = 0;
  let isDone = false;
  const turn = () => {
    turns += 1;
    if (!isDone) runtime.timers.defer(turn);
  };
  runtime.timers.defer(turn);
  await run(ask(sum).finally(() => (isDone = true)));
  expect(turns).toBeGreaterThanOrEqual(10);
});
