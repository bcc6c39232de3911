// @ts-check
// The checks of each tier. `nx-plugin.mjs` makes a task of each, and `command.mjs` explains the lanes.
import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { bin, root } from '../setup.mjs';

/** @typedef {'quick' | 'thorough' | 'soak' | 'release'} Tier */
/** @typedef {'certain' | 'alone' | 'quiet' | 'cluster' | 'shared' | 'background'} Lane */

/**
 * @typedef {object} Check One run of Node in the root of the checkout.
 * @property {string} name
 * @property {Lane} lane
 * @property {string[]} args
 * @property {Record<string, string>} [environment]
 */

/** These files compare lists, sizes and texts with each other, and a change anywhere can break them. None of them can fail by chance. */
const certainFiles = [
  'packages/flotilla/test/manual/manual.test.ts',
  'packages/protocol/test/codegen.test.ts',
  'test/mutants/test/mutants.test.ts',
  'test/sim/test/remembered-seeds.test.ts',
];
/** The same kind of files in `test/e2e`. */
const certainEndToEndFiles = [
  'test/bundles.test.ts',
  'test/every-command/command-list.test.ts',
  'test/examples-compile.test.ts',
  'test/installed-package.test.ts',
  'test/manual-commands/manual-list.test.ts',
  'test/readme.test.ts',
  'test/released-interface.test.ts',
];
const simulatedFolders = ['test/integration/', 'test/sim/', 'packages/test-harness/'];
const seedsFile = 'test/sim/test/seeds.test.ts';
const repositoryFile = 'packages/flotilla/test/install/repository.test.ts';
const folderFile = 'packages/flotilla/test/install/folder.test.ts';
const discoveryFile = 'apps/discovery/test/conformance.soak.test.ts';
const startFile = 'test/npm-start.test.ts';
const stuckCallsFile = 'test/stuck-calls.long.test.ts';

/** A whole cluster allocates on one thread. A larger young generation saves up to an eighth of its CPU time. */
const simulationFlags = ['--min-semi-space-size=32', '--max-semi-space-size=64'];
/** Without its cache, Vitest runs the files in the same order on every machine, so a file that disturbs a later one does so in every run. */
const oneProcess = [
  '--no-cache',
  '--maxWorkers=1',
  '--reporter=default',
  `--reporter=${join(import.meta.dirname, 'failure-reporter.mjs')}`,
];
const vitest = [bin('vitest'), 'run', ...oneProcess];
const simulated = [...vitest, ...simulationFlags.map((flag) => `--execArgv=${flag}`)];
const endToEnd = [...vitest, '--root=test/e2e'];
const installation = ['tools/dev/src/test-install.mjs', ...oneProcess];

/** @type {(name: string, lane: Lane, ...args: string[]) => Check} */
const check = (name, lane, ...args) => ({ name, lane, args });
/** @type {(...patterns: string[]) => string[]} */
const without = (...patterns) => patterns.map((pattern) => `--exclude=${pattern}`);
/** @type {(count: number) => number[]} */
const oneTo = (count) => Array.from({ length: count }, (_, place) => place + 1);
/** @type {(count: number, whole: Check) => Check[]} A shard loads the product once for all of its files, which take a few minutes together. */
const shards = (count, { name, lane, args }) =>
  oneTo(count).map((shard) => check(`${name}-${shard}`, lane, ...args, `--shard=${shard}/${count}`));

/**
 * `vitest.config.ts` leaves out the files that are too long for a tier.
 * @param {Tier} tier
 * @returns {Check[]}
 */
