// @ts-check
// The end of a run of `npm test`. The jobs print side by side and at length, and a CI service may keep only the last lines.
/** @import { Result, Timing } from '../checks/terms.ts' */
import {
  clock,
  countsOf,
  describeFailure,
  describeSlowest,
  describeTimes,
  section,
  unsteadyTitle,
  wordsOf,
} from '../checks/words.mjs';

/** The summary gives the message of so many failures, and only the names of the others. */
const explainedFailures = 5;
const slowestChecks = 20;

/**
 * A line for each step, with the runs that its results come from.
 * @param {readonly Result[]} taken
 */
function describeTaken(taken) {
  return [...new Set(taken.map(({ check }) => wordsOf(check)[0]))].map((step) => {
    const own = taken.filter(({ check }) => wordsOf(check)[0] === step);
    const runs = [...new Set(own.map(({ run }) => run))].sort().join(', ');
    return `${step.padEnd(26)}${`${own.length} ${own.length === 1 ? 'check' : 'checks'}`.padEnd(12)}${countsOf(own).padEnd(24)}in ${runs}`;
  });
}

/**
 * The slowest checks, what the journal has given, the failures, the table of times, and at last `N passed, M failed`.
 * @param {object} run
 * @param {string} run.tier
 * @param {readonly Timing[]} run.timings
 * @param {readonly Result[]} run.taken The results that come from the journal.
 * @param {readonly string[]} run.unsteady The checks that have passed after they had failed on the same tree.
 * @param {readonly string[]} run.notes
 * @param {number} run.seconds
 */
export function summaryOf({ tier, timings, taken, unsteady, notes, seconds }) {
  const results = timings.flatMap((timing) => timing.results);
  const slowest = describeSlowest(timings).slice(0, slowestChecks);
  const failures = results
    .filter(({ failure, failed }) => failure !== undefined && failed !== 0)
    .map((result, place) =>
      place < explainedFailures ? describeFailure(tier, result) : `FAILED ${tier}:${result.check}`,
    );
  return [
    ...section('the slowest checks', slowest),
    ...section('times', [...describeTimes(timings), `the whole run took ${clock(seconds)}`]),
    ...section('not run again, since it has passed on the same tree (--all runs everything)', describeTaken(taken)),
    ...section(unsteadyTitle, unsteady),
    ...section('what failed', failures),
    '',
    ...notes,
    countsOf([...taken, ...results]),
  ].join('\n');
}
