import { createSeededRandom } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { resolveRaftStoreConfig } from '../../src/config.ts';
import { ComparisonSchedule } from '../../src/consistency/comparison-schedule.ts';

test('a store that never runs for a whole round compares all its regions in the end', () => {
  const regionIds = Array.from({ length: 100 }, (_, at) => at + 1);
  const compared = new Set<number>();
  for (let start = 1; start <= 60; start += 1) {
    let left = 20;
    const schedule = new ComparisonSchedule({
      config: resolveRaftStoreConfig({}),
      random: createSeededRandom(start),
      regionIds: () => regionIds.values(),
      mayCompare: () => true,
      compare(regionId) {
        compared.add(regionId);
        left -= 1;
      },
    });
    while (left > 0) schedule.tick(true);
  }
  expect(compared.size).toBe(regionIds.length);
});
