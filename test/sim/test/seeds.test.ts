import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
// The built modules are twice as fast as transformed sources. The profiles share one thread, since a new one is slow for its first seeds.
import { lifeActions } from '../dist/life/index.js';
import { playSeed } from '../dist/play-seed.js';
import { setbacks } from '../dist/recovery/recovery-simulation.js';
import { profiles } from '../src/plan.ts';

const isThorough = process.env['FLOTILLA_THOROUGH'] !== '0';
const isSoak = process.env['FLOTILLA_SOAK'] === '1';

/** A quick run plays these profiles, whose seeds are short. `storm` has all the disturbances of the profiles that play raw keys. */
const quickProfiles = ['storm', 'collections', 'liveness', 'schedulers', 'turnover', 'recovery', 'life'];

function seedsOf(profile: string): number {
  const thorough: Record<string, number> = {
    collections: isSoak ? 8 : 2,
    swarm: isSoak ? 20 : 2,
    recovery: setbacks.length,
    life: lifeActions.length,
  };
  return isThorough ? (thorough[profile] ?? (isSoak ? 2 : 1)) : 1;
}

describe('whole clusters under faults hold', () => {
  for (const profile of isThorough ? Object.keys(profiles).filter((name) => name !== 'swarm') : quickProfiles) {
    const seeds = seedsOf(profile);
    it(`for ${seeds} seeds of the profile ${profile}`, { timeout: 1_800_000 }, async () => {
      for (let seed = 1; seed <= seeds; seed += 1) {
        const { failure } = await playSeed(seed, profile);
        expect(failure, `npm run sim -- --seed ${seed} --profile ${profile}`).toBeUndefined();
      }
    });
  }
});

it.runIf(isThorough)(
  `the program plays ${seedsOf('swarm')} seeds of the profile swarm on two threads`,
  { timeout: 1_800_000 },
  async () => {
    const program = fileURLToPath(new URL('../dist/main.js', import.meta.url));
    const args = [program, '--profile', 'swarm', '--seeds', String(seedsOf('swarm')), '--jobs', '2'];
    // A failure's message has the program's output, which names the seed.
    const { stdout } = await promisify(execFile)(process.execPath, args).catch((error) => error);
    expect(stdout).toMatch(/^shortcut valueCache: \d+, in \d+ of \d+ seeds$/m);
    expect(stdout).toMatch(new RegExp(`\\n${seedsOf('swarm')} passed, 0 failed\\n$`));
  },
);
