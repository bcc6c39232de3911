// @ts-check
// `keeper.mjs NICE ARGUMENT ...` runs Node with the arguments, and sees to it that nothing of that program outlives the release check. The
// keeper leads a session of its own, so no signal for the release check reaches the program. Instead the keeper's standard input closes
// when the release check stops, even by SIGKILL.
import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { constants, getPriority, setPriority } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { listProcesses, signal } from './processes.mjs';

/** The time in which a program may remove its files and end its own children. */
const graceMs = 5_000;

/**
 * Linux may share the cores among sessions first, and then a process's priority counts only inside its session.
 * @param {number} nice
 */
async function lowerPriority(nice) {
  if (nice <= 0) return;
  setPriority(nice);
  for (;;) {
    try {
      return writeFileSync('/proc/self/autogroup', String(nice), { flag: 'r+' });
    } catch (error) {
      // Users other than root may make ten such changes a second.
      if (/** @type {NodeJS.ErrnoException} */ (error).code !== 'EAGAIN') return;
      await sleep(100);
    }
  }
}

/** The keeper's process group, and the groups that descendants have made for themselves. */
const groups = new Set([process.pid]);

/** The processes that the program has started, however indirectly, and the program itself. */
function descendants() {
  const all = listProcesses();
  const found = new Set(all.filter(({ group }) => groups.has(group)));
  for (const { id } of found) for (const each of all) if (each.parent === id) found.add(each);
  for (const { group } of found) groups.add(group);
  // The `ps` that made the list is a child too, and has ended by now.
  return [...found].filter(({ id }) => id !== process.pid && signal(id, 0));
}

let isEnding = false;

/** @param {number} status */
async function end(status) {
  if (isEnding) return;
  isEnding = true;
  for (const { id } of descendants()) signal(id, 'SIGTERM');
  const deadline = performance.now() + graceMs;
  while (descendants().length > 0 && performance.now() < deadline) await sleep(100);
  for (let left = descendants(); left.length > 0; left = descendants()) {
    for (const { id } of left) signal(id, 'SIGKILL');
    await sleep(100);
  }
  process.exit(status);
}

const [nice, ...args] = process.argv.slice(2);
await lowerPriority(Math.max(Number(nice), getPriority()));
spawn(process.execPath, args, { stdio: ['ignore', 'inherit', 'inherit'] }).once('exit', (code, name) =>
  end(code ?? 128 + (name === null ? 0 : constants.signals[name])),
);
process.stdin.once('close', () => end(130)).resume();
for (const name of ['SIGINT', 'SIGTERM']) process.on(name, () => end(130));
