import { truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { hasCode, namesIfThere, removeIfThere, syncDirectory } from '@flotilla/runtime';
import { compareBytes } from '../byte-order.ts';
import type { ManifestLevels } from '../flow/manifest-levels.ts';
import { DatabasePaths } from '../integrity/database-paths.ts';
import { linkedTables } from '../integrity/table-links.ts';
import { fileNumbers } from '../level-format/manifest.ts';
import { spillFolder } from '../value-spill.ts';
import { removePiles } from './pile-file.ts';

/** The files of a database that can hold a deleted key or value. LevelDB numbers its tables in the order in which it begins them. */
export class PurgedFiles {
  readonly #paths: DatabasePaths;
  readonly #levels: ManifestLevels;

  constructor(path: string, levels: ManifestLevels) {
    this.#paths = new DatabasePaths(path);
    this.#levels = levels;
  }

  /** The first keys of the next tables with a number up to `newest`, in key order, for about `maxBytes` of tables. */
  nextTables(newest: number, maxBytes: number): Uint8Array[] {
    const tables = this.#levels.tables().filter(({ number }) => number <= newest);
    const keys: Uint8Array[] = [];
    let bytes = 0;
    for (const { range, size } of tables.sort((left, right) => compareBytes(left.range.start, right.range.start))) {
      keys.push(range.start);
      bytes += size;
      if (bytes >= maxBytes) break;
    }
    return keys;
  }

  /** The numbers of the tables that have a file or a link, and are in no level. Those that a compaction is writing are among them. */
  async replacedTables(): Promise<number[]> {
    return this.#withoutLive([...(await this.#tableNumbers()), ...(await linkedTables(this.#paths))]);
  }

  /** The paths of the replaced tables that are still there. Such a table stays while a read uses it. */
  async tablesAmong(replaced: readonly number[]): Promise<string[]> {
    const numbers = this.#withoutLive(await this.#tableNumbers());
    return numbers.filter((number) => replaced.includes(number)).map((number) => this.#paths.table(number));
  }

  /** The paths of the scrub's links to such tables, of the copies of damaged files, and of the values that long snapshots keep. */
  async copies(replaced: readonly number[]): Promise<string[]> {
    const { directory, originals } = this.#paths;
    const links = this.#withoutLive(await linkedTables(this.#paths)).filter((number) => replaced.includes(number));
    const paths = links.map((number) => this.#paths.link(number));
    for (const folder of [originals, join(directory, 'lost'), join(directory, spillFolder)]) {
      for (const name of await namesIfThere(folder)) paths.push(join(folder, name));
    }
    return paths;
  }

  /** Removes the notes that name keys: the piles, and LevelDB's text logs, which have the bounds of compactions. */
  async removeNotes(): Promise<void> {
    const { directory } = this.#paths;
    await removePiles(directory);
    await removeIfThere(join(directory, 'LOG.old'));
    // LevelDB has the file open, and goes on writing behind a hole.
    await truncate(join(directory, 'LOG')).catch((error: unknown) => {
      if (!hasCode(error, 'ENOENT')) throw error;
    });
    await syncDirectory(directory);
  }

  async #tableNumbers(): Promise<number[]> {
    return fileNumbers(await namesIfThere(this.#paths.directory), 'ldb');
  }

  #withoutLive(numbers: readonly number[]): number[] {
    const live = new Set(this.#levels.tables().map(({ number }) => number));
    return numbers.filter((number) => !live.has(number));
  }
}
