// @ts-check
// The parts that are programs of `test/chaos`. A check is one whole run of a program.
/** @import { Job, Lane, Part } from '../checks/terms.ts' */

import { helm, kubernetes, ownFileSystems } from './needs.mjs';

/**
 * @param {string} check
 * @param {{ script: string, folder: string, lane: Lane }} program
 * @param {readonly string[]} args
 * @param {number} [seed]
 * @returns {Job}
 */
function jobOf(check, { script, folder, lane }, args, seed) {
  return {
    seed,
    checks: [check],
    args: [`test/chaos/dist/${folder}/main.js`, ...args],
    lane,
    repeat: () => ['npm run', script, ...(args.length > 0 ? ['--', ...args] : [])].join(' '),
    judge: ({ status }) => (status === 0 ? [{ check }] : []),
  };
}

/** @type {Part} */
export const powerCutsPart = {
  name: 'power-cuts',
  lacks: ownFileSystems,
  checks: async () => ['cluster', 'embedded'],
  jobs: (checks, seedOf) =>
    checks.map((check) => {
      const args = ['--only', check, '--seed', `${seedOf(check)}`];
      return jobOf(check, { script: 'power-cut', folder: 'power-cut', lane: 'cluster' }, args, seedOf(check));
    }),
};

/** @type {Part} */
export const kubernetesPart = {
  name: 'kubernetes',
  lacks: kubernetes,
  checks: async () => ['rollouts'],
  jobs: (checks, seedOf) =>
    checks.map((check) => {
      const seed = seedOf(check);
      return jobOf(
        check,
        { script: 'soak:kubernetes', folder: 'kubernetes', lane: 'quiet' },
        ['--seed', `${seed}`],
        seed,
      );
    }),
};

/** @type {Part} */
export const helmPart = {
  name: 'helm',
  lacks: () => [...(process.platform === 'linux' ? [] : ['Linux']), ...helm(), ...kubernetes()],
  checks: async () => ['chart'],
  jobs: (checks) => checks.map((check) => jobOf(check, { script: 'soak:helm', folder: 'helm', lane: 'quiet' }, [])),
};
