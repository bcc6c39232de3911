import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { defaultEngineLimits } from '../src/engine-limits.ts';
import { CheckedLevel, valuesOnlyGuard } from '../src/integrity/checked-level.ts';
import { LevelEngine } from '../src/level-engine.ts';
import { levelFilesIn } from '../src/level-files.ts';
import { openLevel } from '../src/open-level.ts';

async function open(limits = defaultEngineLimits) {
  const path = await mkdtemp(join(tmpdir(), 'flotilla-engine-'));
  const level = await openLevel(path, {});
  const engine = new LevelEngine(
    new CheckedLevel(level, valuesOnlyGuard(path), false),
    levelFilesIn(path),
    undefined,
    undefined,
    limits,
  );
  onTestFinished(() => engine.close().then(() => rm(path, { recursive: true })));
  const write = (operations: readonly (readonly [key: string, value: string | undefined])[]) => {
    const batch = engine.batch();
    for (const [key, value] of operations) {
      if (value === undefined) batch.delete(Buffer.from(key));
      else batch.put(Buffer.from(key), Buffer.from(value));
    }
    return engine.write(batch, { sync: false });
  };
  const scan = async (start: string, end: string, reverse: boolean, limit?: number) => {
    const pairs = await engine.scan({ start: Buffer.from(start), end: Buffer.from(end), reverse, limit });
    return pairs.map(({ key, value }) => `${Buffer.from(key)}=${Buffer.from(value)}`);
  };
  return { level, scan, write };
}

test.each([false, true])('no iterator passes a key with many overwritten values; reverse %s', async (reverse) => {
  const { level, scan, write } = await open();
  await write([...'abcde'].map((key) => [key, 'once']));
  for (let round = 0; round < 40; round += 1) await write(Array.from({ length: 50 }, () => ['c', `${round}`]));
  const iterators = vi.spyOn(level, 'iterator');
  const pairs = ['a=once', 'b=once', 'c=39', 'd=once', 'e=once'];
  expect(await scan('a', 'z', reverse)).toEqual(reverse ? pairs.toReversed() : pairs);
  const ranges = iterators.mock.calls.map(([{ gte, lt, reverse }]) => [`${gte}`, `${lt}`, reverse]);
  const [below, above] = [
    ['a', 'c', reverse],
    ['c\0', 'z', false],
  ];
  expect(ranges).toEqual(reverse ? [above, below] : [below, above]);
});

test('scans give the same pairs whichever keys count as overwritten', async () => {
  const { scan, write } = await open({ ...defaultEngineLimits, overwritesPerSeek: 3, pairsPerSlice: 2 });
  const model = new Map<string, string | undefined>();
  const key = fc.stringMatching(/^[a-h][0-3]$/);
  const operations = fc.array(fc.tuple(key, fc.constantFrom('x', 'y', undefined)), { maxLength: 3 });
  const reads = fc.tuple(key, key, fc.boolean(), fc.integer({ min: 1, max: 40 }));
  await fc.assert(
    fc.property(operations, reads, async (written, [start, end, reverse, limit]) => {
      await write(written);
      for (const [name, value] of written) model.set(name, value);
      const present = [...model].filter(([name, value]) => value !== undefined && start <= name && name < end);
      const pairs = present.map(([name, value]) => `${name}=${value}`).sort();
      expect(await scan(start, end, reverse, limit)).toEqual((reverse ? pairs.reverse() : pairs).slice(0, limit));
    }),
    { numRuns: 300 },
  );
});

test('a scan that ends just behind a slice reads no whole further slice', async () => {
  const { level, scan, write } = await open({ ...defaultEngineLimits, pairsPerSlice: 100 });
  await write(Array.from({ length: 300 }, (_, at) => [`k${at}`, 'value']));
  const prototype = Object.getPrototypeOf(level.iterator());
  const reads = vi.spyOn(prototype, '_nextv');
  onTestFinished(() => reads.mockRestore());
  expect(await scan('a', 'z', false, 101)).toHaveLength(101);
  expect(reads.mock.calls.reduce((sum, [pairs]) => sum + (pairs as number), 0)).toBeLessThan(105);
});
