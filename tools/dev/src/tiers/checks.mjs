// @ts-check
// The checks of each tier. A check is `STEP`, or `STEP FILE` where the step runs files of tests.
/** @import { Sources } from '../checks/sources.mjs' */
/** @import { Lane } from '../checks/terms.ts' */
import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { bin, root } from '../setup.mjs';
import { endToEndProject, groupOf, laneOf, simulationFlags } from './groups.mjs';

/** @typedef {'quick' | 'thorough' | 'soak'} Tier */

/**
 * @typedef {object} FileCheck A file of tests. Files with equal settings can share a run of vitest.
 * @property {string} name
 * @property {Lane} lane
 * @property {string} file
 * @property {{ nodeFlags?: string[] | undefined, launcher?: string, environment?: Record<string, string> }} settings
 */

/**
 * @typedef {object} ProgramCheck One run of a program.
 * @property {string} name
 * @property {Lane} lane
 * @property {string[]} args
 * @property {boolean} [writesSummary] Whether the program takes `--summary-file`. If not, its exit code is the verdict.
 * @property {boolean} [takesSeed]
 */

const mainJob = `${endToEndProject}/test/main-job.test.ts`;
const seedsTest = 'test/sim/test/seeds.test.ts';
/** These files test the benchmarks and not the product, so no tier has them. */
const runsBenchmark = /^tools\/bench\/.*\.soak\.test\.ts$/;

/**
 * @param {Tier} tier
 * @param {Sources} sources
 * @returns {(FileCheck | ProgramCheck)[]}
 */
export function checksOf(tier, sources) {
  const isInTier = { quick: /(?<!\.long|\.soak)\.test\.ts$/, thorough: /(?<!\.soak)\.test\.ts$/, soak: /\.test\.ts$/ }[
    tier
  ];
  const files = sources.paths.filter((path) => isInTier.test(path) && !runsBenchmark.test(path));
  const apart = [...loneFiles(), ...installations(), stuckCalls(), ...(tier === 'quick' ? [] : seeds())];
  const grouped = files
    .filter((file) => !apart.some((check) => check.file === file))
    .filter((file) => tier !== 'quick' || !file.startsWith(`${endToEndProject}/`))
    .map((file) => {
      const { step, nodeFlags } = groupOf(file);
      return fileCheck(step, laneOf(file, sources), file, { nodeFlags });
    });
  const others =
    tier === 'quick'
      ? [fileCheck('main-job', 'cluster', mainJob)]
      : [...apart.filter(({ file }) => files.includes(file)), ...harm(tier)];
  return [...staticChecks(), ...grouped, ...others];
}

/**
 * @param {string} step
 * @param {Lane} lane
 * @param {string} file
 * @param {FileCheck['settings']} settings
 * @returns {FileCheck}
 */
function fileCheck(step, lane, file, settings = {}) {
  return { name: `${step} ${file}`, lane, file, settings };
}

/** @returns {ProgramCheck[]} */
function staticChecks() {
  // Git for Windows checks the files of the top level out with CRLF. The formatter accepts only LF, so it is then left out.
  const hasCrLf = readFileSync(join(root, 'package.json'), 'utf8').includes('\r\n');
  if (hasCrLf) process.stdout.write('skipped: the check of formatting, because this checkout has CRLF line ends\n');
  const lint = [bin('biome'), 'check', ...(hasCrLf ? ['--formatter-enabled=false'] : []), '.'];
  return [
    { name: 'lint', lane: 'certain', args: lint },
    { name: 'types', lane: 'certain', args: ['tools/dev/src/check-types.mjs'] },
    { name: 'house-rules', lane: 'certain', args: ['tools/house-rules/dist/main.js'], writesSummary: true },
  ];
}

/** `npm start` replaces the built files. The contract of discovery counts what ends within seconds. */
function loneFiles() {
  return [`${endToEndProject}/test/npm-start.test.ts`, 'apps/discovery/test/conformance.soak.test.ts'].map((file) =>
    fileCheck('tests-that-run-alone', 'alone', file),
  );
}

/** npm installs the last commit from the repository. To install the folder it builds the checkout again, which replaces the built files. */
function installations() {
  const settings = { launcher: 'tools/dev/src/test-install.mjs' };
  return [
    fileCheck('installation', 'cluster', 'packages/flotilla/test/install/repository.test.ts', settings),
    fileCheck('installation', 'alone', 'packages/flotilla/test/install/folder.test.ts', settings),
  ];
}

/** Calls that are stuck behind each other have shown their faults on a starved machine, so this file gets one on purpose. */
function stuckCalls() {
  const environment = { FLOTILLA_BUSY_LOOPS: String(2 * availableParallelism()) };
  return fileCheck('a-busy-machine', 'quiet', `${endToEndProject}/test/stuck-calls.long.test.ts`, { environment });
}

/** Two processes of a low priority share the seeds, and take the time in which the other jobs wait or leave a core idle. */
function seeds() {
  return [1, 2].map((share) =>
    fileCheck(`seeds-${share}-of-2`, 'background', seedsTest, {
      nodeFlags: simulationFlags,
      environment: { FLOTILLA_SEEDS_SHARE: `${share}/2` },
    }),
  );
}

/**
 * The programs of `test/chaos`.
 * @param {Tier} tier
 */
function harm(tier) {
  /** @type {(name: string, lane: Lane, main: string, ...args: string[]) => ProgramCheck} */
  const program = (name, lane, main, ...args) => ({
    name,
    lane,
    args: [`test/chaos/dist/${main}.js`, ...args],
    writesSummary: true,
  });
  const isSoak = tier === 'soak';
  const damage = ['--only', 'embedded', '--seed', '1', '--parallel', '2', '--runs', isSoak ? '20' : '4'];
  // The limit only asks that every kind of call is served while the fault lasts. The gaps themselves are measured by hand.
  const partitions = [
    '--tls',
    '--without-etcd',
    '--faults',
    'link,one-node,stopped',
    '--seconds',
    '7',
    '--limit-ms',
    '6500',
  ];
  const withSignals = [
    {
      ...program('chaos', 'quiet', 'main', '--minutes', '1.75', '--history', '.reports/chaos.ndjson'),
      takesSeed: true,
    },
    program('partitions', 'quiet', 'main', 'partitions', ...partitions),
    program('a-busy-machine', 'alone', 'main', 'busy', '--loops', '20', '--seconds', '8'),
  ];
  const hasSignals = process.platform !== 'win32';
  if (!hasSignals)
    process.stdout.write('skipped: chaos, partitions and the calls on a busy machine need POSIX signals\n');
  return [
    {
      ...program('power-cuts', 'cluster', 'power-cut/main', '--size', 'full', '--cuts', isSoak ? '4' : '2'),
      takesSeed: true,
    },
    program('damaged-files', 'quiet', 'damage/main', ...damage),
    ...(hasSignals ? withSignals : []),
  ];
}
