// @ts-check
// The course of `npm run release-check`, whatever its parts are.
/** @import { Part, Subject } from './part.ts' */
/** @import { Task } from './run.mjs' */
/** @import { Selection } from './selection.mjs' */
import { randomInt } from 'node:crypto';
import { carriedEntries, requireRecords } from './carry.mjs';
import { changesIn, commitOf, git, requireClean, short } from './checkout.mjs';
import { claimCheckout } from './claim.mjs';
import { interruption } from './interruption.mjs';
import { Journal } from './journal.mjs';
import { parseOptions, usage } from './options.mjs';
import { runProgram } from './program.mjs';
import { Refusal } from './refusal.mjs';
import { describeLacks, report, say } from './report.mjs';
import { Run } from './run.mjs';

const exitCodes = { passed: 0, failed: 1, refused: 64, unfinished: 75, interrupted: 130 };
/** Tests, hunts and runs by hand count their seeds from 1, and stay below these. */
const freshSeeds = { from: 1_000_000, end: 2_000_000_000 };

/**
 * Does what the arguments ask, and resolves with the exit code.
 * @param {Subject} subject
 * @param {readonly string[]} args
 */
export async function releaseCheck(subject, args) {
  try {
    return exitCodes[await obey(subject, args)];
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    process.stderr.write(`release-check: ${error.message}\n`);
    return exitCodes.refused;
  }
}

/**
 * @param {Subject} subject
 * @param {readonly string[]} args
 * @returns {Promise<keyof typeof exitCodes>}
 */
async function obey({ root, build, parts: allParts }, args) {
  const allNames = allParts.map(({ name }) => name);
  const { selection, carry, status, help, cores } = parseOptions(args, allNames);
  if (help) {
    say(usage(allNames));
    return 'passed';
  }
  const parts = allParts.filter(({ name }) => selection.hasPart(name));
  const names = parts.map(({ name }) => name);
  if (status) {
    if (changesIn(root).length > 0) say('The checkout has changes, of which these results say nothing.');
    return report(names, new Journal(root, commitOf(root, 'HEAD')), selection, new Map());
  }
  if (process.platform === 'win32') throw new Refusal('this command needs POSIX signals, and most parts need Linux');
  requireClean(root);
  claimCheckout(root);
  const journal = new Journal(root, commitOf(root, 'HEAD'));
  const earlier = carry === undefined ? undefined : new Journal(root, commitOf(root, carry));
  if (earlier !== undefined) requireRecords(parts, earlier, journal);

  const stop = interruption();
  say(`Building ${short(journal.commit)} ...`);
  /** @param {string} line */
  const onLine = (line) => journal.log('build', line);
  const built = await runProgram(build, { root, nice: 0, stop: stop.signal, onLine });
  if (stop.signal.aborted) {
    report(names, journal, selection, new Map());
    return 'interrupted';
  }
  if (built.status !== 0) {
    say(`FAILED the build: ${built.description}\nrepeat with: npm run build\n0 passed, 1 failed`);
    return 'failed';
  }

  if (earlier !== undefined) {
    const entries = await Promise.all(parts.map((part) => carriedEntries(part, earlier, journal, selection)));
    journal.add(entries.flat());
    const count = entries.flat().filter(({ type }) => type === 'result').length;
    say(`Carried ${count} results over from ${short(earlier.commit)}. These files have changed since:`);
    for (const file of git(root, 'diff', '--name-only', earlier.commit, journal.commit, '--')) say(`    ${file}`);
    report(names, journal, selection, new Map());
    return 'passed';
  }

  const { tasks, lacks } = await openTasks(parts, journal, selection);
  for (const [part, lacking] of lacks) say(describeLacks(part, lacking));
  const run = new Run(root, journal, stop);
  await run.play(tasks, cores);
  if (run.isSpoilt)
    say('The checkout has changed during the run, which ends here. Nothing was recorded after the change.');
  const outcome = report(names, journal, selection, lacks);
  if (run.isSpoilt) return 'refused';
  return outcome === 'unfinished' && stop.signal.aborted ? 'interrupted' : outcome;
}

/**
 * The jobs for all chosen checks that have not passed, and what the machine lacks for such checks. Checks that have failed come last, so
 * that they hold no others up, and each has a job of its own.
 * @param {readonly Part[]} parts
 * @param {Journal} journal
 * @param {Selection} selection
 */
async function openTasks(parts, journal, selection) {
  /** @type {{ fresh: Task[], repeated: Task[] }} */
  const tasks = { fresh: [], repeated: [] };
  /** @type {Map<string, string[]>} */
  const lacks = new Map();
  for (const part of parts) {
    const { seed, checks } = await planOf(part, journal);
    const { results, nextSeeds } = journal.stateOf(part.name);
    const chosen = selection.among(part.name, checks);
    const fresh = chosen.filter((check) => !results.has(check));
    const failed = chosen.filter((check) => results.get(check)?.failure !== undefined);
    if (fresh.length + failed.length === 0) continue;
    const lacking = part.lacks();
    if (lacking.length > 0) {
      lacks.set(part.name, lacking);
      continue;
    }
    /** @param {readonly string[]} some */
    const tasksFor = (some) => part.jobs(some, seed, nextSeeds).map((job) => ({ part: part.name, job }));
    tasks.fresh.push(...tasksFor(fresh));
    tasks.repeated.push(...failed.flatMap((check) => tasksFor([check])));
  }
  return { tasks: [...tasks.fresh, ...tasks.repeated], lacks };
}

/**
 * The seed and the checks of a part, which are settled once for a commit.
 * @param {Part} part
 * @param {Journal} journal
 */
async function planOf(part, journal) {
  const recorded = journal.stateOf(part.name).plan;
  if (recorded !== undefined) return recorded;
  const seed = randomInt(freshSeeds.from, freshSeeds.end);
  const plan = { seed, checks: await part.checks(seed) };
  journal.add([{ type: 'plan', part: part.name, ...plan }]);
  return plan;
}
