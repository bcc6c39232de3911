// @ts-check
// What a check can meet outside the checkout.
import { randomUUID } from 'node:crypto';
import { readdirSync, statSync } from 'node:fs';
import { availableParallelism, release } from 'node:os';
import { delimiter, isAbsolute, join } from 'node:path';

/** The product, Node, vitest and the system read these. */
const commonVariable = /^((FLOTILLA|NODE|UV|AWS|LC)_|(CI|LANG|TZ|TMPDIR)$)/;
/** npm and the scripts that start a run set these, and no test reads them. The `PATH` counts by its programs. */
const incidentalVariable = /^(PATH$|npm_|NODE$|FLOTILLA_IS_SETTING_UP$|SECONDS_BEFORE_TESTS$)/i;

/** All that matters to a program which only computes. */
export function describeNode() {
  return [process.version, process.platform, process.arch, process.env['NODE_OPTIONS'] ?? ''];
}

/**
 * Node, the system, every program on the `PATH`, and the variables that tests or the product may read.
 * @param {ReadonlySet<string>} namedVariables The variables that the checkout's code names.
 */
export function describeMachine(namedVariables) {
  const variables = Object.entries(process.env)
    .filter(([name]) => (commonVariable.test(name) || namedVariables.has(name)) && !incidentalVariable.test(name))
    .sort();
  // npm puts the programs of the installed packages on the `PATH`. The lockfile stands for those.
  const folders = (process.env['PATH'] ?? '').split(delimiter).filter((folder) => !folder.includes('node_modules'));
  const programs = [...new Set(folders)].flatMap((folder) => namesIn(folder).map((name) => join(folder, name)));
  const namedFiles = variables.flatMap(([, value = '']) => value.split(delimiter).filter(isAbsolute));
  return [
    ...describeNode(),
    `${release()} ${availableParallelism()} ${process.getuid?.()}`,
    ...variables.map((pair) => pair.join('=')),
    ...[...programs, ...namedFiles].flatMap(describeFile),
    // Nothing is known of a package that somebody has installed elsewhere, so no result is taken for it.
    ...(process.env['FLOTILLA_INSTALLED_PROJECT'] === undefined ? [] : [randomUUID()]),
  ];
}

/** @param {string} folder */
function namesIn(folder) {
  try {
    return readdirSync(folder).sort();
  } catch {
    return [];
  }
}

/** @param {string} path */
function describeFile(path) {
  try {
    const stats = statSync(path);
    return stats.isFile() ? [`${path} ${stats.size} ${stats.mtimeMs}`] : [];
  } catch {
    return [];
  }
}
