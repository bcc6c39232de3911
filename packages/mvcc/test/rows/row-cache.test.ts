import { kvrpcpb } from '@flotilla/protocol';
import { keyText, reservedEnd, reservedStart } from '@flotilla/region';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { bytes, createRowStore } from './row-store.ts';

const numbered = (count: number, prefix = 'k') =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`${prefix}${1_000 + at}`, `v${at}`]));

/** A leader that has learned that its region has no locks. */
async function leaderOf(stored: Record<string, string>, limits = {}) {
  const leader = createRowStore(limits);
  await leader.write(stored, leader.plain);
  await leader.get('other');
  await leader.world.advance(1);
  return leader;
}

test('a key that was read or written, and its absence, are read without the database', async () => {
  const { get, now, region, write } = await leaderOf({ ship: 'Fram' });
  await get('ship');
  await get('boat');
  await write({ sledge: 'heavy' });
  region.reads = 0;
  expect([await get('ship'), await get('boat'), await get('sledge')]).toEqual(['Fram', undefined, 'heavy']);
  expect(region.reads).toBe(0);
  const before = now();
  await write({ ship: 'Endurance' });
  expect([await get('ship', before), await get('ship')]).toEqual(['Fram', 'Endurance']);
});

test('a page answers scans in both directions, gets and misses, and follows commits', async () => {
  const { get, region, scan, write } = await leaderOf({ a: '1', c: '3', e: '5', x: '9' });
  await scan({ from: 'a', to: 'f' });
  await write({ b: '2', c: undefined, e: '6' });
  region.reads = 0;
  expect(await scan({ from: 'a', to: 'f' })).toEqual(['a=1', 'b=2', 'e=6']);
  expect(await scan({ from: 'b', to: 'f', reverse: true, limit: 1 })).toEqual(['e=6']);
  expect([await get('a'), await get('d')]).toEqual(['1', undefined]);
  expect(region.reads).toBe(0);
});

test('a page that is loaded while its range is written ends up with those writes', async () => {
  const { region, run, runtime, scan, store, write } = await leaderOf({ a: '1' });
  Object.assign(region, { scanMs: 20, writeMs: 2 });
  const early = write({ b: '2' });
  const loading = runtime.timers.sleep(1).then(() => scan({ to: 'z' }));
  const late = runtime.timers.sleep(10).then(() => write({ a: '0', c: '3' }));
  await run(Promise.all([early, loading, late]));
  expect(await run(scan({ to: 'z' }))).toEqual(['a=0', 'b=2', 'c=3']);
  expect(store.stats().shortcutHits).toMatchObject({ rowPages: 1, rowScans: 2 });
});

test("a page has no key of the neighbouring region, whose latches are the same store's", async () => {
  const { neighbour, now, region, run, runtime, scan, store, write } = createRowStore({}, 'm');
  await write({ a: '1' });
  region.writeMs = 5;
  const mutations = [kvrpcpb.Mutation.create({ key: bytes('x'), value: bytes('2') })];
  const request = { context: neighbour, mutations, primaryLock: bytes('x'), startVersion: now() };
  const writing = store.prewrite(kvrpcpb.PrewriteRequest.create(request));
  expect(await run(runtime.timers.sleep(1).then(() => scan({ to: 'z' })))).toEqual(['a=1']);
  expect(await run(writing)).toMatchObject({ errors: [], regionError: undefined });
});

test('an import and a long scan leave the rows that are in use', async () => {
  const { get, region, scan, size, write } = await leaderOf(numbered(2_000), { rowBytes: 50_000 });
  await scan({ from: 'k1000', to: 'k1010' });
  const before = size();
  await write(numbered(1_000, 'm'));
  await scan({ from: 'k1010', limit: 1_024 });
  expect(size()).toBe(before);
  for (let at = 1_100; at < 3_000; at += 1) {
    await get(`k${at}`);
    region.reads = 0;
    await scan({ from: 'k1000', to: 'k1010' });
    expect(region.reads).toBe(0);
  }
  expect(size()).toBeGreaterThan(45_000);
  expect(size()).toBeLessThanOrEqual(50_000);
});

test('a light load keeps only the rows that it uses', async () => {
  const { get, size, world } = await leaderOf({ ship: 'Fram' });
  const sizes = [];
  for (let minute = 0; minute < 12; minute += 1) {
    for (let at = 0; at < 600; at += 1) await get(`${minute} ${at}`);
    await world.advance(60_000);
    sizes.push(size());
  }
  expect(sizes.at(-1)).toBeLessThan(4 * sizes[0]!);
});

test('a purge and the loss of leadership free the rows', async () => {
  const { context, get, now, scan, size, store } = await leaderOf(numbered(10));
  for (const free of [() => store.purge(context, now()), () => store.noteLeadershipLost([1])]) {
    await scan({ to: 'l' });
    await get('x');
    expect(size()).toBeGreaterThan(0);
    await free();
    expect(size()).toBe(0);
  }
});

