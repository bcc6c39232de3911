import { DirectoryLister } from '../directory-lister.ts';
import { EngineError } from '../engine-error.ts';
import { DebtMeter } from '../flow/debt-meter.ts';
import { EarlySyncs } from '../flow/early-syncs.ts';
import { ManifestLevels } from '../flow/manifest-levels.ts';
import type { Level, LevelFiles } from '../level.ts';
import { toEngineError } from '../level-failure.ts';
import { levelFilesIn } from '../level-files.ts';
import { currentManifest, forgetUnfinishedCreation, mayMixVersions, repairVersions } from '../level-repair.ts';
import { type ByteLevel, type LevelOptions, openLevel } from '../open-level.ts';
import { addChecksums, type ChecksumOptions, hasChecksums } from './add-checksums.ts';
import { CheckedLevel, valuesOnlyGuard } from './checked-level.ts';
import { DamageError } from './damage.ts';
import { DatabasePaths } from './database-paths.ts';
import { inspect } from './inspection.ts';
import { LevelIntegrity } from './level-integrity.ts';
import { NeededFiles } from './needed-files.ts';
import { manifestPathOf } from './structure-check.ts';
import { SyncedLogWriter } from './synced-log.ts';

/** How a database is opened and verified. */
export interface CheckedLevelOptions {
  readonly level: LevelOptions;
  readonly checksums: ChecksumOptions | undefined;
  readonly verifyBytesAtOpen: number;
  readonly awaitsScrub: boolean;
}

/** A database that this thread has opened first. */
export interface CheckedDatabase {
  readonly level: Level;
  readonly files: LevelFiles;
  readonly integrity: LevelIntegrity;
  readonly flow: DebtMeter;
  readonly levels: ManifestLevels;
  /** To be called when `level` is closed. */
  close(): Promise<void>;
}

/** Verifies a database whose directory is locked, opens it, and brings it up to date. @throws {DamageError} */
export async function openCheckedLevel(path: string, options: CheckedLevelOptions): Promise<CheckedDatabase> {
  const { checksums, verifyBytesAtOpen } = options;
  const paths = new DatabasePaths(path);
  await forgetUnfinishedCreation(path);
  const before = currentManifest(path);
  // Whatever rewrites all data would give damaged data valid checksums.
  const rewritesAll = mayMixVersions(path, before) || (checksums !== undefined && !hasChecksums(paths));
  const budgetBytes = rewritesAll ? Number.POSITIVE_INFINITY : verifyBytesAtOpen;
  const inspection = await inspect(paths, budgetBytes, () => checksums?.signal?.throwIfAborted());
  const level = await openInspected(paths, options.level);
  let syncedLog: SyncedLogWriter | undefined;
  let spare: DirectoryLister | undefined;
  try {
    const manifestPath = manifestPathOf(paths);
    if (manifestPath === undefined || currentManifest(path) === before) {
      const reason = 'a thread has the database open that was started before this package was loaded';
      throw new EngineError('engineLocked', reason, path);
    }
    await repairVersions(level, before);
    const isConverted = await addChecksums(level, paths, checksums);
    const writer = new SyncedLogWriter(paths);
    syncedLog = writer;
    const lister = new DirectoryLister(path);
    spare = lister;
    const levels = new ManifestLevels(manifestPath);
    const integrity = new LevelIntegrity(paths, manifestPath, inspection, new NeededFiles(paths, manifestPath, levels));
    if (!options.awaitsScrub) integrity.beginFirstPass();
    const files = levelFilesIn(path, process.platform, () => lister.list());
    // On macOS each sync empties the disk's whole cache, and Windows keeps the name of a removed file while the file is open.
    const early = process.platform === 'linux' ? new EarlySyncs(paths) : undefined;
    return {
      level: new CheckedLevel(level, integrity, isConverted),
      files: {
        flushDiskCache: files.flushDiskCache,
        syncOlderLogs: () => files.syncOlderLogs().then(() => early?.checkFailure()),
        noteWritten: (bytes) => early?.noteWritten(bytes),
        noteSynced: () => writer.note(),
      },
      integrity,
      levels,
      flow: new DebtMeter(levels, options.level.writeBufferSize, () => early?.look()),
      async close() {
        levels.close();
        lister.close();
        await early?.close();
        return integrity.close().finally(() => writer.close());
      },
    };
  } catch (error) {
    syncedLog?.close();
    spare?.close();
    await level.close();
    throw error;
  }
}

/** Joins a database that another thread has opened. */
export async function joinCheckedLevel(path: string, options: LevelOptions): Promise<Level> {
  const level = await openLevel(path, options);
  return new CheckedLevel(level, valuesOnlyGuard(path), hasChecksums(new DatabasePaths(path)));
}

/** Tables and logs have been verified, so what LevelDB still objects to is in the manifest. */
async function openInspected(paths: DatabasePaths, options: LevelOptions): Promise<ByteLevel> {
  try {
    return await openLevel(paths.directory, options);
  } catch (cause) {
    const error = toEngineError(cause, 'opening the database', undefined);
    if (error.code !== 'engineCorrupted') throw cause;
    const file = manifestPathOf(paths) ?? paths.current;
    throw new DamageError([{ file, reason: error.message, range: undefined }], paths.directory, { cause });
  }
}
