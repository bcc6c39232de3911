import { EngineError } from '@flotilla/engine';
import { isStandardOutput } from '@flotilla/runtime';
import { type Command, type CommandContext, CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { acceptLoss } from './accept-loss.ts';
import { identifyDirectory } from './data-directory.ts';
import { Examination } from './examine.ts';
import { exportWhole } from './export-whole.ts';
import { PrivateCopy } from './private-copy.ts';
import { prognosisOf } from './remedy.ts';
import { checkOwner } from './replace-directory.ts';
import { type CheckReport, reportJson, reportLines } from './report.ts';

/** Arguments of `check`. */
export interface CheckArguments {
  readonly dataDir: string;
  /** A file for a backup of all that is whole. */
  readonly export?: string | undefined;
  readonly acceptLoss?: boolean | undefined;
}

/** `check --data-dir DIR`: verifies a directory that is not in use, and on request saves what is whole or gives up what is not. */
export const check: Command<CheckArguments> = async (context, args) => {
  if (args.export !== undefined && isStandardOutput(args.export)) {
    throw new CommandError('--export needs a file, because the report goes to standard output', exitCode.usage);
  }
  const directory = await identifyDirectory(args.dataDir);
  const mayChange = args.acceptLoss === true;
  if (mayChange) await checkOwner(directory, '--accept-loss');
  let copy: PrivateCopy | undefined;
  try {
    copy = await PrivateCopy.create(directory, context.runtime.clock, mayChange);
    const examination = new Examination(context, directory, copy);
    await examination.run();
    return await conclude(context, examination, args);
  } catch (error) {
    throw explain(error, directory.path);
  } finally {
    await copy?.remove();
  }
};

async function conclude(context: CommandContext, examination: Examination, args: CheckArguments): Promise<number> {
  const { directory, findings } = examination;
  const prognosis = prognosisOf(examination);
  let report: CheckReport = { directory, findings, prognosis };
  // What was found is printed even when the export or the repair fails.
  try {
    if (args.export !== undefined)
      report = { ...report, exported: await exportWhole(context, examination, args.export) };
    if (args.acceptLoss !== true || findings.length === 0)
      return findings.length === 0 ? exitCode.ok : exitCode.badData;
    if (prognosis.remedy !== 'acceptLoss') {
      throw new CommandError(`--accept-loss has changed nothing, because ${prognosis.reason}`, exitCode.notDone);
    }
    report = { ...report, accepted: await acceptLoss(context, examination) };
    return exitCode.ok;
  } finally {
    const lines = context.options.json ? [JSON.stringify(reportJson(report))] : reportLines(report);
    await context.terminal.write(`${lines.join('\n')}\n`);
  }
}

/** Names the failures that are neither damage nor a fault of this program. */
export function explain(cause: unknown, path: string): unknown {
  const { code, message, syscall } = cause as NodeJS.ErrnoException;
  if (code === 'engineLocked') {
    const hint = 'stop the process that uses it first';
    return new CommandError(`${path} is in use`, exitCode.notDone, { cause, hint });
  }
  if (code === 'formatVersionMismatch') return new CommandError(message, exitCode.usage, { cause });
  if (syscall === undefined && !(cause instanceof EngineError)) return cause;
  const isDenied = /\b(EACCES|EPERM|EROFS)\b|permission denied/i.test(message);
  return new CommandError(
    `cannot check ${path}: ${message}`,
    isDenied ? exitCode.notPermitted : exitCode.outputFailed,
    { cause },
  );
}
