// @ts-check
// `--carry`: the user, who knows what a change can affect, takes over results of an earlier commit.
/** @import { Journal } from './journal.mjs' */
/** @import { Entry, Part } from './part.ts' */
/** @import { Selection } from './selection.mjs' */
import { short } from './checkout.mjs';
import { Refusal } from './refusal.mjs';

/**
 * @param {readonly Part[]} parts
 * @param {Journal} earlier
 * @param {Journal} present
 * @throws {Refusal} unless the earlier commit is another one, and has begun each of the parts.
 */
export function requireRecords(parts, earlier, present) {
  if (earlier.commit === present.commit) throw new Refusal(`--carry: ${short(earlier.commit)} is the present commit`);
  const unknown = parts.find(({ name }) => earlier.stateOf(name).results.size === 0);
  if (unknown !== undefined)
    throw new Refusal(`--carry: the part ${unknown.name} has no results on ${short(earlier.commit)}`);
}

/**
 * The entries that take over the passed checks of a part, each with the commit on which it ran. The part takes over its seed too, so the
 * seeds that have failed are played again. Checks that are new stay to be run, and no result of the present commit is replaced.
 * @param {Part} part
 * @param {Journal} earlier
 * @param {Journal} present
 * @param {Selection} selection
 * @returns {Promise<Entry[]>}
 * @throws {Refusal}
 */
export async function carriedEntries(part, earlier, present, selection) {
  const { plan, results } = earlier.stateOf(part.name);
  if (plan === undefined) return [];
  const checks = await part.checks(plan.seed);
  const own = present.stateOf(part.name);
  const hidden = [...own.onceFailed].find((check) => !checks.includes(check));
  if (hidden !== undefined)
    throw new Refusal(
      `--carry: ${part.name}:${hidden} has failed on the present commit, and other seeds would hide that`,
    );
  const passed = selection
    .among(part.name, checks)
    .flatMap((check) => (own.results.has(check) ? [] : (results.get(check) ?? [])))
    .filter(({ failure }) => failure === undefined);
  return [
    { type: 'plan', part: part.name, seed: plan.seed, checks },
    ...passed.map((result) => /** @type {Entry} */ ({ ...result, type: 'result', part: part.name })),
  ];
}
