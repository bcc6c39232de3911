const mib = 1024 * 1024;

/** The sizes and pauses of the writer of an archive. No restore depends on them. The simulation draws them tiny. */
export const defaultArchiveLimits = {
  /** From the beginning of one round of changes to that of the next. A loss takes the writes of this time, and of one round and its upload. */
  roundMs: 1_000,
  /** A file of changes, or a part of a full backup, ends once it is as large as this before compression. */
  fileBytes: 8 * mib,
  /** The changes that wait in memory for the target. Further ones wait in the database, for as long as it keeps old versions. */
  queueBytes: 32 * mib,
  /** A database that has changed gets a full backup this often, or once in `keep` if that is shorter. */
  fullBackupEveryMs: 86_400_000,
  /** A full backup is also due once the changes since the last one are as large as that one, and at least as large as this. */
  leastChangeBytes: 64 * mib,
  /** What a file of changes counts for beside its content, since a restore needs a request for each. */
  bytesPerFile: 4_096,
  /** The least pause before a full backup that is due by size. */
  leastPauseMs: 300_000,
  /** `close` waits for a full backup that is due, up to this size. */
  smallBackupBytes: 16 * mib,
  /** How much of a raft log one request for the changes of raw keys reads. */
  rawPageBytes: mib,
  /** The longest pause between two looks for old files. */
  retentionEveryMs: 600_000,
  /** An idle database notes at least this often, in itself, that the archive is complete. */
  idleNoteMs: 60_000,
  /** How long a survey waits for a store, whose regions are then asked one by one; 0 turns surveys off. */
  surveyTimeoutMs: 500,
  /** The database keeps the positions of its raft logs for the next writer, if it has at most this many regions. */
  savedLogPositions: 64,
};

/** The sizes and pauses of the writer of an archive; `defaultArchiveLimits` describes each. */
export type ArchiveLimits = Readonly<typeof defaultArchiveLimits>;
