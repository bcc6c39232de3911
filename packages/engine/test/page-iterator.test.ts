import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { openLevel } from '../src/open-level.ts';
import { PageIterator } from '../src/page-iterator.ts';

/** An iterator over 100 pairs of 1,001 bytes. */
async function setUp(options: { highWaterMarkBytes: number; reverse?: boolean; values?: boolean }) {
  const path = await mkdtemp(join(tmpdir(), 'flotilla-iterator-'));
  const level = await openLevel(path, {});
  onTestFinished(async () => {
    await level.close();
    await rm(path, { recursive: true });
  });
  const value = new Uint8Array(1_000);
  await level.batch(Array.from({ length: 100 }, (_, at) => ({ type: 'put', key: Uint8Array.of(at), value })));
  const native = level.iterator(options);
  const iterator = new PageIterator(native, options.highWaterMarkBytes, {
    checked: (pairs) => pairs,
    failed: (error) => expect.unreachable(String(error)),
  });
  return { iterator, native };
}

test.each([
  { size: 5, reverse: false, pages: [5] },
  { size: 50, reverse: false, pages: [50, 1] },
  { size: 50, reverse: true, pages: [50, 1] },
  { size: 200, reverse: false, pages: [100, 1] },
])('an iterator ends with a small page: $size pairs, reverse $reverse', async ({ pages, reverse, size }) => {
  const { iterator, native } = await setUp({ reverse, highWaterMarkBytes: 1_000_000 });
  const reads = vi.spyOn(native, 'nextv');
  await iterator.nextv(size);
  await iterator.close();
  expect(reads.mock.settledResults.map((result) => result.value.length)).toEqual(pages);
  await expect(native.next()).rejects.toMatchObject({ code: 'LEVEL_ITERATOR_NOT_OPEN' });
});

test.each([
  { size: 101, highWaterMarkBytes: 100_100, values: true, pages: [100] },
  { size: 100, highWaterMarkBytes: 100_100, values: true, pages: [100, 0] },
  { size: 101, highWaterMarkBytes: 60_059, values: true, pages: [60, 40] },
  { size: 101, highWaterMarkBytes: 60_060, values: true, pages: [61, 39] },
  { size: 101, highWaterMarkBytes: 60, values: false, pages: [61, 39] },
])(
  'a page that a limit has cut is not the last: $size pairs, $highWaterMarkBytes bytes',
  async ({ pages, size, ...options }) => {
    const { iterator } = await setUp(options);
    const found = [];
    while (!iterator.isAtEnd) found.push((await iterator.nextv(size)).length);
    expect(found).toEqual(pages);
  },
);
