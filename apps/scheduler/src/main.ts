import { createRequire } from 'node:module';
import { answerCommandLine, createProgramLogger, exitCode, showsColour, stopOnRequest } from '@flotilla/program';
import { createSystemRuntime, type Logger } from '@flotilla/runtime';
import { routeGrpcLogs } from '@flotilla/server';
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
  const isTerminal = process.stdout.isTTY === true;
  const logger = createProgramLogger(config, { isTerminal, showsColour: showsColour(isTerminal, process.env) });
  routeGrpcLogs(logger);
  try {
    await run(config, logger);
  } catch (error) {
    if (!(error instanceof StartError)) throw error;
    if (error.code === 'internal') logger.fatal('the scheduler cannot start', { error });
    process.stderr.write(`flotilla-scheduler: ${error.message}\n`);
    process.exit(error.exitCode);
  }
}

async function run(config: SchedulerAppConfig, logger: Logger): Promise<void> {
  const starting = new AbortController();
  const started = startSchedulerServer(config, createSystemRuntime({ logger }), starting.signal);
  const close = async (): Promise<void> => {
    starting.abort();
    // A start that was given up, or has failed, has let go of everything itself.
    await (await started.catch(() => undefined))?.close();
  };
  stopOnSignal(close, config, logger);
  try {
    const server = await started;
    announce(server, logger);
    throw await server.failed;
  } catch (error) {
    if (!starting.signal.aborted) throw error;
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

function stopOnSignal(close: () => Promise<void>, config: SchedulerAppConfig, logger: Logger): void {
  const forced = (reason: string): void => {
    logger.warn(`stopped before the shutdown was done: ${reason}`);
    process.exit(exitCode.forced);
  };
  stopOnRequest(process, {
    timeoutMs: config.shutdownTimeoutMs + shutdownGraceMs,
    stopsWhenIdle: true,
    onSecondSignal: (signal) => forced(`a second signal, ${signal}`),
    onSecondError: (error) => logger.fatal('a second failure during the shutdown', { error }),
    onTimeout: (delayMs) => forced(`it took more than ${delayMs} ms`),
    stop: async ({ signal, error: failure }) => {
      if (failure !== undefined) logger.fatal('an unforeseen failure ends the scheduler', { error: failure });
      else logger.info('shutting down', { signal });
      try {
        await close();
        logger.info('stopped');
      } catch (error) {
        logger.error('the shutdown failed', { error });
        process.exit(exitCode.internal);
      }
      if (failure !== undefined) process.exit(exitCode.internal);
    },
  });
}
