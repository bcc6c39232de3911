import { createRequire } from 'node:module';
import { answerCommandLine, exitCode, logStopRequest, ProgramOutput, stopOnRequest } from '@flotilla/program';
import { createSystemRuntime, type Logger } from '@flotilla/runtime';
import type { SchedulerAppConfig } from './config.ts';
import { schedulerProgram } from './scheduler-program.ts';
import { type SchedulerServer, startSchedulerServer } from './scheduler-server.ts';
import { StartError } from './start-error.ts';

/** How much longer than its calls a shutdown may take. */
const shutdownGraceMs = 5000;

// Whoever reads the output may go away; the scheduler goes on.
process.stdout.on('error', () => {});
process.stderr.on('error', () => {});

await main();

async function main(): Promise<void> {
  const { version } = createRequire(import.meta.url)('../package.json') as { readonly version: string };
  const commandLine = answerCommandLine(schedulerProgram, version, process);
  if (typeof commandLine === 'number') {
    process.exitCode = commandLine;
    return;
  }
  const { config, printConfig } = commandLine;
  if (printConfig) {
    process.stdout.write(`${JSON.stringify(config, undefined, 2)}\n`);
    return;
  }
  const output = new ProgramOutput(process, config);
  await run(config, output);
}

async function run(config: SchedulerAppConfig, output: ProgramOutput): Promise<void> {
  const { logger } = output;
  const starting = new AbortController();
  const started = startSchedulerServer(config, createSystemRuntime({ logger }), starting.signal);
  let outcome: number = exitCode.stopped;
  const requestStop = stopOnSignal(config, output, async () => {
    starting.abort();
    // A start that was given up, or has failed, has let go of everything itself.
    if (outcome === exitCode.stopped) await (await started.catch(() => undefined))?.close();
    return outcome;
  });
  try {
    const server = await started;
    announce(server, logger);
    throw await server.failed;
  } catch (error) {
    if (starting.signal.aborted) return;
    if (!(error instanceof StartError)) throw error;
    if (error.code === 'internal') logger.fatal('the scheduler cannot start', { error });
    else if (!output.isPretty) logger.fatal(error.message, { code: error.code });
    output.complain(`flotilla-scheduler: ${error.message}\n`);
    outcome = error.exitCode;
    requestStop();
  }
}

function announce(server: SchedulerServer, logger: Logger): void {
  const { clusterId, isBootstrapped, isLeading, memberId, storeCount, regionCount } = server.member.status();
  logger.info('the scheduler serves gRPC', { listen: server.listen, clusterId, dataDir: server.dataDir });
  logger.info('it shows health, metrics and status over HTTP', { http: server.http });
  if (!isLeading) logger.info('it is a member of a scheduler that another one leads', { memberId });
  else if (isBootstrapped) logger.info('the cluster is known from before', { storeCount, regionCount });
  else logger.info(`waiting for the first store: flotilla-node --scheduler ${server.listen}`);
}

/** `close` resolves with the exit code. Returns a function that asks for a stop. */
function stopOnSignal(config: SchedulerAppConfig, output: ProgramOutput, close: () => Promise<number>): () => void {
  const { logger } = output;
  const forced = (reason: string): void => {
    logger.warn(`stopped before the shutdown was done: ${reason}`);
    process.exit(exitCode.forced);
  };
  return stopOnRequest(process, {
    timeoutMs: config.shutdownTimeoutMs + shutdownGraceMs,
    stopsWhenIdle: true,
    output,
    onSecondSignal: (signal) => forced(`a second signal, ${signal}`),
    onSecondError: (error) => logger.fatal('a second failure during the shutdown', { error }),
    onTimeout: (delayMs) => forced(`it took more than ${delayMs} ms`),
    stop: async (request) => {
      const { error: failure } = request;
      if (failure !== undefined) logger.fatal('an unforeseen failure ends the scheduler', { error: failure });
      logStopRequest(logger, 'shutting down', request);
      const code = await close().catch((error: unknown) => {
        logger.error('the shutdown failed', { error });
        return exitCode.internal;
      });
      if (code === exitCode.stopped) logger.info('stopped');
      await output.exit(failure === undefined ? code : exitCode.internal);
    },
  });
}
