// @ts-check
// The course of `npm test`, whatever its tiers are. It prints the programs' output as it comes, and needs nothing of POSIX.
/** @import { Context, JobEnd, Part, Program, Subject, Timing } from '../checks/terms.ts' */
/** @import { Tier } from './checks.mjs' */
import { spawn } from 'node:child_process';
import { setMaxListeners } from 'node:events';
import { availableParallelism } from 'node:os';
import { contextOf } from '../checks/context.mjs';
import { hasPassed, runsFolder } from '../checks/journal.mjs';
import { Refusal } from '../checks/refusal.mjs';
import { Run } from '../checks/run.mjs';
import { Sources } from '../checks/sources.mjs';
import { openChecks, tasksFor } from '../checks/tasks.mjs';
import { say } from '../checks/words.mjs';
import { quietNx } from '../setup.mjs';
import { checksOfStep, parseOptions, usage } from './options.mjs';
import { summaryOf } from './summary.mjs';
import { rememberTimes } from './times.mjs';

const exitCodes = { passed: 0, failed: 1, refused: 64, skipped: 69, interrupted: 130 };
/** `.ci/run` tells how long it has worked before this run. */
const secondsBefore = Number(process.env['SECONDS_BEFORE_TESTS'] ?? 0);

/** @typedef {Subject & { partOf: (tier: Tier) => Part }} Tiers */

/**
 * Does what the arguments ask, and resolves with the exit code.
 * @param {Tiers} tiers
 * @param {readonly string[]} args
 */
export async function testCommand(tiers, args) {
  try {
    return exitCodes[await obey(tiers, parseOptions(args))];
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    process.stderr.write(`npm test: ${error.message}\n`);
    return exitCodes.refused;
  }
}

function nowSeconds() {
  return secondsBefore + performance.now() / 1_000;
}

/**
 * @param {Tiers} tiers
 * @param {ReturnType<typeof parseOptions>} options
 * @returns {Promise<keyof typeof exitCodes>}
 */
async function obey({ root, build, partOf }, options) {
  if (options.help) {
    say(usage);
    return 'passed';
  }
  const stop = interruption();
  const sources = new Sources(root);
  /** @type {Timing[]} */
  const timings = [];
  /** @type {(name: string, results?: Timing['results']) => void} */
  const timePreparation = (name, results = []) => {
    const fromSeconds = timings.at(-1)?.toSeconds ?? 0;
    timings.push({ name, lane: 'preparation', fromSeconds, toSeconds: nowSeconds(), results });
  };
  if (secondsBefore > 0) timePreparation('the downloads and the first build');
  if (options.only === undefined && !options.list && !options.remembersTimes) {
    const built = await runOpenly({ args: build }, root, stop);
    if (stop.aborted) return 'interrupted';
    if (built.status !== 0) {
      say(`FAILED the build: ${built.description}\n0 passed, 1 failed`);
      return 'failed';
    }
    timePreparation('the build', [{ check: 'build' }]);
  }

  const context = contextOf(sources);
  const { journal } = context;
  const part = partOf(options.tier);
  const checks = await chosenChecks(part, context, options);
  if (options.list || options.remembersTimes) {
    say(
      options.list ? checks.join('\n') : `${rememberTimes(journal, checks)} of ${checks.length} checks have a new time`,
    );
    return 'passed';
  }
  const open = new Set(options.usesJournal ? openChecks(part, checks, context) : checks);
  /** @param {string} check */
  const standingOf = (check) => journal.standingOf(part.name, check, context.key);
  const taken = checks.flatMap((check) => (open.has(check) ? [] : (standingOf(check).result ?? [])));
  timePreparation('hashing the tree');

  if (taken.length > 0) say(`${taken.length} checks have passed on the same tree, and are not run again`);
  const run = new Run(context, { launch: (job, end) => runOpenly(job, root, end), stop, timings, nowSeconds });
  const isWhole = await run.play(tasksFor(part, [...open], context), availableParallelism());
  const results = timings.flatMap((timing) => timing.results);
  const unsteady = checks.filter((check) => standingOf(check).hasEverFailed && hasPassed(standingOf(check).result));
  const notes = [
    `The time of each check is in ${runsFolder}/${journal.run}/times.txt.`,
    ...(run.changedFile === undefined
      ? []
      : [`${run.changedFile} has changed during the run, so later results are not recorded.`]),
    ...(isWhole ? [] : ['A certain check has failed, so the run has ended early.']),
    ...(stop.aborted ? ['The run was interrupted.'] : []),
  ];
  say(summaryOf({ tier: part.name, timings, taken, unsteady, notes, seconds: nowSeconds() }));
  if (results.some(({ failure }) => failure !== undefined)) return 'failed';
  if (stop.aborted) return 'interrupted';
  return taken.length === 0 && results.every(({ isEmpty }) => isEmpty) ? 'skipped' : 'passed';
}

/**
 * The checks that the options choose.
 * @param {Part} part
 * @param {Context} context
 * @param {ReturnType<typeof parseOptions>} options
 */
async function chosenChecks(part, context, { certain, only, files }) {
  let checks = await part.checks(context);
  if (certain)
    checks = tasksFor(part, checks, context).flatMap(({ job }) => (job.lane === 'certain' ? job.checks : []));
  return only === undefined ? checks : checksOfStep(checks, only, files);
}

/** Aborts at the first Ctrl-C or SIGTERM, so that the run still reports and removes its files. A second one ends the process. */
function interruption() {
  const controller = new AbortController();
  setMaxListeners(0, controller.signal);
  for (const name of ['SIGINT', 'SIGTERM']) process.once(name, () => controller.abort());
  return controller.signal;
}

/**
 * Runs a program that prints to this process's output, until the program ends. `stop` asks it to.
 * @param {Program} program
 * @param {string} root
 * @param {AbortSignal} stop
 * @returns {Promise<JobEnd>}
 */
function runOpenly({ args, environment }, root, stop) {
  const env = quietNx({ ...process.env, ...environment });
  const child = spawn(process.execPath, args, { cwd: root, env, stdio: ['ignore', 'inherit', 'inherit'] });
  const kill = () => child.kill();
  stop.addEventListener('abort', kill);
  /** @type {Promise<JobEnd>} */
  const end = new Promise((resolve) => {
    child.once('error', ({ message }) => resolve({ status: null, description: message }));
    child.once('close', (status, signal) =>
      resolve({ status, description: `the program has ended with ${status ?? signal}` }),
    );
  });
  return end.finally(() => stop.removeEventListener('abort', kill));
}
