// @ts-check
// `npm test`. `checks/options.mjs` has its options, `checks/list.mjs` its checks, and `checks/command.mjs` their order.
import { lacksForRelease } from './checks/needs.mjs';
import { parseOptions, usage } from './checks/options.mjs';
import { presentCommit, seedOf } from './commit-seed.mjs';
import { useKeptPrograms } from './programs.mjs';
import { root, runToEnd, setUp } from './setup.mjs';

/** @type {(code: number, text: string) => never} */
const exit = (code, text) => {
  (code === 0 || code === 1 ? process.stdout : process.stderr).write(`${text}\n`);
  process.exit(code);
};

function optionsOrExit() {
  try {
    return parseOptions(process.argv.slice(2));
  } catch (error) {
    return exit(64, `npm test: ${/** @type {Error} */ (error).message} (--help lists the options)`);
  }
}

const options = optionsOrExit();
const { tier, only } = options;
if (options.help) exit(0, usage);
setUp();
if (tier !== 'quick') useKeptPrograms();
process.env['FLOTILLA_CHECK_SEED'] = options.seed ?? String(seedOf(presentCommit(root)));

// These modules look into the installed packages.
const { checksOf } = await import('./checks/list.mjs');
const { runChecks } = await import('./checks/command.mjs');
const checks = checksOf(tier).filter(({ lane }) => !options.certain || lane === 'certain');
if (options.list) exit(0, checks.map(({ name, lane }) => `${lane.padEnd(12)}${name}`).join('\n'));
if (only !== undefined && !checks.some(({ name }) => name === only))
  exit(64, `npm test: this tier has no check ${only} (--list prints them)`);
if (only === undefined) {
  const lacks = tier === 'release' ? lacksForRelease() : [];
  if (lacks.length > 0) exit(69, ['The release check needs:', ...lacks].join('\n  '));
  if (runToEnd(process.execPath, ['tools/dev/src/build.mjs']).status !== 0)
    exit(1, 'FAILED the build\n0 passed, 1 failed');
}
process.stdout.write(`The seed is ${process.env['FLOTILLA_CHECK_SEED']}.\n`);
process.exitCode = await runChecks(checks, options);
