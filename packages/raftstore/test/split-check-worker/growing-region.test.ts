import { randomBytes } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { dataKey, openClassicLevelEngine } from '@flotilla/engine';
import { assert } from '@flotilla/runtime';
import { expect, onTestFinished, test, vi } from 'vitest';
import { SplitCheckHandler } from '../../src/split-check-worker/handler.ts';
import type { SplitCheckResult } from '../../src/split-check-worker/message.ts';

const noKey = new Uint8Array(0);
const region = { regionId: 1, epoch: { confVer: 1, version: 1 }, startKey: noKey, endKey: noKey };
const sizes = { mode: 'size', maxBytes: 500_000, splitBytes: 300_000, maxSplitKeys: 10 } as const;

/** A region of 2 MB in LevelDB's tables. */
async function openRegion(valueOfLength: (bytes: number) => Buffer) {
  const path = await mkdtemp(join(tmpdir(), 'flotilla-growing-'));
  const first = await openClassicLevelEngine({ path });
  const batch = first.batch();
  for (let at = 1_000; at < 3_000; at += 1)
    batch.put(dataKey('default', Buffer.from(`key/${at}`)), valueOfLength(1_000));
  await first.write(batch, { sync: true });
  await first.close();
  const engine = await openClassicLevelEngine({ path });
  onTestFinished(async () => {
    await engine.close();
    await rm(path, { recursive: true });
  });
  const reads = vi.spyOn(engine, 'iterate');
  return async (maxBytes: number, largeAtBytes?: number) => {
    reads.mockClear();
    const results: SplitCheckResult[] = [];
    const task = { ...region, ...sizes, growth: { maxBytes, largeAtBytes } };
    await new SplitCheckHandler(engine).handle(task, (result) => results.push(result));
    assert(results[0]?.type === 'checked', 'the region was measured');
    return { ...results[0], readsFrom: reads.mock.calls.map(([{ start }]) => Buffer.from(start).toString()) };
  };
}

test('the tables tell the size and the middle of a grown region', async () => {
  const measure = await openRegion(randomBytes);
  const whole = await measure(3_000_000);
  expect(whole).toMatchObject({ readsFrom: [], splitKeys: [] });
  expect(whole.bytes / 2_000_000).toBeCloseTo(1, 1);
  expect(whole.keys / 2_000).toBeCloseTo(1, 1);
  const { readsFrom, splitKeys } = await measure(1_500_000);
  const middle = /key\/(18|19|2)/;
  expect(splitKeys.map((key) => Buffer.from(key).toString())).toEqual([expect.stringMatching(/^key\/(18|19|20)\d\d$/)]);
  for (const start of readsFrom) expect(start).toMatch(middle);
});

test('a region that compresses well is found large, and is read again only when its tables have shrunk', async () => {
  const measure = await openRegion((bytes) => Buffer.alloc(bytes));
  const { bytes, keys, largeAtBytes = 0 } = await measure(3_000_000);
  // The sample spans only a dozen blocks.
  expect(Math.abs(keys / 2_000 - 1)).toBeLessThan(0.15);
  expect(largeAtBytes).toBeLessThan(sizes.maxBytes);
  expect(bytes).toBeGreaterThanOrEqual(sizes.maxBytes);
  expect(await measure(3_000_000, largeAtBytes)).toMatchObject({ bytes, isRough: true, readsFrom: [] });
  expect((await measure(3_000_000, 3 * largeAtBytes)).readsFrom).not.toEqual([]);
});
