import { expect, test } from 'vitest';
import { playLogDamage } from '../src/log-damage.ts';
import { seedsToPlay } from './remembered-seeds.ts';

test('a damaged raft log holds what was written, or names the damaged segment', async () => {
  const seeds = seedsToPlay('log-damage', 400);
  let refusals = 0;
  for (const seed of seeds) {
    const { failure, isRefused } = await playLogDamage(seed);
    expect(failure, `seed ${seed}`).toBeUndefined();
    if (isRefused) refusals += 1;
  }
  expect(refusals).toBeGreaterThan(seeds.length / 2);
  expect(refusals).toBeLessThan(seeds.length);
});
