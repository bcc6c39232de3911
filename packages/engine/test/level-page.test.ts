import { renameSync } from 'node:fs';
import { ClassicLevel } from 'classic-level';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { CheckedLevel, valuesOnlyGuard } from '../src/integrity/checked-level.ts';
import { LevelEngine } from '../src/level-engine.ts';
import { readPage } from '../src/level-page.ts';
import { MemoryDisk } from '../src/memory-disk.ts';
import { openLevel } from '../src/open-level.ts';
import { SimulatedEngine } from '../src/simulated-engine.ts';
import { filesOf, scratch } from './damaged-database.ts';

const value = new Uint8Array(1_000);
const putsOf = (from: number, count: number) =>
  Array.from({ length: count }, (_, at) => ({ type: 'put', key: Uint8Array.of(from + at), value }) as const);

/** A database with 100 pairs of 1,001 bytes. */
async function setUp() {
  const level = await openLevel(await scratch(), {});
  onTestFinished(() => level.close());
  await level.batch(putsOf(0, 100));
  return level;
}

test.each([
  { size: 5, reverse: false, reads: 2 },
  { size: 50, reverse: true, reads: 2 },
  { size: 200, reverse: false, reads: 2 },
  { size: 200, reverse: true, reads: 2 },
  { size: 200, reverse: false, lt: Uint8Array.of(5), reads: 1 },
])('only a small last page takes a single read: $size pairs, reverse $reverse', async ({ reads, size, ...range }) => {
  const level = await setUp();
  const nextv = vi.spyOn(Object.getPrototypeOf(level.iterator()), '_nextv');
  onTestFinished(() => nextv.mockRestore());
  await readPage(level, { ...range, highWaterMarkBytes: 1_000_000 }, size);
  expect(nextv.mock.settledResults.map(({ type }) => type)).toEqual(['fulfilled', 'rejected'].slice(0, reads));
});

test.each([
  { size: 101, highWaterMarkBytes: 100_100, values: true, pairs: 100, isLast: true },
  { size: 100, highWaterMarkBytes: 100_100, values: true, pairs: 100, isLast: false },
  { size: 101, highWaterMarkBytes: 60_059, values: true, pairs: 60, isLast: false },
  { size: 101, highWaterMarkBytes: 60_060, values: true, pairs: 61, isLast: false },
  { size: 101, highWaterMarkBytes: 60, values: false, pairs: 61, isLast: false },
])(
  'a page that a limit has cut is not the last: $size pairs, $highWaterMarkBytes bytes',
  async ({ isLast, pairs, size, ...options }) => {
    const page = await readPage(await setUp(), options, size);
    expect([page.pairs.length, page.isLast]).toEqual([pairs, isLast]);
  },
);

/** An engine with the keys 1 to 90, of which 31 to 60 lie in a table that cannot be opened until `mend` is called. */
async function withRealTable() {
  const path = await scratch();
  for (const from of [1, 31, 61]) {
    const level: ClassicLevel<Uint8Array, Uint8Array> = new ClassicLevel(path, {
      keyEncoding: 'view',
      valueEncoding: 'view',
    });
    await level.batch(putsOf(from, 30));
    await level.compactRange(Uint8Array.of(from), Uint8Array.of(from));
    await level.close();
  }
  const level = new CheckedLevel(await openLevel(path, {}), valuesOnlyGuard(path), false);
  const engine = new LevelEngine(level, { syncOlderLogs: async () => {} });
  onTestFinished(() => engine.close());
  const table = filesOf(path, /\.ldb$/)[1]!;
  renameSync(table, `${table}.away`);
  return { engine, mend: () => renameSync(`${table}.away`, table) };
}

async function withSimulatedTable() {
  const disk = new MemoryDisk();
  const engine = new SimulatedEngine(disk);
  const batch = engine.batch();
  for (const { key } of putsOf(1, 90)) batch.put(key, value);
  await engine.write(batch, { sync: true });
  disk.faults = { isUnreadable: ([first = 0]) => first > 30 && first <= 60 };
  return { engine, mend: () => Object.assign(disk, { faults: {} }) };
}

describe.each([
  { name: 'LevelDB', open: withRealTable },
  { name: 'the twin', open: withSimulatedTable },
])('while $name cannot open a table', ({ open }) => {
  const start = Uint8Array.of(1);
  const failure = { code: 'engineIo' };

  test.each([
    { reverse: false, limit: 40 },
    { reverse: true, limit: 40 },
    { reverse: false, maxBytes: 40_000 },
    { reverse: true, maxBytes: 40_000 },
  ])('a scan fails, and succeeds afterwards: %o', async (options) => {
    const { engine, mend } = await open();
    await expect(engine.scan({ start, ...options })).rejects.toMatchObject(failure);
    mend();
    const keys = (await engine.scan({ start, ...options })).map(({ key }) => key[0]);
    expect(keys).toEqual(Array.from({ length: 40 }, (_, at) => (options.reverse ? 90 - at : 1 + at)));
  });

  test('an iteration fails instead of giving the keys behind the table', async () => {
    const { engine } = await open();
    const pages = engine.iterate({ start: Uint8Array.of(31) }, 10)[Symbol.asyncIterator]();
    await expect(pages.next()).rejects.toMatchObject(failure);
  });

  test('a write goes on, and ends the snapshot that needed the former value', async () => {
    const { engine, mend } = await open();
    const snapshot = engine.snapshot();
    const batch = engine.batch();
    batch.put(Uint8Array.of(40), Uint8Array.of(7));
    await engine.write(batch, { sync: false });
    mend();
    await expect(snapshot.get(Uint8Array.of(40))).rejects.toMatchObject(failure);
    await snapshot.close();
    expect([...(await engine.get(Uint8Array.of(40)))!]).toEqual([7]);
  });
});
