// @ts-check
// The command line of `npm run release-check`.
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { Refusal } from './refusal.mjs';
import { Selection } from './selection.mjs';

/** @param {readonly string[]} partNames */
export function usage(partNames) {
  return `usage: npm run release-check -- [--only LIST] [--except LIST] [--jobs N]
       npm run release-check -- --status [--only LIST] [--except LIST]
       npm run release-check -- --carry COMMIT --only LIST [--except LIST]

Runs what has to pass before a release, which takes many hours. Each result is recorded for the present commit in .release-check, so
the command can be killed at any moment. The next run goes on, and then repeats what has failed. The last line is "N passed, M failed".

  --only LIST      only these parts (default: ${partNames.join(',')}). PART:SECTION is a section of a part,
                   such as seeds:queues, mutants:archive or soak:packages
  --except LIST    not these parts or sections
  --jobs N         the number of cores to use (default: all)
  --status         prints what is recorded, and runs nothing
  --carry COMMIT   takes over what has passed on an earlier commit in the parts of --only, and runs nothing. Name only the parts that
                   the changes since then cannot affect. The report says on which commit each part ran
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
  const { only, except, carry, status = false, help = false, jobs = String(availableParallelism()) } = parse(args);
  if (!/^[1-9]\d{0,2}$/.test(jobs))
    throw new Refusal(`--jobs: must be a whole number from 1 to 999, got ${JSON.stringify(jobs)}`);
  if (carry !== undefined && status) throw new Refusal('--carry goes without --status');
  if (carry !== undefined && only === undefined)
    throw new Refusal('--carry needs --only, with the parts that the changes since that commit cannot affect');
  const selection = new Selection(partNames, only?.flatMap(items), except?.flatMap(items));
  return { selection, carry, status, help, cores: Number(jobs) };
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
        carry: { type: 'string' },
        status: { type: 'boolean' },
        help: { type: 'boolean', short: 'h' },
      },
    }).values;
  } catch (error) {
    throw new Refusal(`${/** @type {Error} */ (error).message} (--help lists the options)`);
  }
}
