import { expect, test } from 'vitest';
import { replaySimulation } from '../src/simulator/replay-simulation.ts';

test.each(['uniform', 'zipfian'] as const)(
  'one region with %s keys spreads over 100 stores, and comes to rest',
  async (keys) => {
    const failure = await replaySimulation({
      name: 'hundred-stores',
      stores: 100,
      regions: { count: 1, sizeMiB: 96, keys: 100_000, placement: { on: [1, 2, 3] } },
      options: { hotRegionScheduleLimit: 32, splitMergeIntervalSec: 3600 },
      // Ten Zipfian ranges: the hottest key of a single one would have more load than one of 100 stores should carry.
      load: {
        cores: 20,
        parts:
          keys === 'uniform'
            ? [{ keys }]
            : Array.from({ length: 10 }, (_, at) => ({ keys, from: at / 10, to: (at + 1) / 10 })),
      },
      acceptFromTick: 900,
      accept: [{ figure: 'regions', atMost: 150 }],
      never: [
        { figure: 'busiestStore', above: 1.5, fromTick: 240 },
        // Of so many stores one may rest just below the mark at which moves begin, and is relieved once noise lifts it above.
        { figure: 'operators', above: 1, fromTick: 600 },
        { figure: 'operators', above: 0, fromTick: 800 },
      ],
    });
    expect(failure).toBeUndefined();
  },
  600_000,
);
