import { EngineError } from '../engine-error.ts';
import { LiveTables } from '../integrity/live-tables.ts';
import type { TableFile, TableWrites } from '../level-format/manifest.ts';
import type { LevelSizes, LevelSource } from './level-sizes.ts';

const levels = 7;

/**
 * Reads the state of the levels from the manifest of an open database.
 *
 * Rejected: `getProperty`, which takes LevelDB's mutex on the calling thread. A compaction holds that mutex while it unmaps and deletes
 * its input files, which takes hundreds of milliseconds after level 0.
 */
export class ManifestLevels implements LevelSource {
  readonly #live: LiveTables;
  /** The sizes of the tables of the last reading, by number. */
  readonly #known = new Map<number, number>();
  #compactedBytes = 0;
  #isClosed = false;

  constructor(manifestPath: string) {
    this.#live = new LiveTables(manifestPath);
  }

  read(): LevelSizes | undefined {
    if (this.#isClosed) return undefined;
    try {
      return this.#read();
    } catch {
      // A measurement must not fail a write. Finding damage is the scrub's job, and LevelDB itself has the manifest's content in memory.
      return undefined;
    }
  }

  /** What LevelDB has written since the opening, which begins a new manifest. */
  tableWrites(): TableWrites {
    this.read();
    return this.#live.writes;
  }

  /** The tables that the database has now. */
  tables(): TableFile[] {
    if (this.#isClosed) throw new EngineError('engineClosed', 'the engine is closed', undefined);
    return [...this.#live.read().values()];
  }

  close(): void {
    this.#isClosed = true;
    this.#live.close();
  }

  #read(): LevelSizes {
    const tables = this.#live.read();
    for (const [number, size] of this.#known) {
      if (tables.has(number)) continue;
      this.#compactedBytes += size;
      this.#known.delete(number);
    }
    const bytes = new Array<number>(levels).fill(0);
    let levelZeroTables = 0;
    for (const { level, number, size } of tables.values()) {
      this.#known.set(number, size);
      bytes[level] = (bytes[level] ?? 0) + size;
      if (level === 0) levelZeroTables += 1;
    }
    return { levelZeroTables, bytes, compactedBytes: this.#compactedBytes, logNumber: this.#live.logNumber };
  }
}
