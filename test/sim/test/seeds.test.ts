import { beforeAll, describe, expect, it } from 'vitest';
// The built modules are twice as fast as transformed sources. The profiles share one thread, since a new one is slow for its first seeds.
import { lifeActions } from '../dist/life/index.js';
import { playSeed } from '../dist/play-seed.js';
import { setbacks } from '../dist/recovery/recovery-simulation.js';
import { scenes } from '../dist/scenes/scene-simulation.js';
import { profiles } from '../src/plan.ts';
import { lowerPriority } from '../src/priority.ts';
import { seedsToPlay } from './remembered-seeds.ts';

const isThorough = process.env['FLOTILLA_THOROUGH'] !== '0';
const isSoak = process.env['FLOTILLA_SOAK'] === '1';

/** `storm` has all the disturbances of these profiles, which play raw keys. */
const withinStorm = ['swarm', 'network', 'crash', 'disks', 'regions', 'ambush', 'leases', 'upheaval', 'reads'];
const onlyThorough = [...withinStorm, 'scheduling', 'balancing', 'healing'];
const quickProfiles = Object.keys(profiles).filter((profile) => !onlyThorough.includes(profile));

/** How many of a profile's first seeds a thorough run plays beside the remembered ones; two unless it is named here. */
const firstSeeds: Record<string, number> = {
  everything: 50,
  collections: 8,
  swarm: isSoak ? 20 : 8,
  recovery: setbacks.length,
  scenes: scenes.length,
  life: lifeActions.length,
};

const plays = isThorough
  ? Object.keys(profiles).flatMap((profile) =>
      seedsToPlay(profile, firstSeeds[profile] ?? 2).map((seed) => ({ profile, seed })),
    )
  : quickProfiles.map((profile) => ({ profile, seed: 1 }));

// `npm test -- --thorough` gives the shares `1/2` and `2/2` a process each, which is to take the time that other tests leave unused.
const [share = 1, shares = 1] = process.env['FLOTILLA_SEEDS_SHARE']?.split('/').map(Number) ?? [];
if (shares > 1) beforeAll(() => lowerPriority(10));

describe('whole clusters under faults hold', () => {
  for (const { profile, seed } of plays.filter((_, place) => place % shares === share - 1)) {
    // At its low priority, a seed may wait for a core for as long as the other tests run.
    it(`for seed ${seed} of the profile ${profile}`, { timeout: 3_600_000 }, async () => {
      const { failure } = await playSeed(seed, profile);
      expect(failure, `npm run sim -- --seed ${seed} --profile ${profile}`).toBeUndefined();
    });
  }
});
