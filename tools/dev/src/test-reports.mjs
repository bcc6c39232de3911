// Reads what one run of vitest has reported.
import { existsSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { root } from './setup.mjs';

function readReport(folder, name) {
  const file = join(folder, name);
  return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : undefined;
}

/**
 * The numbers of passed, failed and skipped tests, a text for each failure, and the time and the outcome of each file. A run without
 * a report, or whose report holds no test, counts as one failure.
 */
export function readTestReports(folder) {
  const report = readReport(folder, 'vitest.json');
  const failures = readReport(folder, 'failures.json') ?? [];
  if (report === undefined || report.numTotalTests === 0)
    return { passed: 0, failed: 1, failures: [...failures, `${relative(root, folder)}: no test ran`] };
  return {
    passed: report.numPassedTests,
    failed: report.success ? 0 : Math.max(1, report.numFailedTests),
    skipped: report.numPendingTests + (report.numTodoTests ?? 0),
    failures,
    files: report.testResults.map(({ name, startTime, endTime, status, assertionResults: tests }) => ({
      file: relative(root, name),
      // A test stays pending when its process dies.
      hasFailed: status === 'failed' || tests.some((test) => test.status === 'pending'),
      passed: tests.filter((test) => test.status === 'passed').length,
      skipped: tests.filter((test) => test.status === 'skipped').map(({ fullName }) => fullName),
      seconds: (endTime - startTime) / 1000,
    })),
  };
}
