import { expect, it } from 'vitest';
import { playLevelDamage } from '../src/level-damage.ts';
import { seedsToPlay } from './remembered-seeds.ts';

it.each(seedsToPlay('level-damage', 6))('a damaged LevelDB database serves no wrong data, seed %i', async (seed) => {
  expect((await playLevelDamage(seed)).failure).toBeUndefined();
});
