/** The exit codes of `flotilla`. Numbers from 64 follow sysexits.h; 130 is 128 + SIGINT. */
export const exitCode = {
  /** The command succeeded. */
  ok: 0,
  /** There is no such key, value or instance. */
  notFound: 1,
  /** The command line is invalid. */
  usage: 64,
  /** A record, key or value is malformed or too large; nothing of it was written. Also stored data that are damaged. */
  badData: 65,
  /** The cluster could not be reached, or did not answer in time; the request had no effect. */
  unavailable: 69,
  /** A fault of this program or of a server. */
  internal: 70,
  /** A port of the playground or of the console is in use. */
  portInUse: 72,
  /**
   * The cluster's state does not allow the change, or its operator has failed; replicas differ; the stored version is not the
   * expected one; or another process holds the lock.
   */
  notDone: 73,
  /** The results could not be written, for instance because the disk is full. */
  outputFailed: 74,
  /** A write may or may not have been applied; read the key to find out. */
  outcomeUnknown: 75,
  /** The lock, leadership or the registration was lost; a command that was run under the lock was ended. */
  lockLost: 76,
  /** The user lacks the permission, or could not be authenticated. */
  notPermitted: 77,
  /** This Node.js is too old, or lacks `Temporal`. */
  unsupportedNode: 78,
  /** The command to run under a lock cannot be run. This code and the next are those of shells. */
  commandNotRunnable: 126,
  /** The command to run under a lock was not found. */
  commandNotFound: 127,
  /** The command was interrupted. */
  interrupted: 130,
} as const;

/** One of the documented exit codes. */
export type ExitCode = (typeof exitCode)[keyof typeof exitCode];
