import { type ChildProcess, execFile } from 'node:child_process';
import { join } from 'node:path';
import type { Timers } from '@flotilla/runtime';

/** A command together with the processes that it has started. */
export interface ProcessTree {
  /** Passes on a signal that this process has received. */
  readonly passOn: (signal: NodeJS.Signals) => void;
  /** Ends all of the processes. */
  readonly end: () => Promise<void>;
}

/** How the processes of a command are continued and ended. */
export interface ProcessTreeOptions {
  /** Whether a stopped command may continue. */
  readonly isHeld: () => boolean;
  /** How long the processes may take to end once they were asked to. */
  readonly killAfterMs: number;
  readonly timers: Timers;
}

/** The interval at which processes that were asked to end are checked. */
const endPollMs = 20;

/**
 * The processes of a running command. On POSIX the command must lead a process group. On Windows it must share this process's console,
 * which sends Ctrl-C to all of its processes by itself; a process cannot be asked to end there, so it is ended at once.
 */
export function processTreeOf(child: ChildProcess, options: ProcessTreeOptions): ProcessTree {
  if (process.platform === 'win32') return { passOn: () => {}, end: () => killTree(child) };
  const group = -(child.pid as number);
  return { passOn: (signal) => passOn(signal, group, options.isHeld), end: () => endGroup(group, options) };
}

function killTree(child: ChildProcess): Promise<void> {
  // By its whole path, because Windows looks for programs in the current directory first.
  const taskkill = join(process.env['SystemRoot'] ?? 'C:\\Windows', 'System32', 'taskkill.exe');
  return new Promise((resolve) => {
    execFile(taskkill, ['/pid', String(child.pid), '/t', '/f'], { windowsHide: true }, (error) => {
      if (error !== null) child.kill('SIGKILL');
      resolve();
    });
  });
}

function passOn(signal: NodeJS.Signals, group: number, isHeld: () => boolean): void {
  if (signal === 'SIGTSTP') {
    // A group whose parent is in another session does not stop by SIGTSTP.
    send(group, 'SIGSTOP');
    process.kill(process.pid, 'SIGSTOP');
  } else if (signal !== 'SIGCONT' || isHeld()) send(group, signal);
}

/** Asks all processes of the group to end, and ends those that have not in time. */
async function endGroup(group: number, { timers, killAfterMs }: ProcessTreeOptions): Promise<void> {
  send(group, 'SIGTERM');
  // One that was stopped hears it only when it goes on.
  send(group, 'SIGCONT');
  for (let waitedMs = 0; waitedMs < killAfterMs; waitedMs += endPollMs) {
    if (!send(group, 0)) return;
    await timers.sleep(Math.min(endPollMs, killAfterMs - waitedMs));
  }
  send(group, 'SIGKILL');
}

/** Whether the group had a process to send the signal to. */
function send(group: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(group, signal);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    // macOS answers EPERM for a group whose processes have all ended but are not yet collected.
    if (code === 'ESRCH' || (code === 'EPERM' && process.platform === 'darwin')) return false;
    throw error;
  }
}
