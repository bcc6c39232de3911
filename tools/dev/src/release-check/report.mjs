// @ts-check
// What the release check prints.
/** @import { Context } from '../checks/terms.ts' */
import { hasPassed, runsFolder } from '../checks/journal.mjs';
import { clock, describeFailure, say, section, unsteadyTitle } from '../checks/words.mjs';

/**
 * @param {string} part
 * @param {readonly string[]} lacks
 */
export function describeLacks(part, lacks) {
  return [`This machine cannot run the part ${part}, which needs`, ...lacks].join('\n    ');
}

/**
 * What is recorded of some checks of a part, with the present key.
 * @param {string} part
 * @param {readonly string[]} checks
 * @param {Context} context
 */
function tally(part, checks, { journal, key }) {
  const standings = checks.map((check) => journal.standingOf(part, check, key));
  const ended = standings.flatMap(({ result }) => result ?? []);
  return {
    part,
    ended,
    failed: ended.filter(({ failure }) => failure !== undefined),
    passed: ended.filter(hasPassed),
    earlier: ended.filter(({ run }) => run !== journal.run),
    unsteady: standings.flatMap(({ result, hasEverFailed }) =>
      hasEverFailed && hasPassed(result) ? (result ?? []) : [],
    ),
    left: checks.length - ended.length,
  };
}

/** @param {ReturnType<typeof tally>} tallied */
function lineOf({ part, ended, failed, passed, earlier, left }) {
  const empty = ended.length - passed.length - failed.length;
  const rest = `${empty > 0 ? `, ${empty} skipped` : ''}${left > 0 ? `, ${left} left` : ''}`;
  const time = clock(ended.reduce((sum, { seconds }) => sum + seconds, 0));
  const counts = `${passed.length} passed, ${failed.length} failed${rest}`;
  const origin = earlier.length === 0 ? '' : `${earlier.length} from earlier runs on the same tree`;
  return `${part.padEnd(12)}${counts.padEnd(46)}${time.padStart(9)}   ${origin}`.trimEnd();
}

/**
 * Prints what is recorded, and at last `N passed, M failed`. A part that the machine cannot run counts as one failure.
 * @param {ReadonlyMap<string, readonly string[]>} chosen The chosen checks of each part.
 * @param {Context} context
 * @param {readonly string[]} notes
 * @param {ReadonlyMap<string, readonly string[]>} lacks What the machine lacks for the parts that were to run.
 * @returns {'passed' | 'failed' | 'unfinished'}
 */
export function report(chosen, context, notes, lacks = new Map()) {
  const tallies = [...chosen].map(([part, checks]) => tally(part, checks, context));
  const skips = tallies.flatMap(({ part, ended }) =>
    ended.flatMap(({ check, skipped = [] }) => skipped.map((what) => `${part}:${check}: ${what}`)),
  );
  const unsteady = tallies.flatMap(({ part, unsteady }) => unsteady.map(({ check }) => `${part}:${check}`));
  const failures = [
    ...tallies.flatMap(({ part, failed }) => failed.map((result) => describeFailure(part, result))),
    ...[...lacks].map(([part, lacking]) => describeLacks(part, lacking)),
  ];
  const isFinished = tallies.every(({ left }) => left === 0);
  const lines = [
    ...section('what was skipped', skips),
    ...section(unsteadyTitle, unsteady),
    ...section('what failed', failures),
    ...section('the release check', tallies.map(lineOf)),
    '',
    `Each run has its table of times in ${runsFolder}/RUN/times.txt, and the output of a part in PART.log beside it.`,
    ...notes,
    ...(isFinished ? [] : ['The release check is not finished: `npm run release-check` goes on.']),
    `${tallies.reduce((sum, { passed }) => sum + passed.length, 0)} passed, ${failures.length} failed`,
  ];
  say(lines.join('\n'));
  if (failures.length > 0) return 'failed';
  return isFinished ? 'passed' : 'unfinished';
}
