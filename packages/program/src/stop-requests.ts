import type { ChildProcess } from 'node:child_process';
import { fstatSync } from 'node:fs';
import { isatty } from 'node:tty';
import { createSystemTimers, type Logger } from '@flotilla/runtime';
import closeWithGrace from 'close-with-grace';
import { tellOfSuddenEnds } from './sudden-ends.ts';

/** Why a program is to stop: a signal, an error that nothing caught, or another cause. A program that asks for its own stop has none of them. */
export interface StopRequest {
  readonly signal?: string | undefined;
  readonly error?: Error | undefined;
  /** In words for the log. */
  readonly cause?: string | undefined;
}

/** The process whose requests are listened to. */
export interface SupervisedProcess {
  /** The process that started it; another one once that has ended. */
  readonly ppid?: number;
  /** Whether the channel to a supervisor is open; `undefined` when there never was one. */
  readonly connected?: boolean;
  readonly env?: Readonly<Record<string, string | undefined>>;
  once(event: 'disconnect', listener: () => void): unknown;
  readonly platform?: string;
  addListener?(event: 'SIGHUP' | 'SIGBREAK' | 'message', listener: (message?: unknown) => void): unknown;
  kill?(pid: number, signal: 0): unknown;
}

/** The message by which a supervisor asks for a stop over an IPC channel. PM2 sends the same with `--shutdown-with-message`. */
const stopMessage = 'shutdown';

/** The interval at which the parent process id is checked. */
const parentPollMs = 300;

/** The callbacks for a shutdown request. */
export interface StopHandlers {
  /** The longest that `stop` may take. */
  readonly timeoutMs: number;
  /** Whether an event loop that has run empty is a request to stop as well. */
  readonly stopsWhenIdle: boolean;
  readonly stop: (request: StopRequest) => Promise<void>;
  /** Another signal while `stop` is under way. */
  readonly onSecondSignal: (signal: string) => void;
  /** Another uncaught error while `stop` is under way. */
  readonly onSecondError: (error: unknown) => void;
  readonly onTimeout: (timeoutMs: number) => void;
  /** Is told of the ends that no handler hears of: a `stop` that throws, a signal that ends the process at once, and an exit without a request. */
  readonly output?: { readonly logger: Logger; settle(): Promise<void> } | undefined;
}

/**
 * Not requests to stop. The kernel sends most of them for a fault of the process itself, which recurs as soon as a handler
 * returns: with one, a crash would spin instead of ending the program.
 */
const faultSignals = ['SIGILL', 'SIGTRAP', 'SIGABRT', 'SIGBUS', 'SIGFPE', 'SIGSEGV', 'SIGQUIT', 'SIGUSR2'] as const;

/**
 * Whether standard output and error both go to files, or nowhere, as `nohup` and daemons have it: the process then has no
 * terminal. That `nohup` had SIGHUP ignored cannot be seen, as Node resets all signals when it starts.
 */
function isDetached(): boolean {
  return [1, 2].every((descriptor) => {
    try {
      const stats = fstatSync(descriptor);
      return stats.isFile() || (stats.isCharacterDevice() && !isatty(descriptor));
    } catch {
      // Closed.
      return true;
    }
  });
}

/**
 * Stops a program once, on the first signal, uncaught error, {@link askToStop} or end of its supervisor's channel; for main modules only, as
 * it installs handlers for the whole process. The process ends when `stop` is done. The returned function asks for a stop.
 * A terminal that closes is a request too, unless all output goes to files.
 */
