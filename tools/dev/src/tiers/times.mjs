// @ts-check
// The measured times by which the checks of a tier are divided among jobs. The times are committed, so that a commit has the same jobs on
// every machine: a file of tests that disturbs a later one then does so in every run.
/** @import { Journal } from '../checks/journal.mjs' */
/** @import { Tier } from './checks.mjs' */
import { readFileSync, writeFileSync } from 'node:fs';
import { hasPassed } from '../checks/journal.mjs';

const file = new URL('times.json', import.meta.url);
/** @type {Record<string, number>} By check. A time in the soak tier, where many checks do more, is under `soak:CHECK`. */
const measured = JSON.parse(readFileSync(file, 'utf8'));

/**
 * What a check is taken to need until it is measured.
 * @param {string} check
 */
function usualSecondsOf(check) {
  if (check.endsWith('.soak.test.ts')) return 120;
  if (!check.endsWith('.test.ts')) return 60;
  return check.endsWith('.long.test.ts') || check.includes(' test/e2e/') ? 8 : 0.4;
}

/**
 * The seconds that a check is expected to take.
 * @param {Tier} tier
 * @param {string} check
 * @param {Readonly<Record<string, number>>} times
 */
export function secondsOf(tier, check, times = measured) {
  return (tier === 'soak' ? times[`soak:${check}`] : undefined) ?? times[check] ?? usualSecondsOf(check);
}

/**
 * How long the checks took when they last passed in a thorough run, and in a soak run or a release check. A check without such a result
 * keeps its known time.
 * @param {Journal} journal
 * @param {readonly string[]} checks
 * @param {Readonly<Record<string, number>>} known
 */
export function renewedTimes(journal, checks, known) {
  /** @type {Record<string, number>} */
  const times = {};
  for (const tier of /** @type {const} */ (['thorough', 'soak'])) {
    for (const check of [...checks].sort()) {
      const name = tier === 'soak' ? `soak:${check}` : check;
      const result = journal.latestOf(tier).get(check);
      const seconds = hasPassed(result) ? result?.seconds : known[name];
      // The times that are about as expected would only make the file long.
      if (seconds !== undefined && Math.abs(seconds - secondsOf(tier, check, times)) >= 2)
        times[name] = Math.ceil(seconds);
    }
  }
  return times;
}

/**
 * Writes down the renewed times. Returns how many checks have passed in either tier.
 * @param {Journal} journal
 * @param {readonly string[]} checks
 */
export function rememberTimes(journal, checks) {
  writeFileSync(file, `${JSON.stringify(renewedTimes(journal, checks, measured), undefined, 2)}\n`);
  return checks.filter((check) => ['thorough', 'soak'].some((tier) => hasPassed(journal.latestOf(tier).get(check))))
    .length;
}
