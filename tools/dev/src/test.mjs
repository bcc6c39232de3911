// `npm test`: installs when needed, builds, and runs every check that must hold. Ends with `N passed, M failed`, which
// adds up the tests of all packages and one for each project's types, the lint and each house rule. `npm test -- --thorough` runs the
// files named `*.long.test.ts` too, and does harm to a cluster of processes for two minutes, with one verdict more for each check of it.
// Where the machine allows, it also cuts the power of some file systems. `npm test -- --soak` does all that, runs the files named
// `*.soak.test.ts`, and gives some tests more data.
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { bin, root, runBeside, runToEnd, setUp } from './setup.mjs';
import { clearTestReports, readTestReports } from './test-reports.mjs';

const isSoak = process.argv.includes('--soak');
const isThorough = isSoak || process.argv.includes('--thorough');
// Tests read these, and nx tells by them the results that it keeps apart.
process.env.FLOTILLA_THOROUGH = isThorough ? '1' : '0';
process.env.FLOTILLA_SOAK = isSoak ? '1' : '0';
const steps = [];
/** The end of a run gives the message of so many failures, and only the names of the others. */
const explainedFailures = 5;
/** After the build, nx need not copy every `dist` from its cache again, and must not while tests run. */
const isBuilt = '--excludeTaskDependencies';

async function step(name, action) {
  process.stdout.write(`\n== ${name}\n`);
  const startedAt = performance.now();
  const outcome = await action();
  const seconds = ((performance.now() - startedAt) / 1000).toFixed(1);
  steps.push({ name, seconds, ...outcome });
  process.stdout.write(`-- ${name}: ${outcome.passed} passed, ${outcome.failed} failed (${seconds} s)\n`);
}

/** One check that holds or does not. */
function single(holds) {
  return holds ? { passed: 1, failed: 0 } : { passed: 0, failed: 1 };
}

async function nx(target, ...rest) {
  return (
    (await runBeside(bin('nx'), ['run-many', '-t', target, '--output-style=static', '--nxBail=false', ...rest])) === 0
  );
}

/** Runs a test target and adds up the reports; a project that ended badly without a failed test counts as one failure. */
async function tests(target, ...rest) {
  clearTestReports(root, target);
  const succeeded = await nx(target, ...rest, isBuilt);
  const sum = readTestReports(root, target);
  return !succeeded && sum.failed === 0 ? { ...sum, failed: 1 } : sum;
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
function harm(name, program, ...args) {
  const summary = join(root, '.reports', `${name}.json`);
  rmSync(summary, { force: true });
  const main = join(root, 'test', 'chaos', 'dist', program);
  const { status } = runToEnd(process.execPath, [main, ...args, '--summary-file', summary]);
  if (status === 69) return { passed: 0, failed: 0, skipped: 1 };
  return existsSync(summary) ? JSON.parse(readFileSync(summary, 'utf8')) : { passed: 0, failed: 1 };
}

/** Harm to real processes: every kind that the machine allows, in an order that is new each time and told with its seed. */
function chaos() {
  return harm('chaos', 'main.js', '--minutes', '1.75', '--history', join(root, '.reports', 'chaos.ndjson'));
}

setUp();
await step('build', async () => single(await nx('build')));
await step('types', async () => single(await nx('typecheck', isBuilt)));
await step('lint', lint);
await step('house rules', houseRules);
// Side by side: end-to-end tests mostly wait, and the others mostly compute.
await Promise.all([
  step('unit and simulation tests', () => tests('test', '--parallel=2')),
  step('end-to-end tests', () => tests('e2e')),
]);
// One after the other, since `npm start` replaces the built files.
await step('tests that run alone', () => tests('e2e-alone', '--parallel=1'));
const damageSeries = ['--only', 'embedded', '--seed', '1', '--parallel', '2', '--runs', '20'];
await step('damaged files', () => harm('damage', join('damage', 'main.js'), ...damageSeries));
if (isThorough && process.platform === 'win32') process.stdout.write('\nskipped: chaos needs POSIX signals\n');
else if (isThorough) await step('chaos', chaos);
if (isThorough)
  await step('power cuts', () => harm('power-cut', join('power-cut', 'main.js'), '--cuts', isSoak ? '4' : '3'));

// The steps print side by side and at length, and a CI service may keep only the end: so the failures are named once more here.
const failures = steps.flatMap((entry) => entry.failures ?? []);
if (failures.length > 0) process.stdout.write('\n== what failed\n');
for (const [place, failure] of failures.entries())
  process.stdout.write(`${place < explainedFailures ? failure : failure.split('\n')[0]}\n`);

process.stdout.write('\n');
for (const { name, seconds, passed, failed, skipped = 0 } of steps) {
  const skips = skipped > 0 ? `, ${skipped} skipped` : '';
  process.stdout.write(
    `${name.padEnd(28)}${`${passed} passed, ${failed} failed${skips}`.padEnd(36)}${seconds.padStart(8)} s\n`,
  );
}
const total = (field) => steps.reduce((sum, entry) => sum + entry[field], 0);
process.stdout.write(`\n${total('passed')} passed, ${total('failed')} failed\n`);
process.exitCode = total('failed') === 0 ? 0 : 1;
