// @ts-check
// What a check can meet outside the checkout. nx takes a result from its cache only while that stays the same.
import { hash, randomUUID } from 'node:crypto';
import { existsSync, readdirSync, statSync } from 'node:fs';
import { availableParallelism, release } from 'node:os';
import { delimiter, isAbsolute, join } from 'node:path';
import { root } from '../setup.mjs';

/** The product, its tests, Node, vitest and the system read these. */
const readVariable =
  /^((FLOTILLA|NODE|UV|AWS|LC|LOCK|RAFT)_|(CI|LANG|TZ|TMPDIR|CHROMIUM|GOPATH|MINUTES|SEEDS|MORE_SEEDS)$)/;
/** Only the run that installs the packages has this variable, and no test reads it. */
const incidentalVariable = 'FLOTILLA_IS_SETTING_UP';

/** A hash of Node, the system, every program on the `PATH`, and the variables that tests or the product may read. */
export function hashOfMachine() {
  const variables = Object.entries(process.env)
    .filter(([name]) => readVariable.test(name) && name !== incidentalVariable)
    .sort();
  // npm puts the programs of the installed packages on the `PATH`. The lockfile stands for those.
  const folders = (process.env['PATH'] ?? '').split(delimiter).filter((folder) => !folder.includes('node_modules'));
  const programs = [...new Set(folders)].flatMap((folder) => namesIn(folder).map((name) => join(folder, name)));
  const namedFiles = variables.flatMap(([, value = '']) => value.split(delimiter).filter(isAbsolute));
  const lines = [
    `${process.version} ${process.platform} ${process.arch}`,
    `${release()} ${availableParallelism()} ${process.getuid?.()}`,
    ...variables.map((pair) => pair.join('=')),
    ...[...programs, ...namedFiles].flatMap(describeFile),
    // Some tests use data beside the checkout, where there are any.
    existsSync(join(root, '..', 'shared')),
    // Nothing is known of a package that somebody has installed elsewhere, so no result is taken for it.
    ...(process.env['FLOTILLA_INSTALLED_PROJECT'] === undefined ? [] : [randomUUID()]),
  ];
  return hash('sha256', lines.join('\n'));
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
