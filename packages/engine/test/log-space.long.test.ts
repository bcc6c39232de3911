import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSeededRandom, createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { LogEngine } from '../src/log/log-engine.ts';
import { MemoryLogDisk } from '../src/log/memory-log-disk.ts';
import { NodeLogDisk } from '../src/log/node-log-disk.ts';
import { performSegmentTask, type SegmentTask } from '../src/log/segment-work.ts';

const sizes = { segmentBytes: 64 * 1024, extentBytes: 2 * 1024 };
const { clock } = createSystemRuntime({ logger: silentLogger });
let path: string;
beforeEach(() => {
  path = mkdtempSync(join(tmpdir(), 'flotilla-log-space-'));
});
afterEach(() => rmSync(path, { recursive: true, force: true }));

const open = () => new LogEngine(new NodeLogDisk(path, clock), sizes);
const fileBytes = () => readdirSync(path).reduce((total, name) => total + statSync(join(path, name)).size, 0);

async function put(log: LogEngine, key: string, bytes = 1): Promise<void> {
  const batch = log.batch();
  batch.put(Buffer.from(key), Buffer.alloc(bytes, key));
  await log.write(batch, { sync: true });
}

async function keysOf(log: LogEngine): Promise<string[]> {
  return (await log.scan({ start: new Uint8Array(0) })).map(({ key }) => Buffer.from(key).toString());
}

/** Writes values of 8 KiB, and deletes all but the key `kept`, which lies in the first segment. */
async function fillAndDelete(log: LogEngine, values: number): Promise<void> {
  await put(log, 'kept', 300);
  for (let number = 0; number < values; number += 1) await put(log, `gone ${number}`, 8_192);
  await log.deleteRange({ start: Buffer.from('gone'), end: Buffer.from('h') });
}

describe('shrinking', () => {
  test('waits for a quiet log, and then leaves little more than the live data', async () => {
    const log = open();
    await fillAndDelete(log, 30);
    await log.shrink();
    expect(fileBytes()).toBeGreaterThan(2 * sizes.segmentBytes);
    await Promise.all([log.shrink(), put(log, 'meanwhile')]);
    expect(fileBytes()).toBeLessThan(4 * sizes.extentBytes);
    const names = readdirSync(path);
    await log.shrink();
    expect(readdirSync(path)).toEqual(names);
    await log.close();
    const again = open();
    expect(await keysOf(again)).toEqual(['kept', 'meanwhile']);
    await again.close();
  });

  test('goes on under a light, steady load', async () => {
    const log = open();
    for (let round = 0; round < 12; round += 1) {
      await put(log, 'only', 3 * sizes.extentBytes);
      await log.deleteRange({ start: Buffer.from('only'), end: Buffer.from('p') });
      await log.shrink();
    }
    expect(fileBytes()).toBeLessThan(sizes.segmentBytes / 4);
    await log.close();
  });

  test('loses nothing at a power cut, at whichever step', async () => {
    for (let seed = 1; seed <= 120; seed += 1) {
      const random = createSeededRandom(seed);
      const disk = new MemoryLogDisk();
      let log = new LogEngine(disk, sizes);
      await fillAndDelete(log, random.integer(4, 24));
      await log.close();
      log = new LogEngine(disk, sizes);
      let steps = random.integer(1, 60);
      disk.watch = () => {
        steps -= 1;
        const share = random.fraction();
        if (steps === 0) disk.crash(Math.round(disk.unsyncedCount * share), share);
      };
      await log.shrink().catch(() => {});
      disk.watch = undefined;
      disk.crash();
      expect(await keysOf(new LogEngine(disk, sizes)), `seed ${seed}`).toEqual(['kept']);
    }
  });

  test('leaves the log usable when the disk has no room for a new segment', async () => {
    const disk = new MemoryLogDisk();
    const log = new LogEngine(disk, sizes);
    await fillAndDelete(log, 2);
    await put(log, 'last');
    await log.shrink();
    let writes = 0;
    // The first write is a record, over zeros that are there already.
    disk.faults = { write: () => (++writes > 1 ? 'diskFull' : undefined) };
    await expect(log.shrink()).rejects.toMatchObject({ code: 'diskFull' });
    disk.faults = {};
    await put(log, 'later');
    expect(await keysOf(log)).toEqual(['kept', 'last', 'later']);
  });
});

describe('a segment worker', () => {
  test('prepares whole segments, and removes the files that are not needed', async () => {
    const log = open();
    const tasks: SegmentTask[] = [];
    log.useSegmentWorker(async (task) => {
      tasks.push(task);
      return performSegmentTask(path, task);
    });
    for (let number = 0; number < 10; number += 1) await put(log, `gone ${number}`, 8_192);
    expect(statSync(join(path, '0000000000000002.log')).size).toBe(sizes.segmentBytes + sizes.extentBytes);
    await fillAndDelete(log, 30);
    await log.shrink();
    await log.shrink();
    expect(new Set(tasks.map(({ type }) => type))).toEqual(new Set(['prepare', 'remove']));
    expect(new Set(tasks.map(({ name }) => name)).size).toBe(tasks.length);
    expect(fileBytes()).toBeLessThan(4 * sizes.extentBytes);
    await log.close();
  });

  test('is not asked to remove small files, and neither is the thread of the log', async () => {
    const files = new NodeLogDisk(path, clock).openFiles();
    const removeAtOnce = vi.spyOn(files, 'remove');
    const worker = vi.fn(async (task: SegmentTask) => performSegmentTask(path, task));
    const log = new LogEngine({ path, openFiles: () => files }, sizes);
    log.useSegmentWorker(worker);
    await fillAndDelete(log, 2);
    await log.shrink();
    await log.shrink();
    expect(readdirSync(path).filter((name) => name.startsWith('0'))).toEqual(['0000000000000002.log']);
    expect(worker).not.toHaveBeenCalled();
    expect(removeAtOnce).not.toHaveBeenCalled();
    await log.close();
  });

  test('that hangs holds up no write, and harms none when it goes on late', async () => {
    const log = open();
    const late: (() => void)[] = [];
    log.useSegmentWorker(
      (task) =>
        new Promise((_, reject) => {
          late.push(() => {
            writeFileSync(join(path, task.name), Buffer.alloc(sizes.segmentBytes));
            reject(new Error('given up'));
          });
        }),
    );
    for (let number = 0; number < 20; number += 1) await put(log, `key ${number}`, 8_192);
    expect(late).toHaveLength(1);
    late[0]!();
    await log.close();
    expect(readdirSync(path).filter((name) => name.endsWith('.spare'))).toEqual([]);
    const again = open();
    expect(await keysOf(again)).toHaveLength(20);
    await again.close();
  });
});

test('deletions of long ranges leave the other keys, and earlier snapshots, as they were', async () => {
  const log = new LogEngine(new MemoryLogDisk());
  const all = Array.from({ length: 5_000 }, (_, at) => String(10_000 + at));
  const batch = log.batch();
  for (const name of all) batch.put(Buffer.from(name), Buffer.from(name));
  await log.write(batch, { sync: true });
  const snapshot = log.snapshot();
  await log.deleteRange({ start: Buffer.from('10007'), end: Buffer.from('12500') });
  await log.deleteRange({ start: Buffer.from('13001') });
  expect(await keysOf(log)).toEqual([...all.slice(0, 7), ...all.slice(2_500, 3_001)]);
  expect((await snapshot.scan({ start: Buffer.of() })).map(({ key }) => String(Buffer.from(key)))).toEqual(all);
});
