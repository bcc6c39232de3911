// A reporter of vitest that keeps a short text for each failure, which `npm test` repeats at its end. The JSON report has too little for
// that: it lacks differences, causes, the message of a timeout, and errors outside tests.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { stripVTControlCharacters } from 'node:util';

const root = fileURLToPath(new URL('../../..', import.meta.url));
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

/** The file that was running when an error was thrown outside the tests. */
function fileOf({ VITEST_TEST_PATH: path }) {
  return path === undefined ? undefined : relative(root, path);
}

export default class FailureReporter {
  #folder;
  #project;

  /** `folder` takes the report, and is relative to the root of the run. */
  constructor({ folder }) {
    this.#folder = folder;
  }

  onInit({ config }) {
    this.#project = config.root;
  }

  onTestRunEnd(modules, unhandledErrors) {
    const failures = [
      ...modules.flatMap((module) => [...failuresOf(module)]),
      ...unhandledErrors.map((error) =>
        describe(`${fileOf(error) ?? relative(root, this.#project)}: an error outside the tests`, error),
      ),
    ];
    const folder = resolve(this.#project, this.#folder);
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, 'failures.json'), JSON.stringify(failures));
  }
}
