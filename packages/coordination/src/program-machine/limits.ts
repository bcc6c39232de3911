/** The limits of programs' machines. Replicas decide by them, so they are constants. */
export const limits = {
  maxGroups: 64,
  maxIdBytes: 512,
  maxInputBytes: 1024 * 1024,
  maxResultBytes: 4 * 1024 * 1024,
  maxBatchCommands: 256,
  /** The commands of a request run until their results have this size. */
  maxBatchResultBytes: 1024 * 1024,
  /** How long a group recognizes a command that is sent again. */
  receiptMs: 600_000,
  /** A command names a time of its group that is at most twice this old. */
  recentMs: 60_000,
} as const;
