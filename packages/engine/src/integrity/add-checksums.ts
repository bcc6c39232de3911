// Gives every value of a database its checksum, in the order of the keys. Each synced batch also holds the last key that is done, under
// the empty key, which no user has. So an interrupted conversion goes on where it was. At the end the file CHECKSUMS is made.
import { existsSync } from 'node:fs';
import { successorOf } from '@flotilla/region';
import { type Logger, replaceFileDurably } from '@flotilla/runtime';
import { readPage } from '../level-page.ts';
import type { ByteLevel } from '../open-level.ts';
import { keySpaceEnd } from '../view-engine.ts';
import { DamageError } from './damage.ts';
import type { DatabasePaths } from './database-paths.ts';
import { withChecksum, withoutChecksum } from './value-checksums.ts';

/** Asks for checksums on all values of a database. */
export interface ChecksumOptions {
  /** A database that has data is converted only if it has this key, so that another program's database is left as it is. */
  readonly onlyWithKey?: Uint8Array | undefined;
  /** Is told how far the conversion of a large database has come. */
  readonly logger?: Pick<Logger, 'info'> | undefined;
  /** Interrupts a conversion. The next opening goes on with it. */
  readonly signal?: AbortSignal | undefined;
}

const progressKey = new Uint8Array(0);
const batchBytes = 4 * 1024 * 1024;
const batchPairs = 20_000;
const progressStepPercent = 5;

/** Whether a database is known to have checksums on all its values. */
export function hasChecksums(paths: DatabasePaths): boolean {
  return existsSync(paths.checksums);
}

/** Converts a database whose tables are all verified, if that is `wanted` or was begun. Resolves with whether it has checksums now. */
export async function addChecksums(
  level: ByteLevel,
  paths: DatabasePaths,
  wanted: ChecksumOptions | undefined,
): Promise<boolean> {
  const progress = level.getSync(progressKey);
  if (!hasChecksums(paths)) {
    const [first] = (await readPage(level, { highWaterMarkBytes: batchBytes }, 1)).pairs;
    // A second conversion would make the first checksum a part of each value.
    const isFileLost = progress === undefined && first !== undefined && withoutChecksum(...first) !== undefined;
    const key = wanted?.onlyWithKey;
    const mayBegin =
      wanted !== undefined && (first === undefined || key === undefined || level.getSync(key) !== undefined);
    if (!mayBegin && progress === undefined && !isFileLost) return false;
    if (!isFileLost) await convert(level, lastKeyOf(progress, paths), wanted ?? {});
    await replaceFileDurably(paths.checksums, '');
  }
  if (level.getSync(progressKey) !== undefined) await level.del(progressKey, { sync: true });
  return true;
}

function lastKeyOf(progress: Uint8Array | undefined, { directory }: DatabasePaths): Uint8Array {
  const key = progress === undefined ? progressKey : withoutChecksum(progressKey, progress);
  if (key !== undefined) return key;
  const reason = 'the record of an interrupted conversion does not match its checksum';
  throw new DamageError([{ file: directory, reason, range: undefined }], directory);
}

async function convert(level: ByteLevel, after: Uint8Array, { logger, signal }: ChecksumOptions): Promise<void> {
  const totalBytes = await level.approximateSize(progressKey, keySpaceEnd);
  let toldPercent = Number.NEGATIVE_INFINITY;
  for (let last = after; ;) {
    signal?.throwIfAborted();
    const { pairs } = await readPage(level, { gte: successorOf(last), highWaterMarkBytes: batchBytes }, batchPairs);
    if (pairs.length === 0) return;
    const batch = level.batch();
    for (const [key, value] of pairs) {
      batch.put(key, withChecksum(key, value));
      last = key;
    }
    batch.put(progressKey, withChecksum(progressKey, last));
    await batch.write({ sync: true });
    const leftBytes = await level.approximateSize(last, keySpaceEnd);
    const percent = Math.max(0, Math.floor(100 - (100 * leftBytes) / Math.max(1, totalBytes)));
    if (leftBytes < batchBytes || percent < toldPercent + progressStepPercent) continue;
    toldPercent = percent;
    logger?.info('adding checksums to the values of a database, once', { path: level.location, percent });
  }
}
