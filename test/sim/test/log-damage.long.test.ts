import { expect, test } from 'vitest';
import { playLogDamage } from '../src/log-damage.ts';

test('a damaged raft log holds what was written, or names the damaged segment', async () => {
  const seeds = 400;
  let refusals = 0;
  for (let seed = 1; seed <= seeds; seed += 1) {
    const { failure, isRefused } = await playLogDamage(seed);
    expect(failure, `seed ${seed}`).toBeUndefined();
    if (isRefused) refusals += 1;
  }
  expect(refusals).toBeGreaterThan(seeds / 2);
  expect(refusals).toBeLessThan(seeds);
});
