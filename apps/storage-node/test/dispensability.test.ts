import { flotillapb, metapb } from '@flotilla/protocol';
import { expect, test } from 'vitest';
import { judgeDispensability } from '../src/healing/dispensability.ts';

const { Voter, Learner, IncomingVoter, DemotingVoter } = metapb.PeerRole;
const roles: Record<string, metapb.PeerRole> = { v: Voter, l: Learner, i: IncomingVoter, d: DemotingVoter };

/** Each letter is the role of the peer on the next store, from store 1 on. */
function regionOf(letters: string, confVer = 1): metapb.Region {
  const peers = [...letters].map((letter, at) => ({ id: 11 + at, storeId: 1 + at, role: roles[letter]! }));
  return metapb.Region.create({ id: 10, regionEpoch: { confVer, version: 1 }, peers });
}

function answersOf(region: metapb.Region, storeIds: readonly number[], damagedRegionIds: number[] = []) {
  const answerOf = (storeId: number) => {
    const regions = [flotillapb.RegionStatus.create({ region, peer: region.peers[storeId - 1] })];
    return flotillapb.StoreStatusResponse.create({
      regions,
      damage: flotillapb.DamageReport.create({ damagedRegionIds }),
    });
  };
  return new Map(storeIds.map((storeId) => [storeId, answerOf(storeId)]));
}

test.each([
  ['vvv', [2, 3], 'yes'],
  ['vvv', [2], 'notYet'],
  ['vvvv', [2, 3], 'notYet'],
  ['vvvvv', [2, 3, 4], 'yes'],
  ['v', [], 'never'],
  ['vv', [], 'never'],
  ['vvl', [2], 'notYet'],
  ['vvl', [2, 3], 'never'],
  ['lv', [2], 'yes'],
  ['dvvi', [2, 4], 'notYet'],
  ['dvvi', [2, 3], 'yes'],
  ['dii', [2, 3], 'never'],
])('the peers %s, of which the stores %j answer, can do without store 1: %s', (letters, answering, type) => {
  const region = regionOf(letters);
  expect(judgeDispensability([1], [region], answersOf(region, answering)).type).toBe(type);
});

test('a damaged replica, a store that was given up earlier, and an outdated scheduler do not count', () => {
  const region = regionOf('vvv');
  expect(judgeDispensability([1], [region], answersOf(region, [2, 3], [10])).type).toBe('notYet');
  expect(judgeDispensability([1, 2], [region], answersOf(region, [3])).type).toBe('never');
  expect(judgeDispensability([1], [region], answersOf(regionOf('vvv', 2), [2, 3])).type).toBe('notYet');
  expect(judgeDispensability([1], [], new Map()).type).toBe('notYet');
});
