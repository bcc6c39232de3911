// @ts-check
// What the system says of its processes.
import { spawnSync } from 'node:child_process';

/** All processes that have not ended. */
export function listProcesses() {
  const columns = ['pid=', 'ppid=', 'pgid=', 'stat=', 'args='].flatMap((column) => ['-o', column]);
  const { stdout, error } = spawnSync('ps', ['-A', '-ww', ...columns], { encoding: 'utf8', maxBuffer: 2 ** 28 });
  if (error !== undefined) throw new Error(`the release check needs the program ps: ${error.message}`);
  return stdout.split('\n').flatMap((line) => {
    const [id, parent, group, state, ...command] = line.trim().split(/\s+/);
    if (state === undefined || state.startsWith('Z')) return [];
    return [{ id: Number(id), parent: Number(parent), group: Number(group), command: command.join(' ') }];
  });
}

/**
 * Sends a signal to a process, or with a negative id to a group. Returns whether there is one.
 * @param {number} id
 * @param {NodeJS.Signals | 0} name
 */
export function signal(id, name) {
  try {
    return process.kill(id, name);
  } catch (error) {
    return /** @type {NodeJS.ErrnoException} */ (error).code !== 'ESRCH';
  }
}