test('direct reads stop before a lock and before rows that no page has', async () => {
  const { context, lock, now, requestOf, scan, store } = await leaderOf({ a: '1', b: '2', c: '3' });
  const get = () => store.direct.get(context, ['a', 'b', 'c'].map(bytes), now()).map(({ value }) => keyText(value));
  expect(store.direct.scan(requestOf({ to: 'z' }))).toBeUndefined();
  await scan({ to: 'z' });
  const end = await lock({ b: '4' });
  expect(get()).toEqual(['1']);
  expect(store.direct.scan(requestOf({ to: 'z' }))).toBeUndefined();
  await end?.();
  expect(get()).toEqual(['1', '4', '3']);
  expect(store.direct.scan(requestOf({ to: 'z' }))).toMatchObject({ isLast: true, pairs: { length: 3 } });
});

const [reserved, beyond] = [keyText(reservedStart), keyText(reservedEnd)];
const name = fc.constantFrom(
  ...'abcdefghijkl',
  'a\0',
  'abcdefgh',
  `${reserved}x1`,
  `${reserved}x2`,
  beyond,
  '\xff\xff',
);
const bound = fc.oneof({ arbitrary: name, weight: 4 }, fc.constantFrom('', reserved));
const value = fc.constantFrom(undefined, undefined, '', 'short', 'other', 'x'.repeat(2_000));
const range = fc.record({ from: bound, to: bound, limit: fc.constantFrom(1, 2, 5, 64), reverse: fc.boolean() });
const step = fc.record({
  type: fc.constantFrom('write', 'write', 'write', 'undo', 'refuse', 'scan', 'scan', 'scan', 'get', 'collect'),
  writes: fc.dictionary(name, value, { minKeys: 1, maxKeys: 4 }),
  range,
  name,
  ago: fc.constantFrom(0n, 0n, 6n, 20n),
  atMs: fc.nat(60),
});
const limits = fc.record({
  rowBytes: fc.constantFrom(700, 5_000, 1e6, 1e6),
  rowsPerCommit: fc.constantFrom(2, 256, 256),
  rowsPerPage: fc.constantFrom(2, 3, 256),
  leastRowsPerLoad: fc.constantFrom(1, 32),
  detoursPerScan: fc.constantFrom(1, 128, 128),
  minKeysPerDeadRange: fc.constantFrom(1, 8),
  minKeysPerSavedRange: fc.constantFrom(1, 256),
});

test('the cache gives what the records give, beside any writes and with any limits', async () => {
  let rowScans = 0;
  const rounds = fc.array(fc.array(step, { minLength: 10, maxLength: 25 }), { minLength: 3, maxLength: 3 });
  const property = fc.asyncProperty(limits, rounds, fc.nat(4), async (drawn, all, scanMs) => {
    const leader = createRowStore({ ...drawn, auditsRows: 1 });
    const { context, get, lock, now, plain, region, run, runtime, scan, store } = leader;
    const past = (ago: bigint) => [now() - ago].map((at) => (at > 0n ? at : 1n))[0]!;
    const take = async (one: (typeof all)[0][0]) => {
      await runtime.timers.sleep(one.atMs);
      if (one.type === 'scan') return scan(one.range, past(one.ago));
      if (one.type === 'get') return get(one.name, past(one.ago));
      if (one.type === 'collect') return undefined;
      region.refusesWrites = one.type === 'refuse';
      const end = await lock(one.writes);
      region.refusesWrites = false;
      return end?.(one.type !== 'undo');
    };
    for (const round of all) {
      Object.assign(region, { scanMs, writeMs: 2 });
      await run(Promise.all(round.map(take)));
      Object.assign(region, { scanMs: 0, writeMs: 0 });
      if (round[0]?.type === 'collect') await run(store.gc(kvrpcpb.GcRequest.create({ context, safePoint: now() })));
      if (round[0]?.type === 'get') {
        await run(leader.write(round[0].writes, plain));
        region.term += 1;
      }
      for (const one of round) {
        const version = now();
        expect(await run(scan(one.range, version))).toEqual(await run(scan(one.range, version, plain)));
        expect(await run(get(one.name, version))).toEqual(await run(get(one.name, version, plain)));
        expect(leader.size()).toBeLessThanOrEqual(drawn.rowBytes);
      }
    }
    rowScans += store.stats().shortcutHits.rowScans;
    store.close();
    expect(leader.size()).toBe(0);
  });
  await fc.assert(property, { seed: 1, numRuns: 100, endOnFailure: true });
  expect(rowScans).toBeGreaterThan(2_000);
}, 60_000);
