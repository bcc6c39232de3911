// Earlier versions of `open()` had a marker of their own, COORDINATION, over the same databases as a storage node's. So a takeover changes
// the marker and nothing else, except in format 1, whose raft logs are first copied from the LevelDB database `raft/` to `log/`.
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { type Clock, syncDirectory } from '@flotilla/runtime';
import { openClassicLevelEngine } from './classic-level-engine.ts';
import { checkDatabaseMark } from './database-mark.ts';
import { lockDirectory } from './directory-lock.ts';
import { embeddedFormats, nodeFormats, readDirectoryMarker, writeDirectoryMarker } from './directory-marker.ts';
import { EngineError } from './engine-error.ts';
import { copyLevelLog } from './log/copy-level-log.ts';
import { NodeLogDisk } from './log/node-log-disk.ts';

/**
 * The fields of the marker in a directory of `open()` on which no storage node has started yet. All its databases exist, although the
 * marker names no store, and its cluster wants one replica of each region.
 */
export const embeddedMarkerFields = { isEmbedded: true } as const;

const formerMarkerNames = [embeddedFormats.markerName, `${embeddedFormats.markerName}.copy`];

/** Whether a directory has the marker of an earlier `open()`, or the copy of one. */
export function hasFormerMarker(directory: string): boolean {
  return formerMarkerNames.some((name) => existsSync(join(directory, name)));
}

/**
 * Gives the directory of an earlier `open()` the marker of a storage node. The takeover counts once that marker is written: before that
 * an interrupted one begins again, and after that only the former marker is left to remove. Whoever opens the databases removes `raft/`.
 *
 * @throws {EngineError} when the directory is in use, damaged, or of a later format.
 */
export async function takeOverDirectory(directory: string, clock: Clock): Promise<void> {
  const isTakenOver = (): boolean => existsSync(join(directory, nodeFormats.markerName));
  if (!isTakenOver()) {
    const unlock = await lockAsItsWriter(directory);
    try {
      // Only now is the directory locked: another process may have taken it over in the meantime.
      if (!isTakenOver()) await replaceMarker(directory, clock);
    } finally {
      await unlock();
    }
  }
  for (const name of formerMarkerNames) await rm(join(directory, name), { force: true });
  await syncDirectory(directory);
}

/** Takes the lock that the version which wrote the directory would hold. Resolves with the function that lets go of it. */
async function lockAsItsWriter(directory: string): Promise<() => void | Promise<void>> {
  const path = join(directory, 'kv');
  const marker = await readDirectoryMarker(directory, embeddedFormats);
  if (marker?.format === embeddedFormats.latest) {
    if (!existsSync(path)) throw new EngineError('engineNotFound', 'the database is missing', path);
    return lockDirectory(path);
  }
  // The oldest versions hold no lock but LevelDB's own.
  const mayBeNew = marker === undefined;
  const engine = await openClassicLevelEngine({ path, createIfMissing: mayBeNew, exclusive: true });
  try {
    await checkDatabaseMark(engine, 'kv', mayBeNew);
  } catch (error) {
    await engine.close();
    throw error;
  }
  return () => engine.close();
}

async function replaceMarker(directory: string, clock: Clock): Promise<void> {
  const marker = await readDirectoryMarker(directory, embeddedFormats);
  // Format 1 wrote its marker last, so that a directory without one may lack databases too.
  const mayBeNew = marker === undefined;
  if (mayBeNew) await (await openClassicLevelEngine({ path: join(directory, 'scheduler') })).close();
  if (mayBeNew || marker.format === embeddedFormats.oldest) {
    await copyLevelLog(join(directory, 'raft'), new NodeLogDisk(join(directory, 'log'), clock), mayBeNew);
  }
  await writeDirectoryMarker(directory, nodeFormats, embeddedMarkerFields);
}
