// @ts-check
// The command line of `npm test`.
/** @import { Tier } from './checks.mjs' */
import { parseArgs } from 'node:util';
import { runsFolder } from '../checks/journal.mjs';
import { Refusal } from '../checks/refusal.mjs';
import { wordsOf } from '../checks/words.mjs';

export const usage = `usage: npm test -- [--certain | --thorough | --soak] [--all] [--list] [--only STEP [FILE ...]]

Installs when needed, builds, and runs the quick checks. test/README.md says when to run what. The last line is "N passed, M failed".

  --certain          only the checks of --thorough that cannot fail by chance, and with which that run begins
  --thorough         also the long files, the end-to-end tests, the seeds, and harm to real processes and files
  --soak             also the files named *.soak.test.ts outside tools/bench, all releases, and more data
  --all              runs every check. Otherwise the three above take what has passed on the same tree from ${runsFolder}
  --only STEP        runs one step, or those of its files whose paths begin with a FILE, on what was last built
  --list             prints the checks, each with its step first, and runs nothing
  --remember-times   writes down the times of the last thorough run and release check, by which later runs balance their jobs
  --help             prints this text

Exit codes: 0 everything has passed · 1 something has failed · 64 invalid options · 69 every check has skipped itself · 130 interrupted`;

/**
 * @param {readonly string[]} args
 * @throws {Refusal}
 */
export function parseOptions(args) {
  const { values, positionals: files } = parse(args);
  const { certain = false, thorough = false, soak = false, all = false, list = false, help = false, only } = values;
  const remembersTimes = values['remember-times'] ?? false;
  if ([certain, thorough, soak].filter(Boolean).length > 1)
    throw new Refusal('choose one of --certain, --thorough and --soak');
  if (only === undefined && files.length > 0)
    throw new Refusal(`unknown argument ${files[0]} (--help lists the options)`);
  if (remembersTimes && args.length > 1) throw new Refusal('--remember-times goes without other options');
  const longTier = soak || remembersTimes ? 'soak' : 'thorough';
  /** @type {Tier} */
  const tier = certain || thorough || soak || remembersTimes ? longTier : 'quick';
  const usesJournal = tier !== 'quick' && !all && only === undefined;
  return { tier, certain, usesJournal, only, files, list, help, remembersTimes };
}

/**
 * The checks that `--only` chooses.
 * @param {readonly string[]} checks
 * @param {string} step
 * @param {readonly string[]} files
 * @throws {Refusal}
 */
export function checksOfStep(checks, step, files) {
  const own = checks.filter((check) => wordsOf(check)[0] === step);
  if (own.length === 0) {
    const steps = new Set(checks.map((check) => wordsOf(check)[0]));
    throw new Refusal(`--only: this run has no step ${step}, but ${[...steps].join(', ')}`);
  }
  /** @type {(check: string, file: string) => boolean} */
  const isOf = (check, file) => wordsOf(check)[1].startsWith(file);
  for (const file of files) {
    if (own.some((check) => isOf(check, file))) continue;
    const other = checks.find((check) => isOf(check, file));
    const advice = other === undefined ? 'give a path from the root, and its tier' : `it is in ${wordsOf(other)[0]}`;
    throw new Refusal(`${file} is no file of the step ${step}; ${advice}`);
  }
  return own.filter((check) => files.length === 0 || files.some((file) => isOf(check, file)));
}

/** @param {readonly string[]} args */
function parse(args) {
  const flag = /** @type {const} */ ({ type: 'boolean' });
  const flags = {
    certain: flag,
    thorough: flag,
    soak: flag,
    all: flag,
    list: flag,
    help: flag,
    'remember-times': flag,
  };
  try {
    return parseArgs({ args: [...args], options: { ...flags, only: { type: 'string' } }, allowPositionals: true });
  } catch (error) {
    throw new Refusal(`${/** @type {Error} */ (error).message} (--help lists the options)`);
  }
}
