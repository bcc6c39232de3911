import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { sortInSteps } from '../../src/machine/sort-in-steps.ts';
import { Turns } from '../../src/machine/steps.ts';

test.each([0, 1, 8_192, 8_193, 30_000])(
  '%i items are in order, equal ones as they were, and others have their turn meanwhile',
  async (count) => {
    const { timers } = createSystemRuntime({ logger: silentLogger });
    const items = Array.from({ length: count }, (_, position) => (position * 7_919) % 30_011);
    const compare = (left: number, right: number): number => (left % 1_000) - (right % 1_000);
    let turns = 0;
    const counting = new Turns({
      defer: (callback: () => void) => {
        turns += 1;
        timers.defer(callback);
      },
    });
    expect(await counting.run(sortInSteps(items, compare))).toEqual([...items].sort(compare));
    expect(turns > 0).toBe(count > 8_192);
  },
);
