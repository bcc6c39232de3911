import { type ArchiveCalls, checkedSettings } from '@flotilla/archive/calls';
import { archiveFindings, isProblem } from '@flotilla/scheduler-client';
import { type Command, type CommandContext, printResult, withConnection } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { findingLines } from '../finding-lines.ts';
import { archiveJson, archiveLine, restorableLines } from './archive-status.ts';

/** Arguments of `archive start`. */
export interface StartArguments {
  readonly archive: string;
  readonly keep?: number | undefined;
  readonly keyFile?: string | undefined;
  readonly interval?: number | undefined;
  readonly takeOver?: string | undefined;
}

/** The nodes try the target before they answer. */
const leastStartMs = 30_000;
/** The nodes give up on a target that fails. This limit is for a first full backup that goes on and on. */
const leastStopMs = 600_000;

/** `archive start ARCHIVE`: ends once a node has reached the target, so that a mistake shows at once. */
export const startArchive: Command<StartArguments> = async (context, args) => {
  const { archive, interval, keep, keyFile, takeOver } = args;
  const { interrupt: signal, options, terminal } = context;
  const settings = checkedSettings({ url: archive, keepMs: keep, keyFile, intervalMs: interval });
  const timeoutMs = Math.max(options.timeoutMs, leastStartMs);
  const status = await withCalls(context, (calls) => calls.start(settings, { signal, takeOver, timeoutMs }));
  if (status?.note && !options.json) terminal.writeError(`note: ${status.note}\n`);
  if (status?.problem && !options.json) terminal.writeError(`warning: ${status.problem}\n`);
  return printResult(context, status && archiveJson(status), status === undefined ? '' : archiveLine(status));
};

/** `archive stop`: stops also if the target is down. It then says what the archive lacks, and ends with a failure. */
export const stopArchive: Command<Record<string, never>> = async (context) => {
  const { interrupt: signal, options, terminal } = context;
  const status = await withCalls(context, async (calls) => {
    // A cluster that does not answer is not waited for as long as an upload is.
    const before = await calls.status({ signal, timeoutMs: options.timeoutMs });
    return before && ((await calls.stop({ signal, timeoutMs: Math.max(options.timeoutMs, leastStopMs) })) ?? before);
  });
  if (status === undefined) return printResult(context, { stopped: null }, 'the cluster has no archive\n');
  const { problem, url } = status;
  await printResult(
    context,
    { stopped: url, problem: problem || null },
    `stopped the archive ${url}; its files stay\n`,
  );
  if (problem === '') return exitCode.ok;
  if (!options.json) terminal.writeError(`error: ${problem}\n`);
  return exitCode.notDone;
};

/** `archive status`. */
export const archiveStatus: Command<Record<string, never>> = async (context) => {
  const { interrupt: signal, options, terminal } = context;
  const status = await withCalls(context, (calls) => calls.status({ signal, timeoutMs: options.timeoutMs }));
  if (status === undefined) {
    await printResult(context, null, 'no archive is being written\n');
    return exitCode.notFound;
  }
  const findings = archiveFindings(status);
  const text = archiveLine(status) + restorableLines(status) + findingLines(findings, terminal);
  await printResult(context, { ...archiveJson(status), findings }, text);
  return findings.some(isProblem) ? exitCode.notDone : exitCode.ok;
};

function withCalls<Result>(context: CommandContext, work: (calls: ArchiveCalls) => Promise<Result>): Promise<Result> {
  return withConnection(context, async (connection) => {
    using calls = await connection.archiveCalls();
    return await work(calls);
  });
}
