// @ts-check
import { spawnSync } from 'node:child_process';

/** Tests, hunts and runs by hand count their seeds from 1, and stay below these. */
export const freshSeeds = { from: 1_000_000, end: 2_000_000_000 };

/**
 * The commit that is checked out, or `undefined` in a copy without history or on a machine without git.
 * @param {string} root
 */
export function presentCommit(root) {
  const { status, stdout } = spawnSync('git', ['rev-parse', '--verify', 'HEAD'], { cwd: root, encoding: 'utf8' });
  return status === 0 ? stdout.trim() : undefined;
}

/**
 * The seed of everything that needs one and is given none. Each commit tries another plan, and a repetition tries the same.
 * @param {string | undefined} commit
 */
export function seedOf(commit = '0') {
  return freshSeeds.from + (Number.parseInt(commit.slice(0, 8), 16) % (freshSeeds.end - freshSeeds.from));
}
