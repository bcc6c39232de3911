// A reporter of Vitest that ends the output with a short text for each failure, which `npm test` repeats, and with `N passed, M failed`.
import { relative } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { root } from '../setup.mjs';
import { failuresTitle } from './results.mjs';

/** Of a longer message or difference, the beginning and the end are kept. */
const mostCharacters = 1_000;

function shorten(text = '') {
  const plain = stripVTControlCharacters(text).trim();
  const half = mostCharacters / 2;
  return plain.length > mostCharacters ? `${plain.slice(0, half)}\n…\n${plain.slice(-half)}` : plain;
}

/** The title, and indented below it what the error says and where it was thrown. */
function describe(title, { message, diff, cause, stacks = [] }) {
  const places = stacks.slice(0, 3).map(({ file, line }) => `at ${relative(root, file)}:${line}`);
  const parts = [
    title,
    shorten(message),
    shorten(diff),
    cause?.message && `cause: ${shorten(cause.message)}`,
    ...places,
  ];
  return parts.filter(Boolean).join('\n').replace(/\n+/g, '\n    ');
}

function* failuresOf(module) {
  const file = relative(root, module.moduleId);
  for (const error of module.errors()) yield describe(file, error);
  for (const suite of module.children.allSuites())
    for (const error of suite.errors()) yield describe(`${file}: ${suite.fullName}`, error);
  for (const test of module.children.allTests('failed'))
    for (const error of test.result().errors) yield describe(`${file}: ${test.fullName}`, error);
}

export default class FailureReporter {
  onTestRunEnd(modules, unhandledErrors) {
    const failures = [
      ...modules.flatMap((module) => [...failuresOf(module)]),
      ...unhandledErrors.map((error) =>
        describe(`${relative(root, error.VITEST_TEST_PATH ?? root)}: an error outside the tests`, error),
      ),
    ];
    const count = (state) => modules.flatMap((module) => [...module.children.allTests(state)]).length;
    // A test stays pending when its process dies.
    const counts = `${count('passed')} passed, ${count('failed') + count('pending')} failed`;
    process.stdout.write(`${[...(failures.length > 0 ? [failuresTitle] : []), ...failures, counts].join('\n')}\n`);
  }
}
