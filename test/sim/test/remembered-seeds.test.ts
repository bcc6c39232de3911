import { expect, it } from 'vitest';
import { profiles } from '../src/plan.ts';
import { plantedBugs, seedsToPlay } from './remembered-seeds.ts';

/** `seeds.test.ts` plays the simulation's profiles. The two that play no cluster have files of their own. */
const playedProfiles = [...Object.keys(profiles), 'log-damage', 'level-damage'];

it('every planted bug has a remembered seed', () => {
  const ids = plantedBugs.filter(({ seed }) => !Number.isSafeInteger(seed)).map(({ id }) => id);
  expect(ids, `npm run mutants -- --remember --only ${ids.join(',')}`).toEqual([]);
});

it('every remembered seed is among those that the thorough run plays, and none is there twice', () => {
  const pairs = playedProfiles.flatMap((profile) => seedsToPlay(profile, 2).map((seed) => `${profile} ${seed}`));
  const remembered = plantedBugs.filter(({ seed }) => seed !== undefined);
  expect(remembered.filter(({ profile, seed }) => !pairs.includes(`${profile} ${seed}`))).toEqual([]);
  expect(new Set(pairs).size).toBe(pairs.length);
});
