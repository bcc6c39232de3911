import { expect, test } from 'vitest';
import { JobPrefetch } from '../src/job-prefetch.ts';

function paceAfter(jobs: number, ms: number): JobPrefetch {
  const prefetcher = new JobPrefetch(8);
  for (let job = 0; job < jobs; job += 1) prefetcher.noteJob(ms);
  return prefetcher;
}

test('the prefetch grows with quick jobs up to a tenth of a second of work, and slow jobs get none', () => {
  expect([0, 1, 100].map((jobs) => paceAfter(jobs, 20).prefetch)).toEqual([0, 16, 40]);
  expect([paceAfter(100, 0).prefetch, paceAfter(100, 50).prefetch]).toEqual([256, 0]);
});

test('a round waits while the prefetch outlasts it', () => {
  const prefetcher = paceAfter(100, 20);
  expect([prefetcher.outlastsRound(5, 5), prefetcher.outlastsRound(4, 5)]).toEqual([true, false]);
});
