import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { emptiedAtClose } from '../src/emptied-iterator.ts';
import { openLevel } from '../src/open-level.ts';

test.each([
  { size: 5, reverse: false, pages: [5] },
  { size: 50, reverse: false, pages: [50, 1] },
  { size: 50, reverse: true, pages: [50, 1] },
  { size: 200, reverse: false, pages: [100, 1] },
])('an iterator ends with a small page: $size pairs, reverse $reverse', async ({ pages, reverse, size }) => {
  const path = await mkdtemp(join(tmpdir(), 'flotilla-iterator-'));
  const level = await openLevel(path, {});
  onTestFinished(async () => {
    await level.close();
    await rm(path, { recursive: true });
  });
  const value = new Uint8Array(1_000);
  await level.batch(Array.from({ length: 100 }, (_, at) => ({ type: 'put', key: Uint8Array.of(at), value })));
  const native = level.iterator({ reverse, highWaterMarkBytes: 1_000_000 });
  const reads = vi.spyOn(native, 'nextv');
  const iterator = emptiedAtClose(native);
  await iterator.nextv(size);
  await iterator.close();
  expect(reads.mock.settledResults.map((result) => result.value.length)).toEqual(pages);
  await expect(native.next()).rejects.toMatchObject({ code: 'LEVEL_ITERATOR_NOT_OPEN' });
});
