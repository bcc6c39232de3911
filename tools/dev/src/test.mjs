// `npm test`: installs when needed, builds, and runs the checks that fit into five minutes on two cores. `npm test -- --thorough` adds the
// files named `*.long.test.ts`, all end-to-end tests, and harm to real processes and files. `npm test -- --soak` also runs the files named
// `*.soak.test.ts`, and gives some tests more data. Every run ends with `N passed, M failed`, which counts each test, each house rule,
// and the lint, the build and the types as one each.
//
// Tests run against the built modules, through the target that `nx-plugin.mjs` adds. Two jobs run at a time, the longest first. The steps
// that replace built files, or that need a quiet machine, run alone at the end.
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { checkTypes } from './check-types.mjs';
import { hasQuickTests, projectsWith } from './projects.mjs';
import { bin, root, runBeside, runToEnd, setUp } from './setup.mjs';
import { clearTestReports, readTestReports } from './test-reports.mjs';
import { summaryOf } from './test-summary.mjs';

const flags = process.argv.slice(2);
const unknownFlag = flags.find((flag) => flag !== '--thorough' && flag !== '--soak');
if (unknownFlag !== undefined) {
  process.stderr.write(`unknown argument ${unknownFlag}\nusage: npm test [-- --thorough | --soak]\n`);
  process.exit(64);
}
const isSoak = flags.includes('--soak');
const isThorough = isSoak || flags.includes('--thorough');
// Tests read these, and nx tells by them the results that it keeps apart.
process.env.FLOTILLA_THOROUGH = isThorough ? '1' : '0';
process.env.FLOTILLA_SOAK = isSoak ? '1' : '0';
/** Further `node` programs on which the installed package has to do its main job, separated as in `PATH`. */
const otherNodes = (process.env.FLOTILLA_OTHER_NODES ?? '').split(delimiter).filter(Boolean);
const steps = [];

/** Runs one step, and returns whether nothing failed in it. */
async function step(name, action) {
  process.stdout.write(`\n== ${name}\n`);
  const startedAt = performance.now();
  const outcome = await action();
  const seconds = ((performance.now() - startedAt) / 1000).toFixed(1);
  steps.push({ name, seconds, ...outcome });
  process.stdout.write(`-- ${name}: ${outcome.passed} passed, ${outcome.failed} failed (${seconds} s)\n`);
  return outcome.failed === 0;
}

/** One check that holds or does not. */
function single(holds) {
  return holds ? { passed: 1, failed: 0 } : { passed: 0, failed: 1 };
}

function nx(target, args = [], environment = {}) {
  return runBeside(
    bin('nx'),
    ['run-many', '-t', target, '--output-style=static', '--nxBail=false', ...args],
    environment,
  );
}

/** Adds up the reports of a run of tests; a run that ended badly without a failed test counts as one failure. */
async function reported(projects, run) {
  clearTestReports(projects);
  const status = await run();
  const sum = readTestReports(projects);
  return status !== 0 && sum.failed === 0 ? { ...sum, failed: 1 } : sum;
}

function tests(target, { projects = projectsWith(target), parallel = 1, environment } = {}) {
  const names = projects.map(({ name }) => name).join(',');
  // After the build, nx need not copy every `dist` from its cache again, and must not while tests run.
  const args = ['-p', names, `--parallel=${parallel}`, '--excludeTaskDependencies'];
  return reported(projects, () => nx(target, args, environment));
}

/** As many workers as there are cores: one project on each. */
function unitTests(projects) {
  const environment = { VITEST_MAX_WORKERS: '1' };
  return tests('test-built', { projects, parallel: availableParallelism(), environment });
}

/** Installs the package and runs its main job, all with the given `node` and the npm beside it. */
function mainJob(node) {
  const directory = join(root, 'test', 'e2e');
  const args = [bin('vitest'), 'run', '--root', directory, 'test/main-job.test.ts'];
  const environment = node === process.execPath ? {} : { PATH: `${dirname(node)}${delimiter}${process.env.PATH}` };
  return reported([{ directory }], () => runBeside(node, args, environment));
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

/** Harm to real processes: every kind that the machine allows, in an order that is new each time and told with its seed. */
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
    if (error === undefined) await step(`main job on Node ${stdout.trim()}`, () => mainJob(node));
    else await step('main job on another Node', () => ({ ...single(false), failures: [error.message] }));
  }
}

/** Runs the jobs in their order, two at a time: while the tests of one job wait for processes or timers, those of the other compute. */
async function inTwoLanes(jobs) {
  const waiting = [...jobs];
  const lane = async () => {
    while (waiting.length > 0) await waiting.shift()();
  };
  await Promise.all([lane(), lane()]);
}

/**
 * The tests of the projects, as three jobs. The two projects that simulate whole clusters take longest by far. nx would start them last,
 * because hardly any project depends on them, and a core would then be idle until they end.
 */
function projectJobs() {
  const projects = projectsWith('test').filter((project) => isThorough || hasQuickTests(project));
  const simulating = projects.filter(({ name }) => name === '@flotilla/sim' || name === '@flotilla/integration');
  const others = projects.filter((project) => !simulating.includes(project));
  const isPackage = ({ directory }) => dirname(directory) === join(root, 'packages');
  return {
    clusters: () => step('simulated clusters', () => unitTests(simulating)),
    packages: () => step('packages', () => unitTests(others.filter(isPackage))),
    programs: () => step('programs and tools', () => unitTests(others.filter((project) => !isPackage(project)))),
  };
}

async function quickTests() {
  const { clusters, packages, programs } = projectJobs();
  const mainJobs = async () => {
    await step('main job', () => mainJob(process.execPath));
    await mainJobOnOtherNodes();
  };
  await inTwoLanes([clusters, packages, mainJobs, programs]);
}

async function thoroughTests() {
  const { clusters, packages, programs } = projectJobs();
  // One job, because these steps write their reports to the same files.
  const endToEnd = async () => {
    await step('end-to-end tests', () => tests('e2e'));
    await step('examples in the docs', () => tests('e2e-docs'));
    await mainJobOnOtherNodes();
  };
  const powerCuts = () =>
    step('power cuts', () => harm('power-cut', join('power-cut', 'main.js'), '--cuts', isSoak ? '4' : '3'));
  await inTwoLanes([clusters, endToEnd, packages, programs, powerCuts]);
  // One after the other, since `npm start` replaces the built files.
  await step('tests that run alone', () => tests('e2e-alone'));
  const damageSeries = ['--only', 'embedded', '--seed', '1', '--parallel', '2', '--runs', '20'];
  await step('damaged files', () => harm('damage', join('damage', 'main.js'), ...damageSeries));
  if (process.platform === 'win32') process.stdout.write('\nskipped: chaos needs POSIX signals\n');
  else {
    await step('chaos', chaos);
    await step('partitions', partitions);
    await step('a busy machine', () => harm('busy', 'main.js', 'busy', '--loops', '20', '--seconds', '8'));
  }
}

setUp();
// What takes seconds comes first, and its failure ends the run.
const isSound =
  (await step('lint', lint)) &&
  (await step('build', async () => single((await nx('build')) === 0))) &&
  (await step('types', () => single(checkTypes()))) &&
  (await step('house rules', houseRules));
if (isSound) await (isThorough ? thoroughTests() : quickTests());
process.stdout.write(summaryOf(steps));
process.exitCode = steps.every(({ failed }) => failed === 0) ? 0 : 1;
