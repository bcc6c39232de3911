// @ts-check
// What a check's output says, and the end of a run. Checks print at length, and a CI service may keep only the last lines.

/** @typedef {{ passed: number, failed: number, seconds: number, failure?: string }} Result */

/** Has the output and the result of each check, from the root. */
export const reportsFolder = '.reports/checks';
/** `failure-reporter.mjs` prints this line before its texts. */
export const failuresTitle = '== failed tests';
/** The exit code of a program that lacks what it needs on this machine. */
const unavailable = 69;

/**
 * A program may count its tests in a line `N passed, M failed`, and otherwise counts as one test. No exit code but 0 lets it pass.
 * @param {string} output
 * @param {number | string | null} exit
 * @param {{ seconds: number, maySkip: boolean }} options
 * @returns {Result}
 */
export function resultOf(output, exit, { seconds, maySkip }) {
  if (exit === unavailable && maySkip) return { passed: 0, failed: 0, seconds };
  const counts = [...output.matchAll(/^(\d+) passed, (\d+) failed$/gm)].at(-1);
  const passed = Number(counts?.[1] ?? exit === 0);
  const failed = Math.max(Number(counts?.[2] ?? 0), Number(exit !== 0));
  if (failed === 0) return { passed, failed, seconds };
  const lines = output.trimEnd().split('\n');
  const title = lines.lastIndexOf(failuresTitle);
  const cause = title < 0 ? lines.slice(-20) : lines.slice(title + 1, title + 61);
  const failure = [...cause, ...fatalErrorIn(lines), `the program has ended with ${exit}`].join('\n');
  return { passed, failed, seconds, failure };
}

/**
 * What V8 or Node has printed before it ended a process, with the first frames. Vitest reports only the signal.
 * @param {readonly string[]} lines
 */
function fatalErrorIn(lines) {
  const first = lines.findIndex((line) => /^(# Fatal |FATAL ERROR: |\s*# +Assertion failed)/.test(line));
  return first < 0 ? [] : lines.slice(first, first + 30).map((line) => line.slice(0, 200));
}

/** @param {readonly Result[]} results */
export function countsOf(results) {
  /** @param {'passed' | 'failed'} field */
  const sum = (field) => results.reduce((total, result) => total + result[field], 0);
  return `${sum('passed')} passed, ${sum('failed')} failed`;
}

/**
 * The table of times, the failures, and at last `N passed, M failed`.
 * @param {ReadonlyMap<string, Result>} results By the names of the checks.
 * @param {(name: string) => string} commandOf The command that repeats a check.
 */
export function summaryOf(results, commandOf) {
  const times = [...results].map(
    ([name, result]) => `${result.seconds.toFixed(0).padStart(5)} s  ${name.padEnd(26)}${countsOf([result])}`,
  );
  const failures = [...results].flatMap(([name, { failure }]) =>
    failure === undefined
      ? []
      : [`\nFAILED ${name}`, ...failure.split('\n'), `repeat with: ${commandOf(name)}`].join('\n    '),
  );
  const whole = `\nThe run took ${process.uptime().toFixed(0)} s.`;
  return ['\n== checks', ...times, ...failures, whole, countsOf([...results.values()])].join('\n');
}
