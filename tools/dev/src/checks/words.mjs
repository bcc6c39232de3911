// @ts-check
// What `npm test` and the release check both print.
/** @import { Timing, Verdict } from './terms.ts' */

/** @param {string} text */
export function say(text) {
  process.stdout.write(`${text}\n`);
}

/**
 * The section of a check, and the rest of the check's name.
 * @param {string} check
 * @returns {[string, string]}
 */
export function wordsOf(check) {
  const [section = '', ...rest] = check.split(' ');
  return [section, rest.join(' ')];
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
 * @param {string} title
 * @param {readonly string[]} lines
 */
export function section(title, lines) {
  return lines.length === 0 ? [] : ['', `== ${title}`, ...lines];
}

/** The title under which a report names the checks that have both failed and passed on the same tree. */
export const unsteadyTitle = 'what has failed first, and passed when it was repeated';

/**
 * @param {string} part
 * @param {Verdict & { repeat?: string | undefined }} result
 */
export function describeFailure(part, { check, failure = '', repeat }) {
  return [`FAILED ${part}:${check}`, ...failure.split('\n'), `repeat with: ${repeat}`].join('\n    ');
}

/**
 * The numbers of tests, as in `12 passed, 0 failed`.
 * @param {readonly Verdict[]} verdicts
 */
export function countsOf(verdicts) {
  let [passed, failed] = [0, 0];
  for (const each of verdicts) {
    passed += each.passed ?? Number(each.failure === undefined && each.isEmpty !== true);
    failed += each.failed ?? Number(each.failure !== undefined);
  }
  return `${passed} passed, ${failed} failed`;
}

/**
 * The table of times. Jobs run side by side, so a line also says when its job began and ended.
 * @param {readonly Timing[]} timings
 */
export function describeTimes(timings) {
  return [...timings]
    .sort((one, other) => one.fromSeconds - other.fromSeconds)
    .map(({ name, lane, fromSeconds, toSeconds, results }) => {
      const skips = results.flatMap(({ skipped = [] }) => skipped).length;
      const counts = results.length === 0 ? '' : `${countsOf(results)}${skips > 0 ? `, ${skips} skipped` : ''}`;
      const seconds = `${(toSeconds - fromSeconds).toFixed(1).padStart(8)} s`;
      return `${clock(fromSeconds)} to ${clock(toSeconds)}${seconds}  ${lane.padEnd(12)}${counts.padEnd(36)}${name}`;
    });
}

/**
 * A line for each check that these jobs have run, the slowest first.
 * @param {readonly Timing[]} timings
 */
export function describeSlowest(timings) {
  return timings
    .flatMap(({ results }) => results)
    .flatMap(({ check, seconds }) => (seconds === undefined ? [] : [{ check, seconds }]))
    .sort((one, other) => other.seconds - one.seconds)
    .map(({ check, seconds }) => `${seconds.toFixed(1).padStart(7)} s  ${check}`);
}
