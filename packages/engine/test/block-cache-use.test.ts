import { expect, test } from 'vitest';
import { BlockCacheUse } from '../src/block-cache-use.ts';

test('reads fill the block cache only while they keep coming by the thousands', () => {
  let nowMs = 0;
  const use = new BlockCacheUse({ monotonicMs: () => nowMs });
  const fillsAfter = (seconds: number, readsPerSecond: number): boolean => {
    for (let second = 0; second < seconds; second += 1) {
      nowMs += 1_000;
      use.optionsFor(readsPerSecond);
    }
    return use.optionsFor(1)?.fillCache !== false;
  };
  expect(fillsAfter(3_600, 200)).toBe(false);
  expect(fillsAfter(2, 50_000)).toBe(false);
  expect(fillsAfter(4, 50_000)).toBe(true);
  expect(fillsAfter(600, 5_000)).toBe(true);
  expect(fillsAfter(130, 200)).toBe(false);
});
