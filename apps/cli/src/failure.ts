import type { BackupError, BackupErrorCode } from '@flotilla/archive';
import { HalfRestoredError } from '@flotilla/client';
import { FileWriteError } from '@flotilla/runtime';
import { isUnimplemented } from '@flotilla/scheduler-client';
import { CommanderError } from 'commander';
import { CommandError } from './command-context.ts';
import { type ExitCode, exitCode } from './exit-code.ts';
import type { FailureKind } from './load/record-writer.ts';
import { OutputClosedError, OutputFailedError } from './terminal.ts';

/** The message and the exit code of a failure. */
export interface FailureReport {
  /** One line, without "error:". */
  readonly message: string;
  readonly exitCode: ExitCode;
  /** A suggested remedy, if there is one. */
  readonly hint?: string | undefined;
}

/** Codes of the client's and the scheduler client's errors. */
const exitCodeOfCode = new Map<string, ExitCode>([
  ['invalidArgument', exitCode.badData],
  ['damaged', exitCode.badData],
  ['impossible', exitCode.notDone],
  ['regionNotFound', exitCode.notDone],
  ['outcomeUnknown', exitCode.outcomeUnknown],
  ['cancelled', exitCode.interrupted],
  ['deadlineExceeded', exitCode.unavailable],
  ['regionError', exitCode.unavailable],
  ['unavailable', exitCode.unavailable],
  ['clusterIdMismatch', exitCode.usage],
  ['notBootstrapped', exitCode.unavailable],
  ['denied', exitCode.notPermitted],

  ['invalidCertificates', exitCode.usage],
  ['validation', exitCode.badData],
  ['conflict', exitCode.notDone],
  ['connection', exitCode.unavailable],
  ['timeout', exitCode.unavailable],
  ['sessionLost', exitCode.lockLost],
  ['deadlock', exitCode.notDone],
  ['lockTimeout', exitCode.notDone],
  ['transactionTooLarge', exitCode.badData],
  ['aborted', exitCode.notDone],
  ['snapshotExpired', exitCode.notDone],
  ['duplicate', exitCode.notDone],
  ['unsupported', exitCode.notDone],
  ['machineThrew', exitCode.notDone],
  ['machineUnusable', exitCode.notDone],
]);

/** By the codes of `BackupError`, whose messages are complete, and which bring their own hints. */
const exitCodeOfBackupError: Readonly<Record<BackupErrorCode, ExitCode>> = {
  invalidSetting: exitCode.usage,
  wrongKey: exitCode.usage,
  archiveUnavailable: exitCode.unavailable,
  archiveDenied: exitCode.notPermitted,
  archiveInUse: exitCode.notDone,
  backupDamaged: exitCode.badData,
  noSuchTime: exitCode.notDone,
  restoreRefused: exitCode.notDone,
};

const hintOfExitCode = new Map<ExitCode, string>([
  [exitCode.unavailable, '`flotilla status` shows which stores answer'],
  [exitCode.outcomeUnknown, 'the write may or may not have been applied: read the key before trying again'],
]);

const earlierReleaseHint =
  'a node may run an earlier release that lacks the call; `flotilla status` shows the releases';
const holderHint = 'is the program that holds the directory running, and its event loop free?';

/** Turns whatever a command failed with into a message and an exit code. */
export function describeFailure(error: unknown, isOnDirectory = false): FailureReport {
  if (error instanceof CommandError) return { message: error.message, exitCode: error.exitCode, hint: error.hint };
  if (error instanceof CommanderError) return { message: error.message, exitCode: exitCode.usage };
  if (error instanceof OutputClosedError) return { message: error.message, exitCode: exitCode.ok };
  if (error instanceof OutputFailedError) return { message: error.message, exitCode: exitCode.outputFailed };
  if (error instanceof FileWriteError) return { message: error.message, exitCode: exitCode.outputFailed };
  if (error instanceof HalfRestoredError) {
    return {
      message: error.message,
      exitCode: exitCode.notDone,
      hint: 'run flotilla restore again with the same file',
    };
  }
  if (!Error.isError(error)) return { message: String(error), exitCode: exitCode.internal };
  if (error.name === 'BackupError') {
    const { code, hint, message } = error as BackupError;
    return { message, exitCode: exitCodeOfBackupError[code] ?? exitCode.internal, hint };
  }
  const code = isDenied(error) ? exitCode.notPermitted : exitCodeOfCode.get(codeOf(error) ?? '');
  if (code === undefined && isUnimplemented(error))
    return { message: withCauses(error), exitCode: exitCode.notDone, hint: earlierReleaseHint };
  if (code === undefined) return { message: withCauses(error), exitCode: exitCode.internal };
  const hint = isOnDirectory && code === exitCode.unavailable ? holderHint : hintOfExitCode.get(code);
  return { message: withCauses(error), exitCode: code, hint };
}

/** Whether the cluster does not let this user do that, whatever the libraries between have made of it. */
function isDenied(error: Error): boolean {
  const code = codeOf(error);
  if (code === 'denied' || code === 'permissionDenied' || code === 'unauthenticated') return true;
  return Error.isError(error.cause) && isDenied(error.cause);
}

/** Whether a put that failed is worth repeating. Only what the cluster refuses for good is not. */
export function classifyPutFailure(error: unknown): FailureKind {
  const code = Error.isError(error) ? codeOf(error) : undefined;
  // A collection reports a missing right as `rejected`, with the denial as its cause.
  if (code === 'denied' || (code === 'rejected' && isDenied(error as Error))) return { type: 'denied' };
  const isFinal = code === 'invalidArgument' || code === 'rejected' || code === 'duplicate';
  return isFinal ? { type: 'refused', reason: describeFailure(error).message } : { type: 'retry' };
}

/** Joins the messages of an error and its causes into one line, omitting repetitions. */
function withCauses(error: Error): string {
  let message = error.message;
  // An error of the scheduler's client has put its cause into plain words.
  const causeOf = ({ cause, name }: Error): unknown => (name === 'SchedulerError' ? undefined : cause);
  for (let cause = causeOf(error); Error.isError(cause); cause = causeOf(cause)) {
    if (!message.includes(cause.message)) message += `: ${cause.message}`;
  }
  return message;
}

function codeOf(error: Error): string | undefined {
  const code = (error as { readonly code?: unknown }).code;
  return typeof code === 'string' ? code : undefined;
}
