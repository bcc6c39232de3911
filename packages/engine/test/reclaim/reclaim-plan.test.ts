import { expect, test } from 'vitest';
import { DeletePiles } from '../../src/reclaim/delete-piles.ts';
import { gainOf, type PlacedPile, planReclaim } from '../../src/reclaim/reclaim-plan.ts';
import { findSliceEnd } from '../../src/reclaim/slice-end.ts';

const mib = 1024 * 1024;
const gib = 1024 * mib;
const keyAt = (offset: number) => Buffer.from(`key/${String(offset).padStart(12, '0')}`);
const offsetOf = (key: Uint8Array) => Number(Buffer.from(key).toString().slice(4));

/** Samples at equal distances on the disk, each of which stands for `bytes` deleted bytes. */
function samples(from: number, to: number, count: number, bytes: number, freshBytes = 0): PlacedPile[] {
  return Array.from({ length: count }, (_, position) => {
    const at = Math.round(from + ((to - from) * position) / (count - 1));
    return { first: keyAt(at), last: keyAt(at), from: at, to: at, bytes, freshBytes };
  });
}

function plan(piles: PlacedPile[], isPressed = false): number[][] {
  return planReclaim(piles, { databaseBytes: 100 * gib, isPressed }).map(({ from, to }) => [from / mib, to / mib]);
}

test('two deleted ranges are compacted without what lies between them, the emptier one first', () => {
  const piles = [...samples(0, 100 * mib, 50, mib), ...samples(50 * gib, 51 * gib, 100, 10 * mib)];
  expect(plan(piles)).toEqual([
    [50 * 1024, 51 * 1024],
    [0, 100],
  ]);
});

test('deletes that are scattered over a huge database are left to LevelDB', () => {
  const scattered = samples(0, 100 * gib, 250, 200 * 1024);
  expect(plan(scattered)).toEqual([]);
  const withRange = [...scattered, ...samples(gib + mib, gib + 41 * mib, 20, 2 * mib)];
  expect(plan(withRange.sort((left, right) => left.from - right.from))).toEqual([[1025, 1065]]);
});

test('a thinly deleted range is compacted only when the disk is full', () => {
  const piles = samples(0, 600 * mib, 200, 150 * 1024);
  expect(plan(piles)).toEqual([]);
  expect(plan(piles, true)).toEqual([[0, 600]]);
});

test('a range in which deletes go on waits until it is quiet, or has piled up on the disk', () => {
  expect(plan(samples(0, 30 * mib, 100, 10 * mib, mib))).toEqual([]);
  expect(plan(samples(0, 30 * mib, 100, 10 * mib, 0))).toEqual([[0, 30]]);
  expect(plan(samples(0, 900 * mib, 100, 10 * mib, mib))).toEqual([[0, 900]]);
});

test('deletes that LevelDB has dropped by itself are no gain', () => {
  const ranges = planReclaim(samples(0, 30 * mib, 100, 10 * mib), { databaseBytes: gib, isPressed: false });
  expect(gainOf(ranges, 2 * mib)).toBe(36 * mib);
});

test('piles stay few, keep their bytes, and are not joined across unrelated keys', () => {
  const piles = new DeletePiles();
  for (let number = 0; number < 5_000; number += 1) {
    const key = Buffer.from(`${number % 2 === 0 ? 'jobs' : 'users'}/${(number * 7_919) % 5_000}`);
    piles.add({ first: key, last: key, bytes: 10, freshBytes: 10 });
  }
  const list = piles.list();
  expect(list.length).toBeLessThanOrEqual(256);
  expect(list.reduce((sum, { bytes }) => sum + bytes, 0)).toBe(50_000);
  expect(list.filter(({ first, last }) => first[0] !== last[0])).toEqual([]);
});

test('slices are bounded, also behind a long common prefix and between open ends', async () => {
  const offsets = Array.from({ length: 1_000 }, (_, position) => position * mib);
  const keys = offsets.map(keyAt);
  const between = (start: Uint8Array, end: Uint8Array) =>
    keys.filter((key) => Buffer.compare(start, key) <= 0 && Buffer.compare(key, end) < 0);
  const last = Buffer.alloc(64, 0xff);
  const passed: number[] = [];
  for (let start: Uint8Array = Buffer.of(); start !== last;) {
    const end = await findSliceEnd(start, last, 64 * mib, async (low, high) => between(low, high).length * mib);
    const slice = between(start, end);
    expect(slice.length).toBeLessThanOrEqual(64);
    if (end !== last) expect(slice.length).toBeGreaterThanOrEqual(32);
    passed.push(...slice.map(offsetOf));
    start = end;
  }
  expect(passed).toEqual(offsets);
});
