import { expect, it } from 'vitest';
import { playLevelDamage } from '../src/level-damage.ts';

it.each([1, 2, 3, 4, 5, 6])('a damaged LevelDB database serves no wrong data, seed %i', async (seed) => {
  expect((await playLevelDamage(seed)).failure).toBeUndefined();
});
