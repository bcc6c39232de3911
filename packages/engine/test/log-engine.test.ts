import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSeededRandom, createSystemRuntime, type Random, silentLogger } from '@flotilla/runtime';
import { afterEach, describe, expect, test } from 'vitest';
import type { Engine } from '../src/engine.ts';
import { LogEngine } from '../src/log/log-engine.ts';
import { MemoryLogDisk } from '../src/log/memory-log-disk.ts';
import { NodeLogDisk } from '../src/log/node-log-disk.ts';
import { describeEngine } from './engine-contract.ts';

const small = { segmentBytes: 4 * 1024, extentBytes: 2 * 1024 };
const { clock } = createSystemRuntime({ logger: silentLogger });
const directories: string[] = [];
afterEach(() => {
  for (const directory of directories.splice(0)) rmSync(directory, { recursive: true, force: true });
});

function newDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-log-'));
  directories.push(directory);
  return directory;
}

describeEngine({
  name: 'LogEngine in memory',
  open: async () => {
    const engine = new LogEngine(new MemoryLogDisk(), small);
    return { engine, dispose: () => engine.close() };
  },
});

describeEngine({
  name: 'LogEngine on files',
  open: async () => {
    const engine = new LogEngine(new NodeLogDisk(newDirectory(), clock), small);
    return { engine, dispose: () => engine.close() };
  },
});

async function put(engine: Engine, key: string, value: string): Promise<void> {
  const batch = engine.batch();
  batch.put(Buffer.from(key), Buffer.from(value));
  await engine.write(batch, { sync: true });
}

async function contentOf(engine: Engine): Promise<Record<string, string>> {
  const pairs = await engine.scan({ start: new Uint8Array(0) });
  return Object.fromEntries(
    pairs.map(({ key, value }) => [Buffer.from(key).toString(), Buffer.from(value).toString()]),
  );
}

/** One write of a random kind to a few keys, in a map and in the engine. */
async function change(engine: Engine, model: Map<string, string>, random: Random): Promise<void> {
  if (random.fraction() < 0.05) {
    const [start, end] = [random.integer(0, 20), random.integer(0, 20)].sort((a, b) => a - b) as [number, number];
    for (let number = start; number < end; number += 1) model.delete(keyOf(number));
    await engine.deleteRange({ start: Buffer.from(keyOf(start)), end: Buffer.from(keyOf(end)) });
    return;
  }
  const batch = engine.batch();
  const changes: [string, string | undefined][] = Array.from({ length: random.integer(1, 4) }, () => {
    const value = random.fraction() < 0.3 ? undefined : 'v'.repeat(random.integer(0, 1_500)) + random.integer(0, 100);
    return [keyOf(random.integer(0, 20)), value];
  });
  for (const [key, value] of changes) {
    if (value === undefined) batch.delete(Buffer.from(key));
    else batch.put(Buffer.from(key), Buffer.from(value));
  }
  for (const [key, value] of changes) {
    if (value === undefined) model.delete(key);
    else model.set(key, value);
  }
  await engine.write(batch, { sync: true });
}

const keyOf = (number: number): string => `k${String(number).padStart(2, '0')}`;

describe('a log after a power cut', () => {
  test('has every write that was answered, and the one under way as a whole or not at all', async () => {
    for (let seed = 1; seed <= 60; seed += 1) {
      const random = createSeededRandom(seed);
      const disk = new MemoryLogDisk();
      let model = new Map<string, string>();
      for (let life = 0; life < 6; life += 1) {
        const engine = new LogEngine(disk, small);
        expect(await contentOf(engine)).toEqual(Object.fromEntries(model));
        for (let writes = random.integer(0, 30); writes > 0; writes -= 1) await change(engine, model, random);
        // The next write is cut off at one of the steps of the disk.
        const after = new Map(model);
        let steps = random.integer(1, 12);
        let isCut = false;
        disk.watch = () => {
          steps -= 1;
          if (steps > 0 || isCut) return;
          isCut = true;
          const share = random.fraction();
          disk.crash(Math.round(disk.unsyncedCount * share), share);
        };
        await change(engine, after, random).catch(() => {});
        disk.watch = undefined;
        if (!isCut) disk.crash();
        const found = new LogEngine(disk, small);
        const content = JSON.stringify(await contentOf(found));
        const [before, whole] = [model, after].map((one) => JSON.stringify(Object.fromEntries([...one].sort())));
        expect(content === before || content === whole).toBe(true);
        model = new Map(Object.entries(JSON.parse(content) as Record<string, string>));
        await found.close();
      }
    }
  });

  test('goes on behind a record that was torn', async () => {
    const disk = new MemoryLogDisk();
    const engine = new LogEngine(disk, small);
    await put(engine, 'a', '1');
    disk.faults = { sync: () => new Promise(() => {}) };
    void put(engine, 'b', 'x'.repeat(1_200));
    await new Promise((resolve) => setImmediate(resolve));
    expect(disk.unsyncedCount).toBe(1);
    disk.crash(0, 0.5);
    disk.faults = {};
    const again = new LogEngine(disk, small);
    expect(await contentOf(again)).toEqual({ a: '1' });
    await put(again, 'c', '3');
    disk.crash();
    expect(await contentOf(new LogEngine(disk, small))).toEqual({ a: '1', c: '3' });
  });
});

