// @ts-check
// The parts that are programs of `test/chaos`. A check is one whole run of a program.
/** @import { Job, Lane, Part } from '../checks/terms.ts' */

import { wordsOf } from '../checks/words.mjs';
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

/** A whole series has over a hundred cuts, and may take longer than a run of the release check lasts. */
const sharesOfSeries = 8;

/** @type {Part} */
export const powerCutsPart = {
  name: 'power-cuts',
  lacks: ownFileSystems,
  checks: async () =>
    ['embedded', 'cluster'].flatMap((subject) =>
      Array.from({ length: sharesOfSeries }, (_, place) => `${subject} ${place + 1}/${sharesOfSeries}`),
    ),
  jobs: (checks, seedOf) =>
    checks.map((check) => {
      const [subject, share] = wordsOf(check);
      // With one seed, all shares would draw the same random moments.
      const args = ['--only', subject, '--share', share, '--seed', `${seedOf(check) + Number.parseInt(share, 10)}`];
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
