import { expect, test } from 'vitest';
import { Journal } from '../src/checks/journal.mjs';
import { renewedTimes, secondsOf } from '../src/tiers/times.mjs';
import { Checkout } from './checkout.ts';

test('the times of a release check are remembered beside those of a thorough run, and plan only the soak tier', () => {
  const journal = new Journal(new Checkout().root);
  const add = (tier: string, check: string, seconds: number, failure?: string) =>
    journal.addResult(tier, { check, key: '', seconds, failure });
  add('thorough', 'upgrade', 100);
  add('soak', 'upgrade', 700);
  add('soak', 'lint', 41);
  add('soak', 'a.soak.test.ts', 30);
  add('soak', 'b.soak.test.ts', 1, 'it is wrong');
  const known = { lint: 40, removed: 9, 'soak:b.soak.test.ts': 300 };
  const times = renewedTimes(journal, ['upgrade', 'lint', 'a.soak.test.ts', 'b.soak.test.ts'], known);
  expect(times).toEqual({
    lint: 40,
    upgrade: 100,
    'soak:upgrade': 700,
    'soak:a.soak.test.ts': 30,
    'soak:b.soak.test.ts': 300,
  });
  expect([
    secondsOf('thorough', 'upgrade', times),
    secondsOf('soak', 'upgrade', times),
    secondsOf('soak', 'lint', times),
  ]).toEqual([100, 700, 40]);
});
