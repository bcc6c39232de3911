// `npm test`: installs when needed, builds, and runs the quick checks. `npm test -- --thorough` adds the
// files named `*.long.test.ts`, the end-to-end tests, and harm to real processes and files. `npm test -- --soak` also runs the files named
// `*.soak.test.ts`, and gives some tests more data. Every run ends with `N passed, M failed`, which counts each test, each house rule,
// and the lint, the build and the types as one each. `contributing.md` in the manual says how long a run may take.
//
// Tests run against the built modules, in the groups of `test-groups.mjs`, side by side. The steps that replace built files, or that need a
// quiet machine, run one after the other at the end. A thorough run plays the simulation's seeds at a low priority beside most of this.
//
// `--only STEP` runs one step on what was last built, and ends with 69 if all of the step is skipped. `--list` prints the steps as JSON.
// The release check runs the soak tier in pieces with these two.
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { basename, delimiter, dirname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { checkTypes } from './check-types.mjs';
import { presentCommit, seedOf } from './commit-seed.mjs';
import { bin, root, runBeside, runToEnd, setUp } from './setup.mjs';
import { simulationFlags, testGroups } from './test-groups.mjs';
import { readTestReports } from './test-reports.mjs';
import { summaryOf } from './test-summary.mjs';

const usage = 'usage: npm test [-- [--thorough | --soak] [--list | --only STEP [--reports FOLDER] [FILE ...]]]';

function refuse(reason) {
  process.stderr.write(`${reason}\n${usage}\n`);
  process.exit(64);
}

function readArguments() {
  const [flag, text] = [{ type: 'boolean' }, { type: 'string' }];
  try {
    const options = { thorough: flag, soak: flag, list: flag, only: text, reports: text };
    return parseArgs({ options, allowPositionals: true });
  } catch (error) {
    return refuse(error.message);
  }
}

const { values: options, positionals: chosenFiles } = readArguments();
const isSoak = options.soak === true;
const isThorough = isSoak || options.thorough === true;
// Tests and `vitest.config.ts` read these.
process.env.FLOTILLA_THOROUGH = isThorough ? '1' : '0';
process.env.FLOTILLA_SOAK = isSoak ? '1' : '0';
process.env.FLOTILLA_COMMIT_SEED = String(seedOf(presentCommit(root)));
/** Further `node` programs on which the installed package has to do its main job, separated as in `PATH`. */
const otherNodes = (process.env.FLOTILLA_OTHER_NODES ?? '').split(delimiter).filter(Boolean);
const endToEndProject = join(root, 'test', 'e2e');
/** `npm start` replaces the built files. The contract of discovery and the benchmark of bursts run by the real clock. */
const loneTests = {
  npmStart: 'test/e2e/test/npm-start.test.ts',
  discovery: 'apps/discovery/test/conformance.soak.test.ts',
  bursts: 'tools/bench/test/bursts.soak.test.ts',
};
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
    const reports = resolve(root, options.reports ?? join('.reports', 'tests', name.replaceAll(' ', '-')));
    for (const file of ['vitest.json', 'failures.json']) rmSync(join(reports, file), { force: true });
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
    while (waiting.length > 0) await waiting.shift().run();
  };
  await Promise.all(Array.from({ length: lanes }, lane));
}

function oneWorker(nodeFlags = []) {
  return ['--maxWorkers=1', ...nodeFlags.map((flag) => `--execArgv=${flag}`)];
}

/** A job of one step. */
function job(name, action) {
  return { name, run: () => step(name, action) };
}

/** A job that runs the files of tests in `folders`, except those of `apart`. `--only` may choose some of the files. */
function filesJob(name, args, folders, apart = []) {
  const paths = chosenFiles.length > 0 ? chosenFiles : folders;
  return { name, folders, apart, run: () => tests(name, [...args, ...paths.map((path) => join(root, path))]) };
}

function groupJobs() {
  const apart = [loneTests.discovery, loneTests.bursts, ...(isThorough ? [seedsTest] : [])];
  return testGroups().map(({ name, folders, nodeFlags }) =>
    filesJob(name, [...oneWorker(nodeFlags), ...apart.map((file) => `--exclude=${file}`)], folders, apart),
  );
}

/**
 * A seed runs in simulated time, so waiting for a core does it no harm. Two processes of a low priority therefore share the seeds, and
 * take the time in which the other steps wait or leave a core idle.
 */
function seedsJob(share) {
  const name = `seeds ${share} of 2`;
  const environment = { FLOTILLA_SEEDS_SHARE: `${share}/2` };
  return { name, run: () => tests(name, [...oneWorker(simulationFlags), seedsTest], { environment }) };
}

