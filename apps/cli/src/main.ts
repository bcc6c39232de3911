import { setMaxListeners } from 'node:events';
import { readFileSync } from 'node:fs';
import { undecodedArgument } from '@flotilla/program';
import type { LinkWatcher } from '@flotilla/rpc/client';
import { createSystemRuntime, type Runtime } from '@flotilla/runtime';
import { CommanderError } from 'commander';
import { CommandError, type GlobalOptions } from './command-context.ts';
import { connectCoordinator } from './coordination/connect-coordinator.ts';
import { exitCode } from './exit-code.ts';
import { describeFailure } from './failure.ts';
import type { DirectoryContext } from './open-directory.ts';
import { runProgram } from './program.ts';
import { OutputClosedError, PromptAbandonedError, processTerminal } from './terminal.ts';
import { createTerminalLogger } from './terminal-logger.ts';

// The one module of this program that owns the process: its streams, its signals and its exit code.

const terminal = processTerminal(process);
const interrupt = new AbortController();
// Each of hundreds of records that wait for another attempt listens to it.
setMaxListeners(0, interrupt.signal);
/** Forwards signals to a child command while one runs. */
let signalTaker: ((signal: NodeJS.Signals) => void) | undefined;
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.on(signal, () => {
    if (signalTaker !== undefined) return signalTaker(signal);
    if (interrupt.signal.aborted) process.exit(exitCode.interrupted);
    interrupt.abort();
  });
}

/** Signals that mean nothing to this program alone. */
const passedOn = ['SIGQUIT', 'SIGUSR2', 'SIGWINCH', 'SIGTSTP', 'SIGCONT'] as const;

function takeSignals(handler: (signal: NodeJS.Signals) => void): () => void {
  signalTaker = handler;
  for (const signal of passedOn) process.on(signal, handler);
  return () => {
    signalTaker = undefined;
    for (const signal of passedOn) process.off(signal, handler);
  };
}

const { version } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8')) as {
  version: string;
};
const runtime = createSystemRuntime({ logger: createTerminalLogger(terminal), clientName: 'flotilla' });

let user: Promise<Runtime> | undefined;

/** The runtime with the user's certificates, if the cluster asks for them. Nobody is asked for a password twice. */
function secured(options: GlobalOptions): Promise<Runtime> {
  if (options.certs === undefined) return Promise.resolve(runtime);
  user ??= import('./account/log-in.ts').then(({ withUser }) => withUser(options, runtime, terminal));
  return user;
}

let linked: Promise<Runtime & { readonly links: LinkWatcher }> | undefined;

function linkedRuntime(options: GlobalOptions): Promise<Runtime> {
  linked ??= Promise.all([secured(options), import('@flotilla/rpc/client')]).then(([runtime, rpc]) => {
    return { ...runtime, links: new rpc.LinkWatcher({ relays: () => options.scheduler.split(','), runtime }) };
  });
  return linked;
}

const directoryModule = () => import('./connect-directory.ts');
let isOnDirectory = false;

function opening(options: GlobalOptions): DirectoryContext {
  isOnDirectory = true;
  return { options, runtime, interrupt: interrupt.signal };
}

async function runCommandLine(): Promise<number> {
  const undecoded = undecodedArgument(process.argv.slice(2));
  if (undecoded !== undefined) {
    throw new CommandError(`argument ${undecoded} is not valid UTF-8`, exitCode.usage, {
      hint: '--hex takes keys and values of any bytes, in hexadecimal digits',
    });
  }
  try {
    return await runProgram(process.argv.slice(2), {
      terminal,
      version,
      contextOf: (options) => ({
        terminal,
        runtime,
        options,
        interrupt: interrupt.signal,
        secured: () => secured(options),
        linked: () => linkedRuntime(options),
        connect: async (signal = interrupt.signal) => {
          if (options.dataDir !== undefined) return (await directoryModule()).connectDirectory(opening(options));
          const { connectCluster } = await import('./connect-cluster.ts');
          return connectCluster(options, await linkedRuntime(options), signal);
        },
        coordinate: async () => {
          if (options.dataDir !== undefined) return (await directoryModule()).coordinateDirectory(opening(options));
          return connectCoordinator(options, await secured(options), terminal, interrupt.signal);
        },
        takeSignals,
      }),
    });
  } catch (error) {
    // Commander has already said what is wrong; its code 0 is `--help` and `--version`.
    if (error instanceof CommanderError) return error.exitCode === 0 ? exitCode.ok : exitCode.usage;
    throw error;
  }
}

async function run(): Promise<number> {
  try {
    const code = await runCommandLine();
    await terminal.flush();
    return code;
  } catch (error) {
    if (error instanceof OutputClosedError) return exitCode.ok;
    if (interrupt.signal.aborted || error instanceof PromptAbandonedError) return exitCode.interrupted;
    const failure = describeFailure(error, isOnDirectory);
    terminal.writeError(`${terminal.style('error', 'red', 'error:')} ${failure.message}\n`);
    if (failure.hint !== undefined) terminal.writeError(`${terminal.style('error', 'dim', failure.hint)}\n`);
    if (failure.exitCode === exitCode.internal && Error.isError(error) && error.stack !== undefined) {
      terminal.writeError(`${error.stack}\n`);
    }
    return failure.exitCode;
  }
}

void run().then(async (code) => {
  process.exitCode = code;
  terminal.closeInput();
  (await linked?.catch(() => undefined))?.links.close();
});
