// @ts-check
import { spawnSync } from 'node:child_process';
import { Refusal } from './refusal.mjs';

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
    maxBuffer: 2 ** 26,
  });
  if (status !== 0) throw new Refusal(`git ${args.join(' ')} has failed: ${error?.message ?? signal ?? stderr.trim()}`);
  return stdout.split(args.includes('-z') ? '\0' : '\n').filter((line) => line !== '');
}
