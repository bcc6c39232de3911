import { randomBytes } from 'node:crypto';
import { cp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, onTestFinished, test } from 'vitest';
import { eventually } from '../../../test-harness/test/until.ts';
import { type Engine, openClassicLevelEngine, type WatchedDisk } from '../../src/index.ts';
import { makeTemporaryDirectory } from '../temporary-directory.ts';

const mib = 1024 * 1024;
const system = createSystemRuntime({ logger: silentLogger });
const value = randomBytes(20_000);
const keyOf = (prefix: string, number: number) => Buffer.from(`${prefix}/${10_000 + number}`);

async function open(path?: string, writeBufferBytes = mib) {
  const directory = path ?? (await makeTemporaryDirectory());
  const engine = await openClassicLevelEngine({ path: directory, writeBufferBytes });
  onTestFinished(async () => {
    await engine.close();
    await rm(directory, { recursive: true, force: true });
  });
  return engine;
}

/** Starts reclaiming. The returned function lets the pause between two plans end, and resolves when the next pause begins. */
function reclaim(engine: Engine, disk?: WatchedDisk, clock = system.clock): () => Promise<void> {
  let [wake, onPause] = [() => {}, () => {}];
  const sleep = (delayMs: number): Promise<void> => {
    if (delayMs !== 5_000) return system.timers.sleep(Math.min(delayMs, 2));
    onPause();
    return new Promise((resolve) => {
      wake = resolve;
    });
  };
  const timers = Object.assign(Object.create(system.timers), { sleep });
  engine.space!.reclaim({ runtime: { ...system, clock, timers }, disk, signal: new AbortController().signal });
  return () =>
    new Promise((resolve) => {
      onPause = resolve;
      wake();
    });
}

async function write(engine: Engine, prefix: string, from: number, to: number, content?: Uint8Array): Promise<void> {
  for (let first = from; first < to; first += 25) {
    const batch = engine.batch();
    for (let number = first; number < Math.min(to, first + 25); number += 1) {
      if (content === undefined) batch.delete(keyOf(prefix, number));
      else batch.put(keyOf(prefix, number), content);
    }
    await engine.write(batch, { sync: false });
  }
}

async function mibOf({ path }: Engine): Promise<number> {
  const names = (await readdir(path!)).filter((name) => /\.(ldb|log)$/.test(name));
  const files = await Promise.all(names.map((name) => stat(join(path!, name)).catch(() => undefined)));
  return files.reduce((sum, file) => sum + (file?.size ?? 0), 0) / mib;
}

test.each([
  { where: 'in tables', writeBufferBytes: mib },
  { where: 'in the memory table, which lands in the lowest level', writeBufferBytes: 32 * mib },
])('a deleted range gives its space back once, with its values $where', async ({ writeBufferBytes }) => {
  const engine = await open(undefined, writeBufferBytes);
  const round = reclaim(engine);
  await write(engine, 'gone', 0, 400, value);
  await write(engine, 'kept', 0, 50, value);
  await engine.deleteRange({ start: Buffer.from('gone/'), end: Buffer.from('gone0') });
  // A key that comes back is among those that mark the range for LevelDB.
  await write(engine, 'gone', 0, 1, value);
  expect(await mibOf(engine)).toBeGreaterThan(8);
  await round();
  await round();
  expect(await mibOf(engine)).toBeLessThan(1.1);
  expect(await engine.scan({ start: Buffer.of() })).toHaveLength(51);
  const stats = engine.space!.stats;
  expect(stats).toMatchObject({ deletedBytes: 0, compactions: 1 });
  expect(stats.reclaimedBytes / mib).toBeGreaterThan(7);
  await round();
  expect(engine.space!.stats).toEqual(stats);
});

test('a queue is not compacted while it runs, and once when it stops', async () => {
  const engine = await open();
  const round = reclaim(engine);
  for (let turn = 0; turn < 8; turn += 1) {
    await write(engine, 'queue', turn * 60, turn * 60 + 60, value);
    await write(engine, 'queue', turn * 60, turn * 60 + 60);
    await round();
  }
  expect(engine.space!.stats.compactions).toBe(0);
  await round();
  expect(engine.space!.stats.compactions).toBe(1);
  expect(await mibOf(engine)).toBeLessThan(0.1);
});

test('deletes are remembered without a clean end, and a damaged note of them is ignored', async () => {
  const engine = await open();
  await write(engine, 'gone', 0, 300, value);
  await engine.deleteRange({ start: Buffer.of() });
  const note = await eventually(() => readFile(join(engine.path, 'DELETED-RANGES')));
  await engine.close();
  const [whole, damaged] = [engine.path, await makeTemporaryDirectory()];
  await cp(whole, damaged, { recursive: true });
  await writeFile(join(whole, 'DELETED-RANGES'), note);
  note[14]! ^= 0x40;
  await writeFile(join(damaged, 'DELETED-RANGES'), note);
  expect((await open(damaged)).space!.stats.deletedBytes).toBe(0);
  const restarted = await open(whole);
  await reclaim(restarted)();
  expect(await mibOf(restarted)).toBeLessThan(0.1);
});

