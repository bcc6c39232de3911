// `npm test`: installs when needed, builds, and runs the quick checks. `npm test -- --thorough` adds the
// files named `*.long.test.ts`, the end-to-end tests, and harm to real processes and files. `npm test -- --soak` also runs the files named
// `*.soak.test.ts`, and gives some tests more data. Every run ends with `N passed, M failed`, which counts each test, each house rule,
// and the lint, the build and the types as one each. `contributing.md` in the manual says how long a run may take.
//
// Tests run against the built modules, in the groups of `test-groups.mjs`, side by side. The steps that replace built files, or that need a
// quiet machine, run one after the other at the end. A thorough run plays the simulation's seeds at a low priority beside most of this.
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { checkTypes } from './check-types.mjs';
import { bin, root, runBeside, runToEnd, setUp } from './setup.mjs';
import { simulationFlags, testGroups } from './test-groups.mjs';
import { readTestReports } from './test-reports.mjs';
import { summaryOf } from './test-summary.mjs';

const flags = process.argv.slice(2);
const unknownFlag = flags.find((flag) => flag !== '--thorough' && flag !== '--soak');
if (unknownFlag !== undefined) {
  process.stderr.write(`unknown argument ${unknownFlag}\nusage: npm test [-- --thorough | --soak]\n`);
  process.exit(64);
}
const isSoak = flags.includes('--soak');
const isThorough = isSoak || flags.includes('--thorough');
// Tests and `vitest.config.ts` read these.
process.env.FLOTILLA_THOROUGH = isThorough ? '1' : '0';
process.env.FLOTILLA_SOAK = isSoak ? '1' : '0';
/** Further `node` programs on which the installed package has to do its main job, separated as in `PATH`. */
const otherNodes = (process.env.FLOTILLA_OTHER_NODES ?? '').split(delimiter).filter(Boolean);
const endToEndProject = join(root, 'test', 'e2e');
/** `npm start` replaces the built files, and the contract of discovery has cases that run by the real clock. */
const loneTests = { npmStart: 'npm-start.test.ts', discovery: 'conformance.soak.test.ts' };
const seedsTest = 'test/sim/test/seeds.test.ts';
/** `.ci/run` tells how long it has worked before this run. */
const secondsBefore = Number(process.env.FLOTILLA_SECONDS_BEFORE ?? 0);
const steps = [];

/** Runs one step, and returns whether nothing failed in it. */
async function step(name, action) {
  process.stdout.write(`\n== ${name}\n`);
  const startedAt = performance.now();
  const outcome = await action();
  const seconds = (performance.now() - startedAt) / 1000;
  steps.push({ name, startSeconds: secondsBefore + startedAt / 1000, seconds, ...outcome });
  process.stdout.write(`-- ${name}: ${outcome.passed} passed, ${outcome.failed} failed (${seconds.toFixed(1)} s)\n`);
  return outcome.failed === 0;
}

/** One check that holds or does not. */
function single(holds) {
  return holds ? { passed: 1, failed: 0 } : { passed: 0, failed: 1 };
}

async function build() {
  return single((await runBeside(bin('nx'), ['run-many', '-t', 'build', '--output-style=static'])) === 0);
}

/** A step that is one run of vitest. A run that ends badly without a failed test counts as one failure. */
function tests(name, args, { node = process.execPath, environment } = {}) {
  return step(name, async () => {
    const reports = join(root, '.reports', 'tests', name.replaceAll(' ', '-'));
    rmSync(reports, { recursive: true, force: true });
    // With its cache, vitest would order the files by their times in the last run.
    const command = [bin('vitest'), 'run', '--no-cache', ...args];
    const status = await runBeside(node, command, { ...environment, FLOTILLA_TEST_REPORTS: reports });
    const outcome = readTestReports(reports);
    return status !== 0 && outcome.failed === 0 ? { ...outcome, failed: 1 } : outcome;
  });
}

/** Installs the package and runs its main job, all with the given `node` and the npm beside it. */
function mainJob(name, node) {
  const environment = node === process.execPath ? {} : { PATH: `${dirname(node)}${delimiter}${process.env.PATH}` };
  return tests(name, ['--root', endToEndProject, 'test/main-job.test.ts'], { node, environment });
}

/** Git for Windows checks the files of the top level out with CRLF. The formatter accepts only LF, so it is then left out. */
function lint() {
  const hasCrLf = readFileSync(join(root, 'package.json'), 'utf8').includes('\r\n');
  if (hasCrLf) process.stdout.write('skipped: the check of formatting, because this checkout has CRLF line ends\n');
  return single(runToEnd(bin('biome'), ['check', ...(hasCrLf ? ['--formatter-enabled=false'] : []), '.']).status === 0);
}

function houseRules() {
  const checker = join(root, 'tools', 'house-rules', 'dist', 'main.js');
  if (!existsSync(checker)) return { passed: 0, failed: 1 };
  const result = runToEnd(process.execPath, [checker, '--summary-file', join(root, '.reports', 'house-rules.json')]);
  if (result.status !== 0 && result.status !== 1) return { passed: 0, failed: 1 };
  return JSON.parse(readFileSync(join(root, '.reports', 'house-rules.json'), 'utf8'));
}

