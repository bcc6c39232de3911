import { type FSWatcher, statSync, watch } from 'node:fs';
import type { DatabasePaths } from './database-paths.ts';

/** All programs of a user share a limit on watches, which may be as low as 8,192. */
const maxWatches = 1024;

/**
 * Tells when another program writes to a table, which LevelDB never changes once it is finished. LevelDB's memory map shows such a write
 * at once, long before the scrub comes by. Only Linux is asked: elsewhere each watch would take a file descriptor.
 */
export class StrayWrites {
  readonly #paths: DatabasePaths;
  readonly #watchers = new Map<number, FSWatcher>();

  constructor(paths: DatabasePaths) {
    this.#paths = paths;
  }

  /** Calls `onWrite` after each change of a table, unless the change leaves the file with another size and so may still be under way. */
  watch(table: number, size: number, onWrite: () => void): void {
    if (process.platform !== 'linux' || this.#watchers.size >= maxWatches || this.#watchers.has(table)) return;
    const file = this.#paths.table(table);
    let finishedAtMs = 0;
    const onChange = (): void => {
      try {
        const live = statSync(file, { throwIfNoEntry: false });
        // A compaction may have taken the table in since the write. The removal is reported too, and leaves the time of the link as it was.
        if (live === undefined ? statSync(this.#paths.link(table)).mtimeMs !== finishedAtMs : live.size === size)
          onWrite();
      } catch {
        // The table has no link, or cannot be read now. The scrub decides which.
      }
    };
    try {
      finishedAtMs = statSync(file).mtimeMs;
      const watcher = watch(file, { persistent: false }, onChange).on('error', () => this.forget(table));
      this.#watchers.set(table, watcher);
    } catch {
      // The table is gone, or the system has no more watches.
    }
  }

  forget(table: number): void {
    this.#watchers.get(table)?.close();
    this.#watchers.delete(table);
  }

  close(): void {
    for (const table of this.#watchers.keys()) this.forget(table);
  }
}
