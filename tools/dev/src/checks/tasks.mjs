// @ts-check
/** @import { Context, Part, Task } from './terms.ts' */
import { hasPassed } from './journal.mjs';

/**
 * The checks of a part that have not passed with the present key.
 * @param {Part} part
 * @param {readonly string[]} checks
 * @param {Context} context
 */
export function openChecks(part, checks, { journal, key }) {
  return checks.filter((check) => !hasPassed(journal.standingOf(part.name, check, key).result));
}

/**
 * The jobs for some checks of a part. A check plays the commit's seed. But after a failure it keeps the seed with which it has failed,
 * until it passes: the commit of a mend would otherwise try another plan.
 * @param {Part} part
 * @param {readonly string[]} checks
 * @param {Context} context
 * @returns {Task[]}
 */
export function tasksFor(part, checks, { journal, seed }) {
  /** @param {string} check */
  const seedOf = (check) => {
    const latest = journal.latestOf(part.name).get(check);
    return latest?.failure === undefined ? seed : (latest.seed ?? seed);
  };
  return part.jobs(checks, seedOf).map((job) => ({ part: part.name, job }));
}
