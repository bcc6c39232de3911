// @ts-check
// The parts that run in simulated time: fresh seeds, and the hunt for planted bugs. A check is `PROFILE SEED` or `PROFILE BUG`.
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
import { inBatches } from './batches.mjs';

const seedsOfProfile = 200;
/** A process is slow for its first seeds. But with few seeds in a job, even a short run plays all profiles. */
const seedsOfJob = 50;
/** The bugs of a job share the process that plays seeds without a bug. */
const bugsOfJob = 10;
/** A hunt gives up after this seed, as `npm run mutants` does. */
const lastSeedOfHunt = 2_000;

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

/** @type {Part} */
export const seedsPart = {
  name: 'seeds',
  lacks: () => [],
  async checks(context) {
    const profiles = Object.keys((await importBuilt('test/sim/dist/plan.js')).profiles);
    return seedsToPass(profiles, context);
  },
  jobs(open) {
    const ranges = inBatches(
      open,
      (batch, check) => batch.length < seedsOfJob && seedOf(check) === seedOf(batch[0] ?? '') + batch.length,
    );
    return ranges.map(({ section, checks, items }) => ({
      checks,
      args: [
        ...simulationFlags,
        'test/sim/dist/main.js',
        ...[`--profile=${section}`, `--from=${items[0]}`, `--seeds=${items.length}`, '--jobs=1', '--verdicts'],
      ],
      lane: 'background',
      repeat: replayCommand,
    }));
  },
};

/** @type {Part} */
export const mutantsPart = {
  name: 'mutants',
  lacks: () => [],
  async checks() {
    /** @type {{ mutants: readonly { id: string, profile: string }[] }} */
    const { mutants } = await importBuilt('test/mutants/dist/mutants.js');
    return mutants.map(({ profile, id }) => `${profile} ${id}`).sort();
  },
  jobs(open, _seed, nextSeeds) {
    const begun = open.filter((check) => nextSeeds.has(check));
    const fresh = open.filter((check) => !nextSeeds.has(check));
    return [...inBatches(fresh, (batch) => batch.length < bugsOfJob), ...inBatches(begun, () => false)].map(
      ({ checks, items }) => {
        const from = nextSeeds.get(checks[0] ?? '');
        const seeds =
          from === undefined
            ? [`--seeds=${lastSeedOfHunt}`]
            : [`--from=${from}`, `--seeds=${Math.max(1, lastSeedOfHunt - from + 1)}`];
        return {
          checks,
          args: ['test/mutants/dist/main.js', `--only=${items.join()}`, ...seeds, '--processes=1', '--verdicts'],
          lane: 'background',
          repeat: (check) => `npm run mutants -- --only ${wordsOf(check)[1]}`,
        };
      },
    );
  },
};
