import { expect, test } from 'vitest';
import { JobPace } from '../src/job-pace.ts';

function paceAfter(jobs: number, ms: number): JobPace {
  const pace = new JobPace(8);
  for (let job = 0; job < jobs; job += 1) pace.noteJob(ms);
  return pace;
}

test('the stock grows with quick jobs up to a tenth of a second of work, and slow jobs get none', () => {
  expect([0, 1, 100].map((jobs) => paceAfter(jobs, 20).stock)).toEqual([0, 16, 40]);
  expect([paceAfter(100, 0).stock, paceAfter(100, 50).stock]).toEqual([256, 0]);
});

test('a round waits while the stock outlasts it', () => {
  const pace = paceAfter(100, 20);
  expect([pace.isStocked(5, 5), pace.isStocked(4, 5)]).toEqual([true, false]);
});