/** Runs a program of `test/chaos` and returns the numbers of its last line. Its exit code 69 says that this machine lacks what it needs. */
async function harm(name, program, ...args) {
  const summary = join(root, '.reports', `${name}.json`);
  rmSync(summary, { force: true });
  const main = join(root, 'test', 'chaos', 'dist', program);
  const status = await runBeside(process.execPath, [main, ...args, '--summary-file', summary]);
  if (status === 69) return { passed: 0, failed: 0, skipped: 1 };
  return existsSync(summary) ? JSON.parse(readFileSync(summary, 'utf8')) : { passed: 0, failed: 1 };
}

/** Harm to real processes: the kinds that the machine allows, in an order that is new each time and told with its seed. */
function chaos() {
  return harm('chaos', 'main.js', '--minutes', '1.75', '--history', join(root, '.reports', 'chaos.ndjson'));
}

/** The limit only asks that every kind of call is served while the fault lasts. The gaps themselves are measured by hand. */
function partitions() {
  const faults = ['--faults', 'link,one-node,stopped', '--seconds', '7', '--limit-ms', '6500'];
  return harm('partitions', 'main.js', 'partitions', '--tls', '--without-etcd', ...faults);
}

async function mainJobOnOtherNodes() {
  for (const node of otherNodes) {
    const { stdout, error } = runToEnd(node, ['--version'], { quiet: true });
    if (error === undefined) await mainJob(`main job on Node ${stdout.trim()}`, node);
    else await step('main job on another Node', () => ({ ...single(false), failures: [error.message] }));
  }
}

/** Runs the jobs in their order, several at a time: while the tests of one job wait for processes or timers, those of another compute. */
async function inLanes(lanes, jobs) {
  const waiting = [...jobs];
  const lane = async () => {
    while (waiting.length > 0) await waiting.shift()();
  };
  await Promise.all(Array.from({ length: lanes }, lane));
}

function oneWorker(nodeFlags = []) {
  return ['--maxWorkers=1', ...nodeFlags.map((flag) => `--execArgv=${flag}`)];
}

function groupJobs() {
  const apart = [`apps/discovery/test/${loneTests.discovery}`, ...(isThorough ? [seedsTest] : [])];
  return testGroups().map(
    ({ name, folders, nodeFlags }) =>
      () =>
        tests(name, [...oneWorker(nodeFlags), ...apart.map((file) => `--exclude=${file}`), ...folders]),
  );
}

/**
 * A seed runs in simulated time, so waiting for a core does it no harm. Two processes of a low priority therefore share the seeds, and
 * take the time in which the other steps wait or leave a core idle.
 */
function seedsInBackground() {
  const play = (share) =>
    tests(`seeds ${share} of 2`, [...oneWorker(simulationFlags), seedsTest], {
      environment: { FLOTILLA_SEEDS_SHARE: `${share}/2` },
    });
  return Promise.all([play(1), play(2)]);
}

function quickTests() {
  return inLanes(4, [...groupJobs(), () => mainJob('main job', process.execPath), mainJobOnOtherNodes]);
}

async function thoroughTests() {
  const endToEnd = () =>
    tests('end-to-end tests', ['--root', endToEndProject, '--maxWorkers=2', `--exclude=**/${loneTests.npmStart}`]);
  const powerCuts = () =>
    step('power cuts', () => harm('power-cut', join('power-cut', 'main.js'), '--cuts', isSoak ? '4' : '2'));
  const seeds = seedsInBackground();
  await inLanes(4, [endToEnd, ...groupJobs(), powerCuts, mainJobOnOtherNodes]);
  const damageSeries = ['--only', 'embedded', '--seed', '1', '--parallel', '2', '--runs', isSoak ? '20' : '4'];
  await step('damaged files', () => harm('damage', join('damage', 'main.js'), ...damageSeries));
  const hasSignals = process.platform !== 'win32';
  if (hasSignals) {
    await step('chaos', chaos);
    await step('partitions', partitions);
  } else process.stdout.write('\nskipped: chaos needs POSIX signals\n');
  await seeds;
  if (hasSignals)
    await step('a busy machine', () => harm('busy', 'main.js', 'busy', '--loops', '20', '--seconds', '8'));
  await tests('tests that run alone', [
    '--maxWorkers=1',
    `test/e2e/test/${loneTests.npmStart}`,
    `apps/discovery/test/${loneTests.discovery}`,
  ]);
}

/** Node 20 takes three times as long to start with further certificate authorities. Of the thousands of processes only npm needs them. */
function leaveAuthoritiesToNpm() {
  if (isSoak || process.env.NODE_EXTRA_CA_CERTS === undefined) return;
  process.env.FLOTILLA_NPM_CA_CERTS = process.env.NODE_EXTRA_CA_CERTS;
  delete process.env.NODE_EXTRA_CA_CERTS;
}

setUp();
leaveAuthoritiesToNpm();
// What takes seconds comes first, and its failure ends the run.
const isSound =
  (await step('lint', lint)) &&
  (await step('build', build)) &&
  (await step('types', () => single(checkTypes()))) &&
  (await step('house rules', houseRules));
if (isSound) await (isThorough ? thoroughTests() : quickTests());
process.stdout.write(summaryOf(steps, secondsBefore + performance.now() / 1000));
process.exitCode = steps.every(({ failed }) => failed === 0) ? 0 : 1;
