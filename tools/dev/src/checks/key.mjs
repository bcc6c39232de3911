// @ts-check
// The key under which the journal records a run's results. Any check may read any file, so all checks have the same key.
/** @import { Sources } from './sources.mjs' */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { presentCommit } from '../commit-seed.mjs';
import { git } from './git.mjs';
import { describeMachine } from './machine.mjs';

/** The compiler's records and the caches of compiled code change without a change of the build. */
const isIncidental = /\.(tsbuildinfo|cache|tmp)$/;
/** Some tests use further data beside the checkout, where there are any. */
const sharedFolders = ['../shared/conformance', '../shared/released'];

/**
 * A hash of the working tree and of the machine. The built files count, because `--only` runs on what was last built. The tree of the
 * last commit counts, because one test installs the package from git.
 * @param {Sources} sources
 */
export function keyOf({ root, paths, projects }) {
  const builtFolders = [...projects.values()].flatMap((project) => [`${project}/dist`, `${project}/src/generated`]);
  const others = [...builtFolders, ...sharedFolders].flatMap((folder) => filesIn(root, folder));
  const commit = presentCommit(root);
  const committedTree = commit === undefined ? [] : git(root, 'rev-parse', `${commit}^{tree}`);
  const hash = createHash('sha256').update(JSON.stringify([committedTree, describeMachine()]));
  for (const path of [...paths, ...others.filter((each) => !isIncidental.test(each))]) {
    const content = readFileSync(join(root, path));
    hash.update(`\0${path}\0${content.length}\0`).update(content);
  }
  return hash.digest('hex').slice(0, 32);
}

/**
 * The files below a folder, as paths from the root.
 * @param {string} root
 * @param {string} folder
 * @returns {string[]}
 */
function filesIn(root, folder) {
  if (statSync(join(root, folder), { throwIfNoEntry: false })?.isDirectory() !== true) return [];
  return readdirSync(join(root, folder))
    .sort()
    .flatMap((name) => {
      const stats = statSync(join(root, folder, name), { throwIfNoEntry: false });
      if (stats?.isDirectory()) return filesIn(root, `${folder}/${name}`);
      return stats?.isFile() ? [`${folder}/${name}`] : [];
    });
}
