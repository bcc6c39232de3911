// @ts-check
// The command line of `npm run release-check`.
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { runsFolder } from '../checks/journal.mjs';
import { Refusal } from '../checks/refusal.mjs';
import { freshSeeds } from '../commit-seed.mjs';
import { Selection } from './selection.mjs';

/** @param {readonly string[]} partNames */
export function usage(partNames) {
  return `usage: npm run release-check -- [--only LIST] [--except LIST] [--jobs N] [--seed S]
       npm run release-check -- --status [--only LIST] [--except LIST] [--seed S]

Runs what has to pass before a release, which takes hours. Each result is recorded in ${runsFolder} under a hash of the tree, so the
command can be killed at any moment. The next run on the same tree runs only what is left or has failed.
The last line is "N passed, M failed".

  --only LIST      only these parts (default: ${partNames.join(',')}). PART:SECTION is a section of a part,
                   such as seeds:queues or soak:packages
  --except LIST    not these parts or sections
  --jobs N         the number of cores to use (default: all)
  --seed S         the seed that chooses the simulation's seeds and the power cuts (default: the commit's, which is printed)
  --status         prints what is recorded for the last build, and runs nothing
  --help           prints this text

Exit codes: 0 everything has passed · 1 something has failed, or the machine cannot run a part · 64 invalid options, or the checkout
has changes · 75 checks are left · 130 interrupted`;
}

/**
 * @param {readonly string[]} args
 * @param {readonly string[]} partNames
 * @throws {Refusal}
 */
export function parseOptions(args, partNames) {
  const { only, except, seed, status = false, help = false, jobs = String(availableParallelism()) } = parse(args);
  if (!/^[1-9]\d{0,2}$/.test(jobs))
    throw new Refusal(`--jobs: must be a whole number from 1 to 999, got ${JSON.stringify(jobs)}`);
  const selection = new Selection(partNames, only?.flatMap(items), except?.flatMap(items));
  return { selection, status, help, cores: Number(jobs), seed: seed === undefined ? undefined : freshSeed(seed) };
}

/** @param {string} text */
function freshSeed(text) {
  const { end, from } = freshSeeds;
  if (/^\d+$/.test(text) && Number(text) >= from && Number(text) < end) return Number(text);
  throw new Refusal(`--seed: must be a whole number from ${from} to ${end - 1}, got ${JSON.stringify(text)}`);
}

/** @param {string} list */
function items(list) {
  return list.split(',');
}

/** @param {readonly string[]} args */
function parse(args) {
  try {
    return parseArgs({
      args: [...args],
      options: {
        only: { type: 'string', multiple: true },
        except: { type: 'string', multiple: true },
        jobs: { type: 'string' },
        seed: { type: 'string' },
        status: { type: 'boolean' },
        help: { type: 'boolean', short: 'h' },
      },
    }).values;
  } catch (error) {
    throw new Refusal(`${/** @type {Error} */ (error).message} (--help lists the options)`);
  }
}
