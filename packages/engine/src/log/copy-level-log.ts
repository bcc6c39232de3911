import { rm } from 'node:fs/promises';
import { openClassicLevelEngine } from '../classic-level-engine.ts';
import { checkDatabaseMark } from '../database-mark.ts';
import { LogEngine } from './log-engine.ts';
import type { NodeLogDisk } from './node-log-disk.ts';

/**
 * Copies raft logs from the LevelDB database in which earlier formats kept them to segment files, durably. Whatever `disk` held is
 * replaced, so a copy that was interrupted can be made again. The caller then records that the segment files count, and only after that
 * removes the database.
 *
 * @throws {EngineError} when the database cannot be read, with nothing lost.
 */
export async function copyLevelLog(formerPath: string, disk: NodeLogDisk, mayBeNew: boolean): Promise<void> {
  const former = await openClassicLevelEngine({ path: formerPath, createIfMissing: mayBeNew });
  try {
    await checkDatabaseMark(former, 'raft', mayBeNew);
    await rm(disk.path, { recursive: true, force: true });
    const log = new LogEngine(disk);
    try {
      for await (const pairs of former.iterate({ start: new Uint8Array(0) })) {
        const batch = log.batch();
        for (const { key, value } of pairs) batch.put(key, value);
        await log.write(batch, { sync: true });
      }
    } finally {
      await log.close();
    }
  } finally {
    await former.close();
  }
}
