/** The exit codes of `flotilla`. Numbers from 64 follow sysexits.h; 130 is 128 + SIGINT. */
export const exitCode = {
  /** The command succeeded. */
  ok: 0,
  /** There is no such key, value or instance. */
  notFound: 1,
  /** The command line does not make sense. */
  usage: 64,
  /** A record, key or value is malformed or too large; nothing of it was written. Also stored data that are damaged. */
  badData: 65,
  /** The cluster could not be reached, or did not answer in time; the request had no effect. */
  unavailable: 69,
  /** A fault of this program or of a server. */
  internal: 70,
  /** A port of the playground is in use. */
  portInUse: 72,
  /**
   * An order is impossible as the cluster stands, or has ended without being done; replicas differ; another version, or another
   * holder of the lock, is in the way.
   */
  notDone: 73,
  /** The results could not be written, for instance because the disk is full. */
  outputFailed: 74,
  /** A write may or may not have been applied; a get tells. */
  outcomeUnknown: 75,
  /** The lock, the office or the registration was lost; a command that was run under the lock was ended. */
  lockLost: 76,
  /** The cluster does not let this user do that, or does not know who it is. */
  notPermitted: 77,
  /** The command to run under a lock cannot be run. This code and the next are those of shells. */
  commandNotRunnable: 126,
  /** The command to run under a lock was not found. */
  commandNotFound: 127,
  /** The command was interrupted. */
  interrupted: 130,
} as const;

/** One of the documented exit codes. */
export type ExitCode = (typeof exitCode)[keyof typeof exitCode];
