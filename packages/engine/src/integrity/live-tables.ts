import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { Manifest, type TableFile, type TableWrites } from '../level-format/manifest.ts';

/** Follows the manifest of an open database. LevelDB appends to one manifest until the database is closed. */
export class LiveTables {
  readonly #descriptor: number;
  readonly #manifest = new Manifest();

  constructor(manifestPath: string) {
    this.#descriptor = openSync(manifestPath, 'r');
  }

  /** No table of the last `read` has a later write. */
  get lastSequence(): number {
    return this.#manifest.lastSequence;
  }

  /** The oldest write-ahead log that was needed at the last `read`. */
  get logNumber(): number {
    return this.#manifest.logNumber ?? 0;
  }

  /** Up to the last `read`. */
  get writes(): TableWrites {
    return this.#manifest.writes;
  }

  /** The tables that the database has now. The map changes with the next call. */
  read(): ReadonlyMap<number, TableFile> {
    const manifest = this.#manifest;
    const bytes = Buffer.allocUnsafe(Math.max(0, fstatSync(this.#descriptor).size - manifest.end));
    if (bytes.length > 0) {
      // A record that is being written is read again by the next call.
      manifest.readMore(bytes.subarray(0, readSync(this.#descriptor, bytes, 0, bytes.length, manifest.end)));
    }
    return manifest.tables;
  }

  close(): void {
    closeSync(this.#descriptor);
  }
}
