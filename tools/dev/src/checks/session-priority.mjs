// @ts-check
// A kernel with autogroups shares the cores equally among sessions, and a process's niceness counts only within its session (see sched(7)).
// nx starts each task in a new session, so a check with a high niceness would get as much CPU time as any other.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

const autogroup = '/proc/self/autogroup';
/** A session with this niceness gets a tenth of the time of another. */
const nice = 10;
/** Linux takes one change in this time from all unprivileged processes together. */
const changeIntervalMs = 100;

/** Gives a low priority to the session that this process or its parent leads. Any other session is left alone. */
export async function lowerOwnSession() {
  if (!existsSync(autogroup)) return;
  const [, , , session] = (readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1) ?? '').split(' ');
  if (![process.pid, process.ppid].includes(Number(session))) return;
  while (true) {
    try {
      return writeFileSync(autogroup, String(nice));
    } catch (error) {
      // Any other error is a sandbox's refusal, and the check can run without its priority.
      if (/** @type {NodeJS.ErrnoException} */ (error).code !== 'EAGAIN') return;
      await sleep(changeIntervalMs);
    }
  }
}
