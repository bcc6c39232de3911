// Adds up what vitest reported for some projects.
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join, relative } from 'node:path';
import { root } from './setup.mjs';

/** Removes earlier reports, so that a run that writes none cannot pass for one that did; nx restores those it has cached. */
export function clearTestReports(projects) {
  for (const { directory } of projects) rmSync(join(directory, '.reports'), { recursive: true, force: true });
}

function readReport(directory, name) {
  const file = join(directory, '.reports', name);
  return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : undefined;
}

/**
 * The numbers of passed, failed and skipped tests, a text for each failure, and the seconds that the tests of each file took. A project
 * without a report, or whose report holds no test, counts as one failure.
 */
export function readTestReports(projects) {
  const sum = { passed: 0, failed: 0, skipped: 0, failures: [], files: [] };
  for (const { directory } of projects) {
    const report = readReport(directory, 'vitest.json');
    sum.failures.push(...(readReport(directory, 'failures.json') ?? []));
    if (report === undefined || report.numTotalTests === 0) {
      sum.failures.push(`${relative(root, directory)}: no test ran`);
      sum.failed += 1;
      continue;
    }
    sum.passed += report.numPassedTests;
    sum.failed += report.numFailedTests;
    sum.skipped += report.numPendingTests + (report.numTodoTests ?? 0);
    if (!report.success && report.numFailedTests === 0) sum.failed += 1;
    for (const { name, startTime, endTime } of report.testResults)
      sum.files.push({ file: relative(root, name), seconds: (endTime - startTime) / 1000 });
  }
  return sum;
}
