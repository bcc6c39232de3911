import { expect, test } from 'vitest';
import { Journal } from '../src/checks/journal.mjs';
import { seedsPart, seedsToPass } from '../src/release-check/seeds-part.mjs';
import { Checkout } from './checkout.ts';

test('explored seeds count for the 200 of a profile, and a seed that has ever failed has to pass too', () => {
  const { root } = new Checkout();
  const exploration = new Journal(root);
  const add = (check: string, key: string, failure?: string) =>
    exploration.addResult('seeds', { check, key, failure, seconds: 1 });
  for (let seed = 5_000_000; seed < 5_000_250; seed += 1) add(`storm ${seed}`, 'present');
  for (let seed = 5_000_000; seed < 5_000_198; seed += 1) add(`life ${seed}`, 'present');
  add('life 1', 'present');
  add('life 6000000', 'former');
  add('storm 7000000', 'former', 'a stale read');

  const journal = new Journal(root);
  const checks = seedsToPass(['storm', 'life'], { journal, key: 'present', seed: 9_000_000 });
  const open = checks.filter((check) => journal.standingOf('seeds', check, 'present').result === undefined);
  expect(open).toEqual(['storm 7000000', 'life 9000000', 'life 9000001']);
  expect(checks).toHaveLength(251 + 200);
});

test('seeds go on around those that were played', () => {
  const jobs = seedsPart.jobs(['storm 7', 'storm 8', 'storm 10', 'life 11'], () => 7);
  expect(jobs.map(({ args }) => args.slice(-5, -2).join(' '))).toEqual([
    '--profile=storm --from=7 --seeds=2',
    '--profile=storm --from=10 --seeds=1',
    '--profile=life --from=11 --seeds=1',
  ]);
});
