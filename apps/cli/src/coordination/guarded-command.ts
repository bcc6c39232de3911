import type { ChildProcess } from 'node:child_process';
import { constants } from 'node:os';
import { type Timers, whenAborted } from '@flotilla/runtime';
import { spawn } from 'cross-spawn';
import { CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { type ProcessTree, processTreeOf } from './process-tree.ts';

/** A command that may run only while something is held. */
export interface GuardedCommand {
  readonly command: string;
  readonly args: readonly string[];
  /** Added to the environment of this process. */
  readonly environment: Readonly<Record<string, string>>;
  /** Aborts when it may run no longer. */
  readonly lost: AbortSignal;
  /**
   * Whether the lock is still held according to the clock. Correct even before `lost` aborts, such as after the process was stopped.
   */
  readonly isHeld: () => boolean;
  /** How long it may take to end once it was asked to. */
  readonly killAfterMs: number;
  readonly timers: Timers;
  /** Hands the signals of this process to the given function until the returned one is called. */
  readonly takeSignals: (handler: (signal: NodeJS.Signals) => void) => () => void;
}

/**
 * Runs the command to its exit code: its own, 128 and the number of the signal that ended it, or `lockLost`.
 *
 * It runs in a process group of its own, so that all of its processes can be ended together; signals of this process are passed
 * on to all of them. A stop (Ctrl-Z) stops the command first: nothing of it may go on while nothing is renewed. Windows has
 * neither groups nor such signals; see {@link processTreeOf}.
 *
 * @throws {CommandError} with exit code 126 or 127 when it cannot be started.
 */
export async function runGuarded(guarded: GuardedCommand): Promise<number> {
  const early: NodeJS.Signals[] = [];
  let take = (signal: NodeJS.Signals): void => void early.push(signal);
  const release = guarded.takeSignals((signal) => take(signal));
  try {
    const child = await start(guarded);
    const tree = processTreeOf(child, guarded);
    take = tree.passOn;
    for (const signal of early) take(signal);
    return await outcomeOf(child, tree, guarded);
  } finally {
    release();
  }
}

async function outcomeOf(child: ChildProcess, tree: ProcessTree, guarded: GuardedCommand): Promise<number> {
  const { lost } = guarded;
  let ending: Promise<void> | undefined;
  const unlisten = whenAborted(lost, () => {
    ending = tree.end();
  });
  const code = await new Promise<number>((resolve, reject) => {
    // On Windows a missing command shows only when cmd.exe has looked for it, and comes in the place of the exit.
    child.on('error', (cause) => reject(startFailure(guarded.command, cause)));
    child.once('exit', (status, signal) => resolve(status ?? 128 + (signal === null ? 0 : constants.signals[signal])));
  }).finally(unlisten);
  if (ending === undefined) return code;
  await ending;
  return exitCode.lockLost;
}

function start({ command, args, environment }: GuardedCommand): Promise<ChildProcess> {
  return new Promise((resolve, reject) => {
    // Unlike Node's own spawn, this one starts the batch files of Windows, such as npm.
    const child = spawn(command, [...args], {
      // On Windows a detached process would lose the console.
      detached: process.platform !== 'win32',
      stdio: 'inherit',
      // Whoever this program is to etcd is nothing to the command, and no password is.
      env: {
        ...process.env,
        ...{ FLOTILLA_ETCD_USER: undefined, FLOTILLA_ETCD_PASSWORD_FILE: undefined },
        FLOTILLA_USER_PASSWORD_FILE: undefined,
        ...environment,
      },
    });
    child.once('spawn', () => resolve(child));
    child.once('error', (cause) => reject(startFailure(command, cause)));
  });
}

function startFailure(command: string, cause: NodeJS.ErrnoException): CommandError {
  const isMissing = cause.code === 'ENOENT';
  const code = isMissing ? exitCode.commandNotFound : exitCode.commandNotRunnable;
  return new CommandError(`cannot run ${command}: ${isMissing ? 'not found' : cause.message}`, code, { cause });
}
