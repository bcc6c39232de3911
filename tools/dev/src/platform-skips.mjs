// A setup file of vitest for platforms other than Linux: skips the tests that need what the platform lacks, each with a notice.
// `platform-tests.json` names those tests by their file and a part of their title; a house rule checks that both exist.
import { readFileSync } from 'node:fs';
import { relative } from 'node:path';
import { beforeAll } from 'vitest';
import { root } from './setup.mjs';

const needs = JSON.parse(readFileSync(new URL('platform-tests.json', import.meta.url), 'utf8'));
const lacking = needs.filter(({ lackedBy }) => lackedBy.includes(process.platform));

function testsOf(task) {
  return task.type === 'test' ? [task] : task.tasks.flatMap(testsOf);
}

// biome-ignore lint/correctness/noEmptyPattern: vitest reads the names of fixtures from the first parameter, which has to be a pattern.
beforeAll(({}, file) => {
  const path = relative(root, file.filepath).replaceAll('\\', '/');
  for (const test of testsOf(file)) {
    const lack = lacking.find(({ tests }) => tests[path]?.some((part) => test.name.includes(part)));
    if (lack === undefined) continue;
    test.mode = 'skip';
    test.result = { state: 'skip' };
    process.stderr.write(`skipped: "${test.name}" needs ${lack.need}\n`);
  }
});
