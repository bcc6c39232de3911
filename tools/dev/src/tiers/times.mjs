// @ts-check
// The measured times by which the checks of a tier are divided among jobs. The times are committed, so that a commit has the same jobs on
// every machine: a file of tests that disturbs a later one then does so in every run.
/** @import { Journal } from '../checks/journal.mjs' */
import { readFileSync, writeFileSync } from 'node:fs';
import { hasPassed } from '../checks/journal.mjs';

const file = new URL('times.json', import.meta.url);
/** @type {Record<string, number>} */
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
 * @param {string} check
 */
export function secondsOf(check) {
  return measured[check] ?? usualSecondsOf(check);
}

/**
 * Writes down how long the checks took when they last passed in a thorough run. Returns how many checks that has been.
 * @param {Journal} journal
 * @param {readonly string[]} checks
 */
export function rememberTimes(journal, checks) {
  const results = journal.latestOf('thorough');
  const times = [...checks].sort().flatMap((check) => {
    const result = results.get(check);
    const seconds = hasPassed(result) ? result?.seconds : measured[check];
    // The times that are about as usual would only make the file long.
    const isUnusual = seconds !== undefined && Math.abs(seconds - usualSecondsOf(check)) >= 2;
    return isUnusual ? [[check, Math.ceil(seconds)]] : [];
  });
  writeFileSync(file, `${JSON.stringify(Object.fromEntries(times), undefined, 2)}\n`);
  return checks.filter((check) => hasPassed(results.get(check))).length;
}