export function checksOf(tier) {
  // Git for Windows checks the files of the top level out with CRLF, which the formatter does not accept.
  const hasCrLf = readFileSync(join(root, 'package.json'), 'utf8').includes('\r\n');
  const slowFiles = ['.long.test.ts', '.soak.test.ts'];
  const elsewhere = without(
    ...[...simulatedFolders, 'test/e2e/'].map((folder) => `${folder}**`),
    ...[...certainFiles, repositoryFile, folderFile, discoveryFile],
    // These files test the benchmarks and not the product.
    'tools/bench/**/*.soak.test.ts',
  );
  const inEveryTier = [
    check('lint', 'certain', bin('biome'), 'check', `--formatter-enabled=${!hasCrLf}`, '.'),
    check('types', 'certain', 'tools/dev/src/check-types.mjs'),
    check('house-rules', 'certain', 'tools/house-rules/dist/main.js'),
    check('lists', 'certain', ...vitest, ...certainFiles),
    ...shards(
      2,
      check('packages', 'shared', ...vitest, ...elsewhere, ...without(...slowFiles.map((end) => `**/*${end}`))),
    ),
  ];
  const simulations = check('simulated', 'shared', ...simulated, ...simulatedFolders, ...without(...certainFiles));
  if (tier === 'quick')
    return [
      ...inEveryTier,
      ...shards(1, simulations),
      check('main-job', 'cluster', ...endToEnd, 'test/main-job.test.ts'),
    ];
  return [
    ...inEveryTier,
    check('installed-lists', 'certain', ...endToEnd, ...certainEndToEndFiles),
    ...shards(3, { ...simulations, args: [...simulations.args, ...without(seedsFile)] }),
    ...shards(10, check('long', 'cluster', ...vitest, ...slowFiles, ...elsewhere)),
    ...shards(
      4,
      check('end-to-end', 'cluster', ...endToEnd, ...without(...certainEndToEndFiles, startFile, stuckCallsFile)),
    ),
    check('install-from-git', 'cluster', ...installation, repositoryFile),
    // These two build the checkout again, which replaces the built files.
    check('install-from-folder', 'alone', ...installation, folderFile),
    check('npm-start', 'alone', ...endToEnd, startFile),
    {
      // Calls that are stuck behind each other have shown their faults on a starved machine, so this file gets one on purpose.
      ...check('stuck-calls', 'quiet', ...endToEnd, stuckCallsFile),
      environment: { FLOTILLA_BUSY_LOOPS: String(2 * availableParallelism()) },
    },
    ...oneTo(2).map((share) => ({
      ...check(`seeds-${share}`, 'background', ...simulated, seedsFile),
      environment: { FLOTILLA_SEEDS_SHARE: `${share}/2` },
    })),
    ...harm(tier !== 'thorough'),
    // The contract of discovery counts what ends within seconds.
    ...(tier === 'thorough' ? [] : [check('discovery-contract', 'alone', ...vitest, discoveryFile)]),
    ...(tier === 'release' ? beforeRelease() : []),
  ];
}

/** @type {(name: string, lane: Lane, commandLine: string) => Check} A program of `test/chaos`, which plays the run's seed. */
const chaos = (name, lane, commandLine) => ({
  ...check(name, lane, ...`test/chaos/dist/${commandLine}`.split(' ')),
  environment: { FLOTILLA_COMMIT_SEED: String(process.env['FLOTILLA_CHECK_SEED']) },
});

/** @param {boolean} isLong */
function harm(isLong) {
  const withSignals = [
    chaos('chaos', 'quiet', 'main.js --minutes 1.75 --history .reports/chaos.ndjson'),
    // The limit only asks that every kind of call is served while the fault lasts. The gaps themselves are measured by hand.
    chaos(
      'partitions',
      'quiet',
      'main.js partitions --tls --without-etcd --faults link,one-node,stopped --seconds 7 --limit-ms 6500',
    ),
    chaos('busy-machine', 'alone', 'main.js busy --loops 20 --seconds 8'),
  ];
  return [
    chaos('power-cuts', 'cluster', `power-cut/main.js --size full --cuts ${isLong ? 4 : 2}`),
    chaos('damaged-files', 'quiet', `damage/main.js --only embedded --seed 1 --parallel 2 --runs ${isLong ? 20 : 4}`),
    ...(process.platform === 'win32' ? [] : withSignals),
  ];
}

function beforeRelease() {
  const [tasks, seedsOfTask] = [20, 10];
  const firstSeed = Number(process.env['FLOTILLA_CHECK_SEED']);
  return [
    chaos('all-power-cuts-of-cluster', 'cluster', 'power-cut/main.js --only cluster'),
    chaos('all-power-cuts-of-open', 'cluster', 'power-cut/main.js --only embedded'),
    chaos('kubernetes', 'quiet', 'kubernetes/main.js'),
    chaos('helm', 'quiet', 'helm/main.js'),
    ...oneTo(tasks).map((task) =>
      check(
        `fresh-seeds-${task}`,
        'background',
        ...[...simulationFlags, 'test/sim/dist/main.js', 'explore', '--jobs=1'],
        ...[`--from=${firstSeed + (task - 1) * seedsOfTask}`, `--seeds=${seedsOfTask}`],
      ),
    ),
  ];
}
