// @ts-check
// The course of `npm run release-check`, whatever its parts are.
/** @import { Context, Part, Subject, Task, Timing } from '../checks/terms.ts' */
/** @import { Launch } from '../checks/run.mjs' */
/** @import { Selection } from './selection.mjs' */
import { contextOf } from '../checks/context.mjs';
import { Journal } from '../checks/journal.mjs';
import { Refusal } from '../checks/refusal.mjs';
import { Run } from '../checks/run.mjs';
import { Sources } from '../checks/sources.mjs';
import { openChecks, tasksFor } from '../checks/tasks.mjs';
import { describeTimes, say, section } from '../checks/words.mjs';
import { changesIn, requireClean } from './checkout.mjs';
import { lockCheckout } from './checkout-lock.mjs';
import { interruption } from './interruption.mjs';
import { parseOptions, usage } from './options.mjs';
import { runProgram } from './program.mjs';
import { describeLacks, report } from './report.mjs';

const exitCodes = { passed: 0, failed: 1, refused: 64, unfinished: 75, interrupted: 130 };

/** @typedef {Subject & { parts: readonly Part[] }} Release */

/**
 * Does what the arguments ask, and resolves with the exit code.
 * @param {Release} release
 * @param {readonly string[]} args
 */
export async function releaseCheck(release, args) {
  try {
    return exitCodes[await obey(release, args)];
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    process.stderr.write(`release-check: ${error.message}\n`);
    return exitCodes.refused;
  }
}

function nowSeconds() {
  return performance.now() / 1_000;
}

/**
 * @param {Release} release
 * @param {readonly string[]} args
 * @returns {Promise<keyof typeof exitCodes>}
 */
async function obey({ root, build, parts: allParts }, args) {
  const allNames = allParts.map(({ name }) => name);
  const { selection, status, help, cores, seed } = parseOptions(args, allNames);
  if (help) {
    say(usage(allNames));
    return 'passed';
  }
  const parts = allParts.filter(({ name }) => selection.hasPart(name));
  const notes = selection.isWhole ? [] : ['These are only the chosen checks, and not the whole release check.'];
  const sources = new Sources(root);
  const journal = new Journal(root);
  if (status) {
    if (changesIn(root).length > 0) notes.push('The checkout has changes, which a run would refuse.');
    const context = contextOf(sources, journal, seed);
    return report(await chosenChecks(parts, selection, context), context, notes);
  }
  if (process.platform === 'win32') throw new Refusal('this command needs POSIX signals, and most parts need Linux');
  requireClean(root);
  lockCheckout(root);

  const stop = interruption();
  say('Building ...');
  /** @param {string} line */
  const onLine = (line) => journal.log('build', line);
  const built = await runProgram({ args: build }, { root, nice: 0, stop: stop.signal, onLine });
  if (stop.signal.aborted) return 'interrupted';
  if (built.status !== 0) {
    say(`FAILED the build: ${built.description}\nrepeat with: npm run build\n0 passed, 1 failed`);
    return 'failed';
  }

  const context = contextOf(sources, journal, seed);
  say(`The seed is ${context.seed}.`);
  const chosen = await chosenChecks(parts, selection, context);
  const { tasks, lacks } = openTasks(parts, chosen, context);
  for (const [part, lacking] of lacks) say(describeLacks(part, lacking));
  /** @type {Timing[]} */
  const timings = [{ name: 'the build', lane: 'preparation', fromSeconds: 0, toSeconds: nowSeconds(), results: [] }];
  /** @type {Launch} */
  const launch = (job, end, onLine) =>
    runProgram(job, { root, nice: job.lane === 'background' ? 19 : 0, stop: end, onLine });
  const run = new Run(context, { launch, stop: stop.signal, timings, nowSeconds, onChange: () => stop.abort() });
  if (!(await run.play(tasks, cores))) notes.push('A certain check has failed, so the run has ended early.');
  if (run.changedFile !== undefined)
    notes.push(
      `${run.changedFile} has changed during the run, which ends here. Nothing was recorded after the change.`,
    );
  say(section('times', describeTimes(timings)).join('\n'));
  const outcome = report(chosen, context, notes, lacks);
  if (run.changedFile !== undefined) return 'refused';
  return outcome === 'unfinished' && stop.signal.aborted ? 'interrupted' : outcome;
}

/**
 * The chosen checks of each part.
 * @param {readonly Part[]} parts
 * @param {Selection} selection
 * @param {Context} context
 */
async function chosenChecks(parts, selection, context) {
  /** @type {Map<string, string[]>} */
  const chosen = new Map();
  for (const part of parts) chosen.set(part.name, selection.among(part.name, await part.checks(context)));
  return chosen;
}

/**
 * The jobs for all chosen checks that have not passed, and what the machine lacks for such checks. Checks that have failed on the same
 * tree come last, so that they hold no others up.
 * @param {readonly Part[]} parts
 * @param {ReadonlyMap<string, readonly string[]>} chosen
 * @param {Context} context
 */
function openTasks(parts, chosen, context) {
  /** @type {{ fresh: Task[], repeated: Task[] }} */
  const tasks = { fresh: [], repeated: [] };
  /** @type {Map<string, string[]>} */
  const lacks = new Map();
  for (const part of parts) {
    const open = openChecks(part, chosen.get(part.name) ?? [], context);
    if (open.length === 0) continue;
    const lacking = part.lacks();
    if (lacking.length > 0) {
      lacks.set(part.name, lacking);
      continue;
    }
    /** @param {string} check */
    const hasFailed = (check) =>
      context.journal.standingOf(part.name, check, context.key).result?.failure !== undefined;
    const fresh = open.filter((check) => !hasFailed(check));
    tasks.fresh.push(...tasksFor(part, fresh, context));
    tasks.repeated.push(...tasksFor(part, open.filter(hasFailed), context));
  }
  return { tasks: [...tasks.fresh, ...tasks.repeated], lacks };
}
