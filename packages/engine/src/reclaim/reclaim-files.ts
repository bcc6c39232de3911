import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { ManifestLevels } from '../flow/manifest-levels.ts';
import type { TableWrites } from '../level-format/manifest.ts';
import type { Pile } from './delete-piles.ts';
import { loadPiles, savePiles } from './pile-file.ts';
import { PurgedFiles } from './purged-files.ts';

/** What reclaiming has to know of a database's files, and keeps among them. */
export interface ReclaimFiles {
  /** The number of LevelDB's newest log file, and the bytes of all log files. */
  logs(): Promise<{ readonly newest: number; readonly bytes: number }>;
  /** The bytes of the tables of each level, from level 0 on. */
  levelBytes(): readonly number[];
  levelZeroTables?(): number;
  /** Since the database was opened. */
  tableWrites?(): TableWrites;
  /** The bytes of all table files, also of those that no level has. A large database tells none. */
  tableFileBytes?(): Promise<number | undefined>;
  /** The piles that the last process left. */
  readonly savedPiles: readonly Pile[];
  savePiles(piles: readonly Pile[]): Promise<void>;
  readonly purged?: PurgedFiles;
}

/** Each table costs a call to be measured. */
const maxMeasuredTables = 64;

/** The files of the LevelDB database in a directory. */
export async function openReclaimFiles(path: string, levels: ManifestLevels): Promise<ReclaimFiles> {
  return {
    async logs() {
      const names = (await readdir(path)).filter((name) => /^\d+\.log$/.test(name));
      const newest = Math.max(0, ...names.map((name) => Number.parseInt(name, 10)));
      return { newest, bytes: await bytesOf(path, names) };
    },
    async tableFileBytes() {
      const names = (await readdir(path)).filter((name) => name.endsWith('.ldb'));
      return names.length > maxMeasuredTables ? undefined : bytesOf(path, names);
    },
    levelBytes: () => levels.read()?.bytes ?? [],
    levelZeroTables: () => levels.read()?.levelZeroTables ?? 0,
    tableWrites: () => levels.tableWrites(),
    savedPiles: await loadPiles(path),
    savePiles: (piles) => savePiles(path, piles),
    purged: new PurgedFiles(path, levels),
  };
}

async function bytesOf(path: string, names: readonly string[]): Promise<number> {
  // LevelDB may remove a file at any moment.
  const files = await Promise.all(names.map((name) => stat(join(path, name)).catch(() => undefined)));
  return files.reduce((sum, file) => sum + (file?.size ?? 0), 0);
}
