import { commonMeanings, cureOf, type ExitCode, exitCode, meaningOf, ProgramError, reasonOf } from '@flotilla/program';

/** Why a scheduler does not start. */
export type StartErrorCode =
  | 'directoryInUse'
  | 'directoryNotWritable'
  | 'otherVersion'
  | 'damagedData'
  | 'portInUse'
  | 'invalidCertificates'
  | 'internal';

/** A scheduler that cannot start; the message tells a person what to do about it. */
export class StartError extends ProgramError<StartErrorCode, ExitCode> {
  override readonly name = 'StartError';

  override get exitCode(): ExitCode {
    return this.code === 'invalidCertificates' ? exitCode.invalidOptions : exitCode[this.code];
  }
}

const meaningOfCode: Readonly<Record<string, StartErrorCode>> = {
  ...commonMeanings,
  filesLost: 'damagedData',
  notASchedulerDatabase: 'damagedData',
  otherCluster: 'damagedData',
};

/** Advice for each error code, appended to the reason. */
const adviceFor: Readonly<Record<StartErrorCode, string>> = {
  directoryInUse: ': another process uses it; stop that one, or give this one a --data-dir of its own',
  directoryNotWritable: '',
  otherVersion: '',
  damagedData: '; restore this one from a copy, or begin a new cluster with another --data-dir',
  invalidCertificates: '',
  portInUse: '; stop what listens there, or choose another address',
  internal: '',
};

/** The refusal of a directory whose lock another process holds. */
export function directoryInUse(path: string, cause: unknown): StartError {
  return new StartError('directoryInUse', `cannot use the data directory ${path}${adviceFor.directoryInUse}`, {
    cause,
  });
}

/** Names what went wrong while `doing` something; an error whose causes have no meaning here is internal. */
export function toStartError(doing: string, cause: unknown): StartError {
  if (cause instanceof StartError) return cause;
  const code = meaningOf(cause, meaningOfCode);
  // What LevelDB says of its lock would only confuse.
  const reason = code === 'directoryInUse' ? '' : `: ${reasonOf(cause)}`;
  return new StartError(
    code,
    `${doing}${reason}${adviceFor[code]}${code === 'directoryNotWritable' ? cureOf(cause) : ''}`,
    { cause },
  );
}
