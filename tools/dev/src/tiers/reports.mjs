// @ts-check
// Turns what the programs of a tier report into verdicts.
/** @import { JobEnd, Verdict } from '../checks/terms.ts' */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join, relative } from 'node:path';
import { root } from '../setup.mjs';

/** @typedef {{ file: string, hasFailed: boolean, passed: number, failed: number, skipped: string[], seconds: number }} FileReport */
/** @typedef {{ status: string, fullName: string }} TestReport */

/** The exit code of a program that lacks what it needs on this machine. */
const unavailable = 69;
let folders = 0;

/** A folder for the reports of one job. It cannot hold those of another job, and is removed when they are read. */
export function newReportsFolder() {
  folders += 1;
  return join(root, '.reports', 'jobs', `${Date.now()}-${process.pid}-${folders}`);
}

/**
 * @param {string} folder
 * @param {readonly string[]} names
 */
function takeReports(folder, ...names) {
  const files = names.map((name) => join(folder, name));
  const reports = files.map((file) => (existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : undefined));
  rmSync(folder, { recursive: true, force: true });
  return reports;
}

/**
 * A text for each failure of a run of vitest, and the time and the outcome of each file.
 * @param {string} folder
 * @returns {{ failures: string[], files: FileReport[] }}
 */
export function takeTestReports(folder) {
  const [report, failures = []] = takeReports(folder, 'vitest.json', 'failures.json');
  /** @type {{ name: string, startTime: number, endTime: number, status: string, assertionResults: TestReport[] }[]} */
  const results = report?.testResults ?? [];
  const files = results.map(({ name, startTime, endTime, status, assertionResults: tests }) => ({
    file: relative(root, name).replaceAll('\\', '/'),
    // A test stays pending when its process dies.
    hasFailed: status === 'failed' || tests.some((test) => test.status === 'pending'),
    passed: tests.filter((test) => test.status === 'passed').length,
    failed: tests.filter((test) => test.status === 'failed').length,
    skipped: tests.filter((test) => test.status === 'skipped').map(({ fullName }) => fullName),
    seconds: (endTime - startTime) / 1000,
  }));
  return { failures, files };
}

/**
 * The verdicts on the files of one run of vitest. A failure that belongs to none of the files lets none of them pass, and counts once.
 * @param {readonly { name: string, file: string }[]} checks
 * @param {{ failures: string[], files: FileReport[] }} reports
 * @param {JobEnd} end
 * @returns {Verdict[]}
 */
export function judgeFiles(checks, { failures, files }, { status, description }) {
  /** @type {(failure: string, file: string) => boolean} */
  const isOf = (failure, file) =>
    /^[:\n]/.test(failure.slice(file.length)) && failure.replaceAll('\\', '/').startsWith(file);
  const strays = failures.filter((failure) => !checks.some(({ file }) => isOf(failure, file)));
  const isUnexplained = status !== 0 && failures.length === 0 && !files.some(({ hasFailed }) => hasFailed);
  const stray = isUnexplained ? description : strays.join('\n');
  const verdicts = checks.map(({ name: check, file }) => {
    const {
      hasFailed = false,
      passed = 0,
      failed = 0,
      skipped,
      seconds,
    } = files.find((each) => each.file === file) ?? {};
    const own = failures.filter((failure) => isOf(failure, file));
    const counts = { check, passed, failed: 0, skipped, seconds };
    if (hasFailed || own.length > 0)
      return { ...counts, failed: Math.max(1, failed), failure: own.join('\n') || 'the file did not run to its end' };
    if (stray !== '') return { ...counts, failure: stray };
    if (seconds === undefined) return { ...counts, failed: 1, failure: 'the file did not run' };
    return { ...counts, isEmpty: passed === 0 };
  });
  const blamed = verdicts.find((verdict) => 'failure' in verdict && verdict.failed === 0);
  if (blamed !== undefined) blamed.failed = 1;
  return verdicts;
}

/**
 * The verdict on a program that writes the numbers of its last line to `summary.json` in a folder.
 * @param {string} check
 * @param {string} folder
 * @param {JobEnd} end
 * @returns {Verdict[]}
 */
export function judgeSummary(check, folder, { status, description }) {
  const [summary] = takeReports(folder, 'summary.json');
  if (status === unavailable) return [{ check, isEmpty: true, skipped: ['this machine lacks what the step needs'] }];
  if (summary === undefined) return [];
  const { passed, failed } = summary;
  if (status === 0 && failed === 0) return [{ check, passed }];
  return [{ check, passed, failed: Math.max(1, failed), failure: description }];
}
