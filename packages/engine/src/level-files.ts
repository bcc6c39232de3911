import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { syncFile } from '@flotilla/runtime';
import type { LevelFiles } from './level.ts';

/**
 * The files of the LevelDB database in a directory.
 *
 * On macOS LevelDB 1.20 syncs with `fsync`, which hands the data to the disk but leaves them in its cache. Node syncs with
 * `F_FULLFSYNC`, which empties that cache for all files of the disk, whichever file it is called for.
 */
export function levelFilesIn(
  path: string,
  platform: NodeJS.Platform = process.platform,
  list: () => Promise<string[]> = () => readdir(path),
): LevelFiles {
  return {
    async syncOlderLogs() {
      const logs = (await list()).filter((name) => /^\d+\.log$/.test(name));
      logs.sort((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10));
      for (const name of logs.slice(0, -1)) await syncUnlessGone(join(path, name), platform);
    },
    flushDiskCache: platform === 'darwin' ? () => syncFile(join(path, 'CURRENT')) : undefined,
  };
}

/** LevelDB removes a log file once its data are in a synced table. */
async function syncUnlessGone(path: string, platform: NodeJS.Platform): Promise<void> {
  try {
    await syncFile(path);
  } catch (error) {
    const { code, syscall } = error as NodeJS.ErrnoException;
    // Windows keeps the name of a removed file until its last handle is closed, and refuses to open it meanwhile.
    const isGone = code === 'ENOENT' || (platform === 'win32' && code === 'EPERM' && syscall === 'open');
    if (!isGone) throw error;
  }
}
