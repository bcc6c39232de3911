import { type ExitCode, exitCode, meaningOf, ProgramError, reasonOf } from '@flotilla/program';

/** Why a node does not start. */
export type StartErrorCode = 'invalidOptions' | 'portInUse' | 'internal';

/** A node that cannot start; the message tells a person what to do about it. */
export class StartError extends ProgramError<StartErrorCode, ExitCode> {
  override readonly name = 'StartError';

  override get exitCode(): ExitCode {
    return exitCode[this.code];
  }
}

const meanings = { EADDRINUSE: 'portInUse', EADDRNOTAVAIL: 'portInUse', EACCES: 'portInUse' } as const;

/** Converts an error of `listen` into a {@link StartError} that names the cause. */
export function toStartError(listen: string, cause: unknown): StartError {
  const code = meaningOf(cause, meanings);
  const advice = code === 'portInUse' ? '; stop what listens there, or choose another address with --listen' : '';
  return new StartError(code, `cannot listen on ${listen}: ${reasonOf(cause)}${advice}`, { cause });
}
