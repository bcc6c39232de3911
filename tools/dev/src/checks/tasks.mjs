// @ts-check
/** @import { Context, Part, Task } from './terms.ts' */
import { hasPassed } from './journal.mjs';

/**
 * The checks of a part that have not passed with their present keys.
 * @param {Part} part
 * @param {ReadonlyMap<string, string>} keys
 * @param {Context} context
 */
export function openChecks(part, keys, { journal }) {
  return [...keys]
    .filter(([check, key]) => !hasPassed(journal.standingOf(part.name, check, key).result))
    .map(([check]) => check);
}

/**
 * The jobs for some checks of a part. A check plays the commit's seed. But after a failure it keeps the seed with which it has failed,
 * until it passes: the commit of a mend would otherwise try another plan.
 * @param {Part} part
 * @param {readonly string[]} checks
 * @param {ReadonlyMap<string, string>} keys
 * @param {Context} context
 * @returns {Task[]}
 */
export function tasksFor(part, checks, keys, { journal, seed }) {
  /** @param {string} check */
  const seedOf = (check) => {
    const latest = journal.latestOf(part.name).get(check);
    return latest?.failure === undefined ? seed : (latest.seed ?? seed);
  };
  /** @type {Map<string, number>} */
  const nextSeeds = new Map();
  for (const check of checks) {
    const { nextSeed } = journal.standingOf(part.name, check, keys.get(check) ?? '');
    if (nextSeed !== undefined) nextSeeds.set(check, nextSeed);
  }
  return part.jobs(checks, seedOf, nextSeeds).map((job) => ({ part: part.name, keys, job }));
}