/**
 * The jobs of this run. Those of `first` take seconds, and a failure of one ends the run. Then come the `shared` jobs side by side, and the
 * `quiet` ones in turn, all beside the `seeds`. The `last` jobs have the machine for themselves.
 */
function plan() {
  const first = [
    job('lint', lint),
    job('build', build),
    job('types', () => single(checkTypes())),
    job('house rules', houseRules),
  ];
  const onOtherNodes = { name: 'main job on other Nodes', run: mainJobOnOtherNodes };
  if (!isThorough) {
    const onThisNode = { name: 'main job', run: () => mainJob('main job', process.execPath) };
    return { first, seeds: [], shared: [...groupJobs(), onThisNode, onOtherNodes], quiet: [], last: [] };
  }
  // The release check runs several pieces side by side, and counts one worker for each.
  const workers = options.only === undefined ? ['--maxWorkers=2'] : oneWorker();
  const endToEndArgs = ['--root', endToEndProject, ...workers, `--exclude=**/${basename(loneTests.npmStart)}`];
  const damageSeries = ['--only', 'embedded', '--seed', '1', '--parallel', '2', '--runs', isSoak ? '20' : '4'];
  const withSignals = (name, action) => job(name, process.platform === 'win32' ? () => withoutSignals(name) : action);
  return {
    first,
    seeds: [seedsJob(1), seedsJob(2)],
    shared: [
      filesJob('end-to-end tests', endToEndArgs, ['test/e2e/test/'], [loneTests.npmStart]),
      ...groupJobs(),
      job('power cuts', () => harm('power-cut', join('power-cut', 'main.js'), '--cuts', isSoak ? '4' : '2')),
      onOtherNodes,
    ],
    quiet: [
      job('damaged files', () => harm('damage', join('damage', 'main.js'), ...damageSeries)),
      withSignals('chaos', chaos),
      withSignals('partitions', partitions),
    ],
    last: [
      withSignals('a busy machine', () => harm('busy', 'main.js', 'busy', '--loops', '20', '--seconds', '8')),
      filesJob('tests that run alone', ['--maxWorkers=1'], Object.values(loneTests)),
    ],
  };
}

function withoutSignals(name) {
  process.stdout.write(`skipped: ${name} needs POSIX signals\n`);
  return { passed: 0, failed: 0, skipped: 1 };
}

async function runAll({ first, seeds, shared, quiet, last }) {
  for (const { run } of first) if (!(await run())) return;
  const seedsPlayed = inLanes(seeds.length, seeds);
  await inLanes(4, shared);
  await inLanes(1, quiet);
  await seedsPlayed;
  await inLanes(1, last);
}

/** The jobs under the names that `--only` takes, each with the lane in which the release check runs it. */
function listOf({ first, seeds, shared, quiet, last }) {
  const lanes = { alone: [...first, ...last], quiet, shared: [...seeds, ...shared] };
  return Object.entries(lanes).flatMap(([lane, jobs]) =>
    jobs.map((each) => ({ ...each, name: each.name.toLowerCase().replaceAll(' ', '-'), lane })),
  );
}

/** The job that `--only` names. */
function chosenJob(jobs) {
  const chosen = jobs.find(({ name }) => name === options.only);
  if (options.only === undefined) {
    if (chosenFiles.length > 0) refuse(`unknown argument ${chosenFiles[0]}`);
    if (options.reports !== undefined) refuse('--reports needs --only');
  } else if (chosen === undefined)
    refuse(`--only: this tier has no step ${options.only}, but ${jobs.map(({ name }) => name).join(', ')}`);
  const stranger = chosenFiles.find((file) => !chosen.folders?.some((folder) => file.startsWith(folder)));
  if (stranger !== undefined) refuse(`${stranger} is no file of the step ${chosen.name}; give a path from the root`);
  return chosen;
}

/** Node 20 takes three times as long to start with further certificate authorities. Of the thousands of processes only npm needs them. */
function leaveAuthoritiesToNpm() {
  if (isSoak || process.env.NODE_EXTRA_CA_CERTS === undefined) return;
  process.env.FLOTILLA_NPM_CA_CERTS = process.env.NODE_EXTRA_CA_CERTS;
  delete process.env.NODE_EXTRA_CA_CERTS;
}

const jobs = plan();
const chosen = chosenJob(listOf(jobs));
if (options.list) process.stdout.write(`${JSON.stringify(listOf(jobs), undefined, 2)}\n`);
else {
  setUp();
  leaveAuthoritiesToNpm();
  await (chosen === undefined ? runAll(jobs) : chosen.run());
  process.stdout.write(summaryOf(steps, secondsBefore + performance.now() / 1000));
  if (steps.some(({ failed }) => failed > 0)) process.exitCode = 1;
  else if (steps.every(({ passed }) => passed === 0)) process.exitCode = 69;
}
