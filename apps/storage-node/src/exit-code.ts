import { exitCode as commonExitCode } from '@flotilla/program';

/** The exit codes of `flotilla-node`: those common to all server programs, and three of its own. */
export const exitCode = {
  ...commonExitCode,
  snapshotRefused: 66,
  otherCluster: 76,
  /** The directory's store was removed or has lived on elsewhere; a start with an empty directory joins the cluster again. */
  storeGone: 77,
} as const;

/** One of the documented exit codes. */
export type ExitCode = (typeof exitCode)[keyof typeof exitCode];
