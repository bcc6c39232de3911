// A compaction copies a table without verifying it, and deletes it. A hard link keeps the table until it has been verified after that
// compaction, also across a crash. Only then is it certain that the compaction's output has no damage under a valid checksum.

import { link, mkdir, stat } from 'node:fs/promises';
import { hasCode, namesIfThere, removeIfThere, runBounded } from '@flotilla/runtime';
import { fileNumbers } from '../level-format/manifest.ts';
import type { DatabasePaths } from './database-paths.ts';
import type { CheckedTable } from './table-check.ts';

/** Links that are made or removed at once. More would keep reads and writes waiting for Node's four threads. */
const parallelCalls = 2;
/** A shorter file is damaged in any case, and would have no room for an empty table in its place. */
const shortestTableBytes = 66;

/** Links tables. A table that is gone already is left out, and so are all on a file system that has no hard links or no room for them. */
export async function linkTables(paths: DatabasePaths, numbers: readonly number[]): Promise<void> {
  if (numbers.length === 0) return;
  try {
    await mkdir(paths.links, { recursive: true });
    await runBounded(numbers, parallelCalls, (number) =>
      link(paths.table(number), paths.link(number)).catch((error: unknown) => {
        if (!hasCode(error, 'ENOENT', 'EEXIST')) throw error;
      }),
    );
  } catch (error) {
    if (!hasCode(error, 'EPERM', 'ENOTSUP', 'ENOSYS', 'EISDIR', 'EXDEV', 'ENOSPC', 'EDQUOT')) throw error;
  }
}

/** Removes the links of tables, where there are any. */
export function unlinkTables(paths: DatabasePaths, numbers: readonly number[]): Promise<void> {
  return runBounded(numbers, parallelCalls, (number) => removeIfThere(paths.link(number)));
}

/** The numbers of the tables that have a link. */
export async function linkedTables(paths: DatabasePaths): Promise<number[]> {
  return fileNumbers(await namesIfThere(paths.links), 'ldb');
}

/** Describes a table that no manifest describes, so that its first and last key are not known. */
export async function unlistedTable(path: string): Promise<CheckedTable> {
  return { size: Math.max((await stat(path)).size, shortestTableBytes), range: { start: new Uint8Array(0) } };
}
