// `npm test`. `tiers/options.mjs` has its options, `tiers/checks.mjs` its checks, and `checks/lanes.mjs` their order.
import { useKeptPrograms } from './programs.mjs';
import { root, setUp } from './setup.mjs';
import { testCommand } from './tiers/command.mjs';
import { tierPart } from './tiers/tier-part.mjs';

const args = process.argv.slice(2);
if (!args.includes('--help')) setUp();
// The quick tier has no use for these programs, except for other versions of Node, which would take it over its limit.
if (args.some((flag) => ['--certain', '--thorough', '--soak', '--remember-times'].includes(flag))) useKeptPrograms();
process.exitCode = await testCommand({ root, build: ['tools/dev/src/build.mjs'], partOf: tierPart }, args);
