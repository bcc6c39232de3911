import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
// The built modules are twice as fast as transformed sources. All profiles share one thread, since a new one is slow for its first seeds.
import { playSeed } from '../dist/play-seed.js';
import { setbacks } from '../dist/recovery/recovery-simulation.js';
import { profiles } from '../src/plan.ts';

/** `npm test -- --thorough` plays more. */
const isThorough = process.env['FLOTILLA_THOROUGH'] === '1';
const seedsOf = (profile: string): number =>
  (({ swarm: 20, recovery: setbacks.length })[profile] ?? 2) * (isThorough ? 4 : 1);

describe('whole clusters under faults hold', () => {
  for (const profile of Object.keys(profiles)) {
    const seeds = seedsOf(profile);
    it(`for ${seeds} seeds of the profile ${profile}`, { timeout: 1_800_000 }, async () => {
      for (let seed = 1; seed <= seeds; seed += 1) {
        const { failure } = await playSeed(seed, profile);
        expect(failure, `npm run sim -- --seed ${seed} --profile ${profile}`).toBeUndefined();
      }
    });
  }
});

it('the program plays seeds on several threads and ends with the verdict', async () => {
  const program = fileURLToPath(new URL('../dist/main.js', import.meta.url));
  const args = [program, '--profile', 'schedulers', '--seeds', '3', '--jobs', '2'];
  expect((await promisify(execFile)(process.execPath, args)).stdout).toMatch(/\n3 passed, 0 failed\n$/);
});
