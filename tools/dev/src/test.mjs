// `npm test`: installs when needed, builds, and runs every check that must hold. Ends with `N passed, M failed`, which
// adds up the tests of all packages and one for each project's types, the lint and each house rule. `npm test -- --thorough` plays six times
// as many seeds of the simulation, runs the files named `*.long.test.ts` too,
// and does harm to a cluster of processes for two minutes, with one verdict more for each check of it.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { bin, root, runToEnd, setUp } from './setup.mjs';
import { clearTestReports, readTestReports } from './test-reports.mjs';

const isThorough = process.argv.includes('--thorough');
// Tests read it, and nx tells by it the results that it keeps apart.
process.env.FLOTILLA_THOROUGH = isThorough ? '1' : '0';
const steps = [];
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
function single(command, args) {
  return runToEnd(command, args).status === 0 ? { passed: 1, failed: 0 } : { passed: 0, failed: 1 };
}

function nx(target, ...rest) {
  return (
    runToEnd(bin('nx'), ['run-many', '-t', target, '--output-style=static', '--nxBail=false', ...rest]).status === 0
  );
}

/** Runs a test target in every project that has it. */
function tests(target, ...rest) {
  clearTestReports(root, target);
  return judge(target, nx(target, ...rest, isBuilt));
}

/** Adds up the reports; a project that ended badly without a failed test counts as one failure. */
function judge(target, succeeded) {
  const sum = readTestReports(root, target);
  return !succeeded && sum.failed === 0 ? { ...sum, failed: 1 } : sum;
}

/** Begins the end-to-end tests, which mostly wait, beside whatever runs next. The function that is returned waits for them and shows their output. */
function beginEndToEnd() {
  clearTestReports(root, 'e2e');
  const log = join(root, '.reports', 'e2e.log');
  mkdirSync(dirname(log), { recursive: true });
  const output = openSync(log, 'w');
  const options = { cwd: root, stdio: ['ignore', output, output], shell: process.platform === 'win32' };
  const ended = once(spawn('npm', ['run', 'e2e', '--workspaces', '--if-present'], options), 'exit');
  closeSync(output);
  return async () => {
    const [status] = await ended;
    process.stdout.write(readFileSync(log));
    return judge('e2e', status === 0);
  };
}

function houseRules() {
  const checker = join(root, 'tools', 'house-rules', 'dist', 'main.js');
  if (!existsSync(checker)) return { passed: 0, failed: 1 };
  const result = runToEnd(process.execPath, [checker, '--summary-file', join(root, '.reports', 'house-rules.json')]);
  if (result.status !== 0 && result.status !== 1) return { passed: 0, failed: 1 };
  return JSON.parse(readFileSync(join(root, '.reports', 'house-rules.json'), 'utf8'));
}

/** Harm to real processes: every kind that the machine allows, in an order that is new each time and told with its seed. */
function chaos() {
  const program = join(root, 'test', 'chaos', 'dist', 'main.js');
  const summary = join(root, '.reports', 'chaos.json');
  const history = join(root, '.reports', 'chaos.ndjson');
  rmSync(summary, { force: true });
  runToEnd(process.execPath, [program, '--minutes', '2', '--summary-file', summary, '--history', history]);
  return existsSync(summary) ? JSON.parse(readFileSync(summary, 'utf8')) : { passed: 0, failed: 1 };
}

setUp();
await step('build', () => (nx('build') ? { passed: 1, failed: 0 } : { passed: 0, failed: 1 }));
const awaitEndToEnd = isThorough ? undefined : beginEndToEnd();
await step('types', () => (nx('typecheck', isBuilt) ? { passed: 1, failed: 0 } : { passed: 0, failed: 1 }));
await step('lint', () => single(bin('biome'), ['check', '.']));
await step('house rules', houseRules);
await step('unit and simulation tests', () => tests('test', '--parallel=2'));
await step('end-to-end tests', awaitEndToEnd ?? (() => tests('e2e', '--parallel=1')));
if (isThorough) await step('chaos', chaos);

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
