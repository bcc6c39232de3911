// @ts-check
// The part that plays fresh seeds of the simulation. A check is `PROFILE SEED`.
/** @import { Context, Part } from '../checks/terms.ts' */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { hasPassed } from '../checks/journal.mjs';
import { Refusal } from '../checks/refusal.mjs';
import { wordsOf } from '../checks/words.mjs';
import { freshSeeds } from '../commit-seed.mjs';
import { root } from '../setup.mjs';
import { simulationFlags } from '../tiers/groups.mjs';

const seedsOfProfile = 200;
/** A process is slow for its first seeds. But with few seeds in a job, even a short run plays all profiles. */
const seedsOfJob = 50;

/** @param {string} path */
function importBuilt(path) {
  if (!existsSync(join(root, path))) throw new Refusal('the checkout is not built; run npm run build');
  return import(pathToFileURL(join(root, path)).href);
}

/** @param {string} check */
function seedOf(check) {
  return Number(wordsOf(check)[1]);
}

/** @param {string} check */
export function replayCommand(check) {
  return `npm run sim -- --seed ${seedOf(check)} --profile ${wordsOf(check)[0]}`;
}

/**
 * The seeds that have to pass. Every fresh seed that has passed with the present key counts, whether this check or `npm run explore` has
 * played it, and seeds from the commit's on fill each profile up. Every seed that has ever failed is among them too, to show that it is mended.
 * @param {readonly string[]} profiles
 * @param {Pick<Context, 'journal' | 'key' | 'seed'>} context
 */
export function seedsToPass(profiles, { journal, key, seed: firstSeed }) {
  const recorded = [...journal.latestOf('seeds').keys()];
  const own = profiles.map((profile) => {
    const known = recorded.filter((check) => wordsOf(check)[0] === profile);
    const passed = known.filter((check) => hasPassed(journal.standingOf('seeds', check, key).result));
    const counted = new Set(passed.filter((check) => seedOf(check) >= freshSeeds.from));
    for (let seed = firstSeed; counted.size < seedsOfProfile; seed += 1) counted.add(`${profile} ${seed}`);
    return [...counted];
  });
  const failed = [...journal.failuresOf('seeds')].filter((check) => profiles.includes(wordsOf(check)[0]));
  // The profiles take turns.
  const rounds = Math.ceil(Math.max(0, ...own.map(({ length }) => length)) / seedsOfJob);
  const inTurns = Array.from({ length: rounds }, (_, round) =>
    own.flatMap((checks) => checks.slice(round * seedsOfJob, (round + 1) * seedsOfJob)),
  );
  return [...new Set([...failed, ...inTurns.flat()])];
}

/**
 * Divides checks, in their order, into ranges of consecutive seeds of one profile. A range saves the start of a process for each seed.
 * @param {readonly string[]} checks
 */
function rangesOf(checks) {
  /** @type {{ profile: string, from: number, checks: string[] }[]} */
  const ranges = [];
  for (const check of checks) {
    const [profile] = wordsOf(check);
    const last = ranges.at(-1);
    const isNext = last?.profile === profile && seedOf(check) === last.from + last.checks.length;
    if (isNext && last.checks.length < seedsOfJob) last.checks.push(check);
    else ranges.push({ profile, from: seedOf(check), checks: [check] });
  }
  return ranges;
}

/** @type {Part} */
export const seedsPart = {
  name: 'seeds',
  lacks: () => [],
  async checks(context) {
    const profiles = Object.keys((await importBuilt('test/sim/dist/plan.js')).profiles);
    return seedsToPass(profiles, context);
  },
  jobs(open) {
    return rangesOf(open).map(({ profile, from, checks }) => ({
      checks,
      args: [
        ...simulationFlags,
        'test/sim/dist/main.js',
        ...[`--profile=${profile}`, `--from=${from}`, `--seeds=${checks.length}`, '--jobs=1', '--verdicts'],
      ],
      lane: 'background',
      repeat: replayCommand,
    }));
  },
};
