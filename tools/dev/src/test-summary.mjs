// The end of a run of `npm test`. The steps print side by side and at length, and a CI service may keep only the last lines.

/** The summary gives the message of so many failures, and only the names of the others. */
const explainedFailures = 5;
const slowestFiles = 20;

function section(title, lines) {
  return lines.length === 0 ? [] : ['', `== ${title}`, ...lines];
}

/** Minutes and seconds, such as `2:05`. */
function clock(seconds) {
  const whole = Math.round(seconds);
  return `${Math.floor(whole / 60)}:${String(whole % 60).padStart(2, '0')}`;
}

/** Steps run side by side, so a line also says when its step began and ended. */
function lineOf({ name, startSeconds, seconds, passed, failed, skipped = 0 }) {
  const counts = `${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`;
  const span = `from ${clock(startSeconds)} to ${clock(startSeconds + seconds)}`;
  return `${name.padEnd(28)}${counts.padEnd(36)}${seconds.toFixed(1).padStart(8)} s   ${span}`;
}

/** The slowest files, the failures, a line for each step, the time of the whole run, and at last `N passed, M failed`. */
export function summaryOf(steps, totalSeconds) {
  const slowest = steps
    .flatMap(({ files = [] }) => files)
    .sort((a, b) => b.seconds - a.seconds)
    .slice(0, slowestFiles)
    .map(({ file, seconds }) => `${seconds.toFixed(1).padStart(7)} s  ${file}`);
  const failures = steps
    .flatMap((step) => step.failures ?? [])
    .map((failure, place) => (place < explainedFailures ? failure : failure.split('\n')[0]));
  const total = (field) => steps.reduce((sum, step) => sum + step[field], 0);
  return [
    ...section(`the ${slowest.length} slowest files`, slowest),
    ...section('what failed', failures),
    ...section('steps', [...steps.map(lineOf), `the whole run took ${clock(totalSeconds)} minutes`]),
    '',
    `${total('passed')} passed, ${total('failed')} failed\n`,
  ].join('\n');
}
