// The formats of a data directory in one ordered table, and the function that brings a directory through them.
//
// Invariants:
// - The marker alone says which migrations are done. It only rises, and it is written after the steps that it stands for.
// - A step can be repeated, and leaves the directory usable for the release that wrote it. So an interrupted migration begins again.
// - Work that the earlier release could not read is no step. It comes after the mark, and the stored data tell how far it has come.
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { type CheckedRecord, type Clock, syncDirectory } from '@flotilla/runtime';
import { openClassicLevelEngine } from './classic-level-engine.ts';
import { checkDatabaseMark } from './database-mark.ts';
import { lockDirectory } from './directory-lock.ts';
import {
  embeddedFormats,
  firstServedFormat,
  nodeFormats,
  readDirectoryMarker,
  writeDirectoryMarker,
} from './directory-marker.ts';
import { EngineError } from './engine-error.ts';
import { copyLevelLog } from './log/copy-level-log.ts';
import { NodeLogDisk } from './log/node-log-disk.ts';

/** A directory as its marker describes it. */
interface FoundDirectory {
  readonly path: string;
  /** In the numbers of `nodeFormats`. */
  readonly format: number;
  readonly fields: CheckedRecord;
  /** Whether databases may be missing, because the first start has not come so far. */
  readonly mayBeNew: boolean;
}

/** A format, and the step that leads to it from the one before. */
interface Migration {
  readonly format: number;
  readonly step?: (directory: FoundDirectory, clock: Clock) => Promise<void>;
}

/** The formats in rising order. A directory passes those up to `firstServedFormat` when it is opened, and its store marks the later ones. */
export const migrations: readonly Migration[] = [
  // Release 0.1 keeps the raft logs in the LevelDB database `raft/`.
  { format: 2 },
  // Release 0.2 keeps them in the segment files of `log/`.
  {
    format: 3,
    step: ({ mayBeNew, path }, clock) =>
      copyLevelLog(join(path, 'raft'), new NodeLogDisk(join(path, 'log'), clock), mayBeNew),
  },
  // Release 0.3 gives values checksums. A database gets them when it is opened: see `integrity/add-checksums.ts`.
  { format: 4 },
  // Release 0.4 keeps a key's newest version apart from its history. Both layouts are read, and the garbage collection converts the keys.
  { format: 5 },
  // Release 0.9 may store what needs cluster version 9.
  { format: 6 },
  // Release 0.10 may store what needs cluster version 10. A store marks its directory once no node of release 0.9 is left.
  { format: 7 },
];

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
 * Brings a directory of any release to a format that a store can serve. A new directory, and one that has such a format, stay as they are.
 *
 * @throws {EngineError} when the directory is in use, damaged, or of a later format.
 */
export async function migrateDirectory(path: string, clock: Clock): Promise<void> {
  const seen = await findDirectory(path);
  if (seen === undefined) return;
  if (seen.format < firstServedFormat) {
    await using _lock = await lockAsItsWriter(seen);
    // Only now is the directory locked: another process may have migrated it in the meantime.
    const found = (await findDirectory(path)) ?? seen;
    if (found.format < firstServedFormat) await migrate(found, clock);
  }
  const leftovers = [...formerMarkerNames, 'raft'].map((name) => join(path, name)).filter(existsSync);
  for (const leftover of leftovers) await rm(leftover, { recursive: true, force: true });
  if (leftovers.length > 0) await syncDirectory(path);
}

async function migrate(directory: FoundDirectory, clock: Clock): Promise<void> {
  for (const { format, step } of migrations) {
    if (format > directory.format && format <= firstServedFormat) await step?.(directory, clock);
  }
  const { fields, mayBeNew, path } = directory;
  // The marker of `open()` promises that all databases exist.
  if (mayBeNew && fields['isEmbedded'] === true)
    await (await openClassicLevelEngine({ path: join(path, 'scheduler') })).close();
  await writeDirectoryMarker(path, nodeFormats, fields, firstServedFormat);
}

/** Reads either kind of marker; `undefined` for a new directory. */
async function findDirectory(path: string): Promise<FoundDirectory | undefined> {
  const marker = await readDirectoryMarker(path, nodeFormats);
  if (marker !== undefined) {
    // A marker with this field was raised before the raft logs were copied.
    const { hasFormerLog, ...fields } = marker.fields;
    const mayBeNew = fields['storeId'] === undefined && fields['isEmbedded'] !== true;
    return { path, format: hasFormerLog === true ? nodeFormats.oldest : marker.format, fields, mayBeNew };
  }
  // Up to release 0.3, `open()` had a marker of its own over the same databases, and counted the same formats from 1. Release 0.1 wrote it last.
  const former = await readDirectoryMarker(path, embeddedFormats);
  if (former === undefined && !existsSync(join(path, 'raft'))) return undefined;
  const format = nodeFormats.oldest + (former === undefined ? 0 : former.format - embeddedFormats.oldest);
  return { path, format, fields: embeddedMarkerFields, mayBeNew: former === undefined };
}

/** Takes the lock that the release which wrote the directory would hold. */
async function lockAsItsWriter({ format, mayBeNew, path: directory }: FoundDirectory): Promise<AsyncDisposable> {
  const path = join(directory, 'kv');
  if (format >= nodeFormats.firstChecked && existsSync(path)) {
    const unlock = await lockDirectory(path);
    return { [Symbol.asyncDispose]: async () => unlock() };
  }
  if (!mayBeNew && !existsSync(path)) throw new EngineError('engineNotFound', 'the database is missing', path);
  // The oldest releases hold no lock but LevelDB's own.
  const engine = await openClassicLevelEngine({ path, createIfMissing: mayBeNew, exclusive: true });
  try {
    await checkDatabaseMark(engine, 'kv', mayBeNew);
  } catch (error) {
    await engine.close();
    throw error;
  }
  return { [Symbol.asyncDispose]: () => engine.close() };
}