test('no compaction begins that the disk has no room for', async () => {
  const engine = await open(undefined, 32 * mib);
  const disk = { isFull: true, availableBytes: mib };
  const round = reclaim(engine, disk);
  await write(engine, 'key', 0, 300, value);
  await write(engine, 'key', 0, 150);
  await round();
  expect(engine.space!.stats.compactions).toBe(0);
  await expect(engine.space!.compact([{ start: Buffer.of() }])).rejects.toMatchObject({ code: 'diskFull' });
  disk.availableBytes = 10 * mib;
  await round();
  expect(await mibOf(engine)).toBeLessThan(3.1);
});

test('a range that is asked for is compacted, also where values were only overwritten', async () => {
  const engine = await open(undefined, 32 * mib);
  reclaim(engine);
  for (let version = 0; version < 5; version += 1) await write(engine, 'key', 0, 50, value);
  await engine.space!.compact([{ start: Buffer.from('key/'), end: Buffer.from('key0') }]);
  expect(await mibOf(engine)).toBeLessThan(1.1);
  expect(await engine.scan({ start: Buffer.of() })).toHaveLength(50);
});

test('a write buffer that fills slowly becomes a table after a minute', async () => {
  const engine = await open(undefined, 64 * mib);
  let nowMs = 0;
  const plan = reclaim(engine, undefined, { ...system.clock, monotonicMs: () => nowMs });
  const tables = async () => (await readdir(engine.path)).filter((name) => name.endsWith('.ldb')).length;
  await write(engine, 'a', 0, 450, value);
  await plan();
  nowMs = 59_000;
  await plan();
  expect(await tables()).toBe(0);
  nowMs = 60_000;
  await plan();
  expect(await tables()).toBe(1);
  expect(value.equals(engine.getSync(keyOf('a', 7))!)).toBe(true);
});

test('a table that no level has any more is removed, although nothing is written', async () => {
  const engine = await open(undefined, 64 * mib);
  const plan = reclaim(engine);
  await write(engine, 'a', 0, 5, value);
  await writeFile(join(engine.path, '000001.ldb'), Buffer.alloc(9 * mib));
  await plan();
  expect(await mibOf(engine)).toBeGreaterThan(9);
  await plan();
  expect(await mibOf(engine)).toBeLessThan(1);
});

test('a large database that is written to flushes for no small gain, until that gain has waited long', async () => {
  const engine = await open(undefined, 64 * mib);
  let nowMs = 0;
  const round = reclaim(engine, undefined, { ...system.clock, monotonicMs: () => nowMs });
  await write(engine, 'a', 0, 4_000, value);
  await engine.space!.compact([{ start: Buffer.from('x'), end: Buffer.from('y') }]);
  const before = engine.space!.stats;
  // All three causes are there: a slow buffer, a left table, and deletes that have stopped.
  await write(engine, 'b', 0, 450, value);
  await writeFile(join(engine.path, '000001.ldb'), Buffer.alloc(9 * mib));
  await write(engine, 'a', 0, 300);
  for (const minute of [0, 1, 2, 3, 180]) {
    expect(engine.space!.stats.earlyFlushes).toBe(before.earlyFlushes);
    nowMs = minute * 60_000;
    await write(engine, 'b', 0, 1, value);
    await round();
  }
  expect(engine.space!.stats.earlyFlushes).toBeGreaterThan(before.earlyFlushes!);
  expect(engine.space!.stats.deletedBytes).toBe(0);
});

test('a bulk deletion gives its space back at once, although the database is large and is written to', async () => {
  const engine = await open(undefined, 64 * mib);
  const round = reclaim(engine, undefined, { ...system.clock, monotonicMs: () => 0 });
  await write(engine, 'gone', 0, 1_800, value);
  await write(engine, 'kept', 0, 3_000, value);
  await round();
  await engine.deleteRange({ start: Buffer.from('gone/'), end: Buffer.from('gone0') });
  expect(await mibOf(engine)).toBeGreaterThan(90);
  for (let look = 0; look < 2; look += 1) {
    await write(engine, 'light', look * 3, look * 3 + 3, value);
    await round();
  }
  expect(engine.space!.stats.deletedBytes).toBe(0);
  expect(await mibOf(engine)).toBeLessThan(60);
});

test("the bytes of written tables are those of LevelDB's own log, and are counted from the opening", async () => {
  const first = await open();
  reclaim(first);
  await write(first, 'a', 0, 100, value);
  await first.space!.compact([{ start: Buffer.of() }]);
  await first.close();
  const engine = await open(first.path);
  reclaim(engine);
  for (let version = 0; version < 3; version += 1) await write(engine, 'a', 0, 100, value);
  await engine.space!.compact([{ start: Buffer.of() }]);
  const log = await readFile(join(engine.path, 'LOG'), 'utf8');
  const sum = (line: RegExp) => [...log.matchAll(line)].reduce((total, [, bytes]) => total + Number(bytes), 0);
  expect(engine.space!.stats).toMatchObject({
    writtenBytes: 300 * (keyOf('a', 0).length + value.length),
    flushedBytes: sum(/Level-0 table #\d+: (\d+) bytes/g),
    rewrittenBytes: sum(/Generated table .* (\d+) bytes/g),
  });
  expect(engine.space!.stats.rewrittenBytes).toBeGreaterThan(mib);
});
