import { existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseCheckedText } from '@flotilla/runtime';
import { CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';

const portsPerNode = 10;

/** Options of a playground. */
export interface PlaygroundOptions {
  readonly dataDir: string;
  /** Where the command line looks for the scheduler; node n listens at `basePort + 10 n` and serves HTTP one above. */
  readonly basePort: number;
  readonly nodes: number;
  /** Level of the children's log lines. */
  readonly logLevel: string;
  /** Shows the log lines rather than keep them in files. */
  readonly logs?: boolean | undefined;
  /** Whether the processes serve the machine's other users. */
  readonly insecure?: boolean | undefined;
}

/** One process of a playground. */
export interface ProcessPlan {
  readonly name: string;
  /** Arguments of `node`: the program and its options. */
  readonly args: readonly string[];
  /** The command a user would type for the same. */
  readonly commandLine: string;
  /** Answers 200 once the process serves. */
  readonly readyUrl: string;
  /** Where others reach it. */
  readonly address: string;
  /** Loopback ports that it listens on. */
  readonly ports: readonly number[];
  /** Where its log lines are kept; `undefined` when they are shown. */
  readonly logFile: string | undefined;
}

/** The processes of a playground. */
export interface PlaygroundPlan {
  /** Where the command line finds the cluster. */
  readonly address: string;
  /** A scheduler of its own, where the data directory is from a version that ran one. */
  readonly scheduler: ProcessPlan | undefined;
  readonly nodes: readonly ProcessPlan[];
}

/**
 * Lays out ports, directories and options. Everything is bound to loopback. The first node begins the cluster, the others join it, and the
 * nodes run its scheduler.
 */
export function planPlayground(options: PlaygroundOptions, hasSchedulerData = false): PlaygroundPlan {
  const { basePort, dataDir } = options;
  const address = `127.0.0.1:${basePort}`;
  const logs = ['--log-level', options.logLevel, '--log-format', 'pretty'];
  const plan = (name: string, command: string, port: number, clusterFlags: readonly string[]): ProcessPlan => {
    const [listen, http] = [`127.0.0.1:${port}`, `127.0.0.1:${port + 1}`];
    const args = ['--data-dir', join(dataDir, name), '--listen', listen, '--http', http, ...clusterFlags, ...logs];
    if (options.insecure === true) args.push('--insecure');
    return {
      name,
      args: [findCommand(command), ...args],
      commandLine: ['npx', command, ...args].join(' '),
      readyUrl: `http://${http}/readyz`,
      address: listen,
      ports: [port, port + 1],
      logFile: options.logs === true ? undefined : join(dataDir, 'logs', `${name}.log`),
    };
  };
  const scheduler = hasSchedulerData ? plan('scheduler', 'flotilla-scheduler', basePort, []) : undefined;
  const nodes = Array.from({ length: options.nodes }, (_, position) => {
    const begins = ['--scheduler-listen', address];
    const joins = ['--join', `127.0.0.1:${basePort + portsPerNode}`];
    const clusterFlags = hasSchedulerData ? ['--scheduler', address] : position === 0 ? begins : joins;
    return plan(`node-${position + 1}`, 'flotilla-node', basePort + portsPerNode * (position + 1), clusterFlags);
  });
  return { address, scheduler, nodes };
}

/** Whether a playground's directory has the data of a scheduler that ran by itself. */
export function hasSchedulerData(dataDir: string): boolean {
  return existsSync(join(dataDir, 'scheduler'));
}

/**
 * The base port with which a playground's directory was used before, if its cluster depends on that port: the members of a scheduler
 * inside two nodes or more look for each other at the addresses that they had.
 */
export function boundBasePort(dataDir: string): number | undefined {
  const marker = join(dataDir, 'node-2', 'FLOTILLA');
  if (hasSchedulerData(dataDir) || !existsSync(marker)) return undefined;
  const texts = [marker, `${marker}.copy`].filter((path) => existsSync(path)).map((path) => readFileSync(path, 'utf8'));
  // Only a marker of an earlier format has neither a checksum nor a copy.
  const text = texts.length === 1 ? texts[0] : texts.find((each) => parseCheckedText(each) !== undefined);
  const port = /"address":"127\.0\.0\.1:(\d+)"/.exec(text ?? '')?.[1];
  return port === undefined ? undefined : Number(port) - 2 * portsPerNode;
}

/**
 * The program behind a command that npm has installed beside this one, found in the packages themselves, because on
 * Windows `node_modules/.bin` holds shell scripts and no links. The playground starts other commands; it does not depend on their packages.
 *
 * @throws {CommandError} when it is not there.
 */
export function findCommand(command: string, from = fileURLToPath(import.meta.url)): string {
  for (let directory = dirname(from); ; directory = dirname(directory)) {
    // The package `flotilla` has all commands in one folder; in the checkout each app has its own.
    const scope = join(directory, 'node_modules', '@flotilla');
    const packages = existsSync(scope) ? readdirSync(scope).map((name) => join(scope, name)) : [];
    for (const home of [directory, ...packages]) {
      const path = join(home, 'bin', `${command}.js`);
      if (existsSync(path)) return realpathSync(path);
    }
    if (directory === dirname(directory)) {
      throw new CommandError(`the command ${command} is not installed beside this one`, exitCode.internal);
    }
  }
}
