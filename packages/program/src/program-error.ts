import { CodedError } from '@flotilla/runtime';
import { isFileFailure } from './file-failure.ts';

/** Why a program does not start, or has stopped; the message tells a person what to do about it. */
export abstract class ProgramError<Code extends string, ExitCode extends number> extends CodedError<Code> {
  abstract get exitCode(): ExitCode;
}

/**
 * Maps the error codes of the underlying libraries to the meanings common to all programs. `fileFailure` stands for file system
 * errors.
 */
export const commonMeanings = {
  engineLocked: 'directoryInUse',
  engineIo: 'directoryNotWritable',
  diskFull: 'directoryNotWritable',
  fileFailure: 'directoryNotWritable',
  engineCorrupted: 'damagedData',
  schedulerDataCorrupted: 'damagedData',
  formatVersionMismatch: 'otherVersion',
  addressInUse: 'portInUse',
  addressNotAvailable: 'portInUse',
  permissionDenied: 'portInUse',
  invalidCertificates: 'invalidCertificates',
  denied: 'invalidCertificates',
} as const;

/**
 * Classifies an error by the stable codes in its chain of causes. The code nearest the root cause decides, because wrappers know
 * less. An error without a code is `internal`. File system errors are classified by `fileFailure`.
 */
export function meaningOf<Code extends string>(
  cause: unknown,
  meanings: Readonly<Record<string, Code>>,
): Code | 'internal' {
  let code: Code | 'internal' = 'internal';
  for (let error = cause; Error.isError(error); error = error.cause) {
    const key = isFileFailure(error) ? 'fileFailure' : (error as { readonly code?: string }).code;
    code = meanings[key ?? ''] ?? code;
  }
  return code;
}

/** The message of an error, or a description of any other thrown value. */
export function reasonOf(cause: unknown): string {
  return Error.isError(cause) ? cause.message : String(cause);
}
