import { createHash } from 'node:crypto';
import { realpathSync, statSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Tells the directory of a database from a copy of it, by its real path and by the inode of a file that is never replaced. A snapshot of a
 * whole disk that is mounted under the same path has the same id. `undefined` if the directory cannot be looked at.
 */
export function directoryIdOf(directory: string | undefined): string | undefined {
  if (directory === undefined) return undefined;
  try {
    // The number of the device changes between mounts.
    const { ino } = statSync(join(directory, 'kv', 'LOCK'), { bigint: true });
    return createHash('sha256')
      .update(`${ino} ${realpathSync(directory)}`)
      .digest('hex')
      .slice(0, 16);
  } catch {
    return undefined;
  }
}
