import { readFileSync } from 'node:fs';
import {
  type CommandLine,
  logStopRequest,
  OptionsError,
  ProgramOutput,
  portOf,
  readCommandLine,
  stopOnRequest,
} from '@flotilla/program';
import { createSystemRuntime } from '@flotilla/runtime';
import { CommanderError } from 'commander';
import { bannerOf } from './banner.ts';
import { collectBuffersYoung } from './buffer-collection.ts';
import type { StorageNodeConfig } from './config.ts';
import { type EtcdCommand, etcdArgumentsOf, readEtcdCommand } from './etcd/etcd-command-line.ts';
import { type ExitCode, exitCode } from './exit-code.ts';
import { type NodeError, toNodeError } from './node-error.ts';
import { PlaygroundLink } from './playground-link.ts';
import { startStorageNode } from './start-storage-node.ts';
import type { StorageNode } from './storage-node.ts';
import { storageNodeProgram } from './storage-node-program.ts';
import { notifierOf } from './systemd/notify-socket.ts';
import { StartReport } from './systemd/start-report.ts';

// The one module of this program that owns the process: its streams, its signals and its exit code.

/** The time allowed for a shutdown in addition to the leadership handover. */
const closeTimeoutMs = 20_000;

const { version } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8')) as {
  version: string;
};
const etcdArguments = etcdArgumentsOf(process.argv.slice(2));
const name = etcdArguments === undefined ? 'flotilla-node' : 'flotilla-etcd';

// Whoever reads the output may go away, as a terminal does when it closes; the node goes on.
process.stdout.on('error', () => {});
process.stderr.on('error', () => {});

function commandLineOrExit(): CommandLine<StorageNodeConfig> & {
  readonly etcd?: Extract<EtcdCommand, { type: 'run' }>;
} {
  try {
    if (etcdArguments !== undefined) {
      const command = readEtcdCommand(etcdArguments, process.env, version);
      if (command.type === 'run') return { config: command.config, printConfig: false, etcd: command };
      process.stdout.write(command.text);
      process.exit(0);
    }
    return readCommandLine(storageNodeProgram, process.argv.slice(2), process.env, {
      version,
      writeOut: (text) => process.stdout.write(text),
      writeError: (text) => process.stderr.write(text),
    });
  } catch (error) {
    if (error instanceof CommanderError) process.exit(error.exitCode === 0 ? 0 : exitCode.invalidOptions);
    if (!(error instanceof OptionsError)) throw error;
    process.stderr.write(`${name}: ${error.lines.length === 1 ? 'an option is' : 'options are'} invalid\n`);
    for (const line of error.lines) process.stderr.write(`  ${line}\n`);
    process.stderr.write(`(${name} --help lists the options)\n`);
    process.exit(exitCode.invalidOptions);
  }
}

const { config, etcd, printConfig } = commandLineOrExit();
if (printConfig) {
  process.stdout.write(`${JSON.stringify(config, undefined, 2)}\n`);
  process.exit(0);
}

collectBuffersYoung();
const output = new ProgramOutput(process, config, etcd?.logOutput === 'stderr' ? 'stderr' : 'stdout');
const { logger } = output;
for (const warning of etcd?.warnings ?? []) logger.warn(warning);
const runtime = createSystemRuntime({ logger, clientName: 'flotilla-node' });
const notifySocket = process.platform === 'linux' ? process.env['NOTIFY_SOCKET'] : undefined;
// Made before the node has connections and threads; see `loadCLibrary`.
const systemd = notifySocket ? new StartReport(notifierOf(notifySocket), runtime) : undefined;
const starting = new AbortController();
let started: Promise<StorageNode> | undefined;
let outcome: ExitCode = exitCode.stopped;

const requestStop = stopOnRequest(process, {
  timeoutMs: config.shutdownTimeoutMs + closeTimeoutMs,
  stopsWhenIdle: false,
  output,
  onSecondSignal: (signal) => {
    logger.warn('forced to stop', { signal });
    process.exit(exitCode.forced);
  },
  onSecondError: (error) => {
    logger.fatal('an error ended the shutdown', { error });
    process.exit(exitCode.internal);
  },
  onTimeout: () => {
    logger.error('the shutdown took too long and was cut off');
    process.exit(exitCode.internal);
  },
  stop: async (request) => {
    if (request.error !== undefined) outcome = refuse(toNodeError('an unexpected error', request.error));
    logStopRequest(logger, 'stopping; a second signal forces', request);
    starting.abort();
    void systemd?.stopping();
    // A start that was given up, or has failed, has let go of everything itself.
    const node = await started?.catch(() => undefined);
    await node?.close().catch((error: unknown) => {
      const failure = refuse(toNodeError('the node cannot stop in order', error));
      if (outcome === exitCode.stopped) outcome = failure;
    });
    // After a failure, the last line is the one that names it.
    if (outcome === exitCode.stopped) logger.info('stopped');
    await output.exit(outcome);
  },
});

try {
  // Only what was started by another Node program has a channel to it, as the nodes of a playground have.
  const playground = process.send === undefined ? undefined : new PlaygroundLink(process, portOf(config.http));
  const ports =
    etcd === undefined ? {} : { withoutHttp: !etcd.hasHttp, withoutSchedulerPort: true, holdsAllData: true };
  started = startStorageNode(config, runtime, {
    version,
    signal: starting.signal,
    playground,
    onWait: systemd?.onWait,
    forceNewCluster: etcd?.forceNewCluster,
    ...ports,
  });
  void systemd?.follow(started, starting.signal);
  const node = await started;
  // Test frameworks wait for these words of etcd's.
  if (etcd !== undefined) logger.info('ready to serve client requests', { ...node.addresses, storeId: node.storeId });
  else if (output.isTerminal && output.isPretty) output.print(bannerOf(node, config, version, output.showsColour));
  else logger.info('the node is ready', { ...node.addresses, clusterId: node.clusterId, storeId: node.storeId });
  outcome = refuse(await node.failed);
  requestStop();
} catch (error) {
  if (!starting.signal.aborted) {
    outcome = refuse(toNodeError('the node cannot start', error));
    requestStop();
  }
}

/** Reports why the node stops, as one readable line or as a JSON log line. The stack is included only where it helps. */
function refuse(error: NodeError): ExitCode {
  if (error.code === 'internal') logger.fatal(error.message, { error });
  else if (output.isPretty) output.complain(`${name}: ${error.message}\n`);
  else logger.fatal(error.message, { code: error.code });
  return error.exitCode;
}
