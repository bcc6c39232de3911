import { expect, test } from 'vitest';
import { CoverageReport } from '../src/coverage-report.ts';
import { DrawnCluster } from '../src/limits.ts';

const limitsOf = (seed: number, max = 4) => new DrawnCluster({ seed, syncMs: { min: 1, max } }).coverage.limits;
const seeds = Array.from({ length: 30 }, (_, seed) => seed);

test('seeds have a cache off, tiny and at its default, and each seed always the same', () => {
  const sizes = seeds.map((seed) => /valueCacheBytes (\d+)/.exec(limitsOf(seed))?.[1]);
  expect(sizes).toEqual(expect.arrayContaining(['0', '256', undefined]));
  expect(limitsOf(7)).toBe(limitsOf(7));
});

test('a slow disk gets no tiny pages', () => {
  expect(seeds.map((seed) => limitsOf(seed)).join()).toContain('pairsPerSlice');
  expect(seeds.map((seed) => limitsOf(seed, 100)).join()).not.toContain('pairsPerSlice');
});

test('a report tells how many seeds reached each shortcut, and names those that none reached', () => {
  const report = new CoverageReport();
  report.add({ counts: { splits: 2 }, shortcuts: { valueCache: 5, keyLists: 0 } });
  report.add({ shortcuts: { valueCache: 0, keyLists: 0 } });
  expect(report.lines).toEqual([
    'splits: 2, in 1 of 2 seeds',
    'shortcut valueCache: 5, in 1 of 2 seeds',
    'shortcut keyLists: 0, in 0 of 2 seeds',
    'shortcuts that no seed reached: keyLists',
  ]);
});
