import { expect, test } from 'vitest';
import { JobPace } from '../src/job-pace.ts';

function paceAfter(jobs: number, ms: number): JobPace {
  const pace = new JobPace(8);
  for (let job = 0; job < jobs; job += 1) pace.noteJob(ms);
  return pace;
}

test('the prefetch grows with quick jobs up to a tenth of a second of work, and slow jobs get none', () => {
  expect([0, 1, 100].map((jobs) => paceAfter(jobs, 20).prefetch)).toEqual([0, 16, 40]);
  expect([paceAfter(100, 0).prefetch, paceAfter(100, 50).prefetch]).toEqual([256, 0]);
});

test('a round waits while the prefetch outlasts it', () => {
  const pace = paceAfter(100, 20);
  expect([pace.outlastsRound(5, 5), pace.outlastsRound(4, 5)]).toEqual([true, false]);
});
