import { exitCode as commonExitCode } from '@flotilla/program';

/** The exit codes of `flotilla-node`: those common to all server programs, and four of its own. */
export const exitCode = {
  ...commonExitCode,
  snapshotRefused: 66,
  /** The node has stopped in order, but its archive lacks writes. */
  archiveIncomplete: 69,
  otherCluster: 76,
  /** The directory's store was removed or has lived on elsewhere; a start with an empty directory joins the cluster again. */
  storeGone: 77,
} as const;

/** One of the documented exit codes. */
export type ExitCode = (typeof exitCode)[keyof typeof exitCode];
