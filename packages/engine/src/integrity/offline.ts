// Work on a database that is not in use: verifying it, copying it, and giving up what is damaged.

import { constants } from 'node:fs';
import { copyFile, link, mkdir, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { successorOf } from '@flotilla/region';
import { hasCode } from '@flotilla/runtime';
import { ClassicLevel } from 'classic-level';
import { lockDirectory } from '../directory-lock.ts';
import { toEngineError } from '../level-failure.ts';
import { fileNumbers, type Manifest } from '../level-format/manifest.ts';
import { type Page, readPage } from '../level-page.ts';
import { currentManifest, forgetUnfinishedCreation, repairVersions } from '../level-repair.ts';
import { openLevel } from '../open-level.ts';
import { hasChecksums } from './add-checksums.ts';
import { type Damage, DamageError } from './damage.ts';
import { readDamageFile, writeDamageFile } from './damage-file.ts';
import { DamageList } from './damage-list.ts';
import { DatabasePaths } from './database-paths.ts';
import { checkCompactedTables, mendTable } from './inspection.ts';
import { checkStructure, cutTornRecord, manifestPathOf } from './structure-check.ts';
import { type CheckedTable, checkTable } from './table-check.ts';
import { unlistedTable } from './table-links.ts';
import { type Pace, readTable } from './table-reads.ts';
import { damageOf, keepOriginal } from './table-repair.ts';
import { damagedValue, withoutChecksum } from './value-checksums.ts';

/** How long work on a database reports and ends. */
export interface CheckOptions {
  readonly signal?: AbortSignal | undefined;
  readonly onProgress?: ((doneBytes: number, totalBytes: number) => void) | undefined;
}

type NumberedTable = CheckedTable & { readonly number: number };

const sliceBytes = 4 * 1024 * 1024;

/**
 * Verifies all files of a database against LevelDB's checksums, without changing them. The result includes the damage that was recorded
 * earlier and has not been repaired.
 *
 * @throws {EngineError} `engineLocked` if the database is in use.
 */
export function checkLevelDatabase(path: string, options: CheckOptions = {}): Promise<Damage[]> {
  return whileLocked(path, options, async (paths) => {
    const { manifest, damage } = await checkStructure(paths);
    const found = new DamageList([...damage, ...readDamageFile(paths)]);
    const tables = await tablesOf(paths, manifest);
    const pace = paceOf(tables, options);
    for (const each of manifest === undefined ? [] : await checkCompactedTables(paths, manifest)) found.add(each);
    for (const table of tables) {
      const file = paths.table(table.number);
      const faults = await readTable([file], checkTable(table, Number.MAX_SAFE_INTEGER), pace);
      for (const each of damageOf(file, faults ?? [])) found.add(each);
    }
    return [...found.all];
  });
}

/**
 * Gives up what is damaged, so that the database opens and serves the rest. Keys in the returned ranges may then be missing, or have
 * older values. The damaged files are kept in the database's folder `damaged`.
 *
 * @throws {EngineError} `engineLocked` if the database is in use; a {@link DamageError} if LevelDB cannot open it even so.
 */
export function acceptLevelDamage(path: string, options: CheckOptions = {}): Promise<Damage[]> {
  return whileLocked(path, options, async (paths) => {
    await forgetUnfinishedCreation(path);
    const { manifest, damage } = await checkStructure(paths);
    if (manifest === undefined && damage.length === 0) return [];
    const compacted = manifest === undefined ? [] : await checkCompactedTables(paths, manifest);
    const lost = new DamageList(readDamageFile(paths));
    for (const each of [...damage, ...compacted]) lost.add(each);
    // The list stays on disk until the end, so that a database whose repair was interrupted is not served.
    await writeDamageFile(paths, lost.all);
    for (const { file } of damage) await keepOriginal(paths, file);
    const tables = await tablesOf(paths, manifest);
    const mending = { damage: lost, lastSequence: Number.MAX_SAFE_INTEGER, pace: paceOf(tables, options) };
    for (const table of tables) await mendTable(paths, table, mending);
    await rm(paths.links, { recursive: true, force: true });
    await rm(paths.syncedLog, { force: true });
    try {
      await (manifest === undefined ? rebuildManifest(paths) : cutTornRecord(paths, manifest));
      await dropWrongValues(paths, lost, options);
    } catch (cause) {
      if (toEngineError(cause, 'a repair', path).code !== 'engineCorrupted') throw cause;
      throw new DamageError(lost.all, path, { cause });
    }
    await writeDamageFile(paths, []);
    return [...lost.all];
  });
}

/** Copies a database that is not in use into a new directory. Tables are shared by hard links where the file system allows it. */
export async function copyLevelDatabase(path: string, toPath: string): Promise<void> {
  await whileLocked(path, {}, async (paths) => copyFiles(paths.directory, toPath, paths.originals));
}

async function copyFiles(from: string, to: string, leftOut: string): Promise<void> {
  await mkdir(to, { recursive: true, mode: 0o700 });
  for (const entry of await readdir(from, { withFileTypes: true })) {
    const [source, target] = [join(from, entry.name), join(to, entry.name)];
    // A cache would not know of what a repair of the copy gives up.
    if (source === leftOut || /(^LOCK|\.lock|\.cache)$/.test(entry.name)) continue;
    const copy = () => copyFile(source, target, constants.COPYFILE_FICLONE);
    if (entry.isDirectory()) await copyFiles(source, target, leftOut);
    else await (entry.name.endsWith('.ldb') ? link(source, target).catch(copy) : copy());
  }
}

async function whileLocked<Result>(
  path: string,
  { signal }: CheckOptions,
  work: (paths: DatabasePaths) => Promise<Result>,
): Promise<Result> {
  try {
    const unlock = await lockDirectory(path).catch((error: unknown) => {
      // Nobody writes to a read-only file system.
      if (!hasCode(error, 'EROFS')) throw error;
    });
    return await work(new DatabasePaths(path)).finally(() => unlock?.());
  } catch (error) {
    signal?.throwIfAborted();
    throw toEngineError(error, 'checking the database', path);
  }
}

/** The tables of the manifest, or without one all that the directory has. */
async function tablesOf(paths: DatabasePaths, manifest: Manifest | undefined): Promise<NumberedTable[]> {
  if (manifest !== undefined) return [...manifest.tables.values()];
  const numbers = fileNumbers(await readdir(paths.directory), 'ldb');
  return Promise.all(numbers.map(async (number) => ({ number, ...(await unlistedTable(paths.table(number))) })));
}

function paceOf(tables: readonly CheckedTable[], { onProgress, signal }: CheckOptions): Pace {
  const totalBytes = tables.reduce((sum, { size }) => sum + size, 0);
  let doneBytes = 0;
  return (bytes) => {
    signal?.throwIfAborted();
    doneBytes += bytes;
    onProgress?.(Math.min(doneBytes, totalBytes), totalBytes);
  };
}

/** LevelDB's repair puts all tables into level 0, where a lookup may meet an older version first. `repairVersions` merges them. */
async function rebuildManifest(paths: DatabasePaths): Promise<void> {
  const manifest = manifestPathOf(paths);
  if (manifest !== undefined) await keepOriginal(paths, manifest);
  await ClassicLevel.repair(paths.directory);
}

/** Lets LevelDB read its logs, skipping what it cannot read, and deletes each pair that does not match its checksum. */
async function dropWrongValues(paths: DatabasePaths, lost: DamageList, { signal }: CheckOptions): Promise<void> {
  const before = currentManifest(paths.directory);
  const level = await openLevel(paths.directory, { createIfMissing: false });
  try {
    await repairVersions(level, before);
    for (let last: Uint8Array | undefined = new Uint8Array(0); last !== undefined && hasChecksums(paths);) {
      signal?.throwIfAborted();
      const { pairs }: Page = await readPage(level, { gte: successorOf(last), highWaterMarkBytes: sliceBytes }, 10_000);
      for (const [key, stored] of pairs) {
        if (withoutChecksum(key, stored) !== undefined) continue;
        lost.add(damagedValue(paths.directory, key));
        await level.del(key, { sync: true });
      }
      const next: Uint8Array | undefined = pairs.at(-1)?.[0];
      if (next !== undefined && Buffer.compare(next, last) <= 0) throw new DamageError(lost.all, paths.directory);
      last = next;
    }
  } finally {
    await level.close();
  }
}
