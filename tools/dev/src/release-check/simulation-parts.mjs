// @ts-check
// The parts that run in simulated time: fresh seeds, and the hunt for planted bugs. A check is `PROFILE SEED` or `PROFILE BUG`.
/** @import { Part } from './part.ts' */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { root } from '../setup.mjs';
import { simulationFlags } from '../test-groups.mjs';
import { inBatches } from './batches.mjs';
import { wordsOf } from './selection.mjs';

const seedsOfProfile = 200;
/** A process is slow for its first seeds. But with few seeds in a job, even a short run plays all profiles. */
const seedsOfJob = 50;
/** The bugs of a job share the process that plays seeds without a bug. */
const bugsOfJob = 10;
/** A hunt gives up after this seed, as `npm run mutants` does. */
const lastSeedOfHunt = 2_000;

/** @param {string} path */
function importBuilt(path) {
  return import(pathToFileURL(join(root, path)).href);
}

/** @type {Part} */
export const seedsPart = {
  name: 'seeds',
  lacks: () => [],
  async checks(firstSeed) {
    const profiles = Object.keys((await importBuilt('test/sim/dist/plan.js')).profiles);
    const checks = [];
    for (let from = firstSeed; from < firstSeed + seedsOfProfile; from += seedsOfJob)
      for (const profile of profiles)
        for (let seed = from; seed < from + seedsOfJob; seed += 1) checks.push(`${profile} ${seed}`);
    return checks;
  },
  jobs(open) {
    /** @param {string} check */
    const seedOf = (check) => Number(wordsOf(check)[1]);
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
      repeat: (check) => `npm run sim -- --seed ${seedOf(check)} --profile ${section}`,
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
    return mutants.map(({ id, profile }) => `${profile} ${id}`).sort();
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
