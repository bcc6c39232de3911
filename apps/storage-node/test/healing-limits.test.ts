import { expect, test } from 'vitest';
import { toPartError } from '../src/healing/damage-of-error.ts';
import { FoundDamage, manualRefusalOf, refusalOf } from '../src/healing/found-damage.ts';
import { HealingState } from '../src/healing/healing-state.ts';
import { crowdsDisk } from '../src/healing/renewal-follow-up.ts';

const damage = (): FoundDamage => new FoundDamage('store', 'a record is damaged');
const sixTimes = <T>(task: () => T): T[] => Array.from({ length: 6 }, task);

test('reopenings slow down and renewals end, until an hour has passed', () => {
  let nowMs = 0;
  const healing = new HealingState({ monotonicMs: () => nowMs });
  expect(sixTimes(() => healing.nextReopenDelayMs())).toEqual([0, 1_000, 2_000, 4_000, 8_000, 16_000]);
  expect(sixTimes(() => healing.admitRenewal(damage()))).toEqual([true, true, true, true, false, false]);
  nowMs = 3_600_000;
  expect([healing.nextReopenDelayMs(), healing.admitRenewal(damage())]).toEqual([0, true]);
});

test('a store that stops a third time counts as damaged, although its starts find nothing', () => {
  const healing = new HealingState({ monotonicMs: () => 0 });
  const isDamaged = [1, 2, 3].map(() => {
    healing.noteStop(damage());
    return healing.damage.store !== undefined;
  });
  expect(isDamaged).toEqual([false, false, true]);
});

test.each([
  [100, 800, false],
  [400, 600, true],
  [30, 210, true],
  [1, 150, false],
])('a copy of %i with %i of 1,000 free is in the way: %s', (bytes, availableBytes, crowds) => {
  expect(crowdsDisk(bytes, { availableBytes, capacityBytes: 1_000 })).toBe(crowds);
});

test('a store that has lost acknowledged entries and cannot be renewed ends as an outdated one, with 77', () => {
  const lost = Object.assign(new Error('the log ends at 7, and 9 was acknowledged'), { code: 'entriesLost' });
  const stop = Object.assign(new Error('the store is out of date', { cause: lost }), { code: 'storeOutdated' });
  const found = toPartError('store', 'the store has stopped', stop) as FoundDamage;
  expect(found).toBeInstanceOf(FoundDamage);
  expect(refusalOf(found, 'region 2 has no majority', 'data').exitCode).toBe(77);
  expect(manualRefusalOf(found, 'it runs with --renewal off', { dataDir: 'data', storeId: 4 })).toMatchObject({
    exitCode: 77,
    message: expect.stringMatching(/--renewal off.*out of date.*start with an empty one.*flotilla store remove 4$/),
  });
  expect(refusalOf(damage(), 'region 2 has no majority', 'data').exitCode).toBe(65);
});
