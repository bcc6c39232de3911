import { expect, it } from 'vitest';
import { backoffMs, createSeededRandom } from '../src/index.ts';

const bounds = { backoffInitialMs: 10, backoffMaxMs: 50 };

it('backoffMs doubles up to the maximum', () => {
  expect([1, 2, 3, 4, 5_000].map((failures) => backoffMs(failures, bounds))).toEqual([10, 20, 40, 50, 50]);
});

it('backoffMs takes up to half away at random', () => {
  const random = createSeededRandom(1);
  const pauses = Array.from({ length: 200 }, () => backoffMs(3, bounds, random));
  expect([Math.round(Math.min(...pauses)), Math.round(Math.max(...pauses))]).toEqual([20, 40]);
});
