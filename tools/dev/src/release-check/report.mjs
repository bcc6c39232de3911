// @ts-check
// What the release check prints.
/** @import { Journal } from './journal.mjs' */
/** @import { Result } from './part.ts' */
/** @import { Selection } from './selection.mjs' */
import { short } from './checkout.mjs';
import { recordsFolder } from './journal.mjs';

/** @param {string} text */
export function say(text) {
  process.stdout.write(`${text}\n`);
}

/**
 * Hours, minutes and seconds, such as `1:02:05`.
 * @param {number} seconds
 */
export function clock(seconds) {
  const whole = Math.round(seconds);
  const rest = [Math.floor(whole / 60) % 60, whole % 60].map((number) => String(number).padStart(2, '0'));
  return [Math.floor(whole / 3_600), ...rest].join(':');
}

/**
 * @param {string} part
 * @param {Result} result
 */
export function describeFailure(part, { check, failure = '', repeat }) {
  return [`FAILED ${part}:${check}`, ...failure.split('\n'), `repeat with: ${repeat}`].join('\n    ');
}

/**
 * @param {string} part
 * @param {readonly string[]} lacks
 */
export function describeLacks(part, lacks) {
  return [`This machine cannot run the part ${part}, which needs`, ...lacks].join('\n    ');
}

/**
 * @param {string} title
 * @param {readonly string[]} lines
 */
function section(title, lines) {
  return lines.length === 0 ? [] : ['', `== ${title}`, ...lines];
}

/**
 * What is recorded of the chosen checks of a part.
 * @param {string} part
 * @param {Journal} journal
 * @param {Selection} selection
 */
function tally(part, journal, selection) {
  const { plan, results, onceFailed } = journal.stateOf(part);
  const checks = plan === undefined ? [] : selection.among(part, plan.checks);
  const ended = checks.flatMap((check) => results.get(check) ?? []);
  const failed = ended.filter(({ failure }) => failure !== undefined);
  const passed = ended.filter(({ failure, isEmpty }) => failure === undefined && isEmpty !== true);
  const unsteady = passed.filter(({ check }) => onceFailed.has(check));
  const left = checks.length - ended.length;
  return { part, plan, ended, failed, passed, unsteady, left, isFinished: plan !== undefined && left === 0 };
}

/** @param {ReturnType<typeof tally>} tallied */
function lineOf({ part, plan, ended, failed, passed, left }) {
  if (plan === undefined) return `${part.padEnd(12)}not begun`;
  const empty = ended.length - passed.length - failed.length;
  const rest = `${empty > 0 ? `, ${empty} skipped` : ''}${left > 0 ? `, ${left} left` : ''}`;
  const time = clock(ended.reduce((sum, { seconds }) => sum + seconds, 0));
  const commits = [...new Set(ended.map(({ commit }) => commit))].map(
    (each) => `${ended.filter(({ commit }) => commit === each).length} on ${short(each)}`,
  );
  const counts = `${passed.length} passed, ${failed.length} failed${rest}`;
  return `${part.padEnd(12)}${counts.padEnd(46)}${time.padStart(9)}   ${commits.join(', ')}`.trimEnd();
}

/**
 * Prints what is recorded, and at last `N passed, M failed`. A part that the machine cannot run counts as one failure.
 * @param {readonly string[]} parts
 * @param {Journal} journal
 * @param {Selection} selection
 * @param {ReadonlyMap<string, readonly string[]>} lacks What the machine lacks for the parts that were to run.
 * @returns {'passed' | 'failed' | 'unfinished'}
 */
export function report(parts, journal, selection, lacks) {
  const tallies = parts.map((part) => tally(part, journal, selection));
  const skips = tallies.flatMap(({ part, ended }) =>
    ended.flatMap(({ check, skipped = [] }) => skipped.map((what) => `${part}:${check}: ${what}`)),
  );
  const unsteady = tallies.flatMap(({ part, unsteady }) => unsteady.map(({ check }) => `${part}:${check}`));
  const failures = [
    ...tallies.flatMap(({ part, failed }) => failed.map((result) => describeFailure(part, result))),
    ...[...lacks].map(([part, lacking]) => describeLacks(part, lacking)),
  ];
  const isFinished = tallies.every((each) => each.isFinished);
  const lines = [
    ...section('what was skipped', skips),
    ...section('what has failed first, and passed when it was repeated', unsteady),
    ...section('what failed', failures),
    ...section(`the release check of ${short(journal.commit)}`, tallies.map(lineOf)),
    '',
    `The output of a part is in ${recordsFolder}/COMMIT/PART.log, under the commit on which the part ran.`,
    ...(selection.isWhole ? [] : ['These are only the chosen checks, and not the whole release check.']),
    ...(isFinished ? [] : ['The release check is not finished: `npm run release-check` goes on.']),
    `${tallies.reduce((sum, { passed }) => sum + passed.length, 0)} passed, ${failures.length} failed`,
  ];
  say(lines.join('\n'));
  if (failures.length > 0) return 'failed';
  return isFinished ? 'passed' : 'unfinished';
}
