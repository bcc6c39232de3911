export { prefixEnd } from '@flotilla/region';
export { compareBytes } from './byte-order.ts';
export { ClassicLevelEngine, type ClassicLevelOptions, openClassicLevelEngine } from './classic-level-engine.ts';
export { CorruptedRecordError, type RecordDamage, type RecordKind } from './corrupted-record-error.ts';
export { isDatabaseFile } from './database-files.ts';
export {
  checkDatabaseMark,
  databaseFormatVersion,
  isBlank,
  restoreDatabaseMark,
} from './database-mark.ts';
export { isDirectoryLocked, lockDirectory, type Unlock } from './directory-lock.ts';
export {
  type DirectoryFormats,
  type DirectoryMarker,
  embeddedFormats,
  firstServedFormat,
  nodeFormats,
  parsePlainMarker,
  readDirectoryMarker,
  servedFormatOf,
  writeDirectoryMarker,
} from './directory-marker.ts';
export { embeddedMarkerFields, hasFormerMarker, migrateDirectory } from './directory-migrations.ts';
export { DiskWait, DiskWork } from './disk-work.ts';
export type {
  Engine,
  EngineReader,
  EngineSnapshot,
  IterateOptions,
  KeyRange,
  KeyValue,
  ScanOptions,
  WriteBatch,
  WriteOptions,
} from './engine.ts';
export { EngineError, type EngineErrorCode } from './engine-error.ts';
export type { EngineLimits } from './engine-limits.ts';
export { DebtMeter } from './flow/debt-meter.ts';
export type { LevelSizes, LevelSource } from './flow/level-sizes.ts';
export { type CompactionDebt, type FlowController, operationOverheadBytes, type WriteFlow } from './flow/write-flow.ts';
export { HeldFile } from './held-file.ts';
export type { ChecksumOptions } from './integrity/add-checksums.ts';
export { type Damage, DamageError, describeDamage } from './integrity/damage.ts';
export { DamageList } from './integrity/damage-list.ts';
export {
  defaultScrubBytesPerSecond,
  type Integrity,
  type IntegrityStats,
  type ScrubOptions,
} from './integrity/integrity.ts';
export { describeKeyRange } from './integrity/key-range-text.ts';
export type { MemoryIntegrity } from './integrity/memory-integrity.ts';
export { acceptLevelDamage, type CheckOptions, checkLevelDatabase, copyLevelDatabase } from './integrity/offline.ts';
export {
  allRegionRaftRange,
  allRegionStateRange,
  applyStateKey,
  type ColumnFamily,
  columnFamilies,
  databaseMarkKey,
  dataKey,
  dataRange,
  dataRanges,
  isColumnFamily,
  isStoredFamily,
  logEntryKey,
  logEntryRange,
  machineCacheKey,
  ownRecordsRange,
  parseRegionKey,
  prepareBootstrapKey,
  type RegionKey,
  raftStateKey,
  rangeOfKey,
  regionRaftRange,
  regionStateKey,
  type StoredFamily,
  schedulerMarksKey,
  storedFamilies,
  storeIdentKey,
  storeRecordRange,
  userKey,
} from './key-layout.ts';
export { rangesOverlap } from './key-range.ts';
export { type CheckRaftLogOptions, checkRaftLog } from './log/check-raft-log.ts';
export { copyLevelLog } from './log/copy-level-log.ts';
export { LogEngine } from './log/log-engine.ts';
export type { LogSizes } from './log/log-tail.ts';
export { MemoryLogDisk } from './log/memory-log-disk.ts';
export { NodeLogDisk } from './log/node-log-disk.ts';
export type { LogDisk, SegmentFile, SegmentFiles } from './log/segment-files.ts';
export { performSegmentTask, type SegmentTask, type SegmentWorker } from './log/segment-work.ts';
export { MemoryDisk, type MemoryDiskFaults, type MemoryDiskStep } from './memory-disk.ts';
export { MemoryEngine } from './memory-engine.ts';
export { keepNodeDirectoryPrivate } from './private-node-directory.ts';
export { type RaftLogExtent, RaftLogStore } from './raft-log-store.ts';
export type { ReclaimOptions, Space, SpaceStats, WatchedDisk } from './reclaim/space.ts';
export {
  putApplyState,
  putPrepareBootstrap,
  putRegionState,
  putStoreIdent,
  type RecordReader,
  readApplyState,
  readPrepareBootstrap,
  readRegionState,
  readStoreIdent,
} from './region-record.ts';
export { SimulatedEngine } from './simulated-engine.ts';
export { hasMarker, restoreNames, unfinishedRestoreOf } from './unfinished-restore.ts';