describe('the files of a log', () => {
  test('are used again, and hold no more than twice what counts', async () => {
    const path = newDirectory();
    const engine = new LogEngine(new NodeLogDisk(path, clock), small);
    await put(engine, 'old', 'kept');
    for (let number = 0; number < 500; number += 1) await put(engine, `k${number % 3}`, String(number).repeat(100));
    await engine.close();
    const names = readdirSync(path).filter((name) => name !== 'witness');
    expect(names.length).toBeLessThanOrEqual(7);
    expect(names.some((name) => name.startsWith('0000000000000001'))).toBe(false);
    const again = new LogEngine(new NodeLogDisk(path, clock), small);
    expect(Object.keys(await contentOf(again))).toEqual(['k0', 'k1', 'k2', 'old']);
    expect(Buffer.from(again.getSync(Buffer.from('old'))!).toString()).toBe('kept');
    await again.close();
  });

  async function writtenTo(path: string): Promise<string> {
    const engine = new LogEngine(new NodeLogDisk(path, clock), small);
    for (let number = 0; number < 3; number += 1) await put(engine, `k${number}`, `value ${number}`);
    await engine.close();
    return join(path, readdirSync(path)[0]!);
  }

  test.each([
    ['in the middle', 'value 0'],
    ['in the last record, which was written as a whole', 'value 2'],
  ])('are refused when a byte has changed %s', async (_where, text) => {
    const path = newDirectory();
    const file = await writtenTo(path);
    const bytes = readFileSync(file);
    bytes[bytes.indexOf(text)]! ^= 1;
    writeFileSync(file, bytes);
    expect(() => new LogEngine(new NodeLogDisk(path, clock), small)).toThrow(
      expect.objectContaining({ code: 'engineCorrupted', message: expect.stringMatching(/0000000000000001\.log/) }),
    );
  });

  test('are refused when one of them is missing', async () => {
    const path = newDirectory();
    const engine = new LogEngine(new NodeLogDisk(path, clock), small);
    for (let number = 0; number < 30; number += 1) await put(engine, `k${number}`, 'x'.repeat(500));
    await engine.close();
    rmSync(join(path, '0000000000000002.log'));
    expect(() => new LogEngine(new NodeLogDisk(path, clock), small)).toThrow(
      '0000000000000002.log is damaged: the file is missing',
    );
  });

  test('are written by another thread for a busy caller', async () => {
    const files = new NodeLogDisk(newDirectory(), clock).openFiles();
    const file = files.create('segment');
    const writing = file.write(Buffer.from('busy'), 0, true);
    expect(writing).toBeInstanceOf(Promise);
    await writing;
    expect(file.write(Buffer.from('idle'), 4, false)).toBeUndefined();
    expect(Buffer.from(file.readSync(0, 8)).toString()).toBe('busyidle');
    files.close();
  });

  test('belong to one owner', async () => {
    const path = newDirectory();
    const engine = new LogEngine(new NodeLogDisk(path, clock), small);
    expect(() => new LogEngine(new NodeLogDisk(path, clock))).toThrow(
      expect.objectContaining({ code: 'engineLocked' }),
    );
    await engine.close();
    await new LogEngine(new NodeLogDisk(path, clock)).close();
  });
});

test('after a write that failed nothing more is written', async () => {
  const disk = new MemoryLogDisk();
  const engine = new LogEngine(disk, small);
  await put(engine, 'a', '1');
  disk.faults = { sync: () => 'engineIo' };
  await expect(put(engine, 'b', '2')).rejects.toMatchObject({ code: 'engineIo' });
  disk.faults = {};
  await expect(put(engine, 'c', '3')).rejects.toMatchObject({ code: 'engineFailed' });
  await engine.close();
});
