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

/** The turns of the event loop during a query, whose answer is checked. */
async function turnsOf({ ask, expected, now, run, runtime }: ReturnType<typeof createShop>, query: Query) {
  let turns = 0;
  let isDone = false;
  const turn = () => {
    turns += 1;
    if (!isDone) runtime.timers.defer(turn);
  };
  runtime.timers.defer(turn);
  const version = now();
  const { result } = await run(ask(query, version).finally(() => (isDone = true)));
  expect(await run(expected(query, version))).toEqual([result]);
  return turns;
}

test('a query lets other work run between its chunks', async () => {
  const shop = createShop({ cachedSliceMs: 0 });
  await shop.fill(500);
  await shop.cachedOf(sum);
  expect(await turnsOf(shop, sum)).toBeGreaterThanOrEqual(10);
});

const inOneOf = (windows: number): Condition => ({
  op: 'has',
  path: 'times',
  of: { op: 'any', of: Array.from({ length: windows }, (_, at) => ({ op: 'lt', path: '', field: 0 - at })) },
});

test('a step on columns counts each comparison with each element', async () => {
  const shop = createShop({ cachedSliceMs: 0, rowsPerChunk: 4_096 });
  await shop.write(0, 200, () => json({ times: Array.from({ length: 20 }, (_, at) => at) }));
  const query = { where: inOneOf(100) };
  await shop.cachedOf(query);
  expect(await shop.cachedOf(query)).toBe(200);
  expect(await turnsOf(shop, query)).toBeGreaterThan((200 * 20 * 100) / 40_000);
});

test.for([
  ['between rows', 100, 1, 100],
  ['within a long row', 1, 1_000, 1_000],
] as const)('a condition without the cache lets other work run %s', async ([, rows, length, turns]) => {
  const shop = createShop({ cachedSliceMs: 0, columnBytes: 0 });
  await shop.write(0, rows, () => json({ times: [...Array.from({ length }, (_, at) => at), -1] }));
  expect(await turnsOf(shop, { where: inOneOf(100), totals: null })).toBeGreaterThanOrEqual(turns);
  expect(await turnsOf(shop, { where: inOneOf(100) })).toBeGreaterThanOrEqual(turns);
});

const withText = (at: number) => json({ cents: at, text: `${at} ${'x'.repeat(1_500)}` });
const byText: Query = { where: { op: 'startsWith', path: 'text', field: '7' } };

test.for(['before', 'after'])(
  'a count by a long string that does not fit leaves room for a report %s it',
  async (when) => {
    const { cachedOf, write } = createShop({ columnBytes: 1_500_000, rowsPerChunk: 1_000 });
    await write(0, 1_200, withText);
    if (when === 'before') await cachedOf(sum);
    await cachedOf(byText);
    expect(await cachedOf(byText)).toBeGreaterThan(0);
    if (when === 'after') await cachedOf(sum);
    expect(await cachedOf(sum)).toBe(1_200);
  },
);

test('an idle column goes while its chunk is in use, and the small chunks become one again', async () => {
  const { bytes, cachedOf, world, write } = createShop({ rowsPerChunk: 1_000 });
  await write(0, 700, withText);
  await cachedOf(sum);
  const narrow = bytes();
  await cachedOf(byText);
  expect(bytes()).toBeGreaterThan(1_000_000);
  for (let minutes = 0; minutes <= 16; minutes += 4) {
    await world.advance(4 * 60_000);
    expect(await cachedOf(sum)).toBe(700);
  }
  expect(bytes()).toBe(narrow);
});

test.for(['deleted', 'overwritten'])('the cache forgets the values of %s rows', async (how) => {
  const { bytes, cachedOf, write } = createShop({ rowsPerChunk: 4_096 });
  await write(0, 100, withText);
  await cachedOf(byText);
  const first = bytes();
  for (let from = 0; from < 300; from += 50) {
    if (how === 'deleted') {
      await write(from + 100, from + 150, withText);
      await write(from, from + 50, () => undefined);
    } else await write(0, 50, (at) => withText(at + from + 100));
    expect(await cachedOf(byText)).toBe(100);
    expect(bytes()).toBeLessThan(1.6 * first);
  }
});

test('chunks whose rows are all deleted become one', async () => {
  const { bytes, cachedOf, fill, write } = createShop({ foldedKeysPerChunk: 0 });
  await fill(500);
  await cachedOf(sum);
  await write(0, 490, () => undefined);
  expect(await cachedOf(sum)).toBe(10);
  // An empty chunk with one column counts as 3 KiB.
  expect(bytes()).toBeLessThan(6_000);
});

test('a condition on the objects in an array comes from the cache, whatever else those hold', async () => {
  const { cachedOf, write } = createShop();
  await write(0, 100, (at) => json({ lines: [{ sku: `s${at % 5}`, count: at, note: 'x'.repeat(3_000) }, 7] }));
  const withLine = (sku: string): Query => ({
    where: {
      op: 'has',
      path: 'lines',
      of: {
        op: 'all',
        of: [
          { op: 'oneOf', path: 'sku', fields: [sku] },
          { op: 'gt', path: 'count', field: 50 },
        ],
      },
    },
  });
  expect([await cachedOf(withLine('s1')), await cachedOf(withLine('s2'))]).toEqual([0, 100]);
});
