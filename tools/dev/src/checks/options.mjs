// @ts-check
// The command line of `npm test`.
/** @import { Tier } from './list.mjs' */
import { parseArgs } from 'node:util';
import { freshSeeds } from '../commit-seed.mjs';

export const usage = `usage: npm test -- [--certain | --thorough | --soak | --release] [--all] [--seed S] [--list] [--only CHECK [-- ARGUMENT ...]]

Installs when needed, builds, and runs the quick checks. test/README.md says when to run what. The last line is "N passed, M failed".

  --certain     only the checks of --thorough that cannot fail by chance, and with which that run begins
  --thorough    also the long files, the end-to-end tests, the seeds, and harm to real processes and files
  --soak        also the files named *.soak.test.ts outside tools/bench, and more data
  --release     also 200 fresh seeds of each profile, all power cuts and Kubernetes; the same as npm run release-check
  --all         runs every check. Otherwise nx takes what has passed on the same tree and machine from its cache
  --seed S      chooses the fresh seeds and the plans of chaos and power cuts (default: by the commit)
  --only CHECK  runs one check on what was last built, with the further arguments
  --list        prints the checks with their lanes, and runs nothing
  --help        prints this text

Exit codes: 0 everything has passed · 1 something has failed · 64 invalid options · 69 the machine lacks something · 130 interrupted`;

/** @typedef {ReturnType<typeof parseOptions>} Options */

/**
 * @param {string[]} args
 * @throws {Error} with the cause, if the arguments make no sense.
 */
export function parseOptions(args) {
  const flag = /** @type {const} */ ({ type: 'boolean', default: false });
  const text = /** @type {const} */ ({ type: 'string' });
  const tierFlags = { certain: flag, thorough: flag, soak: flag, release: flag };
  const options = { ...tierFlags, all: flag, list: flag, help: flag, seed: text, only: text };
  const { values, positionals: moreArgs } = parseArgs({ args, options, allowPositionals: true });
  const { certain, all, list, help, seed, only } = values;
  const [chosen = 'quick', ...others] = /** @type {const} */ (['certain', 'thorough', 'soak', 'release']).filter(
    (name) => values[name],
  );
  if (others.length > 0) throw new Error('choose one of --certain, --thorough, --soak and --release');
  if (only === undefined && moreArgs.length > 0) throw new Error(`unknown argument ${moreArgs[0]}`);
  const { from, end } = freshSeeds;
  if (seed !== undefined && !(/^\d+$/.test(seed) && Number(seed) >= from && Number(seed) < end))
    throw new Error(`--seed: must be a whole number from ${from} to ${end - 1}, got ${JSON.stringify(seed)}`);
  /** @type {Tier} */
  const tier = chosen === 'certain' ? 'thorough' : chosen;
  return { tier, certain, all, list, help, seed, only, moreArgs };
}