export function stopOnRequest(process: SupervisedProcess, handlers: StopHandlers): () => void {
  const { output } = handlers;
  const ignored: readonly 'SIGHUP'[] = isDetached() ? ['SIGHUP'] : [];
  let isStopping = false;
  let askedFor: StopRequest | undefined;
  const stop = async (request: StopRequest): Promise<void> => {
    isStopping = true;
    try {
      await handlers.stop(request);
    } catch (error) {
      output?.logger.fatal('the shutdown failed', { error });
      throw error;
    } finally {
      await output?.settle();
    }
  };
  const grace = closeWithGrace(
    {
      delay: handlers.timeoutMs,
      logger: false,
      skip: [...(handlers.stopsWhenIdle ? [] : (['beforeExit'] as const)), ...faultSignals, ...ignored],
      onSecondSignal: handlers.onSecondSignal,
      onSecondError: handlers.onSecondError,
      onTimeout: handlers.onTimeout,
    },
    ({ signal, err }) => {
      const isIdle = signal === undefined && err === undefined;
      return stop(askedFor ?? (isIdle ? { cause: 'the process has nothing left to do' } : { signal, error: err }));
    },
  );
  if (output !== undefined) tellOfSuddenEnds(output, () => isStopping);
  const ask = (request: StopRequest): void => {
    if (isStopping) return;
    askedFor = request;
    grace.close();
  };
  // Whoever supervises the process over an IPC channel wants it to end when the supervisor does, however that ends.
  const onDisconnect = (): void => ask({ cause: 'the IPC channel to the process that started this one has closed' });
  process.once('disconnect', onDisconnect);
  // It may have ended while this program was loaded. What the program starts next is there to be stopped then.
  if (process.connected === false) createSystemTimers().after(0, onDisconnect);
  process.addListener?.('message', (message) => {
    if (message === stopMessage) ask({ cause: 'the process that started this one has asked for a shutdown' });
  });
  // Ctrl-Break, which is also how service managers on Windows stop a console program.
  if (process.platform === 'win32') process.addListener?.('SIGBREAK', () => ask({ signal: 'SIGBREAK' }));
  const { env } = process;
  const isUnderNpm = env?.['npm_lifecycle_event'] !== undefined;
  const cause = 'npm or its shell, which started this process, has ended';
  const forgetParent = isUnderNpm ? onParentEnd(process, () => ask({ cause })) : () => {};
  // Without a listener the signal would end the process. A hangup ends npm even under nohup, and that end is no request then.
  if (ignored.length > 0) process.addListener?.('SIGHUP', forgetParent);
  return () => ask({});
}

/** Logs that a stop begins, and why. A stop that no signal has asked for may surprise the operator, and so is a warning. */
export function logStopRequest(logger: Logger, message: string, { cause, signal }: StopRequest): void {
  if (signal !== undefined) logger.info(message, { signal });
  else if (cause !== undefined) logger.warn(`stopping, because ${cause}`);
}

/**
 * Asks a child process that uses {@link stopOnRequest} to shut down. On Windows every signal ends a process at once, so there the request
 * goes over the child's IPC channel, if it has one.
 */
export function askToStop(child: ChildProcess): void {
  // Sending fails only when the child has ended already.
  if (process.platform === 'win32' && child.connected) child.send(stopMessage, () => {});
  else child.kill('SIGTERM');
}

/**
 * Detects the end of the parent process. npm runs commands through a shell and forwards SIGTERM only to that shell, which exits
 * without passing it on. A program that a script starts in the background has lost its shell before the first check, and keeps
 * running. Returns a function that ends the watch.
 */
function onParentEnd(process: SupervisedProcess, listener: () => void): () => void {
  const { ppid } = process;
  // Windows gives an orphan no new parent, so there the parent itself is asked for.
  const hasParent = (): boolean => (process.platform === 'win32' ? isRunning(process, ppid) : process.ppid === ppid);
  if (!hasParent()) return () => {};
  let misses = 0;
  const looking = createSystemTimers({ unref: true }).every(parentPollMs, () => {
    if (hasParent()) return;
    // A hangup that has ended the parent may be heard only after the first miss.
    misses += 1;
    if (misses < 2) return;
    looking.cancel();
    listener();
  });
  return () => looking.cancel();
}

function isRunning(process: SupervisedProcess, pid: number | undefined): boolean {
  try {
    if (pid !== undefined) process.kill?.(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ESRCH';
  }
}
