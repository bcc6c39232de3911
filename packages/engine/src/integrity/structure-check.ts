// Verifies the files that LevelDB reads when it opens a database: CURRENT, the manifest and the write-ahead logs. LevelDB skips what it
// cannot read in a log, and believes a manifest that has lost its end; then it deletes the evidence. So this check comes first.

import { readdir, readFile, stat, truncate } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { readIfThereSync } from '@flotilla/runtime';
import { FormatError } from '../level-format/byte-reader.ts';
import { logBlockBytes, readLogRecords } from '../level-format/log-file.ts';
import { fileNumbers, Manifest } from '../level-format/manifest.ts';
import { currentManifest } from '../level-repair.ts';
import type { Damage } from './damage.ts';
import type { DatabasePaths } from './database-paths.ts';
import { readSyncedLog, type SyncedLog } from './synced-log.ts';

/** The outcome of the check. A database with any of this damage must not be opened. */
export interface Structure {
  /** `undefined` where there is no database yet, or where the manifest cannot be trusted. */
  readonly manifest: Manifest | undefined;
  readonly damage: readonly Damage[];
}

/** The path of the manifest that CURRENT names; `undefined` if it names none. */
export function manifestPathOf(paths: DatabasePaths): string | undefined {
  const name = /^(MANIFEST-\d+)\n$/.exec(currentManifest(paths.directory) ?? '')?.[1];
  return name === undefined ? undefined : join(paths.directory, name);
}

/** Checks a database that is not open. */
export async function checkStructure(paths: DatabasePaths): Promise<Structure> {
  const names = await readdir(paths.directory);
  const tables = new Set(fileNumbers(names, 'ldb'));
  const logs = fileNumbers(names, 'log');
  if (!names.includes(basename(paths.current))) {
    // LevelDB would begin a new database, and delete the tables.
    const wasInUse = tables.size > 0 || names.includes(basename(paths.syncedLog));
    return wasInUse ? unusable(paths.current, 'the file is missing') : { manifest: undefined, damage: [] };
  }
  const path = manifestPathOf(paths);
  const bytes = path === undefined ? undefined : readIfThereSync(path);
  if (path === undefined || bytes === undefined)
    return unusable(paths.current, 'the file names no manifest that exists');
  const manifest = new Manifest();
  const problem = readManifest(manifest, bytes);
  if (problem !== undefined) return unusable(path, problem);

  const { logNumber = 0 } = manifest;
  const missing = [
    ...[...manifest.tables.keys()].filter((number) => !tables.has(number)).map((number) => paths.table(number)),
    ...(logNumber === 0 || logs.includes(logNumber) ? [] : [paths.log(logNumber)]),
  ];
  // LevelDB removes a file only after the manifest says so. So the manifest may have lost that record, as well as the directory the file.
  const [first] = missing;
  if (first !== undefined && manifest.end < bytes.length) return unusable(path, unreadableAt(manifest.end));
  if (first !== undefined)
    return unusable(first, `the file is missing, or ${basename(path)} has lost its last records`);
  return { manifest, damage: await checkLogs(paths, logs, logNumber) };
}

/** Cuts off a last record that the check has found torn. LevelDB forgives a manifest that ends early, but no sector that was never written. */
export async function cutTornRecord(paths: DatabasePaths, { end }: Manifest): Promise<void> {
  const path = manifestPathOf(paths);
  if (path !== undefined && (await stat(path)).size > end) await truncate(path, end);
}

/** Returns what is wrong. A last record that a crash has torn is no damage, since LevelDB had not acted on it. */
function readManifest(manifest: Manifest, bytes: Buffer): string | undefined {
  try {
    const fault = manifest.readMore(bytes);
    if (fault !== undefined) {
      const laterBlocks = bytes.subarray(fault.offset - (fault.offset % logBlockBytes) + logBlockBytes);
      if (!fault.mayBeTorn || laterBlocks.some((byte) => byte !== 0)) return unreadableAt(fault.offset);
    }
    return manifest.logNumber === undefined ? unreadableAt(manifest.end) : undefined;
  } catch (error) {
    if (error instanceof FormatError) return error.message;
    throw error;
  }
}

async function checkLogs(paths: DatabasePaths, logs: readonly number[], oldest: number): Promise<Damage[]> {
  const synced = readSyncedLog(paths);
  const damage: Damage[] = [];
  if (synced !== undefined && synced.number >= oldest && synced.length > 0 && !logs.includes(synced.number)) {
    damage.push({ file: paths.log(synced.number), reason: 'the file is missing', range: undefined });
  }
  for (const number of logs.filter((each) => each >= oldest)) {
    const file = paths.log(number);
    const reason = logProblem(await readFile(file), number, synced);
    if (reason !== undefined) damage.push({ file, reason, range: undefined });
  }
  return damage;
}

/** Whatever happened behind the durable part of a log is what a power cut may do too, and the engine's users are prepared for that. */
function logProblem(bytes: Buffer, number: number, synced: SyncedLog | undefined): string | undefined {
  if (synced !== undefined && number > synced.number) return undefined;
  const { end, fault } = readLogRecords(bytes);
  if (synced === undefined) return fault?.mayBeTorn === false ? unreadableAt(fault.offset) : undefined;
  const durable = number === synced.number ? synced.length : bytes.length;
  if (end >= durable) return undefined;
  if (bytes.length < durable) return `the file has ${bytes.length} bytes although ${durable} were synced`;
  return unreadableAt(fault?.offset ?? end);
}

function unreadableAt(offset: number): string {
  return `the record at byte ${offset} is cut off or does not match its checksum`;
}

function unusable(file: string, reason: string): Structure {
  return { manifest: undefined, damage: [{ file, reason, range: undefined }] };
}
