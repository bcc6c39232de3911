import { createRequire } from 'node:module';
import { hostname } from 'node:os';
import { answerCommandLine, exitCode, logStopRequest, ProgramOutput, stopOnRequest } from '@flotilla/program';
import { createSystemRuntime } from '@flotilla/runtime';
import type { DiscoveryAppConfig } from './config.ts';
import { startDiscovery } from './discovery-process.ts';
import { createDiscoveryProgram } from './discovery-program.ts';
import { startPlayground } from './playground.ts';
import { StartError } from './start-error.ts';

/** A node that leaves tells its peers, and has no data to write. */
const shutdownTimeoutMs = 3_000;

// Whoever reads the output may go away; the node goes on.
process.stdout.on('error', () => {});
process.stderr.on('error', () => {});

await main();

async function main(): Promise<void> {
  if (process.argv[2] === 'playground') {
    runPlayground(process.argv.slice(3));
    return;
  }
  const { version } = createRequire(import.meta.url)('../package.json') as { readonly version: string };
  const program = createDiscoveryProgram({ environment: process.env, machineName: hostname() });
  const commandLine = answerCommandLine(program, version, process);
  if (typeof commandLine === 'number') {
    process.exitCode = commandLine;
    return;
  }
  const { config, printConfig } = commandLine;
  if (printConfig) {
    process.stdout.write(`${JSON.stringify(config, undefined, 2)}\n`);
    return;
  }
  await run(config, new ProgramOutput(process, config));
}

async function run(config: DiscoveryAppConfig, output: ProgramOutput): Promise<void> {
  const { logger } = output;
  let outcome: number = exitCode.stopped;
  const started = startDiscovery(config, createSystemRuntime({ logger }), (error) => {
    logger.fatal('an unforeseen failure ends the node', { error });
    process.exit(exitCode.internal);
  });
  const requestStop = stopOnSignal(output, async () => {
    await (await started.catch(() => undefined))?.close();
    return outcome;
  });
  try {
    await started;
  } catch (error) {
    if (!(error instanceof StartError)) throw error;
    if (!output.isPretty) logger.fatal(error.message, { code: error.code });
    output.complain(`flotilla-discovery: ${error.message}\n`);
    outcome = error.exitCode;
    requestStop();
  }
}

function runPlayground(rest: readonly string[]): void {
  if (rest.length > 0) {
    process.stderr.write('flotilla-discovery: playground takes no options\n');
    process.exitCode = exitCode.invalidOptions;
    return;
  }
  const stop = startPlayground({ write: (text) => void process.stderr.write(text) });
  stopOnRequest(process, {
    timeoutMs: shutdownTimeoutMs,
    stopsWhenIdle: false,
    onSecondSignal: () => process.exit(exitCode.forced),
    onSecondError: () => process.exit(exitCode.internal),
    onTimeout: () => process.exit(exitCode.forced),
    stop,
  });
}

/** `close` resolves with the exit code. Returns a function that asks for a stop. */
function stopOnSignal(output: ProgramOutput, close: () => Promise<number>): () => void {
  const { logger } = output;
  const forced = (reason: string): void => {
    logger.warn(`stopped before the shutdown was done: ${reason}`);
    process.exit(exitCode.forced);
  };
  return stopOnRequest(process, {
    timeoutMs: shutdownTimeoutMs,
    stopsWhenIdle: false,
    output,
    onSecondSignal: (signal) => forced(`a second signal, ${signal}`),
    onSecondError: (error) => logger.fatal('a second failure during the shutdown', { error }),
    onTimeout: (delayMs) => forced(`it took more than ${delayMs} ms`),
    stop: async (request) => {
      const { error: failure } = request;
      if (failure !== undefined) logger.fatal('an unforeseen failure ends the node', { error: failure });
      logStopRequest(logger, 'leaving', request);
      const code = await close();
      if (code === exitCode.stopped) logger.info('stopped');
      await output.exit(failure === undefined ? code : exitCode.internal);
    },
  });
}
