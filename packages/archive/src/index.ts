export { type ArchiveAccess, ArchiveFiles, accessArchive } from './archive-files.ts';
export { type ArchiveLimits, defaultArchiveLimits } from './archive-limits.ts';
export type { KnownArchive } from './archive-record.ts';
export { BackupError, type BackupErrorCode } from './backup-error.ts';
export { directoryIdOf } from './directory-id.ts';
export { ArchiveKey } from './format/archive-key.ts';
export {
  type BackupStream,
  openSource,
  type ReadOptions,
  readCatalog,
  restorePatience,
  type SourceOptions,
} from './open-source.ts';
export { type DatabasePlace, type Opening, type PlaceContent, prepareOpening } from './ownership/opening.ts';
export { ArchiveCatalog } from './read/archive-catalog.ts';
export { type ArchiveListing, listArchive, type RestorableSpan, verifyArchive } from './read/archive-listing.ts';
export { type ArchiveQuery, openArchiveAt } from './read/archive-source.ts';
export { BackupContents, checkSource, type RestoreProgress } from './restore/backup-contents.ts';
export { type BackupFile, openBackup } from './restore/backup-file.ts';
export { ClusterRecords } from './restore/cluster-records.ts';
export { type RestoreBackupOptions, restoreBackup, resumedSource } from './restore/restore-backup.ts';
export type { RestoreSource } from './restore/restore-source.ts';
export { isForWholeCluster, type SchedulerSettings } from './restore/scheduler-settings.ts';
export { MemoryTarget, type TargetCall } from './target/memory-target.ts';
export { ArchiveWriter, type WriterSurroundings } from './write/archive-writer.ts';
export { Ledger } from './write/ledger.ts';
