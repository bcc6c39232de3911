// @ts-check
// Small parts for the tests of `npm test` and of the release check.
/** @import { Job, Lane, Part } from '../src/checks/terms.ts' */
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const program = fileURLToPath(new URL('small-checks.mjs', import.meta.url));

/** @type {(name: string, checksOf: (seed: number) => string[], jobs: Part['jobs']) => Part} */
const part = (name, checksOf, jobs) => ({
  name,
  lacks: () => (existsSync(`.orders/lacks-${name}`) ? ['a hammer: buy one'] : []),
  checks: async ({ seed }) => checksOf(seed),
  jobs,
});

/** @type {(checks: readonly string[], lane: Lane) => Job} */
const jobOf = (checks, lane) => ({ checks, args: [program, ...checks], lane, repeat: (check) => `try ${check}` });

/** @type {Part['jobs']} */
const inOneJob = (checks) => (checks.length === 0 ? [] : [jobOf(checks, 'shared')]);

export const releaseParts = [
  part('tests', () => ['first', 'second', 'third'], inOneJob),
  part('seeds', (seed) => [`storm ${seed}`], inOneJob),
];

/** @type {Record<string, Lane>} */
const lanes = { lint: 'certain', unit: 'shared', chaos: 'quiet' };

/**
 * A tier with a job for each check, of which `chaos` plays a seed. Each check has ten tests.
 * @param {string} name
 */
export function smallTier(name) {
  return part(
    name,
    () => Object.keys(lanes),
    (checks, seedOf) =>
      checks.map((check) => ({
        ...jobOf([check], lanes[check] ?? 'shared'),
        ...(check === 'chaos' ? { seed: seedOf(check), args: [program, `chaos ${seedOf(check)}`] } : {}),
        judge: ({ status }) =>
          status === 69 ? [{ check, isEmpty: true }] : status === 0 ? [{ check, passed: 10 }] : [],
      })),
  );
}
