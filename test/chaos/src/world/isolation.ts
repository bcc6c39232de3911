import { type ChildProcess, spawn, spawnSync } from 'node:child_process';

/**
 * The command that gives a process its own network, mount and PID namespaces. They end with their last process, which ends with the parent
 * outside: nothing is left on the machine, whatever becomes of the run.
 */
const unshare = ['unshare', '--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'] as const;
/** The extra option for a user who is not root, where the system allows user namespaces. */
const asRoot = ['--map-root-user'] as const;

/** The environment variable that marks the process inside the namespaces. */
const insideVariable = 'FLOTILLA_CHAOS_INSIDE';

/** Whether this process runs inside the namespaces. */
export function isInside(): boolean {
  return process.env[insideVariable] === '1';
}

/** The command that runs its arguments in new namespaces, or the reason why there is none. */
export function findIsolation(): { readonly launcher: readonly string[] } | { readonly problem: string } {
  if (process.platform !== 'linux') return { problem: 'this is not Linux' };
  let problem = '';
  for (const launcher of [[...unshare], [...unshare, ...asRoot]]) {
    const [command = '', ...args] = [...launcher, 'true'];
    const { status, error, stderr } = spawnSync(command, args, { encoding: 'utf8' });
    if (status === 0) return { launcher };
    problem ||= error?.message ?? stderr.trim();
  }
  return { problem };
}

/** Runs this very program inside, with the same arguments. It is told to stop by `stopInside`, or by the end of this process. */
export function runInside(launcher: readonly string[]): ChildProcess {
  const [command = '', ...args] = [...launcher, process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  return spawn(command, args, {
    env: { ...process.env, [insideVariable]: '1' },
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
  });
}
