import type { Coordinator } from '@flotilla/coordination';
import type { Runtime } from '@flotilla/runtime';
import type { ClusterConnection, ClusterOperators } from './cluster-connection.ts';
import { type ExitCode, exitCode } from './exit-code.ts';
import type { Terminal } from './terminal.ts';

/** Options that stand before or after any command. */
export interface GlobalOptions {
  /** Addresses of the cluster through which its scheduler is found, each host:port, with commas between them. */
  readonly scheduler: string;
  /** The directories that the command works on instead of a cluster. Only the commands for data have this option. */
  readonly dataDir?: readonly string[] | undefined;
  /** Directory of the certificates by which the cluster knows this user. */
  readonly certs?: string | undefined;
  /** The user who runs the command, authenticated by a certificate in that directory or by a password. */
  readonly user?: string | undefined;
  /** A file with the password of that user. */
  readonly userPasswordFile?: string | undefined;
  /** Addresses of etcd, instead of the cluster's own coordination. */
  readonly etcd?: readonly string[] | undefined;
  /** A user of etcd: `NAME`, or `NAME:PASSWORD`. */
  readonly etcdUser?: string | undefined;
  /** A file with the password of that user. */
  readonly etcdPasswordFile?: string | undefined;
  /** The longest that one request waits, in milliseconds. */
  readonly timeoutMs: number;
  /** Prints results as JSON. */
  readonly json: boolean;
}

/** The dependencies shared by all commands. */
export interface CommandContext {
  readonly terminal: Terminal;
  readonly runtime: Runtime;
  readonly options: GlobalOptions;
  /** Aborts at the first Ctrl-C. A second one ends the process without asking the command. */
  readonly interrupt: AbortSignal;
  /** The runtime with the user's certificates, for whatever connects by itself. @throws {CertificateError} */
  secured(): Promise<Runtime>;
  /** The same for the cluster of `--scheduler`. Its connections share their links with `connect`, so that each way is looked for once. */
  linked(): Promise<Runtime>;
  /** The directory of `--data-dir`, or else the cluster. `signal` ends the connecting to a cluster, in the place of `interrupt`. */
  connect(signal?: AbortSignal): Promise<ClusterConnection>;
  /** Registry, locks and configuration of the cluster, or of the directory or the etcd that the options name. */
  coordinate(): Promise<Coordinator>;
  /** Hands the signals of this process to `handler`, which Ctrl-C then reaches too, until the returned function is called. */
  takeSignals(handler: (signal: NodeJS.Signals) => void): () => void;
}

/** Runs to an exit code, one of `exitCode` or that of a command that it ran; rejects with an error that `describeFailure` turns into a message and an exit code. */
export type Command<Arguments> = (context: CommandContext, args: Arguments) => Promise<number>;

/** Runs `work` with a connection, which is closed whatever happens. */
export async function withConnection<T>(
  context: CommandContext,
  work: (connection: ClusterConnection) => Promise<T>,
): Promise<T> {
  const connection = await context.connect();
  try {
    return await work(connection);
  } finally {
    await connection.close();
  }
}

/** Runs `work` with the scheduler's administration client. */
export function withOperators<T>(
  context: CommandContext,
  work: (operators: ClusterOperators) => Promise<T>,
): Promise<T> {
  return withConnection(context, async (connection) => work(await connection.operators(context.interrupt)));
}

/** Ends a command that has succeeded by printing its result: `json` in one line with `--json`, or else `text`. */
export async function printResult(
  { options, terminal }: CommandContext,
  json: unknown,
  text: string,
): Promise<ExitCode> {
  await terminal.write(options.json ? `${jsonText(json)}\n` : text);
  return exitCode.ok;
}

/** A result as JSON. Versions and revisions are texts, because numbers of JSON hold no more than 53 bits. */
export function jsonText(value: unknown): string {
  return JSON.stringify(value, (_name, field: unknown) => (typeof field === 'bigint' ? String(field) : field));
}

/** Ends a command that has written something and has no result. Only a person at a terminal gets a text. */
export function printOk(context: CommandContext): Promise<ExitCode> {
  const { terminal } = context;
  return printResult(context, { ok: true }, terminal.isOutputTty ? `${terminal.style('output', 'green', 'ok')}\n` : '');
}

/** The command line or its input asks for something that cannot be; shown without a stack. */
export class CommandError extends Error {
  readonly exitCode: ExitCode;
  /** A suggested remedy. */
  readonly hint: string | undefined;

  constructor(message: string, exitCode: ExitCode, options: ErrorOptions & { readonly hint?: string } = {}) {
    super(message, options);
    this.name = 'CommandError';
    this.exitCode = exitCode;
    this.hint = options.hint;
  }
}

/** The failure of a command whose scheduler has not answered in time. */
export function noSchedulerError({ scheduler }: GlobalOptions, cause?: unknown): CommandError {
  return new CommandError(`no scheduler answers at ${scheduler}`, exitCode.unavailable, {
    cause,
    hint: 'is the cluster running? --scheduler HOST:PORT says where its scheduler is',
  });
}
