// @ts-check
// What git says of the checkout.
import { spawnSync } from 'node:child_process';
import { Refusal } from './refusal.mjs';

const shownChanges = 10;

/**
 * The lines that a command of git prints.
 * @param {string} root
 * @param {readonly string[]} args
 * @throws {Refusal}
 */
export function git(root, ...args) {
  // Without optional locks, a kill leaves no lock on the index behind.
  const { status, signal, stdout, stderr, error } = spawnSync('git', ['--no-optional-locks', ...args], {
    cwd: root,
    encoding: 'utf8',
  });
  if (status !== 0) throw new Refusal(`git ${args.join(' ')} has failed: ${error?.message ?? signal ?? stderr.trim()}`);
  return stdout.split('\n').filter((line) => line !== '');
}

/**
 * The hash of the commit that a name stands for.
 * @param {string} root
 * @param {string} name
 * @throws {Refusal}
 */
export function commitOf(root, name) {
  return git(root, 'rev-parse', '--verify', '--end-of-options', `${name}^{commit}`).join('');
}

/** @param {string} commit */
export function short(commit) {
  return commit.slice(0, 8);
}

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
  const head = 'results belong to a commit, and the checkout has changes. Commit or remove them:';
  throw new Refusal([head, ...changes.slice(0, shownChanges), ...more].join('\n  '));
}

/**
 * Whether the checkout is still at the commit, with no change to its files. New files do not count, since tests may make some meanwhile.
 * @param {string} root
 * @param {string} commit
 */
export function isStillAt(root, commit) {
  const lines = git(root, 'status', '--porcelain=v2', '--branch', '--no-ahead-behind', '--untracked-files=no');
  return lines.includes(`# branch.oid ${commit}`) && lines.every((line) => line.startsWith('# '));
}
