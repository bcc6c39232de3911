// @ts-check
import { git } from '../checks/git.mjs';
import { Refusal } from '../checks/refusal.mjs';

const shownChanges = 10;

/**
 * The files that differ from the present commit, or that git does not know.
 * @param {string} root
 */
export function changesIn(root) {
  return git(root, 'status', '--porcelain', '--untracked-files=normal');
}

/**
 * @param {string} root
 * @throws {Refusal} unless the checkout is exactly its commit.
 */
export function requireClean(root) {
  const changes = changesIn(root);
  if (changes.length === 0) return;
  const more = changes.length > shownChanges ? [`and ${changes.length - shownChanges} more`] : [];
  const head = 'a release is a commit, and the checkout has changes. Commit or remove them:';
  throw new Refusal([head, ...changes.slice(0, shownChanges), ...more].join('\n  '));
}
