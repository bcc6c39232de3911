import { restoreMarkKey } from '@flotilla/client';
import { RevisionLeap } from '@flotilla/coordination/machine';
import type { flotillapb } from '@flotilla/protocol';
import { runBounded } from '@flotilla/runtime';
import { BackupError } from '../backup-error.ts';
import { isMachineRecord } from '../machine-records.ts';
import type { BackupFile } from './backup-file.ts';
import type { RestoreSource } from './restore-source.ts';

/** How far a pass over a backup has come. */
export interface RestoreProgress {
  readonly records: number;
  readonly bytes: number;
  /** An estimate of the whole size; `undefined` for a pipe. */
  readonly totalBytes: number | undefined;
}

/** How a pass over a backup is followed and stopped. */
export interface PassOptions {
  readonly signal: AbortSignal;
  readonly onProgress?: ((progress: RestoreProgress) => void) | undefined;
}

/** Pages that are written at once. */
const pagesAtOnce = 4;

/** What the pages of a backup have shown so far. */
export class BackupContents {
  readonly leap: RevisionLeap = new RevisionLeap();
  pairs = 0;
  bytes = 0;
  hasMachine = false;

  /** @throws {BackupError} for a backup that an earlier version has made of a half-restored cluster. */
  see({ cf, pairs }: flotillapb.CutPage, offset: number): void {
    this.pairs += pairs.length;
    this.bytes = offset;
    for (const pair of cf === 'default' ? pairs : []) {
      if (restoreMarkKey.equals(pair.key)) {
        throw new BackupError('backupDamaged', 'the backup is not whole: it was taken while a restore was under way');
      }
      if (!isMachineRecord(pair.key)) continue;
      this.hasMachine = true;
      this.leap.see(pair);
    }
  }
}

/** Reads a source to its end, and writes nothing. Resolves with the source that is whole, which may be an alternative. @throws {BackupError} */
export async function checkSource(
  source: RestoreSource,
  options: PassOptions,
): Promise<{ readonly source: RestoreSource; readonly contents: BackupContents }> {
  const contents = new BackupContents();
  try {
    await passPages(source, options, async (page, offset) => contents.see(page, offset));
    return { source, contents };
  } catch (error) {
    return checkSource(await source.alternativeAfter(error), options);
  }
}

/** Hands the pages to `take`, a few at a time. */
export async function passPages(
  file: BackupFile,
  { onProgress, signal }: PassOptions,
  take: (page: flotillapb.CutPage, offset: number) => Promise<void>,
): Promise<void> {
  let done: RestoreProgress = { records: 0, bytes: 0, totalBytes: file.bytes };
  await runBounded(file.pages(), pagesAtOnce, async ({ offset, page }) => {
    signal.throwIfAborted();
    await take(page, offset);
    done = { ...done, records: done.records + page.pairs.length, bytes: Math.max(done.bytes, offset) };
    onProgress?.(done);
  });
}
